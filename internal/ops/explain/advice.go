package explain

import (
	"cmp"
	"slices"

	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// evidence returns the command that shows the saga's requests, responses and idempotency keys.
func (x *explainer) evidence() suggest.Command { return suggest.ShowSaga(x.saga.Key().String()) }

// noun returns the word for the saga's aggregate, such as "booking".
func (x *explainer) noun() string { return Noun([]string{x.saga.Aggregate.Type}) }

// decisionAdvice returns the advice for a saga that requires operator action as a whole.
func (x *explainer) decisionAdvice() suggest.Fix {
	ref := decisionReference(x.saga.Aggregate, x.saga.Saga)
	return x.evidence().WithChoice(suggest.Ask("Should the completed steps stay in effect?",
		suggest.Keep(ref).If("they should"), suggest.Compensate(ref).If("they must be undone")))
}

// stepAdvice returns the advice for an unfinished step, or the zero Fix.
func (x *explainer) stepAdvice(f stepFacts) suggest.Fix {
	switch {
	case f.HasConflict():
		return x.conflictAdvice(f.StepView)
	case IsParked(f.StepView):
		return x.parkedAdvice(f.StepView)
	case f.overdueRecheck != nil:
		return x.evidence().WithChoice(RecheckChoice(f.overdueRecheck.Dest, f.overdueRecheck.VendorID))
	case f.State == saga.Waiting:
		return f.blocker.next()
	case MissingValue(f.Step) != "" && !f.isStalled():
		return suggest.Fix{Note: missingValueNote(f.Step)}
	case f.isScheduled(), f.Response.Kind == saga.Awaited, f.State == saga.Calling && !f.Outage:
		return suggest.Fix{}
	case f.isStalled():
		return f.stall.Fix
	case IsUndoNotFound(f.Step):
		return undoNotFoundAdvice(x.saga, f.StepView, f.labels)
	case f.Failure.Code == saga.ReasonAbortFailed:
		return suggest.Fix{Note: fixAbort}
	case hasPanicked(f.Step):
		return suggest.Fix{Note: fixPanic}
	case f.Failure.Code == saga.ReasonHandlerTimeout:
		return suggest.Fix{Note: fixTimeout}
	case impedimentRemedy(f.Failure) != "":
		return suggest.Fix{Note: impedimentRemedy(f.Failure)}
	case f.overdue:
		return StartHint(heartbeat.Consumer(""))
	}
	return suggest.Fix{}
}

// conflictAdvice returns the advice for a step with an open conflict.
func (x *explainer) conflictAdvice(t sagastore.StepView) suggest.Fix {
	ref := stepReference(x.saga.Aggregate, x.saga.Saga, t.Dest)
	dismiss := suggest.Resolve(ref, t.Dest, t.Dir.String(), suggest.DismissConflict)
	if awaitsOwnRequest(t) {
		cancel := suggest.Answer{If: "it is", Note: "cancel or reverse it at " + t.Dest + " yourself"}
		return x.evidence().WithChoice(suggest.Ask("Is Ebb's own request at "+t.Dest+" still open or in effect?",
			cancel, dismiss.If("it is neither")))
	}

	accept := suggest.Answer{If: "it does", Note: "reconcile that result with " + t.Dest + " yourself, and then dismiss the conflict"}
	if x.allows(t, AcceptConflict) {
		accept = x.command(t, AcceptConflict).If("it does")
	}
	return x.evidence().WithChoice(suggest.Ask("Does "+t.Dest+" confirm the delivered result?",
		accept, dismiss.If("it does not, or you have reconciled it")))
}

// parkedAdvice returns the advice for a parked step. It offers the step's options together, and leads with a
// retry only if that cannot be wrong.
func (x *explainer) parkedAdvice(t sagastore.StepView) suggest.Fix {
	if q, isAsking := ConditionQuestion(t); isAsking {
		return x.conditionsAdvice(t, q)
	}
	if x.saga.MayBeDuplicate(t.Step) && x.allows(t, Retry) {
		return x.wholeEventAdvice(t)
	}
	if isParkedAsLaterAttempt(t.Step) && !t.InDoubt() && x.allows(t, Retry) {
		return x.laterAttemptAdvice()
	}
	if t.AsksIfStillNeeded() {
		return x.stillNeededAdvice(t)
	}
	if asksAboutRepeatedCall(t.Step) && x.allows(t, Retry) {
		return x.writtenDuringRedoAdvice(t)
	}
	if t.Code == saga.ReasonMayBeRepaid && !t.InDoubt() && x.allows(t, Retry) && x.allows(t, Manual) {
		return x.mayBeRepaidAdvice(t)
	}
	if slices.ContainsFunc(x.strandedCalls, func(c saga.StrandedCall) bool { return c.Call == t.Step }) {
		return x.evidence().WithNote("if the " + x.callNoun(t) + " is owed, first make it at the provider yourself; " +
			"then settle the steps that block it, and record it as manual")
	}
	options := x.options(t)
	if len(options) < 2 || x.isBeforeItsTurn(t) {
		return x.evidence().WithNote("first settle the steps that must finish before it; you can then make the " + x.callNoun(t) + " yourself")
	}
	answers := make([]suggest.Answer, len(options))
	for i, option := range options {
		answers[i] = option.Command.If(x.condition(t, option.Action))
	}
	answers = append(answers, x.pendingDependencyAnswers(t)...)
	choice := suggest.Ask(x.question(t), answers[0], answers[1], answers[2:]...)
	if x.protectsStrandedCall() && x.allows(t, StopUndo) {
		return x.evidence().WithChoice(choice).AddNote("first collect what is owed, because Ebb undoes the rest unless you stop undoing")
	}
	if x.protectsStrandedCall() {
		return x.evidence().WithChoice(choice).AddNote("first collect what is owed, because any answer lets Ebb undo the rest")
	}
	if x.leadsWithRetry(t) {
		return x.command(t, Retry).WithChoice(choice).AddNote(retryHint(t.Step))
	}
	if missing := x.missingUndoValue(t); missing != "" {
		return x.evidence().WithChoice(choice).AddNote("if the response has the value elsewhere, " + fixMissingValue(missing) +
			"; Ebb then offers a retry")
	}
	if t.Code == saga.ReasonNoRequest && isUndo(t) && !t.Rules.Handler {
		return x.evidence().WithChoice(choice).AddNote("if you can correct the undo in the destination file, Ebb then offers a retry")
	}
	return x.evidence().WithChoice(choice)
}

// protectsStrandedCall reports whether only the saga's blocked compensation keeps the basis of a [saga.StrandedCall] in effect.
func (x *explainer) protectsStrandedCall() bool {
	return x.saga.State.BeingCompensated() && len(x.strandedCalls) > 0
}

// givenUpAdvice returns the advice for a call that its saga lacks.
func (x *explainer) givenUpAdvice(t sagastore.StepView) suggest.Fix {
	if t.EffectRemains { // making the call by hand could make it twice
		happened := x.command(t, Happened).If("it did")
		notHappened := x.command(t, NotHappened).If("it did not, and no longer can")
		return x.evidence().WithChoice(suggest.Ask("Did "+t.Dest+" process the "+x.callNoun(t)+" after all?", happened, notHappened))
	}
	manual := x.command(t, Manual).If(x.condition(t, Manual))
	notNeeded := x.command(t, NotNeeded).If(x.condition(t, NotNeeded))
	return x.evidence().WithChoice(suggest.Ask(x.settledQuestion(t), manual, notNeeded))
}

// settledQuestion returns the question about a skipped step.
func (x *explainer) settledQuestion(t sagastore.StepView) string {
	return "Has the " + x.callNoun(t) + " been settled since?"
}

// isBeforeItsTurn reports whether a step has to be made manually, but must wait for other steps. An example is the
// refund of an erased order, behind the return of its goods. The only thing that it allows yet is to give up.
func (x *explainer) isBeforeItsTurn(t sagastore.StepView) bool {
	needsManualWork := !x.allows(t, Retry) || t.Code == saga.ReasonCreateCompensated
	return needsManualWork && !t.InDoubt() && !x.allows(t, Manual)
}

// leadsWithRetry reports whether a retry of a parked step is the likeliest remedy, and sends only what the order asks for.
func (x *explainer) leadsWithRetry(t sagastore.StepView) bool {
	best := x.firstAction(func(m AvailableAction) bool { return m.AppliesTo(x.saga, t) })
	return best.Action == Retry && !t.Code.NeedsApproval()
}

// options returns the allowed actions that decide a parked step, likeliest first.
func (x *explainer) options(t sagastore.StepView) []AvailableAction {
	options := slices.DeleteFunc(slices.Clone(x.actions), func(m AvailableAction) bool { return !m.AppliesTo(x.saga, t) })
	if x.allows(t, Happened) { // what became of the call comes first, and a skip would leave that open
		return slices.DeleteFunc(options, func(m AvailableAction) bool {
			// After a rejected resend, only an operator can replace an effect that the destination has lost.
			return m.Action == Manual && !t.HasRejectedResend() || m.Action == Skip && !t.HasPriorSuccess() && !x.mayNeverSucceed(t)
		})
	}
	retry := x.action(t, Retry)
	compensate := x.compensation()
	if t.Code == saga.ReasonCanceledFirst && x.allows(t, Retry) && compensate.Action == Compensate {
		return []AvailableAction{compensate, retry}
	}
	switch {
	case t.Dir == saga.Undo, compensate.Action != Compensate, !mayJustifyUndo(t.Step):
		return options
	case t.Debt: // its file says that a rejection should undo nothing
		return append(options, compensate)
	}
	return slices.Insert(options, min(1, len(options)), compensate)
}

// mayNeverSucceed reports whether t is a call of a standing saga, and has a response that no rule explains. An example is a label
// for a bad address. A resend would get the same response, and a rejection would undo the order, so only giving up lets a
// later event correct it.
func (x *explainer) mayNeverSucceed(t sagastore.StepView) bool {
	return t.Unmatched() && x.saga.SkipGivesUp(t.Step)
}

// compensation returns the action that undoes the saga, or the zero AvailableAction if operators may not do that.
func (x *explainer) compensation() AvailableAction {
	if sagastore.CompensateRejection(x.Sources.Get(x.saga.Aggregate.Type), x.saga.Saga) != "" {
		return AvailableAction{}
	}
	return x.firstAction(func(m AvailableAction) bool { return m.Action == Compensate })
}

// question returns the question that decides between the options of a parked step.
func (x *explainer) question(t sagastore.StepView) string {
	switch {
	case x.allows(t, Happened) && t.Code == saga.ReasonAddressChanged:
		return "Did " + t.Dest + " process the " + x.callNoun(t) + " at its earlier address?"
	case x.allows(t, Happened):
		return "Did " + t.Dest + " process the " + x.callNoun(t) + "?"
	case t.Code == saga.ReasonCanceledFirst:
		return "Was the earlier cancel meant for this " + x.noun() + "?"
	case t.Code == saga.ReasonInvalidDelay:
		return "When should Ebb send the " + x.callNoun(t) + "?"
	case x.leadsWithRetry(t):
		return "Can the " + x.callNoun(t) + " still succeed?"
	}
	return x.neededQuestion(t)
}

// condition returns the case in which an action is right for a parked step.
func (x *explainer) condition(t sagastore.StepView, action Action) string {
	switch action {
	case Retry:
		return x.retryCondition(t)
	case SendNow:
		return "the " + x.callNoun(t) + " need not wait"
	case Happened:
		return "it did"
	case NotHappened:
		return "it did not, and no longer can" + orWrongAddress(t.Step)
	case Rejected:
		return t.Dest + " declined it"
	case Manual:
		return "you have made the " + x.callNoun(t) + " yourself"
	case StopUndo:
		return x.stopUndoCondition(t)
	case NotNeeded:
		return "the " + x.noun() + " no longer needs it"
	case Compensate:
		if t.Code == saga.ReasonCanceledFirst {
			return "it was"
		}
		if x.saga.OutlivesCreate {
			return "nothing is owed, and the " + x.saga.EventType + " event must be undone too"
		}
		return "the completed steps must be undone instead"
	default:
		return x.skipCondition(t)
	}
}

// orWrongAddress returns the other case in which a step has had no effect, or "" if there is none.
func orWrongAddress(t *saga.Step) string {
	if t.Code != saga.ReasonAddressChanged {
		return ""
	}
	return ", or the earlier address was wrong, such as that of a sandbox"
}

func (x *explainer) retryCondition(t sagastore.StepView) string {
	switch {
	case t.Code == saga.ReasonAddressChanged:
		return "you have restored the earlier address"
	case t.Code == saga.ReasonCredentialChanged:
		return "you have restored the earlier credential"
	case MissingValue(t.Step) != "":
		return "you have corrected " + MissingValue(t.Step)
	case t.Pending():
		return "the result may still arrive"
	case x.allows(t, Happened):
		return "Ebb should try again to find out"
	case t.Code == saga.ReasonCanceledFirst:
		return "the " + x.noun() + " is new"
	case t.Code == saga.ReasonMissingResponse:
		return "you have corrected the file, or the earlier step has succeeded since"
	case t.Code == saga.ReasonInvalidDelay:
		return "you have corrected `delay` in the file"
	case t.Code == saga.ReasonOtherDestinations:
		return "the old conditions should decide it, or you have replayed the event to the added destinations"
	case t.Code == saga.ReasonConditionFalse:
		return "you have corrected the condition in the file"
	case t.Code == saga.ReasonCreateCompensated && len(t.Rules.After) > len(t.Rules.AfterUnread):
		return "Ebb should send it anyway, and its request reads no call that has been undone"
	case x.leadsWithRetry(t):
		return "it can"
	}
	return "Ebb should send it anyway"
}

func (x *explainer) skipCondition(t sagastore.StepView) string {
	switch {
	case t.HasPriorSuccess():
		return t.Dest + " still has the result from before the resend"
	case x.allows(t, StopUndo):
		return x.skipAloneCondition(t)
	case x.saga.AsksAboutOwnCall(t.Step):
		return "it is not owed, or you write it off"
	case t.Dir == saga.Undo:
		return "you give up on it, and " + t.Dest + " may stay in effect"
	case t.InDoubt() && x.mayNeverSucceed(t):
		return "it did not, and you give up on it but keep the " + x.noun()
	case t.Code == saga.ReasonMissingResponse && x.saga.SkipGivesUp(t.Step): // its condition may be false
		return "it does not; the " + x.noun() + " then stays partly completed until you record the " + x.callNoun(t) + " as no longer needed"
	case x.saga.SkipGivesUp(t.Step):
		return "you give up on it, and the " + x.noun() + " may stay partly completed"
	}
	return "the " + x.noun() + " may stand without the " + x.callNoun(t)
}

// wholeEventAdvice returns the advice for a step whose code parks the whole event. Its commands
// name the saga itself, because with the aggregate's ID they would select all of its parked steps.
func (x *explainer) wholeEventAdvice(t sagastore.StepView) suggest.Fix {
	question := "Does it repeat an earlier " + x.saga.EventType + " event?"
	send := suggest.RetrySaga(x.saga.ID.String()).If("it is new")
	skip := suggest.SkipSaga(x.saga.ID.String()).If("it does")
	if isProbablyNew(x.saga.Aggregate, x.saga.Saga, t.Step) {
		return x.evidence().WithChoice(suggest.Ask(question, send, skip))
	}
	return x.evidence().WithChoice(suggest.Ask(question, skip, send))
}

// retriesGroup reports whether the advice for all steps that are parked for the same reason as t leads with their retry.
func (x *explainer) retriesGroup(t sagastore.StepView) bool {
	isHarmless := x.leadsWithRetry(t) || t.Code == saga.ReasonMissingResponse // a retry that still lacks the response sends nothing
	return isHarmless && !x.protectsStrandedCall() && t.Next.Choice.Index(x.command(t, Retry)) >= 0
}

// groupAdvice is like parkedAdvice, for all steps that are parked for the same reason as t, whose Next must be set.
// An answer that needs evidence about each step, such as its response, applies only to t.
func (x *explainer) groupAdvice(t sagastore.StepView) suggest.Fix {
	next := t.Next.Fix
	_, isAboutDeployment := ConditionQuestion(t)
	if next.Choice.IsZero() || isAboutDeployment {
		return next
	}
	group := suggest.Steps{
		Destination: t.Dest, Direction: t.Dir.String(), Code: string(cmp.Or(t.Code, CodeOther)), Error: cmp.Or(t.Error, NoError),
	}
	var answers []suggest.Answer
	for _, answer := range next.Choice.Answers {
		answers = append(answers, answer.WithNote(cmp.Or(answer.Note, "only for "+suggest.Quote(x.saga.Key().String()))))
	}
	switch {
	case asksAboutRepeatedCall(t.Step):
		answers = append(answers, repeatedCallGroupAnswers(t.Step, group)...)
	case t.Pending() && x.allows(t, Rejected):
		answers = append(answers, suggest.ResolveAll(group, suggest.Rejected).If(t.Dest+" declined all of them"))
	case x.allows(t, NotHappened):
		none := "you have checked each one, and " + t.Dest + " processed none" + orWrongAddress(t.Step)
		answers = append(answers, suggest.ResolveAll(group, suggest.NotHappened).If(none))
	}
	retry := next.Choice.Index(x.command(t, Retry))
	next.Choice.Answers = answers
	if !x.retriesGroup(t) {
		return next
	}
	answers[retry] = suggest.RetryAll(group).If(answers[retry].If)
	return suggest.RetryAll(group).WithChoice(next.Choice).AddNote(retryHint(t.Step))
}

// retryHint returns a note that says when a retry of a parked step helps.
func retryHint(t *saga.Step) string {
	switch {
	case MissingValue(t) != "":
		return "after correcting " + MissingValue(t) + ", and applying the file"
	case impedimentRemedy(t.Failure) != "":
		return "first " + impedimentRemedy(t.Failure)
	case t.Code == saga.ReasonUnmatched && !t.InDoubt():
		return afterRuleHint + ", or fixing the request"
	case t.Code == saga.ReasonUnmatched:
		return afterRuleHint
	case t.Pending():
		return "to keep waiting"
	case t.Code == saga.ReasonNoRequest:
		return "to send the request of the latest destination file"
	}
	return AfterFixHint
}

// AfterFixHint is the note of a command that only helps once the cause is fixed.
const AfterFixHint = "after fixing the cause"

// afterRuleHint is like AfterFixHint, for a step with an unmatched response.
const afterRuleHint = "after adding a result rule for the response"

// callNoun returns the word for a step's call, such as "refund".
func (x *explainer) callNoun(t sagastore.StepView) string {
	return callNoun(x.Words.Labels[t.Dest], t.Dir)
}

// action returns an action on a step, or the zero AvailableAction if the step does not allow it.
func (x *explainer) action(t sagastore.StepView, action Action) AvailableAction {
	return x.firstAction(func(m AvailableAction) bool { return m.AppliesTo(x.saga, t) && m.Action == action })
}

// command returns the command for an action on a step, or the zero Command if the step does not allow it.
func (x *explainer) command(t sagastore.StepView, action Action) suggest.Command {
	return x.action(t, action).Command
}

func (x *explainer) allows(t sagastore.StepView, action Action) bool {
	return !x.command(t, action).IsZero()
}

// firstAction returns the first action that matches, or the zero AvailableAction.
func (x *explainer) firstAction(match func(AvailableAction) bool) AvailableAction {
	if i := slices.IndexFunc(x.actions, match); i >= 0 {
		return x.actions[i]
	}
	return AvailableAction{}
}

const fixAbort = "correct the abort or its credential, or cancel the request at the destination yourself; Ebb keeps trying"

const keepsTrying = "Ebb keeps trying, and asks for a decision if that does not help"

// hasPanicked reports whether a Go handler has panicked in the step's latest call, or in the lookup of that call.
func hasPanicked(t *saga.Step) bool {
	return t.Failure.Code == saga.ReasonHandlerPanicked || t.Code == saga.ReasonHandlerPanicked
}

// RetryingAdvice returns the advice for a step t of v that keeps failing, or stays in doubt.
func RetryingAdvice(v sagastore.SagaView, t sagastore.StepView, labels wording.Labels) suggest.Fix {
	why := suggest.Why(sagaReference(v.Aggregate, v.Saga))
	switch {
	case IsUndoNotFound(t.Step):
		return undoNotFoundAdvice(v, t, labels)
	case hasPanicked(t.Step):
		return why.WithNote(fixPanic)
	case t.Failure.Code == saga.ReasonHandlerTimeout:
		return why.WithNote(fixTimeout)
	case t.Failure.Code == saga.ReasonAbortFailed:
		return why.WithNote(fixAbort)
	case MissingValue(t.Step) != "":
		return why.WithNote(missingValueNote(t.Step))
	case impedimentRemedy(t.Failure) != "":
		return why.WithNote(impedimentRemedy(t.Failure) + "; " + keepsTrying)
	case t.Code != saga.ReasonUnmatched:
		return why.WithNote(keepsTrying)
	}
	retry := retryCommand(v.Aggregate, v.Saga, t.Step)
	wait := suggest.Answer{If: "it does not", Note: "wait; " + keepsTrying}
	choice := suggest.Ask("Does the response tell what became of the call?", retry.If("it does"), wait)
	return retry.WithChoice(choice).AddNote(afterRuleHint)
}

// undoNotFoundAdvice returns the advice for a step t of v for which [IsUndoNotFound] is true.
func undoNotFoundAdvice(v sagastore.SagaView, t sagastore.StepView, labels wording.Labels) suggest.Fix {
	undo := callNoun(labels, saga.Undo)
	manual := suggest.Resolve(stepReference(v.Aggregate, v.Saga, t.Dest), t.Dest, t.Dir.String(), suggest.Manual)
	wrongRequest := suggest.Answer{If: "the request is wrong", Note: "correct the undo in the destination file, and then retry it"}
	settled := manual.If("it is gone, and you have made the " + undo + " yourself or need none")
	settled = settled.WithNote("Ebb keeps retrying until you record that")
	choice := suggest.Ask("Why does "+t.Dest+" not find the "+callNoun(labels, saga.Do)+"?", settled, wrongRequest)
	return suggest.ShowSaga(v.Key().String()).WithChoice(choice)
}
