package inspect

import (
	"cmp"
	"slices"

	"github.com/ebbline/ebb/internal/heartbeat"
	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
)

// decisionAdvice returns the suggested command for a saga that requires operator action as a whole.
func (x *explainer) decisionAdvice() string {
	best := x.firstAction(func(AvailableAction) bool { return true })
	if best.Action != Keep {
		return best.Command
	}
	return best.Command + " # to undo nothing; to undo the completed steps: " + suggest.Compensate(x.saga.ID).Code()
}

// stepAdvice returns the suggested command for an unfinished step, or "".
func (x *explainer) stepAdvice(f stepFacts) string {
	switch {
	case f.HasConflict():
		return x.conflictAdvice(f.StepView)
	case isParked(f.StepView):
		return x.parkedAdvice(f.StepView)
	case f.State == saga.Waiting.String():
		return f.blocker.next()
	case f.Pending == saga.Awaited.String(), f.State == saga.Calling.String() && !f.Outage:
		return ""
	case f.delay != nil && f.delay.Kind != Busy:
		return f.delay.Next
	case f.overdue:
		return startHint(heartbeat.Consumer(""))
	}
	return ""
}

// bestAction returns the most useful action on a step, or the zero AvailableAction.
func (x *explainer) bestAction(t sagastore.StepView) AvailableAction {
	return x.firstAction(func(m AvailableAction) bool { return m.Destination == t.Destination && m.Direction == t.Direction })
}

// conflictAdvice returns the suggested command for a step with an open conflict.
func (x *explainer) conflictAdvice(t sagastore.StepView) string {
	best := x.bestAction(t)
	if best.Action != AcceptConflict {
		return best.Command + " # after reconciling it with " + t.Destination
	}
	return best.Command + " # if " + t.Destination + " confirms the delivered result; otherwise use --dismiss-conflict"
}

// command returns the command for an action on a step, or "" if the step does not allow it.
func (x *explainer) command(t sagastore.StepView, action Action) string {
	return x.firstAction(func(m AvailableAction) bool {
		return m.Destination == t.Destination && m.Direction == t.Direction && m.Action == action
	}).Command
}

// parkedAdvice returns the suggested command for a parked step.
func (x *explainer) parkedAdvice(t sagastore.StepView) string {
	switch x.storedStep(t).Code {
	case saga.ReasonExtraCreate, saga.ReasonUncompared:
		return x.wholeEventAdvice(t)
	case saga.ReasonCreateCompensated:
		if !t.InDoubt {
			return x.settleAdvice(t)
		}
	case saga.ReasonMissingResponse:
		return x.command(t, Manual) + " # after making the call yourself; if it is not needed: `" + x.command(t, Skip) +
			"`; after correcting the file, or if the earlier step has succeeded since: `" + x.command(t, Retry) + "`"
	}
	best := x.bestAction(t)
	if t.Debt && !t.InDoubt && best.Action == Retry {
		return best.Command + afterFixHint + "; " + x.settleHint(t)
	}
	if best.Action == Happened {
		return best.Command + " # if " + t.Destination + " processed the call; otherwise use --not-happened or --rejected" +
			x.dropResendHint(t)
	}
	if best.Action != Retry {
		return best.Command
	}
	step := x.storedStep(t)
	if step.Code == saga.ReasonCanceledFirst {
		return x.abandonCommand(t) + " # if the cancel was meant for this create; if the create is new: `" + best.Command + "`"
	}
	retry := best.Command + retryHint(step) + x.dropResendHint(t)
	switch {
	case step.Unmatched() && !t.InDoubt:
		return retry + ", or fixing the request"
	case step.Pending() && x.command(t, Rejected) != "":
		return retry + "; if " + t.Destination + " declined it: `" + x.command(t, Rejected) + "`"
	case x.command(t, NotHappened) != "":
		return retry + "; or, if " + t.Destination + " did not process the call: `" + x.command(t, NotHappened) + "`; if it did, use --happened"
	case t.Direction == saga.Do.String() && step.NeedsNewKey() && x.stored.AwaitsCompensation():
		return retry + "; if the rejection is valid: " + suggest.Compensate(x.saga.ID).Code()
	case t.Direction == saga.Undo.String() && x.command(t, Manual) != "":
		return retry + "; if it was already undone: `" + x.command(t, Manual) + "`"
	}
	return retry
}

// settleHint returns the part of a shell comment that offers the ways to close a debt without a retry.
func (x *explainer) settleHint(t sagastore.StepView) string {
	return "if you have settled it yourself: `" + x.command(t, Manual) + "`; to give up on it: " + suggest.Compensate(x.saga.ID).Code()
}

