package sagastore

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/saga"
)

// SagaView describes a saga for display.
type SagaView struct {
	ID          string `json:"sagaId"`
	EventType   string `json:"eventType"`
	Aggregate   string `json:"source"`
	AggregateID string `json:"aggregateId"`
	Version     int64  `json:"version"`
	Kind        string `json:"-"`     // see saga.EventKind
	State       string `json:"state"` // see saga.State.Report
	Attention   string `json:"attention,omitempty"`
	Reason      string `json:"reason,omitempty"`
	Cause       string `json:"rejectedBy,omitempty"` // destination whose rejection started compensation
	TimedOut    bool   `json:"timedOut,omitempty"`   // a pending step's timeout started compensation
	// RemainingEffects lists the destinations of the steps whose effect remains.
	RemainingEffects []string `json:"remainingEffects,omitempty"`
	// Repeat reports that the event is the same as an earlier one, and therefore makes no calls.
	Repeat bool `json:"repeat,omitempty"`
	// RejectedChange reports that the event was rejected and compensated, while its aggregate stays in effect.
	RejectedChange bool `json:"rejectedChange,omitempty"`
	// CancelWaits reports that a cancel of the saga waits for the result of a pivot.
	CancelWaits bool `json:"cancelWaits,omitempty"`
	// AwaitsDecision reports that an operator must keep or compensate the saga, after a cancel that followed a pivot.
	AwaitsDecision bool `json:"-"`
	// Kept is the result of saga.Saga.Kept.
	Kept bool `json:"kept,omitempty"`
	// CancelVersion is saga.Saga.CancelVersion.
	CancelVersion int64 `json:"-"`
	// FailedWithCreate is saga.Saga.FailedWithCreate.
	FailedWithCreate bool `json:"-"`
	// Headline says what happened to the saga. Waits is its text if the saga is unfinished, and Next
	// suggests a command. All are empty unless requested.
	Headline  wording.Headline `json:"-"`
	Waits     string           `json:"waits,omitempty"`
	Next      suggest.Inline   `json:"next,omitzero"`
	CreatedAt time.Time        `json:"createdAt"`
	UpdatedAt time.Time        `json:"updatedAt"`
	Steps     []StepView       `json:"steps"`
}

// Key returns the saga's aggregate.
func (v SagaView) Key() Key { return Key{v.Aggregate, v.AggregateID} }

// StepView describes a step for display.
type StepView struct {
	Destination string `json:"destination"`
	Direction   string `json:"direction"`
	State       string `json:"state"`
	// Key is the Idempotency-Key sent with every attempt. It identifies the call at the
	// destination.
	Key string `json:"key"`
	// Pending is "polled" or "awaited" while the destination works on a request that it has accepted.
	Pending string `json:"pending,omitempty"`
	// Deadline is when a pending step times out or is parked. It is nil unless requested.
	Deadline *time.Time `json:"overdueAt,omitempty"`
	// NextTry is DueAt for a failed call that Ebb will try again. It is nil unless requested.
	NextTry *time.Time `json:"-"`
	// Code classifies Reason.
	Code saga.ReasonCode `json:"code,omitempty"`
	// Failure is as stored. Show Error instead, which also follows later redaction rules.
	Failure saga.Failure `json:"-"`
	// Error names the Failure, such as "409 balance_insufficient" or "timeout". It is empty unless requested.
	Error string `json:"error,omitempty"`
	// Undoable reports whether the step has succeeded at a destination that has an undo.
	Undoable bool `json:"-"`
	// InDoubt reports whether an attempt may have taken effect without a response confirming it. A pending
	// step is in doubt only once it is parked.
	InDoubt    bool       `json:"inDoubt,omitempty"`
	Attempt    int        `json:"attempt"`
	Seq        int64      `json:"seq,omitempty"`
	Version    int        `json:"specVersion"`
	Resolution string     `json:"resolution,omitempty"`
	Reason     string     `json:"reason,omitempty"`
	DueAt      *time.Time `json:"dueAt,omitempty"`
	// Outage reports whether the last attempt failed during a destination outage and was not
	// counted.
	Outage    bool      `json:"outage,omitempty"`
	UpdatedAt time.Time `json:"updatedAt"`
	// Conflict is "open" or "dismissed" if a delivered result has contradicted the step's result.
	Conflict string `json:"conflict,omitempty"`
	// Reported is the outcome of the delivered result while the conflict is open. It is zero if that result was erased.
	Reported saga.Outcome `json:"-"`
	// Debt reports that the step was rejected and saga.Saga.IsDebt is true. It is false unless requested.
	Debt bool `json:"debt,omitempty"`
	// EffectRemains is the result of saga.Step.EffectRemains.
	EffectRemains bool `json:"effectRemains,omitempty"`
	// EffectCertain reports that the remaining effect is certain, because the step was not in doubt when it was skipped.
	EffectCertain bool `json:"-"`
	// Waits is the text of Headline if the step is unfinished, and Next suggests a command. Both are
	// empty unless requested.
	Waits string         `json:"waits,omitempty"`
	Next  suggest.Inline `json:"next,omitzero"`
	// Status and Headline describe the step to an operator. Both are empty unless requested. Status is
	// also empty for a step that has not started, or has finished without an effect.
	Status   wording.Status   `json:"-"`
	Headline wording.Headline `json:"-"`
	// Amount is the value, such as "612.50 EUR", to which the effect label of a do step's destination is known to
	// apply now. Blocks is the type of a later event that waits for a parked step. Both are empty unless requested.
	Amount, Blocks string `json:"-"`
	// Pivot, PivotEvent and CompensatesOnTimeout are the rules of a do step's version. All are false unless requested.
	Pivot, PivotEvent, CompensatesOnTimeout bool `json:"-"`
	// NextIsRetry reports whether NextForAll retries the parked steps.
	NextIsRetry bool `json:"-"`
	// NextForAll replaces Next if several steps are parked for the same reason.
	NextForAll suggest.Fix `json:"-"`
	// StepDetails is nil unless requested.
	*StepDetails
}

