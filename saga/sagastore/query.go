package sagastore

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/ebbline/ebb/saga"
)

// SagaView is a saga as it is shown to people.
type SagaView struct {
	ID          string `json:"id"`
	EventType   string `json:"eventType"`
	Aggregate   string `json:"aggregate"`
	AggregateID string `json:"aggregateId"`
	Version     int64  `json:"version"`
	State       string `json:"state"`
	Attention   string `json:"attention,omitempty"`
	Reason      string `json:"reason,omitempty"`
	Cause       string `json:"cause,omitempty"` // the destination whose refusal compensates it
	// Waits says what an unfinished saga waits for and why, and Next which command helps; empty unless requested.
	Waits     string     `json:"waits,omitempty"`
	Next      string     `json:"next,omitempty"`
	CreatedAt time.Time  `json:"createdAt"`
	UpdatedAt time.Time  `json:"updatedAt"`
	Steps     []StepView `json:"steps"`
}

// StepView is a step as it is shown to people.
type StepView struct {
	Destination string `json:"destination"`
	Direction   string `json:"direction"`
	State       string `json:"state"`
	// Key is the Idempotency-Key of every attempt, by which the destination can find the call.
	Key string `json:"key"`
	// InDoubt says that an attempt may have had its effect without an answer that proves it.
	InDoubt bool       `json:"inDoubt,omitempty"`
	Attempt int        `json:"attempt"`
	Seq     int64      `json:"seq,omitempty"`
	Version int        `json:"specVersion"`
	Outcome string     `json:"outcome,omitempty"`
	Reason  string     `json:"reason,omitempty"`
	DueAt   *time.Time `json:"dueAt,omitempty"`
	// Outage says that the last attempt failed in an outage of the destination and was not charged.
	Outage    bool      `json:"outage,omitempty"`
	UpdatedAt time.Time `json:"updatedAt"`
	// Waits says what an unsettled step waits for and why, and Next which command helps; empty unless requested.
	Waits string `json:"waits,omitempty"`
	Next  string `json:"next,omitempty"`
	// NextIsRetry reports whether Next retries a parked step.
	NextIsRetry bool `json:"-"`
	// StepDetails is nil unless requested.
	*StepDetails
}

const (
	viewSagas = `SELECT id, event_type, aggregate_type, aggregate_id, aggregate_version, state, attention, reason, cause, created_at, updated_at FROM ebb.sagas `
	viewSteps = `SELECT saga_id, destination, direction, state, in_doubt, attempt, CASE direction WHEN 'do' THEN seq ELSE 0 END, spec_version, outcome, reason,
	next_attempt_at, outage, updated_at,
	(SELECT count(*) FROM ebb.requests r WHERE r.saga_id = t.saga_id AND r.destination = t.destination AND r.direction = t.direction)
FROM ebb.steps t WHERE saga_id = ANY ($1::uuid[]) ORDER BY saga_id, plan_position`
)

// SagasOf returns the sagas of an aggregate with their steps, by version.
func (s *Store) SagasOf(ctx context.Context, k Key) ([]SagaView, error) {
	return s.view(ctx, viewSagas+"WHERE aggregate_type = $1 AND aggregate_id = $2 ORDER BY aggregate_version, id", k.Type, k.ID)
}

// SagaOf returns one saga, or ErrNoSaga.
func (s *Store) SagaOf(ctx context.Context, id saga.ID) (SagaView, error) {
	list, err := s.view(ctx, viewSagas+"WHERE id = $1", [16]byte(id))
	switch {
	case err != nil:
		return SagaView{}, err
	case len(list) == 0:
		return SagaView{}, fmt.Errorf("%w: %s", ErrNoSaga, id)
	}
	return list[0], nil
}

// List names a list of sagas.
type List string

// The lists. Each has an index of its own.
const (
	ListAll          List = ""
	ListAttention    List = "ATTENTION" // those that wait for a person
	ListRunning      List = "RUNNING"
	ListFailing      List = "FAILING"
	ListCompensating List = "COMPENSATING"
	ListCompensated  List = "COMPENSATED"
)

