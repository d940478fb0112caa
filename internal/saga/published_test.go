package saga_test

import (
	"math"
	"slices"

	"github.com/ebbline/ebb/internal/saga"
)

// before records the state of the store before a move.
func (w *world) before() {
	for e := range w.b.plans {
		s := w.saga(e)
		was := &w.was[e]
		was.state = 0
		was.attention = false
		was.revision = 0
		was.inDoubt = 0
		was.past = false
		was.protected = false
		was.held = false
		was.rejected = false
		was.kept = false
		was.givenUp = 0
		was.extra = false
		was.timedOut = false
		was.pending = 0
		was.debts = 0
		if s == nil {
			continue
		}
		was.state = s.State
		was.attention = s.Attention != ""
		was.revision = s.Revision
		was.past = w.past(s)
		was.protected = w.hasPivotEvent(e, math.MaxInt64)
		was.held = s.PendingDecision != ""
		was.kept = s.Kept()
		was.givenUp = len(s.GivenUp())
		was.timedOut = s.TimedOut
		was.extra = s.Kind == saga.ExtraCreate
		for _, t := range s.Steps {
			was.rejected = was.rejected || s.State == saga.Running && t.Dir == saga.Do && isRejected(t)
			if t.Pending() {
				was.pending |= inDoubtBit(t)
			}
			lacksCreate := t.State == saga.Parked && t.Code == saga.ReasonCreateCompensated
			if s.State == saga.Running && t.Dir == saga.Do && t.Rules.ParkRejections && (isRejected(t) || lacksCreate) {
				was.debts |= inDoubtBit(t)
			}
			if t.InDoubt() {
				was.inDoubt |= inDoubtBit(t)
			}
		}
	}
}

func inDoubtBit(t *saga.Step) uint8 { return 1 << (destIndex(t.Dest)*2 + int(t.Dir-saga.Do)) }

// checkAction checks that a move's changes are allowed and match what it published. It returns a
// bitmask of the events whose compensation was requested.
func (w *world) checkAction(m action) (requested uint8) {
	sent := w.published()
	for e := range sent {
		requested |= bit(sent[e][saga.CompensationRequested] > 0, e)
	}
	w.checkForward(m)
	if m.kind != actCancel { // which reads the creates and then compensates them
		w.checkNewExtraCreates(m)
	}
	if w.b.outcomes {
		return requested
	}
	for e := range w.b.plans {
		s := w.saga(e)
		if s == nil {
			continue
		}
		w.checkPublished(s, e, &sent[e])
		was := &w.was[e]
		for _, t := range s.Steps {
			if (t.State == saga.Ready || t.State == saga.Resolving) && t.Due == 0 {
				w.violate("G9: %s %s is %s and never due", undoUnit{e, destIndex(t.Dest)}, t.Dir, t.State)
			}
			neverSent := w.loss == lossHappened && t.Dir == saga.Do && t.Epoch == 0 // checkNoEffect asks the API
			if was.inDoubt&inDoubtBit(t) != 0 && !t.InDoubt() && !neverSent && m.kind != actRecord && m.kind != actSkip &&
				m.kind != actNotFound && m.kind != actReclassify && m.kind != actReclassifyAsRetry &&
				m.kind != actDeliver && m.kind != actStillPending && !m.isGone() && !m.resolves(e, t) && !t.UndoByKey &&
				!(w.b.resends > 0 && t.State == saga.Succeeded) {
				w.violate("G3: %s %s was in doubt, but %q cleared the flag", undoUnit{e, destIndex(t.Dest)}, t.Dir, m)
			}
		}
		if (m.isInconclusive() || m.kind == actUnmatched) && was.state != saga.Failing && s.State == saga.Failing && s.CancelLimit == 0 &&
			!s.CanceledByOperator {
			w.violate("G10: %q started a compensation", m)
		}
	}
	return requested
}

// checkForward checks that only an operator compensates a saga past its pivot, and that no
// rejection starts compensation during a hold.
func (w *world) checkForward(m action) {
	for e := range w.b.plans {
		s := w.saga(e)
		if s == nil {
			continue
		}
		was := &w.was[e]
		w.checkTimeout(m, s)
		w.checkDebt(m, s)
		w.checkPivotEvent(m, s)
		w.checkShipmentNotDropped(s)
		if was.past && (was.state == saga.Running || was.state == saga.Completed) &&
			s.State.BeingCompensated() && m.kind != actCompensate {
			w.violate("e%d is past its pivot, and %q compensates it", e+1, m)
		}
		byOperator := m.kind == actCompensate || m.kind == actDeclined
		hasOwnCause := s.Cause != "" && !s.FailedWithCreate // its create may have been rejected before the hold
		if w.onHold && was.state == saga.Running && hasOwnCause && !byOperator {
			w.violate("e%d is compensated on hold", e+1)
		}
		if m.kind == actCompensate && int(m.e) == e && was.rejected && !was.held && !w.b.operatorCancels && s.Canceled() {
			w.violate("e%d was rejected, but reports a cancel", e+1)
		}
	}
}

