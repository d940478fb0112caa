package sagastore

import (
	"context"
	"maps"
	"slices"

	"github.com/ebbline/ebb/internal/saga"
)

// Conditions on a row of ebb.steps. A step that awaits a claim is in one of two queues, each with
// its own index. A condition on the state alone matches neither index. The delay queue is separate
// because a million steps may fall due at midnight, and must not crowd out new orders or their
// retries.
const (
	// QueuedSQL selects the steps of both queues.
	QueuedSQL = "state IN ('READY', 'RESOLVING')"
	// RegularQueueSQL matches the index steps_due.
	RegularQueueSQL = QueuedSQL + " AND (NOT delayed OR first_attempt_at IS NOT NULL)"
	// delayQueueSQL matches the index steps_delayed. Millions of its steps may be asleep, so a query must bound
	// next_attempt_at or stop early.
	delayQueueSQL = QueuedSQL + " AND delayed AND first_attempt_at IS NULL"
	// DueAfterDelaySQL selects the due steps of the delay queue. To use the index, add a condition on the destination.
	DueAfterDelaySQL = delayQueueSQL + " AND direction = 'do' AND next_attempt_at <= statement_timestamp()"
	// AllDueAfterDelaySQL selects the due steps of every destination's delay queue.
	AllDueAfterDelaySQL = DueAfterDelaySQL + " AND destination = ANY (ARRAY(SELECT DISTINCT name FROM ebb.destinations))"
)

// QueuedAtSQL is the time from which the age of a row of ebb.steps counts. The age never includes a delay. The second
// case covers a step that an operator has sent now, which has lost its mark.
const QueuedAtSQL = `CASE WHEN delayed THEN coalesce(first_attempt_at, next_attempt_at, updated_at)
	WHEN not_before BETWEEN created_at AND updated_at THEN not_before ELSE created_at END`

// AwakeSQL is the condition that a row of ebb.sagas is open and not asleep. It matches the index sagas_state.
const AwakeSQL = "state IN ('RUNNING', 'FAILING', 'COMPENSATING') AND (state <> 'RUNNING' OR NOT asleep)"

// OverdueSagaSQL is the condition that a row of ebb.sagas is still marked as asleep, although one of its steps is due. IS TRUE keeps the
// planner from walking the index of all sleeping sagas.
const OverdueSagaSQL = "asleep IS TRUE AND id = ANY (ARRAY(SELECT saga_id FROM ebb.steps WHERE " + AllDueAfterDelaySQL + "))"

// delayMarks holds an aggregate's values of ebb.steps.delayed and ebb.sagas.asleep, with which queries skip the work
// that a delay holds back. They are derived from saga.Step.Asleep, and no transition depends on them.
// Both maps are nil if no step has ever slept.
type delayMarks struct {
	// delayed holds the steps that have slept, or have waited for a delayed step. Only SendNow removes this mark.
	delayed map[*saga.Step]bool
	// asleep holds the sagas whose open steps are all asleep, or wait for one that is. A saga far back in a long queue
	// keeps this mark until its turn is near, because it is not loaded before.
	asleep map[*saga.Saga]bool
}

func newDelayMarks() delayMarks {
	return delayMarks{delayed: map[*saga.Step]bool{}, asleep: map[*saga.Saga]bool{}}
}

// add adds the marks of a stored row.
func (m *delayMarks) add(row loadedRow) {
	if !row.delayed && !row.asleep {
		return
	}
	if m.delayed == nil {
		*m = newDelayMarks()
	}
	m.delayed[row.step] = row.delayed
	m.asleep[row.saga] = row.asleep
}

// currentMarks returns the marks that the aggregate has after its transitions.
func (l *loaded) currentMarks() delayMarks {
	hasSlept := l.marks.delayed != nil || slices.ContainsFunc(l.agg.Sagas, (*saga.Saga).HasSleepingStep)
	if !hasSlept || l.err != nil {
		return l.marks
	}
	heldBack := map[*saga.Step]bool{}
	for _, s := range l.agg.Sagas {
		for _, t := range s.Steps {
			if t.Asleep {
				heldBack[t] = true
			}
		}
	}
	addWaitingSteps(l.agg, heldBack)

	marks := newDelayMarks()
	maps.Copy(marks.delayed, l.marks.delayed)
	maps.Copy(marks.delayed, heldBack)
	addWaitingSteps(l.agg, marks.delayed)
	for _, t := range l.stepsSentNow() {
		delete(marks.delayed, t) // an operator's call must not wait behind a burst
	}

	isHeldBack := func(t *saga.Step) bool { return heldBack[t] }
	isAwake := func(t *saga.Step) bool { return !heldBack[t] && !t.State.Terminal() }
	for _, s := range l.agg.Sagas {
		proceeds := s.Attention == "" && (s.State == saga.Running || s.State == saga.Completed)
		marks.asleep[s] = proceeds && slices.ContainsFunc(s.Steps, isHeldBack) && !slices.ContainsFunc(s.Steps, isAwake)
	}
	return marks
}

// stepsSentNow returns the steps whose delay the transitions have cut short.
func (l *loaded) stepsSentNow() []*saga.Step {
	var steps []*saga.Step
	for _, s := range l.agg.Sagas {
		for i, was := range l.sagas[s.ID].steps {
			t := s.Steps[i]
			if was.CanSendNow() && t.NotBefore != was.NotBefore && t.State == saga.Ready && !t.Asleep {
				steps = append(steps, t)
			}
		}
	}
	return steps
}

// addWaitingSteps adds the do steps that wait for a step of the set, directly or through others.
func addWaitingSteps(a *saga.Aggregate, set map[*saga.Step]bool) {
	for grew := len(set) > 0; grew; {
		grew = false
		for _, s := range a.Sagas {
			for _, t := range s.Steps {
				if t.Dir == saga.Do && t.State == saga.Waiting && !set[t] && waitsForAny(a, s, t, set) {
					set[t] = true
					grew = true
				}
			}
		}
	}
}

func waitsForAny(a *saga.Aggregate, s *saga.Saga, t *saga.Step, set map[*saga.Step]bool) bool {
	isOpenMember := func(other *saga.Step) bool { return set[other] && !other.State.Terminal() }
	for w := range a.Waits(s, t) {
		if set[w.Step] || w.Kind == saga.ForCreate && slices.ContainsFunc(w.Saga.Steps, isOpenMember) {
			return true
		}
	}
	return false
}

// awakeSagasSQL omits reopened sagas, which are always loaded. IS FALSE keeps the planner from the index sagas_state, which
// holds the sagas of all aggregates.
var awakeSagasSQL = `WITH chosen AS MATERIALIZED (
	SELECT id FROM ebb.sagas WHERE aggregate_type = $1 AND aggregate_id = $2 AND state = 'RUNNING' AND asleep IS FALSE
) ` + selectChosenSQL

// loadSagasBehindDelay loads the rest of a long queue if a step has just fallen asleep, so that all sagas behind it are marked.
func (u *unitOfWork) loadSagasBehindDelay(ctx context.Context, k Key) error {
	l := u.aggs[k]
	if !u.isPartial(k) || !slices.ContainsFunc(l.agg.Sagas, l.hasStepFallenAsleep) {
		return nil
	}
	return u.loadMore(ctx, k, awakeSagasSQL)
}

func (l *loaded) hasStepFallenAsleep(s *saga.Saga) bool {
	for i, was := range l.sagas[s.ID].steps {
		if s.Steps[i].Asleep && !was.Asleep {
			return true
		}
	}
	return false
}
