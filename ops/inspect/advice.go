package inspect

import (
	"cmp"
	"slices"

	"github.com/ebbline/ebb/internal/heartbeat"
	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/store/sagastore"
)

// decisionAdvice returns the suggested command for a saga that requires operator action as a whole.
func (x *explainer) decisionAdvice() suggest.Fix {
	best := x.firstAction(func(AvailableAction) bool { return true })
	if best.Action != Keep {
		return suggest.Run(best.Command)
	}
	return best.Command.WithNote("to undo nothing; to undo the completed steps: " + suggest.Compensate(x.saga.ID.String()).Code())
}

// stepAdvice returns the suggested command for an unfinished step, or the zero Fix.
func (x *explainer) stepAdvice(f stepFacts) suggest.Fix {
	switch {
	case f.HasConflict():
		return x.conflictAdvice(f.StepView)
	case isParked(f.StepView):
		return x.parkedAdvice(f.StepView)
	case f.State == saga.Waiting:
		return f.blocker.next()
	case f.Response.Kind == saga.Awaited, f.State == saga.Calling && !f.Outage:
		return suggest.Fix{}
	case f.delay != nil && f.delay.Code != DestinationBehind:
		return f.delay.Fix
	case f.overdue:
		return startHint(heartbeat.Consumer(""))
	}
	return suggest.Fix{}
}

// bestAction returns the most useful action on a step, or the zero AvailableAction.
func (x *explainer) bestAction(t sagastore.StepView) AvailableAction {
	return x.firstAction(func(m AvailableAction) bool { return m.AppliesTo(x.saga, t) })
}

// conflictAdvice returns the suggested command for a step with an open conflict.
func (x *explainer) conflictAdvice(t sagastore.StepView) suggest.Fix {
	best := x.bestAction(t)
	if best.Action != AcceptConflict {
		return best.Command.WithNote("after reconciling it with " + t.Dest)
	}
	return best.Command.WithNote("if " + t.Dest + " confirms the delivered result; otherwise use --dismiss-conflict")
}

// command returns the command for an action on a step, or the zero Command if the step does not allow it.
func (x *explainer) command(t sagastore.StepView, action Action) suggest.Command {
	return x.firstAction(func(m AvailableAction) bool { return m.AppliesTo(x.saga, t) && m.Action == action }).Command
}

func (x *explainer) allows(t sagastore.StepView, action Action) bool {
	return !x.command(t, action).IsZero()
}

// parkedAdvice returns the suggested command for a parked step.
func (x *explainer) parkedAdvice(t sagastore.StepView) suggest.Fix {
	switch t.Code {
	case saga.ReasonExtraCreate, saga.ReasonUncompared:
		return x.wholeEventAdvice(t)
	case saga.ReasonCreateCompensated:
		if !t.InDoubt() {
			return x.settleAdvice(t)
		}
	case saga.ReasonMissingResponse:
		return x.command(t, Manual).WithNote("after making the call yourself").
			AddNote("if it is not needed: " + x.command(t, Skip).Code()).
			AddNote("after correcting the file, or if the earlier step has succeeded since: " + x.command(t, Retry).Code())
	}
	best := x.bestAction(t)
	if t.Debt && !t.InDoubt() && best.Action == Retry {
		return best.Command.WithNote(afterFixHint).AddNote(x.settleHint(t))
	}
	if best.Action == Happened {
		return best.Command.WithNote("if " + t.Dest + " processed the call; otherwise use --not-happened or --rejected").
			AddNote(x.dropResendHint(t))
	}
	if best.Action != Retry {
		return suggest.Run(best.Command)
	}
	if t.Code == saga.ReasonCanceledFirst {
		return x.abandonCommand(t).WithNote("if the cancel was meant for this create; if the create is new: " + best.Command.Code())
	}
	retry := best.Command.WithNote(retryHint(t.Step)).AddNote(x.dropResendHint(t))
	switch {
	case t.Unmatched() && !t.InDoubt():
		retry.Note += ", or fixing the request"
	case t.Pending() && x.allows(t, Rejected):
		return retry.AddNote("if " + t.Dest + " declined it: " + x.command(t, Rejected).Code())
	case x.allows(t, NotHappened):
		return retry.AddNote("or, if " + t.Dest + " did not process the call: " + x.command(t, NotHappened).Code()).
			AddNote("if it did, use --happened")
	case t.Dir == saga.Do && t.NeedsNewKey() && x.saga.AwaitsCompensation():
		return retry.AddNote("if the rejection is valid: " + suggest.Compensate(x.saga.ID.String()).Code())
	case t.Dir == saga.Undo && x.allows(t, Manual):
		return retry.AddNote("if it was already undone: " + x.command(t, Manual).Code())
	}
	return retry
}

// settleHint returns the clause of a note that offers the ways to close a debt without a retry.
func (x *explainer) settleHint(t sagastore.StepView) string {
	return "if you have settled it yourself: " + x.command(t, Manual).Code() +
		"; to give up on it: " + suggest.Compensate(x.saga.ID.String()).Code()
}

