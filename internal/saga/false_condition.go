package saga

import (
	"slices"
	"strings"
)

// handleFalseCondition skips a do step that has nothing to send. It parks a call that may be owed
// instead, because the order would lose that call without anyone deciding so.
func (a *Aggregate) handleFalseCondition(s *Saga, t *Step, reason string) {
	removed := a.removedDestinationsBehind(s, t)
	if len(removed) == 0 && !s.mayBeOwed(t) {
		t.skipByCondition(reason)
		return
	}
	t.park(ReasonConditionFalse, "the call may still be owed, but was not sent: "+reason)
	t.CodeArg = strings.Join(removed, ", ")
}

// mayBeOwed reports whether the saga may need step t whatever its condition says. There are three
// cases:
//
//   - An operator has retried it after a rejection, so it may be a debt.
//   - An operator has retried it after an earlier event was undone, and its condition reads calls.
//     For example, that an authorization is gone says nothing about a fee.
//   - A redo has undone it. For example, a charge is refunded after its file was switched off.
func (s *Saga) mayBeOwed(t *Step) bool {
	mayReadUndoneCall := (s.OutlivesCreate || len(t.Rules.AfterUnread) > 0) && len(t.Rules.ConditionsRead) > 0
	mayBeDebt := t.SentByOperator && s.State == Running && (t.Since > 0 || mayReadUndoneCall)
	wasUndoneForRedo := s.State == Completed && s.Step(t.Dest, Undo) != nil
	return (mayBeDebt || wasUndoneForRedo) && s.SkipGivesUp(t)
}

// removedDestinationsBehind returns the removed destinations at which the aggregate has a required
// success, if step t of s has Rules.ParkRejections. Its condition may be false only because today's
// files no longer know those calls. For example, an order was paid at a provider whose files are
// gone, so the refund of the new provider finds no payment.
func (a *Aggregate) removedDestinationsBehind(s *Saga, t *Step) []string {
	if !t.Rules.ParkRejections || !s.SkipGivesUp(t) {
		return nil
	}
	var dests []string
	for _, e := range a.Sagas {
		for _, call := range e.Steps {
			isInEffect := call.isRequired() && call.State == Succeeded && !e.Undone(call)
			if isInEffect && slices.Contains(a.Policy.RemovedDestinations, call.Dest) && !slices.Contains(dests, call.Dest) {
				dests = append(dests, call.Dest)
			}
		}
	}
	return dests
}

// skipByCondition finishes a do step whose condition is false. Its code lets an operator find the
// calls that a wrong condition has skipped.
func (t *Step) skipByCondition(reason string) {
	t.finish(Skipped, "skipped: "+reason)
	t.Code = ReasonSkippedByCondition
}
