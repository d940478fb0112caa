package explain

import (
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// This file has the words for the two questions that arise when a resend or a redo meets a later event.

// asksAboutRepeatedCall reports whether a step raises one of those questions. If a restore has put it in doubt, what became
// of its request comes first.
func asksAboutRepeatedCall(t *saga.Step) bool {
	return t.AsksIfStillNeeded() || t.State == saga.Parked && t.Code == saga.ReasonWrittenDuringRedo && !t.InDoubt()
}

// namedDestinations returns the destinations in the step's CodeArg, as in "label and void-label".
func namedDestinations(t *saga.Step) string { return wording.List(strings.Split(t.CodeArg, ", ")) }

// repetition returns the word for what a step with saga.ReasonLaterCalls is part of.
func repetition(t *saga.Step) string {
	if t.Dir == saga.Undo {
		return "redo"
	}
	return "resend"
}

func laterCallsHeadline(t *saga.Step) wording.Headline {
	return wording.Headline{
		Title:  "May no longer be needed",
		Detail: "The " + repetition(t) + " at " + t.Dest + " waits, because a later event involves " + namedDestinations(t),
	}
}

func writtenDuringRedoHeadline(t *saga.Step) wording.Headline {
	return wording.Headline{
		Title:  "Written during a redo",
		Detail: t.Dest + " has not been called, because the event may name an old ID from " + namedDestinations(t),
	}
}

// stillNeededActions returns the two answers for a step that asks if its call is still needed. The one that sends nothing
// comes first.
func stillNeededActions(a *saga.Aggregate, s *saga.Saga, t *saga.Step, labels wording.Labels) []AvailableAction {
	skip := AvailableAction{
		Action: Skip, Saga: s.ID.String(), Destination: t.Dest, Direction: t.Dir.String(),
		Title:       "Drop the " + repetition(t),
		Description: "Ebb sends nothing to " + t.Dest + ", and the earlier " + labels.DoNoun() + " stays on record.",
		Command:     suggest.Resolve(stepReference(a, s, t.Dest), t.Dest, t.Dir.String(), suggest.Skip),
	}
	proceed := skip
	proceed.Action = Retry
	proceed.Title = "Continue the " + repetition(t)
	proceed.Description = "If a later call has reversed the " + labels.DoNoun() + ", this brings it back. First check " +
		namedDestinations(t) + "."
	proceed.Command = retryCommand(a, s, t)
	return []AvailableAction{skip, proceed}
}

// stillNeededAdvice returns the advice for a step that asks if its call is still needed.
func (x *explainer) stillNeededAdvice(t sagastore.StepView) suggest.Fix {
	call := callNoun(x.Words.Labels[t.Dest], saga.Do)
	question := "Does the " + x.noun() + " still need the " + call + " of its " + x.saga.EventType + " event?"
	no := "a later call has replaced or reversed it"
	yes := "it does"
	if isUndo(t) {
		no = "a later event has replaced or reversed it, or names its ID"
		yes = "it does, and no later event names its ID"
	}
	return x.evidence().WithChoice(suggest.Ask(question, x.command(t, Skip).If(no), x.command(t, Retry).If(yes)))
}

// sendDespiteRedoActions returns the action that sends all parked calls of an event that was written during a redo, if
// nothing else has parked any. ofSteps holds the actions that those steps allow.
func sendDespiteRedoActions(s *saga.Saga, ofSteps []AvailableAction) []AvailableAction {
	hasOtherCause := func(t *saga.Step) bool {
		return t.State == saga.Parked && (t.Code != saga.ReasonWrittenDuringRedo || t.InDoubt())
	}
	canRetry := slices.ContainsFunc(ofSteps, func(m AvailableAction) bool { return m.Action == Retry })
	if !canRetry || slices.ContainsFunc(s.Steps, hasOtherCause) {
		return nil
	}
	return []AvailableAction{{
		Action: Retry, Saga: s.ID.String(), Title: "Send the event", Command: suggest.RetrySaga(s.ID.String()),
		Description: "First check that the event names no ID from before the redo. Ebb sends its calls as they are.",
	}}
}

// sendDespiteRedo returns the action that sends the whole event of a step, or else the step alone.
func (x *explainer) sendDespiteRedo(t sagastore.StepView) AvailableAction {
	whole := x.firstAction(func(m AvailableAction) bool { return m.isOnSaga(x.saga) && m.Action == Retry })
	if whole.Action == Retry {
		return whole
	}
	return x.action(t, Retry)
}

// writtenDuringRedoAdvice returns the advice for a step of an event that was written during a redo. The step must allow
// a retry.
func (x *explainer) writtenDuringRedoAdvice(t sagastore.StepView) suggest.Fix {
	question := "Does the " + x.saga.EventType + " event name an ID from before the redo at " + namedDestinations(t.Step) + "?"
	send := x.sendDespiteRedo(t).Command.If("it does not")
	repair := suggest.Answer{If: "it does", Note: "let the redo finish, make the event's calls yourself with the new ID, and record them"}
	if undo := x.compensation(); undo.Action == Compensate {
		repair = undo.Command.If("it does").WithNote("then have your service write a new event, with the new ID")
	} else if x.allows(t, Manual) {
		repair = x.command(t, Manual).If("it does, and you have made the " + x.callNoun(t) + " yourself with the new ID")
	}
	return x.evidence().WithChoice(suggest.Ask(question, repair, send))
}

// repeatedCallGroupAnswers returns the answers for all steps of a group that raise the same question as t.
func repeatedCallGroupAnswers(t *saga.Step, group suggest.Steps) []suggest.Answer {
	if t.Code == saga.ReasonWrittenDuringRedo { // an event is sent to all of its destinations
		all := suggest.Steps{Code: group.Code}
		return []suggest.Answer{suggest.RetryAll(all).If("none of these events names an old ID")}
	}
	return []suggest.Answer{
		suggest.ResolveAll(group, suggest.Skip).If("none of them is needed"),
		suggest.RetryAll(group).If("all of them are needed"),
	}
}
