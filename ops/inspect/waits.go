package inspect

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
)

// doWaitReason describes what blocks a forward step, either other steps of its saga or an earlier
// saga of the same aggregate, and returns a command that shows the details.
func (x *explainer) doWaitReason(t sagastore.StepView) (waits, next string) {
	if s, err := saga.ParseState(x.saga.State); err == nil && s.BeingCompensated() {
		return "the saga is being compensated", ""
	}
	if x.rules != nil {
		if names := unfinishedSteps(x.saga, x.rules.After); len(names) > 0 {
			return "runs after " + strings.Join(names, ", "), ""
		}
	}
	if x.stored != nil && slices.ContainsFunc(x.stored.Steps, (*saga.Step).Held) {
		return "another step is held by a compensation hold", ""
	}
	for _, a := range x.before {
		why := suggest.Why(a.saga).String()
		if a.state == saga.Failing.String() || a.state == saga.Compensating.String() {
			return fmt.Sprintf("saga %s (version %d) must be compensated first%s", a.saga, a.version, reasonSuffix(a.attention)), why
		}
		if state := a.open[t.Destination]; state != "" {
			return fmt.Sprintf("saga %s (version %d) must finish first, and its step is %s%s",
				a.saga, a.version, state, reasonSuffix(a.attention)), why
		}
	}
	if waits, next := x.earlierEventWaitReason(t); waits != "" {
		return waits, next
	}
	if len(x.before) > 0 { // a create waits for the outcome of an earlier create
		next = suggest.Why(x.before[len(x.before)-1].saga).String()
	}
	return "queued behind earlier events", next
}

// earlierEventWaitReason describes the unfinished earlier event that blocks t, and returns a command that
// shows the details. Both are empty if there is no such event.
func (x *explainer) earlierEventWaitReason(t sagastore.StepView) (waits, next string) {
	step := x.storedStep(t)
	if step.Rules == nil {
		return "", ""
	}
	earlier, open := x.aggregate.AwaitedEarlierStep(x.stored, step)
	if earlier == nil {
		return "", ""
	}
	cause := "is a pivot"
	if names := x.stored.EarlierDependencies(step); len(names) > 0 {
		cause = "depends on " + strings.Join(names, ", ")
	}
	waits = fmt.Sprintf("%s %s, so the earlier %s event must finish first, and its %s step is %s",
		t.Destination, cause, earlier.EventType, open.Dest, open.State)
	return waits, suggest.Why(earlier.ID.String()).String()
}

// blockedSuffix names the first step of a later event that waits for the parked step t, or returns "".
func (x *explainer) blockedSuffix(t sagastore.StepView) string {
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
				return fmt.Sprintf("; the %s step of the later %s event is blocked behind it", step.Dest, later.EventType)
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

// undoWaitReason names the steps that must be undone before t. Steps are undone in reverse
// completion order (G7).
func (x *explainer) undoWaitReason(t sagastore.StepView) string {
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
	if len(names) == 0 {
		return "queued behind other undo steps"
	}
	return "will be undone after " + strings.Join(names, ", ")
}

// predecessor is an earlier unfinished saga of the same aggregate.
type predecessor struct {
	saga, state, attention string
	version                int64
	open                   map[string]string // states of unfinished forward steps, by destination
}

// predecessorsSQL returns the nearest unfinished sagas before each of the given ones.
const predecessorsSQL = `SELECT v.id::text, s.id::text, s.aggregate_version, s.state, s.attention,
	coalesce((SELECT jsonb_object_agg(t.destination, t.state)
	FROM ebb.steps t WHERE t.saga_id = s.id AND t.direction = 'do' AND NOT t.superseded
		AND t.state NOT IN ('SUCCEEDED', 'SKIPPED', 'REJECTED', 'ABANDONED')), '{}')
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
		_, err = pgx.ForEachRow(rows, []any{&sagaID, &a.saga, &a.version, &a.state, &a.attention, &a.open}, func() error {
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