// List returns sagas in the order of their ids, newest first: a page of 1 to 1000 below the id before, or the first page if that is zero.
func (s *Store) List(ctx context.Context, l List, before saga.ID, limit int) ([]SagaView, error) {
	// The conditions are written out, since a plan for any value of a parameter reads all sagas.
	where := ""
	switch l {
	case ListAll:
	case ListAttention:
		where = "attention <> '' AND "
	case ListRunning, ListFailing, ListCompensating, ListCompensated:
		where = "state = '" + string(l) + "' AND "
	default:
		return nil, fmt.Errorf("there is no list %q of sagas", l)
	}
	if before == (saga.ID{}) {
		before = saga.ID(bytes.Repeat([]byte{0xff}, len(before)))
	}
	return s.view(ctx, viewSagas+"WHERE "+where+"id < $1 ORDER BY id DESC LIMIT $2", [16]byte(before), min(max(limit, 1), 1000))
}

func (s *Store) view(ctx context.Context, sql string, args ...any) ([]SagaView, error) {
	rows, err := s.pool.Query(ctx, sql, args...)
	if err != nil {
		return nil, fmt.Errorf("read sagas: %w", err)
	}
	var ids []pgtype.UUID
	index := map[saga.ID]int{}
	list, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (v SagaView, err error) {
		var id saga.ID
		err = row.Scan((*[16]byte)(&id), &v.EventType, &v.Aggregate, &v.AggregateID, &v.Version, &v.State, &v.Attention, &v.Reason, &v.Cause, &v.CreatedAt, &v.UpdatedAt)
		v.ID, v.Steps = id.String(), []StepView{}
		index[id] = len(ids)
		ids = append(ids, pgtype.UUID{Bytes: id, Valid: true})
		return v, err
	})
	if err != nil || len(list) == 0 {
		return list, err
	}
	rows, err = s.pool.Query(ctx, viewSteps, ids)
	if err != nil {
		return nil, fmt.Errorf("read steps: %w", err)
	}
	var id saga.ID
	var t StepView
	var requests int
	_, err = pgx.ForEachRow(rows, []any{(*[16]byte)(&id), &t.Destination, &t.Direction, &t.State, &t.InDoubt, &t.Attempt, &t.Seq, &t.Version,
		&t.Outcome, &t.Reason, &t.DueAt, &t.Outage, &t.UpdatedAt, &requests}, func() error {
		dir, err := saga.ParseDirection(t.Direction)
		if err != nil {
			return err
		}
		t.Key = saga.Key(id, t.Destination, dir, requests)
		at := &list[index[id]]
		at.Steps = append(at.Steps, t)
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read steps: %w", err)
	}
	for _, v := range list {
		inOrder(v.Steps)
	}
	return list, nil
}

// inOrder sorts the steps by completion, with those not completed behind them and what waits for others last, and then the undo steps in the order
// in which they are undone: the last completed step first.
func inOrder(steps []StepView) {
	completed := map[string]int64{}
	for _, t := range steps {
		if t.Direction == saga.Do.String() {
			completed[t.Destination] = t.Seq
		}
	}
	waits := func(t StepView) int {
		if t.State == saga.Waiting.String() {
			return 1
		}
		return 0
	}
	slices.SortStableFunc(steps, func(x, y StepView) int {
		a, b := completed[x.Destination], completed[y.Destination]
		switch {
		case x.Direction != y.Direction:
			return cmp.Compare(x.Direction, y.Direction)
		case x.Direction == saga.Undo.String():
			return cmp.Compare(b, a)
		case a == 0 && b == 0: // not completed yet
			return cmp.Compare(waits(x), waits(y))
		case a == 0 || b == 0:
			return cmp.Compare(b, a)
		}
		return cmp.Compare(a, b)
	})
}

