package explain

import (
	"slices"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// This file has the words for stopping at a rejected undo, and for a later attempt that a partial undo has parked.

// stopUndo returns the title and the description of StopUndo.
func (w stepWords) stopUndo() (title, description string) {
	kept := wording.List(append([]string{w.step.Dest}, w.waitingUndos...))
	return "Stop undoing", "Ebb gives up on the " + w.noun() + " and on the undos that wait for it, so " + kept +
		" stay in effect. Any other undo is still sent. Your service is told that the event is only partly undone."
}

// stopUndoCondition returns the case in which StopUndo is right for a rejected undo.
func (x *explainer) stopUndoCondition(t sagastore.StepView) string {
	return "it cannot, and you also give up on " + x.waitingUndos(t)
}

// skipAloneCondition returns the case in which Skip is right for a rejected undo that also allows StopUndo.
func (x *explainer) skipAloneCondition(t sagastore.StepView) string {
	return "it cannot, but Ebb should still send " + x.waitingUndos(t)
}

// waitingUndos names the undos that wait for undo step t, as in "the refund at billing".
func (x *explainer) waitingUndos(t sagastore.StepView) string {
	var undos []string
	for _, name := range x.saga.Aggregate.UndosWaitingFor(t.Step) {
		undos = append(undos, "the "+x.Words.Labels[name].UndoNoun()+" at "+name)
	}
	return wording.List(undos)
}

// StopUndoCommand returns the command that stops undoing at an aggregate's blocked undo, whether or not that is allowed
// yet. It returns the zero Command if no undo is blocked.
func StopUndoCommand(a *saga.Aggregate) suggest.Command {
	for _, s := range a.Sagas {
		for _, t := range s.Steps {
			if t.Dir == saga.Undo && t.State == saga.Parked && s.State == saga.Compensating {
				return suggest.StopUndo(stepReference(a, s, t.Dest), t.Dest)
			}
		}
	}
	return suggest.Command{}
}

// laterAttemptHeadline describes a step that is parked with saga.ReasonAfterPartialUndo.
var laterAttemptHeadline = wording.Headline{
	Title:  "Created again after a partial undo",
	Detail: "The new attempt has not been sent, because a part of the earlier one was left in effect",
}

func isParkedAsLaterAttempt(t *saga.Step) bool {
	return t.State == saga.Parked && t.Code == saga.ReasonAfterPartialUndo
}

// sendLaterAttemptActions returns the action that sends all parked calls of a later attempt, if s is one and allows
// that. ofSteps holds the actions that its parked steps allow.
func sendLaterAttemptActions(s *saga.Saga, ofSteps []AvailableAction) []AvailableAction {
	allowsRetry := slices.ContainsFunc(ofSteps, func(m AvailableAction) bool { return m.Action == Retry })
	if !allowsRetry || !slices.ContainsFunc(s.Steps, isParkedAsLaterAttempt) {
		return nil
	}
	return []AvailableAction{{
		Action: Retry, Saga: s.ID.String(), Title: "Send the new attempt", Command: suggest.RetrySaga(s.ID.String()),
		Description: "First check what the earlier attempt has left in effect. Each destination may act a second time.",
	}}
}

// laterAttemptAdvice returns the advice for a step that is parked with saga.ReasonAfterPartialUndo.
func (x *explainer) laterAttemptAdvice() suggest.Fix {
	drop := suggest.Compensate(decisionReference(x.saga.Aggregate, x.saga.Saga)).If("it should not")
	send := suggest.RetrySaga(x.saga.ID.String()).If("it should, even if a destination then acts a second time")
	return x.evidence().WithChoice(suggest.Ask("Should the new attempt run in addition to what the earlier one has left?", drop, send))
}
