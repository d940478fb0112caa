package inspect

import (
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/saga"
)

// stepWords describes the actions on a step in the words of its destination's file.
type stepWords struct {
	saga   *saga.Saga
	step   *saga.Step
	labels wording.Labels
}

// noun returns the word for the step's call, such as "refund".
func (w stepWords) noun() string {
	if w.step.Dir == saga.Undo {
		return w.labels.UndoNoun()
	}
	return w.labels.DoNoun()
}

// describe returns the title and the description of an action other than those on a conflict.
func (w stepWords) describe(action Action) (title, description string) {
	name := w.step.Dest
	noun := w.noun()
	switch action {
	case Retry:
		return w.retry()
	case Happened:
		return "Record the " + noun + " as done", "Ebb continues without sending it again. First confirm that " + name + " processed it."
	case NotHappened:
		return "Record the " + noun + " as not processed",
			w.afterNotHappened() + " First confirm that " + name + " has not processed it and no longer can."
	case Rejected:
		return "Record the " + noun + " as rejected", w.afterRejected() + " First confirm that " + name + " declined it."
	case Manual:
		return "Record a manual " + noun, "You did it at " + name + " yourself. Ebb continues without sending it."
	default:
		return "Skip the " + noun, w.afterSkip()
	}
}

func (w stepWords) retry() (title, description string) {
	t := w.step
	title = "Retry " + w.noun()
	fix := "Ebb will not send the " + w.noun() + " again on its own. Fix the cause, then retry."
	switch {
	case t.Code == saga.ReasonRepeated:
		return "Send the repeated " + w.noun(), "Ebb sends the repeated event as a change. " + t.Dest + " may then act a second time."
	case t.Code == saga.ReasonCanceledFirst:
		return "Send the " + w.noun(), "Ebb treats the event as new, and ignores the earlier cancel."
	case t.Code == saga.ReasonMissingResponse:
		return title, "Ebb uses the latest destination file and earlier responses. It stops again if the response is still missing."
	case t.NeedsNewKey() && t.Code != saga.ReasonUnmatched:
		return title, fix + " The retry has a new idempotency key."
	case t.Pending():
		return "Keep waiting", "Ebb waits for the result from " + t.Dest + " again. It does not resend the request."
	case isReclassifiable(t):
		return title, "Add a result rule for the response, then retry. Ebb applies the latest rules, and resends only if that is safe."
	case t.Dir == saga.Do && w.saga.State.BeingCompensated():
		return title, "Ebb finds out whether the " + w.noun() + " took effect, and undoes it if so."
	}
	return title, fix
}

func (w stepWords) afterNotHappened() string {
	switch t := w.step; {
	case t.PriorSuccess:
		return "This applies only to the resend, and the earlier success stays recorded."
	case t.Dir == saga.Undo && t.Response.Kind != 0:
		return "You can then retry it with the latest destination file and a new idempotency key."
	}
	return "Ebb sends the same request again, if it is still needed."
}

func (w stepWords) afterRejected() string {
	if w.step.Dir == saga.Undo {
		return "You can then retry it with a new idempotency key."
	}
	return "As after any rejection, Ebb normally undoes the completed steps."
}

func (w stepWords) afterSkip() string {
	switch t := w.step; {
	case t.Dir == saga.Undo && w.labels.Effect != "":
		return "Ebb continues without it. What " + t.Dest + " " + w.labels.Effect + " stays " + w.labels.Effect + "."
	case t.Dir == saga.Undo:
		return "Ebb continues without it, so " + t.Dest + " stays in effect."
	case t.InDoubt:
		return "Ebb continues without knowing the result, so " + t.Dest + " may stay in effect."
	default:
		return "Ebb continues without calling " + t.Dest + "."
	}
}