// Unfinished counts the sagas that go on by themselves, and those that wait for a person.
func (s *Store) Unfinished(ctx context.Context) (open, parked int64, err error) {
	err = s.pool.QueryRow(ctx, `SELECT (SELECT count(*) FROM ebb.sagas WHERE state IN ('RUNNING', 'FAILING', 'COMPENSATING') AND attention = ''),
	(SELECT count(*) FROM ebb.sagas WHERE attention <> '')`).Scan(&open, &parked)
	if err != nil {
		return 0, 0, fmt.Errorf("count unfinished sagas: %w", err)
	}
	return open, parked, nil
}

// Backlog is the remaining work of a destination.
type Backlog struct {
	Ready   int64
	Calling int64
	Parked  int64
	// Oldest is the age of the oldest step that is neither settled nor parked; zero if there is none.
	Oldest time.Duration
	// Paused reports whether an operator has paused the destination, and OnHold whether too many sagas fail because of it.
	Paused, OnHold bool
}

const (
	dueSQL = `SELECT count(*) FROM (
	SELECT FROM ebb.steps WHERE destination = $1 AND direction = 'do' AND state IN ('READY', 'RESOLVING') LIMIT $2) AS due`

	queuedSQL = `SELECT count(*) - count(DISTINCT (w.aggregate_type, w.aggregate_id)) FROM (
	SELECT s.aggregate_type, s.aggregate_id FROM ebb.steps t JOIN ebb.sagas s ON s.id = t.saga_id
	WHERE t.destination = $1 AND t.state = 'WAITING' AND NOT EXISTS (
		SELECT FROM ebb.sagas p
		WHERE p.aggregate_type = s.aggregate_type AND p.aggregate_id = s.aggregate_id AND p.attention <> '')
	LIMIT 5000) AS w`
)

// CountDue counts the forward steps of the destination that are due, up to most.
func (s *Store) CountDue(ctx context.Context, destination string, most int) (int, error) {
	return s.count(ctx, destination, dueSQL, destination, most)
}

// CountBlocked counts the steps that wait at the destination behind others of their aggregates. Steps behind one that needs an operator do
// not count: they may wait for long, and reading must not pause that long. The query is expensive where many steps wait.
func (s *Store) CountBlocked(ctx context.Context, destination string) (int, error) {
	return s.count(ctx, destination, queuedSQL, destination)
}

func (s *Store) count(ctx context.Context, destination, sql string, args ...any) (n int, err error) {
	if err := s.pool.QueryRow(ctx, sql, args...).Scan(&n); err != nil {
		return 0, fmt.Errorf("backlog of %s: %w", destination, err)
	}
	return n, nil
}

// BacklogOf returns a destination's backlog.
func (s *Store) BacklogOf(ctx context.Context, destination string) (Backlog, error) {
	var b Backlog
	var oldest *time.Time
	var now time.Time
	err := s.pool.QueryRow(ctx, `SELECT
	(SELECT count(*) FROM ebb.steps WHERE destination = $1 AND state IN ('READY', 'RESOLVING')),
	(SELECT count(*) FROM ebb.steps WHERE destination = $1 AND state = 'CALLING'),
	(SELECT count(*) FROM ebb.steps WHERE destination = $1 AND state = 'PARKED'),
	least((SELECT min(created_at) FROM ebb.steps WHERE destination = $1 AND state IN ('READY', 'RESOLVING')), -- each part has an index
		(SELECT min(created_at) FROM ebb.steps WHERE destination = $1 AND state = 'CALLING')),
	clock_timestamp(), EXISTS (SELECT FROM ebb.paused_destinations WHERE name = $1),
	EXISTS (SELECT FROM ebb.compensation_holds WHERE destination = $1 AND active)`, destination).
		Scan(&b.Ready, &b.Calling, &b.Parked, &oldest, &now, &b.Paused, &b.OnHold)
	if err != nil {
		return b, fmt.Errorf("backlog of %s: %w", destination, err)
	}
	if oldest != nil {
		b.Oldest = now.Sub(*oldest)
	}
	return b, nil
}