// settleAdvice returns the suggested command for a step whose create has failed. A retry would rarely help, because
// what the step builds on has been undone.
func (x *explainer) settleAdvice(t sagastore.StepView) suggest.Fix {
	manual := x.command(t, Manual)
	if manual.IsZero() { // the create is still being undone
		return suggest.Why(x.saga.ID.String()).WithNote("you can settle it once the earlier steps are undone")
	}
	return manual.WithNote("after settling it yourself; to give up on it: " + suggest.Compensate(x.saga.ID.String()).Code())
}

// wholeEventAdvice returns the suggested command for a step whose code parks the whole event.
func (x *explainer) wholeEventAdvice(t sagastore.StepView) suggest.Fix {
	retry := suggest.RetrySaga(x.saga.ID.String())
	skip := suggest.SkipSaga(x.saga.ID.String())
	isNew := isProbablyNew(x.saga.Aggregate, x.saga.Saga, t.Step)
	switch {
	case t.Code == saga.ReasonUncompared && isNew:
		return retry.WithNote("it is the first event of its type; correct the event or unique_by for later ones")
	case t.Code == saga.ReasonUncompared:
		return skip.WithNote("if it repeats an earlier " + x.saga.EventType + " event; if it is new: " + retry.Code())
	case isNew:
		return retry.WithNote("if it is a new " + Noun([]string{x.saga.Aggregate.Type}) + "; otherwise: " + skip.Code())
	}
	return skip.WithNote("to dismiss the second event; to send it as a change: " + retry.Code())
}

// abandonCommand returns the command that keeps a step from being called.
func (x *explainer) abandonCommand(t sagastore.StepView) suggest.Command {
	compensate := x.firstAction(func(m AvailableAction) bool { return m.Action == Compensate })
	if compensate.Command.IsZero() {
		return x.command(t, Skip)
	}
	return compensate.Command
}

// dropResendHint returns the clause of a note that offers to return a resent step to its earlier
// success, or "" if the resend may have had an effect of its own.
func (x *explainer) dropResendHint(t sagastore.StepView) string {
	skip := x.command(t, Skip)
	if skip.IsZero() || !t.HasPriorSuccess() {
		return ""
	}
	return "to keep the result from before the resend: " + skip.Code()
}

// groupAdvice is like parkedAdvice, for all steps that are parked for the same reason as t. An action
// that needs evidence about each step, such as its response, is suggested only for t.
func (x *explainer) groupAdvice(t sagastore.StepView) suggest.Fix {
	switch t.Code {
	case saga.ReasonCanceledFirst, saga.ReasonExtraCreate, saga.ReasonUncompared, saga.ReasonCreateCompensated:
		return t.Next.Fix // each needs a decision of its own
	}
	group := suggest.Steps{
		Destination: t.Dest, Direction: t.Dir.String(), Code: string(cmp.Or(t.Code, CodeOther)), Error: cmp.Or(t.Error, NoError),
	}
	resolve := func(v suggest.Verdict) string { return suggest.ResolveAll(group, v).Code() }
	if t.Code == saga.ReasonMissingResponse { // a retry that still lacks the response sends nothing
		return suggest.RetryAll(group).WithNote("after correcting the file").
			AddNote("or make each call yourself, and record it: " + x.command(t, Manual).Code())
	}
	var next suggest.Fix
	switch x.bestAction(t).Action {
	case Retry:
		next = suggest.RetryAll(group).WithNote(retryHint(t.Step))
	case Happened:
		next = x.parkedAdvice(t)
	default:
		return t.Next.Fix
	}
	switch {
	case t.Debt && !t.InDoubt():
		return next.AddNote("or decide each one, starting with " + x.saga.Key().String() + ": " + x.settleHint(t))
	case t.Pending() && x.allows(t, Rejected):
		return next.AddNote("if " + t.Dest + " declined all of them: " + resolve(suggest.Rejected))
	case x.allows(t, NotHappened):
		return next.AddNote("if " + t.Dest + " processed none of them: " + resolve(suggest.NotHappened))
	}
	return next
}

// retryHint returns a note that says when a retry of a parked step helps.
func retryHint(t *saga.Step) string {
	switch {
	case t.Code == saga.ReasonUnmatched:
		return afterRuleHint
	case t.Pending():
		return "to keep waiting"
	}
	return afterFixHint
}

// afterFixHint is the note of a command that only helps once the cause is fixed.
const afterFixHint = "after fixing the cause"

// afterRuleHint is like afterFixHint, for a step with an unmatched response.
const afterRuleHint = "after adding a result rule for the response"

// firstAction returns the first action that matches, or the zero AvailableAction.
func (x *explainer) firstAction(match func(AvailableAction) bool) AvailableAction {
	if i := slices.IndexFunc(x.actions, match); i >= 0 {
		return x.actions[i]
	}
	return AvailableAction{}
}
