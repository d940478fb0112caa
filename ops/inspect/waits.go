package inspect

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
)

// blockerOf returns what a WAITING step waits for: other steps of its saga, or an earlier saga of the same aggregate.
func (x *explainer) blockerOf(t sagastore.StepView, rules *saga.Rules) blocker {
	if isUndo(t) {
		return blocker{steps: x.earlierUndos(t)}
	}
	if isUndoing(x.saga) {
		return blocker{}
	}
	if rules != nil {
		if names := unfinishedSteps(x.saga, rules.After); len(names) > 0 {
			return blocker{steps: names}
		}
	}
	if x.stored != nil && slices.ContainsFunc(x.stored.Steps, (*saga.Step).Held) {
		return blocker{held: true}
	}
	for _, a := range x.before {
		if a.state == saga.Failing.String() || a.state == saga.Compensating.String() {
			return blocker{event: a.event, next: suggest.Why(a.saga).String()}
		}
		if slices.Contains(a.open, t.Destination) {
			return blocker{event: a.event, eventAt: t.Destination, next: suggest.Why(a.saga).String()}
		}
	}
	if step := x.storedStep(t); step.Rules != nil {
		if earlier, open := x.aggregate.AwaitedEarlierStep(x.stored, step); earlier != nil {
			return blocker{event: earlier.EventType, eventAt: open.Dest, next: suggest.Why(earlier.ID.String()).String()}
		}
	}
	if len(x.before) > 0 { // a create waits for the outcome of an earlier create
		return blocker{next: suggest.Why(x.before[len(x.before)-1].saga).String()}
	}
	return blocker{}
}

// blockedEvent returns the type of the first later event that waits for the parked step t, or "".
func (x *explainer) blockedEvent(t sagastore.StepView) string {
	parked := x.storedStep(t)
	if x.aggregate == nil || parked.State != saga.Parked || parked.Dir != saga.Do || parked.Superseded {
		return ""
	}
	sagas := x.aggregate.Sagas
	for _, later := range sagas[slices.Index(sagas, x.stored)+1:] {
		for _, step := range later.Steps {
			if step.Dir != saga.Do || step.State != saga.Waiting {
				continue
			}
			awaited, _ := x.aggregate.AwaitedEarlierStep(later, step)
			if awaited == x.stored || step.Dest == parked.Dest {
				return later.EventType
			}
		}
	}
	return ""
}

// unfinishedSteps returns the named forward steps that are not in a terminal state.
func unfinishedSteps(v sagastore.SagaView, names []string) []string {
	var out []string
	for _, t := range v.Steps {
		if t.Direction != saga.Do.String() || !slices.Contains(names, t.Destination) {
			continue
		}
		if state, err := saga.ParseStepState(t.State); err == nil && !state.Terminal() {
			out = append(out, t.Destination)
		}
	}
	return out
}

// earlierUndos names the steps that must be undone before t. Steps are undone in reverse
// completion order (G7).
func (x *explainer) earlierUndos(t sagastore.StepView) []string {
	seq := map[string]int64{}
	for _, s := range x.saga.Steps {
		if s.Direction == saga.Do.String() {
			seq[s.Destination] = s.Seq
		}
	}
	var names []string
	for _, s := range x.saga.Steps {
		state, err := saga.ParseStepState(s.State)
		if err == nil && s.Direction == saga.Undo.String() && !state.Terminal() && seq[s.Destination] > seq[t.Destination] {
			names = append(names, s.Destination)
		}
	}
	return names
}

// predecessor is an earlier unfinished saga of the same aggregate.
type predecessor struct {
	saga, event, state string
	open               []string // destinations of the unfinished forward steps
}

// predecessorsSQL returns the nearest unfinished sagas before each of the given ones.
const predecessorsSQL = `SELECT v.id::text, s.id::text, s.event_type, s.state,
	ARRAY(SELECT t.destination
	FROM ebb.steps t WHERE t.saga_id = s.id AND t.direction = 'do' AND NOT t.superseded
		AND t.state NOT IN ('SUCCEEDED', 'SKIPPED', 'REJECTED', 'ABANDONED'))
FROM ebb.sagas v CROSS JOIN LATERAL (
	SELECT * FROM ebb.sagas s
	WHERE s.aggregate_type = v.aggregate_type AND s.aggregate_id = v.aggregate_id AND s.aggregate_version < v.aggregate_version
		AND (s.state IN ('RUNNING', 'FAILING', 'COMPENSATING') OR s.attention <> '' OR s.reopened)
	ORDER BY s.aggregate_version DESC LIMIT 200
) s WHERE v.id = ANY ($1::uuid[]) ORDER BY v.id, s.aggregate_version DESC`

// predecessors maps each saga that has waiting steps to the earlier unfinished sagas of its
// aggregate, nearest first.
func predecessors(ctx context.Context, db Database, sagas []sagastore.SagaView) (map[string][]predecessor, error) {
	var ids []pgtype.UUID
	for _, v := range sagas {
		if id, err := saga.ParseID(v.ID); err == nil && slices.ContainsFunc(v.Steps,
			func(t sagastore.StepView) bool { return t.State == saga.Waiting.String() }) {
			ids = append(ids, pgtype.UUID{Bytes: id, Valid: true})
		}
	}
	if len(ids) == 0 {
		return nil, nil
	}
	out := map[string][]predecessor{}
	rows, err := db.Query(ctx, predecessorsSQL, ids)
	if err == nil {
		var sagaID string
		var a predecessor
		_, err = pgx.ForEachRow(rows, []any{&sagaID, &a.saga, &a.event, &a.state, &a.open}, func() error {
			out[sagaID] = append(out[sagaID], a)
			a.open = nil
			return nil
		})
	}
	if err != nil {
		return nil, fmt.Errorf("read earlier sagas: %w", err)
	}
	return out, nil
}
