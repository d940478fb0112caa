package sagastore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/process/failpoint"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/producer/outbox"
)

// unitOfWork is one transaction over locked aggregates.
type unitOfWork struct {
	store *core
	tx    pgx.Tx
	env   saga.Env
	aggs  map[Key]*loaded
	// scopes and claims qualify failpoint names. scopes lists the destinations or compensator tasks
	// that the transaction handles, and claims lists the destinations for which it also claims
	// steps.
	scopes, claims []string
	// keys lists the locked aggregates in a fixed order, so that writes do not depend on map
	// iteration order.
	keys []Key
	// needs holds the sagas that the transitions require, by aggregate.
	needs map[Key][]loadScope
	// loadedFrom holds the version from which all sagas are loaded, for each partially loaded aggregate.
	loadedFrom map[Key]int64
	// revision is the catalog revision that this transaction sees.
	revision int64
	rows     *rows
	// paused is the set of paused destinations.
	paused map[string]bool
	// callData holds the call data for published step events, by step.
	callData map[stepKey]callData
	// reported caches the outcomes that the conflicts of steps report, including those whose calls are not stored yet.
	reported map[stepKey]saga.Outcome
	// byOperator marks an operator's action. checkpoints are the sagas to publish to the journal.
	byOperator  bool
	checkpoints []saga.ID
	// emitted counts the events that this transaction has emitted.
	emitted int64
	// rendering is the time spent rendering requests while holding the locks.
	rendering time.Duration
	// conditionChoices is nil until a claim needs them.
	conditionChoices ConditionChoices
	// cancelMarkers holds the cancel markers to store.
	cancelMarkers map[Key]*Cancel
	// cancelsToMatch holds the cancels that become dead letters unless their create is stored by the commit.
	cancelsToMatch []*Cancel
	// settled holds the responses to the do steps that this transaction resolves.
	settled map[responseKey]Response
	// waiting holds the events ingested by this transaction whose steps are WAITING.
	waiting map[saga.ID]eventData
	// horizon is the retention horizon, loaded lazily. ignored counts the records that
	// predate it.
	horizon saga.Instant
	ignored int
	// ready collects the destinations and directions with new steps to claim.
	ready map[queue]bool
	// renderedUndo is the undo request that an operator's latest action has stored, for its preview.
	renderedUndo *CorrectedUndo
	// identities holds the results of identify for the events that this transaction may store. originals holds
	// the events that they may repeat, by hash.
	identities map[saga.ID]identity
	originals  map[string]original
	newKinds   kindChanges
	// declined holds the declined rows that have been looked up. It is nil until then.
	declined map[valuePart][]declinedKey
	// err is the first error of a query during a transition; see fail.
	err error
}

// loaded is an aggregate with a copy of its state before the transitions.
type loaded struct {
	agg   *saga.Aggregate
	sagas map[saga.ID]sagaSnapshot
	marks delayMarks // as loaded
	// err is set if the aggregate could not be assembled, in which case it must not be modified.
	err error
}

// snapshot returns a saga as it was loaded. For a saga that is new, it returns one whose fields are all zero.
func (l *loaded) snapshot(id saga.ID) (was sagaSnapshot, known bool) {
	was, known = l.sagas[id]
	if !known {
		was.head = &zeroSaga
	}
	return was, known
}

// zeroSaga must not be modified.
var zeroSaga saga.Saga

type sagaSnapshot struct {
	head      *saga.Saga // without its steps
	steps     []saga.Step
	reopened  bool
	lacksCall bool
	undoSeq   int64
}

type stepKey struct {
	saga saga.ID
	dest string
	dir  saga.Direction
}

// begin starts a transaction, runs the statements queued by first, and then locks and loads the
// aggregates, all in one round trip. The statements queued by locked run under the locks.
func (c *core) begin(ctx context.Context, conn *pgxpool.Conn, needs []loadScope, first func(*pgx.Batch), locked ...func(*pgx.Batch),
) (*unitOfWork, error) {
	u := c.newUnitOfWork()
	b := &pgx.Batch{}
	b.BeginTx(pgx.TxOptions{})
	if first != nil {
		first(b)
	}
	if hashes := u.lockKeys(needs); len(hashes) > 0 {
		b.Queue("SELECT pg_advisory_xact_lock(k) FROM unnest($1::bigint[]) AS k", hashes)
	}
	for _, queue := range locked {
		queue(b)
	}
	return u, u.load(ctx, conn, b, nowSQL)
}

// load adds the statements that load the aggregates to b and sends it. It rolls back on error.
func (u *unitOfWork) load(ctx context.Context, conn *pgxpool.Conn, b *pgx.Batch, now string) error {
	l := u.queueLoad(b, now)
	results := conn.SendBatch(ctx, b)
	u.tx = results.Tx()
	err := results.Close()
	if err != nil {
		err = fmt.Errorf("lock and load: %w", err)
	} else {
		err = u.finish(ctx, l)
	}
	if err != nil {
		u.rollback(ctx)
	}
	return err
}

