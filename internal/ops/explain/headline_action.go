package explain

import (
	"slices"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// CancelAction describes the cancel of an aggregate, whether or not it is allowed. Saga is empty.
func CancelAction(key sagastore.Key) AvailableAction {
	return AvailableAction{
		Action: Cancel, Title: "Cancel " + Noun([]string{key.Type}), Command: suggest.Cancel(key.String()),
		Description: "Ebb undoes its completed steps in reverse order. This cannot be reversed.",
	}
}

func keepAction(a *saga.Aggregate, s *saga.Saga) AvailableAction {
	return AvailableAction{
		Action: Keep, Saga: s.ID.String(), Title: "Keep completed steps", Command: suggest.Keep(decisionReference(a, s)),
		Description: "Keeping the completed steps dismisses the cancel.",
	}
}

func compensateAction(a *saga.Aggregate, s *saga.Saga) AvailableAction {
	action := AvailableAction{
		Action: Compensate, Saga: s.ID.String(), Title: "Undo completed steps", Command: suggest.Compensate(decisionReference(a, s)),
		Description: "Ebb undoes the completed steps in reverse order. This cannot be reversed.",
	}
	if s.Kind != saga.Create && s.PendingDecision == "" {
		action.Description = "Ebb makes no more calls for the " + s.EventType + " event, and undoes its completed steps and what " +
			"builds on them. Earlier events are not affected. This cannot be reversed."
	}
	if s.OutlivesCreate && s.PendingDecision == "" { // it usually has no completed steps
		action.Title = "Undo this event too"
	}
	if slices.ContainsFunc(s.Steps, isParkedAsLaterAttempt) && s.PendingDecision == "" {
		action.Title = "Drop the new attempt"
		action.Description = "If you drop it, Ebb never sends it, and tells your service that it is undone. This cannot be reversed."
	}
	return action
}

func skipEventAction(sagaID string, code saga.ReasonCode) AvailableAction {
	a := AvailableAction{
		Action: Skip, Saga: sagaID, Title: "Skip the second event", Command: suggest.SkipSaga(sagaID),
		Description: "Compare the two events first. If you skip the second, Ebb makes no calls for it.",
	}
	if code == saga.ReasonUncompared {
		a.Title = "Skip it as a repeat"
		a.Description = "Compare it with the earlier events first. If you skip it, Ebb makes no calls for it."
	}
	return a
}

func sendEventAction(sagaID string, code saga.ReasonCode) AvailableAction {
	a := AvailableAction{
		Action: Retry, Saga: sagaID, Title: "Send the second event", Command: suggest.RetrySaga(sagaID),
		Description: "Compare the two events first. If you send the second, each destination may act a second time.",
	}
	if code == saga.ReasonUncompared {
		a.Title = "Send it as a new event"
		a.Description = "Compare it with the earlier events first. If it repeats one, each destination may act a second time."
	}
	return a
}

// stepWords describes the actions on a step in the words of its destination's file.
type stepWords struct {
	saga   *saga.Saga
	step   *saga.Step
	labels wording.Labels
	// ifNotHappened is the state that the step would have after NotHappened. Only that action's description needs it.
	ifNotHappened saga.StepState
	// waitingUndos holds the destinations whose undos wait for the step, if it is a parked undo.
	waitingUndos []string
}

// callNoun returns the word for a destination's call in a direction, such as "refund".
func callNoun(labels wording.Labels, dir saga.Direction) string {
	if dir == saga.Undo {
		return labels.UndoNoun()
	}
	return labels.DoNoun()
}

func (w stepWords) noun() string { return callNoun(w.labels, w.step.Dir) }

// describe returns the title and the description of an action other than those on a conflict.
func (w stepWords) describe(action Action) (title, description string) {
	name := w.step.Dest
	noun := w.noun()
	switch action {
	case Retry:
		return w.retry()
	case SendNow:
		return "Send the " + noun + " now", "Ebb calls " + name + " without waiting for its delay. The steps that run after it follow."
	case Happened:
		return "Record the " + noun + " as done", "Ebb continues without sending it again. First confirm that " + name + " processed it."
	case NotHappened:
		return "Record the " + noun + " as not processed",
			w.afterNotHappened() + " First confirm that " + name + " has not processed it and no longer can" + orWrongAddress(w.step) + "."
	case Rejected:
		return "Record the " + noun + " as rejected", w.afterRejected() + " First confirm that " + name + " declined it."
	case Manual:
		description = "If you did it at " + name + " yourself, Ebb counts it as done and does not send it."
		if w.step.HasUnsettledRequest() {
			description += " Ebb's own request may have taken effect too, or still may. Check it at " + name + ", and then dismiss the conflict."
		}
		return "Record a manual " + noun, description
	case StopUndo:
		return w.stopUndo()
	case NotNeeded:
		return "Record the " + noun + " as no longer needed", "Ebb stops reporting it as missing, and sends the steps that depend on it."
	default:
		return w.skip()
	}
}

func (w stepWords) skip() (title, description string) {
	if len(w.waitingUndos) > 0 {
		return "Skip the " + w.noun(), w.afterSkip() + " Ebb then goes on to undo " + wording.List(w.waitingUndos) + "."
	}
	if !w.saga.SkipGivesUp(w.step) {
		return "Skip the " + w.noun(), w.afterSkip()
	}
	return "Give up on the " + w.noun(),
		w.afterSkip() + " Your service is told that the event is only partly completed. Any step that depends on this one will need action."
}

func (w stepWords) retry() (title, description string) {
	t := w.step
	title = "Retry " + w.noun()
	fix := "Ebb will not send the " + w.noun() + " again on its own. Fix the cause, then retry."
	switch {
	case t.Code == saga.ReasonExtraCreate && (w.saga.Kind == saga.Create || w.saga.OutlivesCreate):
		return "Send the " + w.noun(), "Ebb sends it for the second event, which takes the place of the undone one."
	case t.Code == saga.ReasonExtraCreate:
		return "Send the second " + w.noun(), "Ebb sends the second event as a change. " + t.Dest + " may then act a second time."
	case t.Code == saga.ReasonUncompared:
		return "Send the " + w.noun(), "Ebb treats the event as new. If it is a repeat, " + t.Dest + " may act a second time."
	case t.Code == saga.ReasonAfterPartialUndo:
		return "Send the " + w.noun(), "Ebb sends it although the earlier attempt was only partly undone. " + t.Dest + " may act a second time."
	case t.Code == saga.ReasonCanceledFirst:
		return "Send the " + w.noun(), "Ebb treats the event as new, and ignores the earlier cancel."
	case t.Code == saga.ReasonCreateCompensated:
		return "Send the " + w.noun() + " anyway",
			"Ebb sends it although an earlier event was undone. First check that no refund has covered it. " +
				"It stops again if it needs the response of a step that is undone."
	case t.Code == saga.ReasonDependencyGivenUp:
		return "Send the " + w.noun() + " anyway",
			"Ebb sends it although the call to " + t.CodeArg + " was given up. It stops again if it needs that call's response."
	case t.Code == saga.ReasonOtherDestinations:
		return "Use the old conditions", "Ebb makes or skips the " + w.noun() + " as if the conditions had not changed. " +
			"If you have since replayed the event to the added destinations, the new conditions apply."
	case t.Code == saga.ReasonMayBeRepaid:
		return "Send the " + w.noun() + " in full",
			"First check that " + namedDestinations(t) + " has not paid back a part of it. Ebb deducts nothing."
	case t.Code.IsForConnection():
		return title, "Restore the earlier address and credential, then retry. Otherwise, Ebb stops again."
	case t.Code == saga.ReasonWrittenDuringRedo:
		return "Send the " + w.noun() + " anyway", "First check that the event names no ID from before the redo. Ebb sends the call as it is."
	case t.Code == saga.ReasonInvalidDelay:
		return title, "Correct the delay in the destination file, then retry. Ebb then waits until the time in the event."
	case t.Code == saga.ReasonConditionFalse:
		return title, "Correct the condition in the destination file, then retry. Ebb stops again if it is still false."
	case t.Code == saga.ReasonMissingResponse:
		return title, "Ebb uses the latest destination file and earlier responses. It stops again if the response is still missing."
	case t.Code == saga.ReasonNoRequest:
		return title, "Ebb builds the " + w.noun() + " from the latest destination file, and sends it."
	case MissingValue(t) != "":
		return title, missingValueRetry(t)
	case t.NeedsNewKey() && !t.Unmatched():
		return title, fix + " The retry has a new idempotency key."
	case t.Pending():
		return "Keep waiting", "Ebb waits for the result from " + t.Dest + " again. It does not resend the request."
	case impedimentRemedy(t.Failure) != "":
		return title, "First " + impedimentRemedy(t.Failure) + ". Then retry. Ebb resends only if that is safe."
	case isReclassifiable(t):
		return title, "Add a result rule for the response, then retry. Ebb applies the latest rules, and resends only if that is safe."
	case t.Dir == saga.Do && w.saga.State.BeingCompensated() && t.Rules.UndoNone:
		return title, "Ebb finds out whether the " + w.noun() + " took effect. It has no undo, so it stays in effect if so."
	case t.Dir == saga.Do && w.saga.State.BeingCompensated():
		return title, "Ebb finds out whether the " + w.noun() + " took effect, and undoes it if so."
	}
	return title, fix
}

func (w stepWords) afterNotHappened() string {
	switch t := w.step; {
	case t.EffectRemains:
		return "Ebb stops reporting that it may be in effect, and does not send it again."
	case t.Pending():
		return t.Dest + " has accepted the " + w.noun() + " and may still process it, so cancel it there. " +
			"Ebb stops waiting for its result, and a second " + w.noun() + " can take effect beside it."
	case t.AwaitsConfirmation():
		return "Ebb discards the earlier success, and sends the same request again if it is still needed."
	case t.HasPriorSuccess():
		return "This applies only to the resend, and the earlier success stays recorded."
	case t.Dir == saga.Undo && w.ifNotHappened == saga.Parked:
		return "You can then retry it with the latest destination file and a new idempotency key."
	case w.ifNotHappened == saga.Parked:
		return "Ebb does not send it yet, and the step will still need action."
	case w.ifNotHappened.Terminal():
		return "Ebb does not send it again."
	case t.Dir == saga.Undo:
		return "Ebb sends the " + w.noun() + " again."
	}
	return "Ebb sends the same request again, if it is still needed."
}

func (w stepWords) afterRejected() string {
	if w.step.Dir == saga.Undo {
		return "You can then retry it with a new idempotency key."
	}
	if w.step.Rules.ParkRejections && w.saga.State == saga.Running {
		return "It then stays open until you retry it, settle it manually or give up."
	}
	if w.step.Rules.IgnoreRejections {
		return "Ebb continues without it."
	}
	return "As after any rejection, Ebb normally undoes the completed steps."
}

func (w stepWords) afterSkip() string {
	switch t := w.step; {
	case t.Pending():
		return "Ebb stops waiting for the result, but the request may still succeed at " + t.Dest + "."
	case t.Dir == saga.Undo && w.labels.Effect != "":
		return "Ebb continues without it. What " + t.Dest + " " + w.labels.Effect + " stays " + w.labels.Effect + "."
	case t.Dir == saga.Undo:
		return "Ebb continues without it, so " + t.Dest + " stays in effect."
	case t.InDoubt():
		return "Ebb continues without knowing the result, so " + t.Dest + " may stay in effect."
	default:
		return "Ebb continues without calling " + t.Dest + "."
	}
}

// acceptance returns the title and the description of accepting a conflicting outcome.
func (w stepWords) acceptance(outcome saga.Outcome) (title, description string) {
	succeeded := outcome == saga.OutcomeSucceeded
	title = "Accept late failure"
	if succeeded {
		title = "Accept late success"
	}
	return title, w.afterAcceptance(succeeded) + " First confirm the result with " + w.step.Dest + "."
}

func (w stepWords) afterAcceptance(succeeded bool) string {
	undoing := w.saga.State != saga.Running && w.saga.State != saga.Completed
	switch t := w.step; {
	case succeeded && t.Dir == saga.Do && undoing && !t.Rules.UndoNone:
		return "Ebb records the step as done, and then undoes it."
	case succeeded:
		return "Ebb records the step as done."
	case t.Dir == saga.Undo:
		return "Ebb sends the undo again with a new idempotency key."
	case undoing || t.Rules.IgnoreRejections:
		return "Ebb records the step as rejected, and does not undo it."
	}
	return "Ebb records the step as rejected. You can then retry it or undo the other steps."
}