// settleAdvice returns the suggested command for a step whose create has failed. A retry would rarely help, because
// what the step builds on has been undone.
func (x *explainer) settleAdvice(t sagastore.StepView) string {
	manual := x.command(t, Manual)
	if manual == "" { // the create is still being undone
		return suggest.Why(x.saga.ID).String() + " # you can settle it once the earlier steps are undone"
	}
	return manual + " # after settling it yourself; to give up on it: " + suggest.Compensate(x.saga.ID).Code()
}

// wholeEventAdvice returns the suggested command for a step whose code parks the whole event.
func (x *explainer) wholeEventAdvice(t sagastore.StepView) string {
	retry := suggest.RetrySaga(x.saga.ID)
	skip := suggest.SkipSaga(x.saga.ID)
	step := x.storedStep(t)
	isNew := isProbablyNew(x.aggregate, x.stored, step)
	switch {
	case step.Code == saga.ReasonUncompared && isNew:
		return retry.String() + " # it is the first event of its type; correct the event or unique_by for later ones"
	case step.Code == saga.ReasonUncompared:
		return skip.String() + " # if it repeats an earlier " + x.saga.EventType + " event; if it is new: " + retry.Code()
	case isNew:
		return retry.String() + " # if it is a new " + Noun([]string{x.saga.Aggregate}) + "; otherwise: " + skip.Code()
	}
	return skip.String() + " # to dismiss the second event; to send it as a change: " + retry.Code()
}

// abandonCommand returns the command that keeps a step from being called.
func (x *explainer) abandonCommand(t sagastore.StepView) string {
	compensate := x.firstAction(func(m AvailableAction) bool { return m.Action == Compensate })
	return cmp.Or(compensate.Command, x.command(t, Skip))
}

// dropResendHint returns the part of a shell comment that offers to return a resent step to its earlier
// success, or "" if the resend may have had an effect of its own.
func (x *explainer) dropResendHint(t sagastore.StepView) string {
	skip := x.command(t, Skip)
	if skip == "" || !x.storedStep(t).HasPriorSuccess() {
		return ""
	}
	return "; to keep the result from before the resend: `" + skip + "`"
}

// groupAdvice is like parkedAdvice, for all steps that are parked for the same reason as t. An action
// that needs evidence about each step, such as its response, is suggested only for t.
func (x *explainer) groupAdvice(t sagastore.StepView) string {
	step := x.storedStep(t)
	switch step.Code {
	case saga.ReasonCanceledFirst, saga.ReasonExtraCreate, saga.ReasonUncompared, saga.ReasonCreateCompensated:
		return t.Next // each needs a decision of its own
	}
	group := suggest.Steps{
		Destination: t.Destination, Direction: t.Direction, Code: string(cmp.Or(t.Code, CodeOther)), Error: cmp.Or(t.Error, NoError),
	}
	resolve := func(v suggest.Verdict) string { return suggest.ResolveAll(group, v).Code() }
	if step.Code == saga.ReasonMissingResponse { // a retry that still lacks the response sends nothing
		return suggest.RetryAll(group).String() + " # after correcting the file; or make each call yourself, and record it: `" +
			x.command(t, Manual) + "`"
	}
	var next string
	switch x.bestAction(t).Action {
	case Retry:
		next = suggest.RetryAll(group).String() + retryHint(step)
	case Happened:
		next = x.parkedAdvice(t)
	default:
		return t.Next
	}
	switch {
	case t.Debt && !t.InDoubt:
		return next + "; or decide each one, starting with " + x.saga.Key().String() + ": " + x.settleHint(t)
	case step.Pending() && x.command(t, Rejected) != "":
		return next + "; if " + t.Destination + " declined all of them: " + resolve(suggest.Rejected)
	case x.command(t, NotHappened) != "":
		return next + "; if " + t.Destination + " processed none of them: " + resolve(suggest.NotHappened)
	}
	return next
}

// retryHint returns a shell comment that says when a retry of a parked step helps.
func retryHint(t *saga.Step) string {
	switch {
	case t.Code == saga.ReasonUnmatched:
		return afterRuleHint
	case t.Pending():
		return " # to keep waiting"
	}
	return afterFixHint
}

// afterFixHint is appended to commands that only help once the cause is fixed. It is a shell
// comment, so the line can be run as is.
const afterFixHint = " # after fixing the cause"

// afterRuleHint is like afterFixHint, for a step with an unmatched response.
const afterRuleHint = " # after adding a result rule for the response"

// firstAction returns the first action that matches, or the zero AvailableAction.
func (x *explainer) firstAction(match func(AvailableAction) bool) AvailableAction {
	if i := slices.IndexFunc(x.actions, match); i >= 0 {
		return x.actions[i]
	}
	return AvailableAction{}
}
