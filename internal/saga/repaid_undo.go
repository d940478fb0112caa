package saga

import (
	"slices"
	"strings"
)

// An undo may return money that an owed call has already returned. For example, a return is paid as
// store credit, and a cancel then refunds the whole charge.
//
// An owed call that reads the earlier call's response is taken to act on that call, as a partial
// refund names its charge. The destination then knows what is left to undo. One that only runs
// after the earlier call goes elsewhere, so the undo parks with ReasonMayBeRepaid when its turn
// comes. An operator sends it in full, settles the difference manually, or skips it.
//
// If the undo comes first, as when an operator undoes a shipment, the owed call parks instead.

// MayRepayTwice reports whether an undo and an owed call may return the same money. They can be in
// any sagas, so all must be loaded.
func (a *Aggregate) MayRepayTwice() bool {
	isEither := func(t *Step) bool {
		return len(t.Rules.AfterUnread) > 0 || slices.ContainsFunc(a.Policy.UnreadDependencies, t.isNamed)
	}
	return slices.ContainsFunc(a.Sagas, func(s *Saga) bool { return s.State != Completed && slices.ContainsFunc(s.Steps, isEither) })
}

// followsUndoneCall reports whether t is an unsent owed call of a change, and runs after an earlier
// call that has been undone and not replaced. A cancel's own call is meant to follow the undos.
func (a *Aggregate) followsUndoneCall(s *Saga, t *Step) bool {
	if !t.isOwed() || s.Kind != Change || t.SentByOperator || t.InDoubt() {
		return false
	}
	for _, e := range a.lifecycleOf(s) {
		for _, call := range e.Steps {
			if !before(e, s) || e.isForward() || !e.Undone(call) || !s.runsAfterUnread(t, call) {
				continue
			}
			if _, standing, _ := a.EarlierSuccess(s, call.Dest); standing == nil {
				return true
			}
		}
	}
	return false
}

// startUndo makes an undo step READY now that it is its turn, or parks it if its call may have been
// repaid.
func (a *Aggregate) startUndo(env Env, s *Saga, u *Step) {
	repayments := a.repaymentsOf(s, u)
	if len(repayments) == 0 {
		u.resume(env)
		return
	}
	u.park(ReasonMayBeRepaid, describeRepayments(repayments))
	u.CodeArg = strings.Join(repayments, ", ")
}

// whyUndoWillAsk returns the reason with which the waiting undo u of s would park, or "".
func (a *Aggregate) whyUndoWillAsk(s *Saga, u *Step) string {
	repayments := a.repaymentsOf(s, u)
	if len(repayments) == 0 {
		return ""
	}
	return describeRepayments(repayments)
}

func describeRepayments(dests []string) string {
	return "a later event may already have paid back a part of the call, at " + strings.Join(dests, ", ")
}

// repaymentsOf returns the destinations of the owed calls that an operator must know of before undo
// u of s is sent. There are none once an operator has sent it, or it may have been sent before.
func (a *Aggregate) repaymentsOf(s *Saga, u *Step) []string {
	if u.SentByOperator || u.hasAttemptInDoubt() {
		return nil
	}
	var dests []string
	for _, later := range a.Sagas {
		for _, t := range later.Steps {
			mayRepay := t.isOwed() && t.mayBeInEffect() && later.runsAfterUnread(t, u)
			if mayRepay && before(s, later) && a.createOf(later) == a.createOf(s) && !slices.Contains(dests, t.Dest) {
				dests = append(dests, t.Dest)
			}
		}
	}
	return dests
}

// mayBeInEffect reports whether a do step that has no undo has taken effect, or may have.
func (t *Step) mayBeInEffect() bool {
	return t.State == Succeeded || t.mayTakeEffect() || t.MayHaveLeftEffect()
}

// runsAfterUnread reports whether step t of s runs after an earlier event's call to the destination
// of other, without reading its response.
func (s *Saga) runsAfterUnread(t, other *Step) bool {
	return slices.ContainsFunc(t.Rules.AfterUnread, func(name string) bool {
		return other.isNamed(name) && s.Step(name, Do) == nil
	})
}