// HasConflict reports whether the step has a conflict that requires operator action.
func (t StepView) HasConflict() bool { return t.Conflict == saga.ConflictOpen.String() }

// FailedChangeSQL is the condition that a row of ebb.sagas is a later event which was rejected or timed out, and has
// been compensated. It matches the indexes on such sagas.
const FailedChangeSQL = "state = 'COMPENSATED' AND kind <> 'create' AND (cause <> '' OR timed_out)"

// RejectedChangeSQL is the condition that the saga s is a later event which was rejected or timed out and has been
// compensated, while the rest of its aggregate stays in effect. That is so if:
//
//   - the latest create precedes s and has not been compensated, or
//   - the source has create events but this aggregate's is unknown, so Ebb cannot have undone it, or
//   - the source has no create events, and another saga of the aggregate has completed.
const RejectedChangeSQL = `(s.state = 'COMPENSATED' AND s.kind <> 'create' AND (s.cause <> '' OR s.timed_out) AND coalesce(
	(SELECT c.state IN ('RUNNING', 'COMPLETED') AND c.aggregate_version < s.aggregate_version FROM ebb.sagas c
		WHERE (c.aggregate_type, c.aggregate_id, c.kind) = (s.aggregate_type, s.aggregate_id, 'create')
		ORDER BY c.aggregate_version DESC LIMIT 1),
	EXISTS (SELECT FROM ebb.sources WHERE aggregate = s.aggregate_type AND creates OFFSET 0) OR EXISTS (SELECT FROM ebb.sagas c
		WHERE (c.aggregate_type, c.aggregate_id, c.state) = (s.aggregate_type, s.aggregate_id, 'COMPLETED') AND c.kind <> 'repeat' OFFSET 0)))`

const (
	// cancelWaitsSQL is saga.Aggregate.HasUndecidedCancel for the saga s.
	cancelWaitsSQL = `state IN ('RUNNING', 'COMPLETED') AND NOT ` + RepeatSQL + ` AND EXISTS (SELECT FROM ebb.cancel_markers m
	WHERE (m.aggregate_type, m.aggregate_id) = (s.aggregate_type, s.aggregate_id) AND m.version > s.aggregate_version
		AND NOT EXISTS (SELECT FROM ebb.sagas o WHERE (o.aggregate_type, o.aggregate_id) = (m.aggregate_type, m.aggregate_id)
			AND o.state IN ('RUNNING', 'COMPLETED') AND o.pending_cancel_version >= m.version))`
	// viewSagas names its columns after the fields of SagaView.
	viewSagas = `SELECT id, event_type, aggregate_type AS aggregate, aggregate_id, aggregate_version AS version, kind, state,
	attention, reason, timed_out, cancel_version, failed_with_create, created_at, updated_at,
	CASE WHEN timed_out THEN '' ELSE cause END AS cause,
	state IN ('RUNNING', 'COMPLETED') AND pending_cancel_version <> 0 AND pending_decision = '' AS kept,
	pending_decision <> '' AS awaits_decision,
	` + RepeatSQL + ` AS repeat,
	` + cancelWaitsSQL + ` AS cancel_waits,
	` + RejectedChangeSQL + ` AS rejected_change
FROM ebb.sagas s `
	// viewSteps names its columns after the fields of stepViewRow.
	viewSteps = `SELECT saga_id, destination, direction, state, attempt, spec_version AS version, resolution, reason, reason_code AS code,
	failure_code, failure_status, failure_name, next_attempt_at AS due_at, outage, conflict, updated_at,
	doubt <> '' AND (response_kind NOT IN ('polled', 'awaited') OR state = 'PARKED') AS in_doubt,
	CASE direction WHEN 'do' THEN seq ELSE 0 END AS seq,
	reason_code = '` + string(saga.ReasonEffectRemains) + `' AS effect_remains,
	reason_arg = '` + saga.EffectCertain + `' AS effect_certain,
	CASE WHEN response_kind IN ('polled', 'awaited') THEN response_kind ELSE '' END AS pending,
	state = 'SUCCEEDED' AND undo_mode NOT IN ('', 'none') AS undoable,
	(SELECT count(*) FROM ebb.requests r
		WHERE r.saga_id = t.saga_id AND r.destination = t.destination AND r.direction = t.direction) AS requests,
	CASE conflict WHEN 'open' THEN ` + reportedSQL + ` ELSE '' END AS reported_outcome
FROM ebb.steps t WHERE saga_id = ANY ($1::uuid[]) ORDER BY saga_id, plan_position`
)

