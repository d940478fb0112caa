package sagastore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/saga"
)

// Signal is a record that the compensator reads. Exactly one of Cancel, Begin, DeadLetter and Skip is set.
type Signal struct {
	Position
	Cancel     *Cancel
	Begin      *Begin
	DeadLetter *DeadLetter
	Skip       bool
}

// Cancel is a cancel event: events of the aggregate below its version are undone, or never carried out.
type Cancel struct {
	Event     saga.ID
	Aggregate Key
	Version   int64
	Reason    string
}

// Begin requests the compensation of a FAILING saga.
type Begin struct {
	Saga saga.ID
	// Fresh says that the request is so young that its saga may not be visible yet: PostgreSQL streams a commit before it shows it.
	Fresh bool
}

// ErrNotVisible is returned by Compensate for a fresh request whose saga is not visible yet; repeat the call.
var ErrNotVisible = errors.New("the saga of a compensation request is not visible yet")

// Compensate applies the signals of a poll in one transaction, in order, with the offset behind them (G2). Repeating it changes nothing
// (G11).
func (s *Store) Compensate(ctx context.Context, r Reader, signals []Signal) error {
	owners, err := s.AggregatesOf(ctx, begins(signals))
	if err != nil {
		return fmt.Errorf("compensate: %w", err)
	}
	var needs []need
	for _, sig := range signals {
		if sig.Cancel != nil {
			needs = append(needs, need{key: sig.Cancel.Aggregate, from: wholeHistory})
		}
	}
	for v, k := range owners {
		needs = append(needs, about(k, v))
	}
	return s.transact(ctx, "compensate", needs, func(u *unitOfWork) error {
		if err := u.holdCompensations(ctx, begins(signals), owners); err != nil {
			return err
		}
		records := make([]Record, len(signals))
		for i, sig := range signals {
			records[i] = Record{Position: sig.Position}
			if err := u.signal(ctx, sig, owners); err != nil {
				return err
			}
		}
		u.rows.advance(r, records)
		return nil
	})
}

func begins(signals []Signal) []saga.ID {
	var ids []saga.ID
	for _, sig := range signals {
		if sig.Begin != nil {
			ids = append(ids, sig.Begin.Saga)
		}
	}
	return ids
}

// signal applies one signal. It skips a request for a saga that does not exist: either the saga store has been restored since, or the
// transaction that created the saga and published the request is in the WAL, and so in Kafka, a moment before other sessions see it. Then
// Sweep finds the saga.
func (u *unitOfWork) signal(ctx context.Context, sig Signal, owners map[saga.ID]Key) error {
	switch {
	case sig.DeadLetter != nil:
		u.rows.deadLetter(sig.Position, sig.DeadLetter)
	case sig.Cancel != nil:
		c := sig.Cancel
		l := u.aggs[c.Aggregate]
		if l.err != nil {
			return l.err
		}
		u.addScope("cancel")
		l.agg.Cancel(u.env, c.Version, c.Reason)
		u.saveTombstone(c)
	case sig.Begin != nil:
		key, known := owners[sig.Begin.Saga]
		if !known && sig.Begin.Fresh {
			return ErrNotVisible
		}
		if !known {
			return nil
		}
		l := u.aggs[key]
		if l.err != nil {
			return l.err
		}
		u.addScope("begin")
		if s := l.agg.Find(sig.Begin.Saga); s != nil && s.State != saga.Failing {
			u.store.log.DebugContext(ctx, "compensation was asked for again", "saga", s.ID.String(), "state", s.State.String())
		}
		u.beginCompensation(l.agg, sig.Begin.Saga)
	}
	return nil
}

// saveTombstone keeps the latest cancel of each aggregate: one statement cannot upsert a row twice.
func (u *unitOfWork) saveTombstone(c *Cancel) {
	if u.tombstones == nil {
		u.tombstones = map[Key]*Cancel{}
	}
	if had := u.tombstones[c.Aggregate]; had == nil || had.Version < c.Version {
		u.tombstones[c.Aggregate] = c
	}
}

func (r *rows) tombstone(c *Cancel) {
	w := r.tombstones.row(newTombstone)
	w.name(c.Aggregate.Type)
	w.name(c.Aggregate.ID)
	w.int64(c.Version)
	w.uuid(c.Event)
	w.text(c.Reason)
}

// AggregatesOf returns the aggregates of sagas; sagas that the store does not have are missing.
func (s *Store) AggregatesOf(ctx context.Context, ids []saga.ID) (map[saga.ID]Key, error) {
	out := map[saga.ID]Key{}
	if len(ids) == 0 {
		return out, nil
	}
	rows, err := s.pool.Query(ctx, "SELECT id, aggregate_type, aggregate_id FROM ebb.events WHERE id = ANY ($1::uuid[])", uuidsOf(ids))
	if err != nil {
		return nil, err
	}
	var v saga.ID
	var k Key
	_, err = pgx.ForEachRow(rows, []any{(*[16]byte)(&v), &k.Type, &k.ID}, func() error {
		out[v] = k
		return nil
	})
	return out, err
}