// loadSnapshot loads a consistent snapshot of the sagas' entire aggregates without locking them.
// Changes to the snapshot are not stored.
func (c *core) loadSnapshot(ctx context.Context, sagas []saga.ID) (*unitOfWork, map[saga.ID]Key, error) {
	owners, err := c.views.AggregatesOf(ctx, sagas)
	if err != nil {
		return nil, nil, err
	}
	var detached *unitOfWork
	err = c.readSnapshot(ctx, fullScopes(owners), func(u *unitOfWork) error {
		u.env = u.detachedEnv()
		detached = u
		return nil
	})
	return detached, owners, err
}

// detachedEnv returns the environment without the functions that need the transaction.
func (u *unitOfWork) detachedEnv() saga.Env {
	env := u.env
	env.Reported = nil
	env.OnHold = nil
	return env
}

// readSnapshot loads aggregates without locking them, and calls read in the same read-only transaction.
func (c *core) readSnapshot(ctx context.Context, needs []loadScope, read func(u *unitOfWork) error) error {
	conn, err := c.pool.Acquire(ctx)
	if err != nil {
		return err
	}
	defer conn.Release()
	u := c.newUnitOfWork()
	b := &pgx.Batch{}
	b.BeginTx(pgx.TxOptions{IsoLevel: pgx.RepeatableRead, AccessMode: pgx.ReadOnly})
	u.lockKeys(needs)
	if err := u.load(ctx, conn, b, snapshotSQL); err != nil {
		return err
	}
	defer u.rollback(ctx)
	return read(u)
}

// fullScopes returns needs that load each aggregate's entire history.
func fullScopes(owners map[saga.ID]Key) []loadScope {
	needs := make([]loadScope, 0, len(owners))
	for id, key := range owners {
		needs = append(needs, loadScope{key: key, saga: id, from: wholeHistory})
	}
	return needs
}

// transact locks and loads the aggregates, calls decide, and writes the changes. It rolls back if
// decide returns an error. If decide needs more sagas than were loaded, it is called again in a new transaction.
func (c *core) transact(ctx context.Context, name string, needs []loadScope, decide func(u *unitOfWork) error) error {
	return reloading(func(additional []loadScope) error {
		return c.transactOnce(ctx, name, slices.Concat(needs, additional), decide)
	})
}

// transactAndNotify is like transact, and then wakes the workers of other processes. See notifyNow.
func (c *core) transactAndNotify(ctx context.Context, name string, needs []loadScope, decide func(u *unitOfWork) error) error {
	if err := c.transact(ctx, name, needs, decide); err != nil {
		return err
	}
	c.workers.notifyNow(ctx)
	return nil
}

func (c *core) transactOnce(ctx context.Context, name string, needs []loadScope, decide func(u *unitOfWork) error) error {
	conn, err := c.acquire(ctx)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	defer conn.Release()
	u, err := c.begin(ctx, conn, needs, nil)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	if err := decide(u); err != nil {
		u.rollback(ctx)
		return fmt.Errorf("%s: %w", name, err)
	}
	return u.commit(ctx, name)
}

func (c *core) newUnitOfWork() *unitOfWork {
	return &unitOfWork{
		store: c, rows: rowsPool.Get().(*rows), aggs: map[Key]*loaded{}, callData: map[stepKey]callData{}, settled: map[responseKey]Response{},
		waiting: map[saga.ID]eventData{}, ready: map[queue]bool{}, paused: map[string]bool{}, loadedFrom: map[Key]int64{},
		identities: map[saga.ID]identity{}, originals: map[string]original{}, reported: map[stepKey]saga.Outcome{},
	}
}

// lockKeys records the aggregates to be loaded and returns their locks in order.
func (u *unitOfWork) lockKeys(needs []loadScope) []int64 {
	u.needs = make(map[Key][]loadScope, len(needs))
	keys := make([]Key, len(needs))
	for i, n := range needs {
		keys[i] = n.key
		u.needs[n.key] = append(u.needs[n.key], n)
	}
	sorted, hashes := lockOrder(keys)
	u.keys = sorted
	for _, k := range sorted {
		u.aggs[k] = &loaded{agg: &saga.Aggregate{Type: k.Type, Key: k.ID}, sagas: map[saga.ID]sagaSnapshot{}}
	}
	return hashes
}

func (u *unitOfWork) rollback(ctx context.Context) { _ = u.tx.Rollback(context.WithoutCancel(ctx)) }

// fail prevents the commit. It is for a query during a transition, which cannot return an error.
func (u *unitOfWork) fail(err error) {
	if u.err == nil {
		u.err = err
	}
}