// stepViewRow is a row of viewSteps. Its own fields are the columns that a StepView does not hold as they are.
type stepViewRow struct {
	StepView
	SagaID          [16]byte
	FailureCode     saga.ReasonCode
	FailureStatus   int
	FailureName     string
	Requests        int
	ReportedOutcome string
}

func (r stepViewRow) view(secret saga.KeySecret) (StepView, error) {
	dir, err := saga.ParseDirection(r.Direction)
	if err != nil {
		return StepView{}, err
	}
	t := r.StepView
	t.Key = secret.Key(r.SagaID, t.Destination, dir, r.Requests)
	t.Failure = saga.Failure{Code: r.FailureCode, Status: r.FailureStatus, Name: r.FailureName}
	t.Reported = reportedOutcome(r.ReportedOutcome)
	return t, nil
}

// SagasOf returns an aggregate's sagas and their steps, ordered by version.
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

// SagasByID returns the sagas that exist, in the order of ids.
func (s *Store) SagasByID(ctx context.Context, ids []saga.ID) ([]SagaView, error) {
	list := make([]pgtype.UUID, len(ids))
	for i, id := range ids {
		list[i] = pgtype.UUID{Bytes: id, Valid: true}
	}
	return s.view(ctx, viewSagas+"JOIN unnest($1::uuid[]) WITH ORDINALITY AS page (id, n) USING (id) ORDER BY n", list)
}

func (s *Store) view(ctx context.Context, sql string, args ...any) ([]SagaView, error) {
	rows, err := s.pool.Query(ctx, sql, args...)
	if err != nil {
		return nil, fmt.Errorf("read sagas: %w", err)
	}
	list, err := pgx.CollectRows(rows, pgx.RowToStructByNameLax[SagaView])
	if err != nil {
		return nil, fmt.Errorf("read sagas: %w", err)
	}
	if len(list) == 0 {
		return list, nil
	}
	steps, err := s.stepViews(ctx, list)
	if err != nil {
		return nil, fmt.Errorf("read steps: %w", err)
	}
	for i := range list {
		if err := list[i].setSteps(steps[list[i].ID]); err != nil {
			return nil, err
		}
	}
	return list, nil
}

// stepViews returns the steps of the sagas in plan order, by saga ID.
func (s *Store) stepViews(ctx context.Context, sagas []SagaView) (map[string][]StepView, error) {
	secret, err := s.KeySecret(ctx)
	if err != nil {
		return nil, err
	}
	ids := make([]pgtype.UUID, len(sagas))
	for i, v := range sagas {
		if err := ids[i].Scan(v.ID); err != nil {
			return nil, err
		}
	}
	rows, _ := s.pool.Query(ctx, viewSteps, ids) // CollectRows returns the error
	stored, err := pgx.CollectRows(rows, pgx.RowToStructByNameLax[stepViewRow])
	if err != nil {
		return nil, err
	}
	steps := map[string][]StepView{}
	for _, row := range stored {
		t, err := row.view(secret)
		if err != nil {
			return nil, err
		}
		id := saga.ID(row.SagaID).String()
		steps[id] = append(steps[id], t)
	}
	return steps, nil
}

// setSteps sets the saga's steps, which are in plan order, and the fields that depend on them.
func (v *SagaView) setSteps(steps []StepView) error {
	state, err := saga.ParseState(v.State)
	if err != nil {
		return err
	}
	for _, t := range steps {
		if t.EffectRemains {
			v.RemainingEffects = append(v.RemainingEffects, t.Destination)
		}
	}
	v.State = state.Report(len(v.RemainingEffects) > 0)
	v.Steps = append([]StepView{}, steps...) // never null in JSON
	sortForDisplay(v.Steps)
	return nil
}