type publishedKinds [saga.SagaPending + 1]int

// published counts the events that the move published.
func (w *world) published() [maxEvents]publishedKinds {
	var sent [maxEvents]publishedKinds
	for i := range w.agg.Emissions() {
		m := &w.agg.Emissions()[i]
		sent[eventIndex(&m.Saga)][m.Kind]++
	}
	w.agg.ClearEmissions()
	return sent
}

// checkPublished checks that every change visible to consumers is published exactly once (G1).
func (w *world) checkPublished(s *saga.Saga, e int, sent *publishedKinds) {
	was := &w.was[e]
	if s.Kind == saga.Repeat {
		if s.Revision != was.revision {
			w.violate("e%d is a repeat, but has an outcome", e+1)
		}
		return
	}
	if kept := s.Kept() && !was.kept; kept != (sent[saga.SagaKept] == 1) {
		w.violate("G1: e%d published SagaKept %d times", e+1, sent[saga.SagaKept])
	}
	w.checkPendingPublished(s, sent)
	turned := func(to saga.State) int {
		if was.state != to && s.State == to {
			return 1
		}
		return 0
	}
	completed := turned(saga.Completed)
	hasNewResult := !s.Reopened() && sent[saga.StepSucceeded] > 0 || len(s.GivenUp()) != was.givenUp
	becameCreate := was.extra && s.Kind == saga.Create
	if was.state == saga.Completed && s.State == saga.Completed && (hasNewResult || becameCreate) {
		completed++ // republished
	}
	if was.state == saga.Completed && s.State == saga.Failing {
		givenUp := slices.DeleteFunc(slices.Clone(s.Steps), func(t *saga.Step) bool { return !t.GivenUp })
		if len(givenUp) > was.givenUp {
			completed++ // giving up a call is published before the cancel that waited for it
		}
	}
	if sent[saga.SagaKept] > 0 && sent[saga.SagaCompleted] > completed && s.State == saga.Completed {
		completed++ // republished
	}
	hasRedo := slices.ContainsFunc(s.Steps, func(t *saga.Step) bool { return t.RedoneAt != 0 })
	if hasRedo && s.State == saga.Completed && !s.Reopened() && completed == 0 {
		completed = min(sent[saga.SagaCompleted], 1) // a skip of the last open step publishes the new ID
	}
	if sent[saga.SagaCompleted] != completed || sent[saga.SagaCompensated] < turned(saga.Compensated) ||
		sent[saga.CompensationRequested] != turned(saga.Failing) {
		w.violate("G1: e%d went from %s to %s and published %v", e+1, was.state, s.State, *sent)
	}
	attention := s.Attention != ""
	if attention && !was.attention && sent[saga.SagaParked] == 0 {
		w.violate("G1: e%d got attention without an event", e+1)
	}
	if !attention && was.attention && sent[saga.SagaResumed]+sent[saga.SagaCompleted]+sent[saga.SagaCompensated] == 0 {
		w.violate("G1: e%d lost attention without an event", e+1)
	}
	sagaEvents := sent[saga.SagaCompleted] + sent[saga.SagaCompensated] + sent[saga.SagaParked] + sent[saga.SagaResumed] +
		sent[saga.SagaKept] + sent[saga.SagaPending]
	if s.Revision != was.revision+int64(sagaEvents) {
		w.violate("e%d went from revision %d to %d by %d events", e+1, was.revision, s.Revision, sagaEvents)
	}
}

// repeats replays every idempotent transition, which must have no effect (G11).
func (w *world) repeats() {
	for _, s := range w.agg.Sagas {
		for _, t := range s.Steps {
			e := eventIndex(s)
			d := destIndex(t.Dest)
			switch {
			case t.Dir == saga.Undo || t.State == saga.Expected:
			case w.b.late[d]:
				w.ingest(e, d)
			default:
				w.agg.Ingest(w.env(), w.event(e), w.plan[e][d], t.Dest, deadline)
			}
		}
		if s.State != saga.Failing {
			w.agg.StartCompensation(w.env(), s.ID)
		}
	}
	if w.agg.CancelLimit != 0 {
		w.agg.Cancel(w.env(), w.agg.CancelLimit, "canceled")
	}
	w.agg.Advance(w.env())
	if n := len(w.agg.Emissions()); n > 0 {
		w.violate("G11: a duplicate published %d events", n)
	}
}