// commit writes the changes and commits the transaction. name identifies the transition in
// failpoints.
func (u *unitOfWork) commit(ctx context.Context, name string) error {
	if err := u.write(ctx, name); err != nil {
		u.rollback(ctx)
		if typesChanged(err) {
			u.store.pool.Reset()
			err = errTypesChanged
		}
		return fmt.Errorf("%s: %w", name, err)
	}
	u.store.hub.ready(u.ready)
	// The transaction has committed even if this failpoint returns an error.
	if err := u.failpoint(name, ".after-commit"); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// addScope adds a scope to the transaction's failpoints.
func (u *unitOfWork) addScope(scope string) {
	if !slices.Contains(u.scopes, scope) {
		u.scopes = append(u.scopes, scope)
	}
}

// claimedFor records that the transaction also claims steps for dest.
func (u *unitOfWork) claimedFor(dest string) {
	if !slices.Contains(u.claims, dest) {
		u.claims = append(u.claims, dest)
	}
}

// failpoint hits the failpoints of the transition and each of its scopes. Any transaction that
// claims steps also hits the claim failpoints.
func (u *unitOfWork) failpoint(name, index string) error {
	if !failpoint.Active() {
		return nil
	}
	err := hitAll("sagastore."+name+index, u.scopes)
	if len(u.claims) > 0 {
		err = errors.Join(err, hitAll("sagastore.claim"+index, u.claims))
	}
	return err
}

func hitAll(name string, scopes []string) error {
	err := failpoint.Hit(name)
	for _, scope := range scopes {
		err = errors.Join(err, failpoint.Hit(name+"."+scope))
	}
	return err
}

// write sends all rows and the COMMIT. That takes one round trip, unless there are checkpoints.
func (u *unitOfWork) write(ctx context.Context, name string) error {
	if u.err != nil {
		return u.err
	}
	if err := u.checkLoad(); err != nil {
		return err
	}
	if err := u.collect(ctx); err != nil {
		return err
	}
	b := &pgx.Batch{}
	u.rows.queue(b)
	u.queueKindChanges(b)
	u.queueMatchedCancels(b)
	if err := u.queueUnmatchedCancels(ctx, b); err != nil {
		return err
	}
	if len(u.checkpoints) > 0 {
		if err := u.tx.SendBatch(ctx, b).Close(); err != nil {
			return err
		}
		if err := PublishCheckpoints(ctx, u.tx, u.checkpoints); err != nil {
			return err
		}
		b = &pgx.Batch{}
	}
	if err := u.failpoint(name, ".before-commit"); err != nil {
		return err
	}
	b.Queue("COMMIT")
	err := u.tx.SendBatch(ctx, b).Close()
	if err == nil {
		u.rows.release()
		u.rows = nil
	}
	return err
}

// collect converts changes and emissions to rows.
func (u *unitOfWork) collect(ctx context.Context) error {
	var events []outbox.Event
	for _, k := range u.keys {
		l := u.aggs[k]
		if err := u.doubtRepeatsOfUndone(ctx, k); err != nil {
			return err
		}
		if err := u.advanceUndoQueue(ctx, k); err != nil {
			return err
		}
		if err := u.loadSagasBehindDelay(ctx, k); err != nil {
			return err
		}
		u.diff(k, l)
		if c := u.cancelMarkers[k]; c != nil {
			u.rows.cancelMarker(c)
		}
		for _, e := range l.agg.TakeEmissions() {
			event, err := u.event(ctx, k, e)
			if err != nil {
				return err
			}
			events = append(events, event)
		}
	}
	return u.rows.publish(events)
}

// diff adds every saga and step that is new or changed.
func (u *unitOfWork) diff(k Key, l *loaded) {
	marks := l.currentMarks()
	for _, s := range l.agg.Sagas {
		was, known := l.snapshot(s.ID)
		if u.needsCheckpoint(was, s) {
			u.checkpoint(s.ID)
		}
		if s.Kind != was.head.Kind && (known || s.Kind == saga.Repeat || s.Kind == saga.ExtraCreate) {
			u.saveKind(s)
		}
		undoSeq := u.queuedUndoSeq(k, s)
		switch {
		case !known:
			addSagaRow(&u.rows.sagaInsert, k, u.rows.positions[s.ID], s, marks)
		case !mutableSagaColumns.equal(was.head, s), was.reopened != s.Reopened(), was.lacksCall != s.LacksCall(),
			l.marks.asleep[s] != marks.asleep[s], was.undoSeq != undoSeq:
			addSagaRow(&u.rows.sagaUpdate, Key{}, Position{}, s, marks) // an update changes neither
			u.rows.undoSeqs = append(u.rows.undoSeqs, undoSeq)
		}
		for i, t := range s.Steps {
			switch {
			case i >= len(was.steps):
				addStepRow(&u.rows.stepInsert, k, s, i, marks)
			case was.steps[i] != *t, l.marks.delayed[t] != marks.delayed[t]:
				addStepRow(&u.rows.stepUpdate, k, s, i, marks)
			default:
				continue
			}
			if t.State == saga.Ready || t.State == saga.Resolving {
				u.ready[queue{t.Dest, t.Dir}] = true
			}
		}
	}
}