// sortForDisplay sorts steps for display. Completed do steps come first, in completion order,
// followed by incomplete ones, with WAITING steps last. Undo steps follow in execution order, which
// is the reverse of completion order.
func sortForDisplay(steps []StepView) {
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
		a := completed[x.Destination]
		b := completed[y.Destination]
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

// Unfinished counts the sagas that are progressing automatically and those that require operator
// action.
func (s *Store) Unfinished(ctx context.Context) (open, parked int64, err error) {
	err = s.pool.QueryRow(ctx,
		`SELECT (SELECT count(*) FROM ebb.sagas WHERE state IN ('RUNNING', 'FAILING', 'COMPENSATING') AND attention = ''),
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
	// Oldest is the age of the oldest READY, RESOLVING or CALLING step, or zero if there is none.
	// Like Ready, it excludes pending steps.
	Oldest time.Duration
	// Paused reports whether an operator has paused the destination. OnHold reports whether
	// compensation is on hold because it caused too many sagas to fail.
	Paused, OnHold bool
}

const dueSQL = `SELECT count(*) FROM (
	SELECT FROM ebb.steps WHERE destination = $1 AND direction = 'do' AND state IN ('READY', 'RESOLVING')
		AND next_attempt_at BETWEEN least($3, statement_timestamp()) - ` + scanMarginSQL + ` AND statement_timestamp() LIMIT $2) AS due`

// CountDue counts the destination's do steps that can be claimed now, up to limit.
func (s *Store) CountDue(ctx context.Context, destination string, limit int) (int, error) {
	var n int
	if err := s.pool.QueryRow(ctx, dueSQL, destination, limit, s.starts.get(queue{destination, saga.Do})).Scan(&n); err != nil {
		return 0, fmt.Errorf("read backlog of %s: %w", destination, err)
	}
	return n, nil
}

// ReportBackpressure records that the destination's consumer has stopped reading because too many
// steps are due. Events that it has not read are then not overdue for another Config.ConsumeTimeout.
func (s *Store) ReportBackpressure(ctx context.Context, destination string) error {
	_, err := s.pool.Exec(ctx, `INSERT INTO ebb.backpressure VALUES ($1, clock_timestamp() + $2::interval)
ON CONFLICT (destination) DO UPDATE SET until = excluded.until`, destination, s.cfg.ConsumeTimeout)
	if err != nil {
		return fmt.Errorf("report backpressure of %s: %w", destination, err)
	}
	return nil
}

// BacklogOf returns a destination's backlog.
func (s *Store) BacklogOf(ctx context.Context, destination string) (Backlog, error) {
	all, err := s.Backlogs(ctx, destination)
	return all[destination], err
}

// Backlogs returns the backlogs of the destinations by name, in one statement.
func (s *Store) Backlogs(ctx context.Context, destinations ...string) (map[string]Backlog, error) {
	// A pending step waits for the destination, possibly for days, and not for Ebb.
	const own = `FROM ebb.steps WHERE destination = d.name AND response_kind NOT IN ('polled', 'awaited') AND state `
	// ForEachRow returns the error
	rows, _ := s.pool.Query(ctx, `SELECT d.name,
	(SELECT count(*) `+own+`IN ('READY', 'RESOLVING')),
	(SELECT count(*) FROM ebb.steps WHERE destination = d.name AND state = 'CALLING'),
	(SELECT count(*) FROM ebb.steps WHERE destination = d.name AND state = 'PARKED'),
	least((SELECT min(created_at) `+own+`IN ('READY', 'RESOLVING')), (SELECT min(created_at) `+own+`= 'CALLING')), -- each has an index
	clock_timestamp(), EXISTS (SELECT FROM ebb.paused_destinations WHERE name = d.name),
	EXISTS (SELECT FROM ebb.compensation_holds WHERE destination = d.name AND active)
FROM unnest($1::text[]) AS d (name)`, destinations)
	out := map[string]Backlog{}
	var name string
	var b Backlog
	var oldest *time.Time
	var now time.Time
	if _, err := pgx.ForEachRow(rows, []any{&name, &b.Ready, &b.Calling, &b.Parked, &oldest, &now, &b.Paused, &b.OnHold}, func() error {
		b.Oldest = 0
		if oldest != nil {
			b.Oldest = now.Sub(*oldest)
		}
		out[name] = b
		return nil
	}); err != nil {
		return nil, fmt.Errorf("read backlogs: %w", err)
	}
	return out, nil
}