// Swept counts the results of a Sweep.
type Swept struct {
	Begun int // FAILING sagas whose message was late
	Aged  int // sagas with a deadline that has passed, or a held step
}

const (
	lateFailingSQL = `SELECT id FROM ebb.sagas s WHERE state = 'FAILING'
	AND failing_since NOT BETWEEN statement_timestamp() - $1::interval AND statement_timestamp() + $1::interval
	AND NOT (on_hold AND EXISTS (SELECT FROM ebb.compensation_holds b WHERE b.destination = s.cause AND b.active)
		AND NOT EXISTS (SELECT FROM ebb.hold_releases r WHERE r.saga_id = s.id))
ORDER BY failing_since LIMIT $2`

	// In this order: events that a group has not read in time; steps in doubt that are out of patience at a paused destination (patience is
	// written in nanoseconds); held steps whose file has succeeded or been replaced.
	agedSQL = `(SELECT s.id FROM ebb.steps t JOIN ebb.sagas s ON s.id = t.saga_id
WHERE t.state = 'EXPECTED' AND t.expect_by < statement_timestamp() AND s.attention = '' LIMIT $1)
UNION (SELECT t.saga_id FROM ebb.destinations d JOIN ebb.steps t ON t.destination = d.name AND t.spec_version = d.version
WHERE t.state IN ('READY', 'RESOLVING') AND t.in_doubt AND t.next_attempt_at < statement_timestamp()
	AND EXISTS (SELECT FROM ebb.paused_destinations WHERE name = d.name) AND (d.rules->>'Patience')::bigint > 0
	AND t.first_attempt_at + make_interval(secs => (d.rules->>'Patience')::bigint / 1e9) < statement_timestamp() LIMIT $1)
UNION (SELECT t.saga_id FROM ebb.steps t WHERE t.held AND (
	EXISTS (SELECT FROM ebb.proven_versions p WHERE p.name = t.destination AND p.version = t.spec_version)
	OR EXISTS (SELECT FROM ebb.destinations d WHERE d.name = t.destination AND d.version > t.spec_version)) LIMIT $1)`
)

// Sweep makes the transitions that no message or call causes: of sagas that have been FAILING for the given time, of those with a deadline
// that has passed, and of held steps. It covers what Kafka may delay or lose, so that no saga depends on a message, and steps that a consumer
// would give up but does not because it is stopped or may not claim (G9). It also resumes destinations whose pause has ended.
func (s *Store) Sweep(ctx context.Context, failingFor time.Duration, limit int) (Swept, error) {
	var got Swept
	if err := s.resumeDue(ctx); err != nil {
		return got, fmt.Errorf("resume destinations: %w", err)
	}
	late, err := s.sagaIDs(ctx, lateFailingSQL, failingFor, limit)
	if err != nil {
		return got, fmt.Errorf("sweep: %w", err)
	}
	aged, err := s.sagaIDs(ctx, agedSQL, limit)
	if err != nil {
		return got, fmt.Errorf("sweep: %w", err)
	}
	if len(late)+len(aged) == 0 {
		return got, nil
	}
	owners, err := s.AggregatesOf(ctx, slices.Concat(late, aged))
	if err != nil {
		return got, fmt.Errorf("sweep: %w", err)
	}
	needs := make([]need, 0, len(owners))
	for v, k := range owners {
		needs = append(needs, about(k, v))
	}
	err = s.transact(ctx, "sweep", needs, func(u *unitOfWork) error {
		if err := u.holdCompensations(ctx, late, owners); err != nil {
			return err
		}
		for _, v := range late {
			if l := u.aggs[owners[v]]; l != nil && l.err == nil {
				u.beginCompensation(l.agg, v)
				got.Begun++
			}
		}
		for _, v := range aged {
			if l := u.aggs[owners[v]]; l != nil && l.err == nil {
				u.retryHeld(l.agg, v)
				l.agg.Advance(u.env)
				got.Aged++
			}
		}
		return nil
	})
	return got, err
}

// retryHeld retries the steps of a saga that were refused by a file of which is known by now that it works, or that has been replaced.
func (u *unitOfWork) retryHeld(a *saga.Aggregate, id saga.ID) {
	s := a.Find(id)
	if s == nil {
		return
	}
	for _, t := range s.Steps {
		if t.Held && (u.pin(a, s, t) || u.isProven(t.Dest, t.SpecVersion)) {
			_ = a.Retry(u.env, id, t.Dest, t.Dir) // a held step did not happen, and later events wait for it
		}
	}
}

func (s *Store) sagaIDs(ctx context.Context, sql string, args ...any) ([]saga.ID, error) {
	rows, err := s.pool.Query(ctx, sql, args...)
	if err != nil {
		return nil, err
	}
	return pgx.CollectRows(rows, func(row pgx.CollectableRow) (v saga.ID, err error) {
		return v, row.Scan((*[16]byte)(&v))
	})
}
