package explain

import (
	"fmt"
	"slices"

	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/internal/parse/apierror"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// Notes returns the sentences that complete the OrderHeadline of the same sagas: why an undo began or has not,
// what follows a deadline, and what became of other events. They have no periods.
func Notes(sagas ...sagastore.SagaView) []string {
	var notes []string
	v := *DecidingSaga(sagas)
	trigger := undoTrigger("", v)
	if IsUndoing(v) && trigger.Clause() != v.Headline.Clause() {
		notes = append(notes, trigger.Clause())
	}
	notes = append(notes, handlerMessageNotes(v)...)
	step := sagastore.StepView{Step: &saga.Step{}}
	var headlineSaysSo bool // that a cancel is waiting
	if t := DecidingStep(v); t != nil {
		step = *t
		headlineSaysSo = delaysCancel(v, step)
	}
	cancelWaits := slices.ContainsFunc(sagas, func(s sagastore.SagaView) bool { return s.CancelWaits })
	if cancelWaits && !headlineSaysSo {
		notes = append(notes, "A cancel is waiting")
	}
	notes = append(notes, undosBesideNotes(v.Aggregate)...)
	for _, owed := range v.Aggregate.StrandedCalls() {
		notes = append(notes, "Ebb undoes "+owed.Basis.Dest+" as soon as nothing blocks that. If the call to "+owed.Call.Dest+
			" is owed and has not been made, first make it at the provider yourself")
	}
	notes = append(notes, withheldUndoNote(sagas, step), deadlineNote(sagas, step))
	for _, t := range v.Steps {
		switch {
		case t.Blocks == "":
		case t.Asleep:
			notes = append(notes, "The later "+t.Blocks+" event waits for "+t.Dest)
		default:
			notes = append(notes, "The later "+t.Blocks+" event is blocked behind "+t.Dest)
		}
	}
	notes = append(notes, scheduledCallNote(sagas, step))
	notes = append(notes, leftPendingNotes(sagas)...)
	for _, r := range v.Aggregate.Rechecks {
		notes = append(notes, "Ebb has yet to check a webhook from "+r.Dest+" about "+r.VendorID)
	}
	notes = append(notes, missingCallNotes(sagas, v)...)
	notes = append(notes, repeatsNote(sagas, v))
	return slices.DeleteFunc(notes, func(note string) bool { return note == "" })
}

// handlerMessageNotes quotes the message of each final rejection that a Go handler has given a code, because a headline has
// only the code. The message of an unfinished step is its Diagnosis.
func handlerMessageNotes(v sagastore.SagaView) []string {
	var notes []string
	for _, t := range v.Steps {
		code := t.Failure.Name
		hasCode := t.Failure.Code == saga.ReasonHandlerError && code != "" && code != render.Mask && !apierror.IsQuote(code)
		if t.State == saga.Rejected && hasCode && t.Reason != "" && t.Reason != code {
			notes = append(notes, "The message from "+t.Dest+" was "+apierror.OfHandler("", t.Reason))
		}
	}
	return notes
}

// scheduledCallNote names the next call that waits for its delay, unless the headline does. It may return "". An operator
// who decides about an order must know that this call does not wait for the decision.
func scheduledCallNote(sagas []sagastore.SagaView, deciding sagastore.StepView) string {
	var steps []sagastore.StepView
	for _, v := range sagas {
		steps = append(steps, v.Steps...)
	}
	i := slices.IndexFunc(steps, func(t sagastore.StepView) bool { return wakesFirst(t, steps) })
	if i < 0 || steps[i].Step == deciding.Step {
		return ""
	}
	return "The call to " + steps[i].Dest + " is scheduled for " + wording.UTC(steps[i].NotBefore.Time()) + " UTC"
}

// missingCallNotes says which calls were never made, unless the headline of the deciding saga does. Events of the same
// type share a note.
func missingCallNotes(sagas []sagastore.SagaView, deciding sagastore.SagaView) []string {
	var notes []string
	add := func(note string) {
		if !slices.Contains(notes, note) {
			notes = append(notes, note)
		}
	}
	for _, v := range sagas {
		add(TooLateNote(v))
		headlineSaysSo := v.ID == deciding.ID && !v.Unfinished()
		for _, t := range v.Steps {
			switch {
			case t.IsUnsentNotice() && !IsUndoing(v):
				add("The notice to " + t.Dest + " for " + v.EventType + " was not sent, because it ran out of retries")
			case t.Lacking && !headlineSaysSo && t.MayHaveLeftEffect():
				add("The given-up call to " + t.Dest + " for " + v.EventType + " is unconfirmed, so record what became of it")
			case t.Lacking && !headlineSaysSo:
				add("The given-up call to " + t.Dest + " for " + v.EventType + " can still be recorded as done or as no longer needed")
			}
		}
	}
	return notes
}

// TooLateNote says why an event caused no call if it arrived too late, and otherwise returns "". It has no period.
func TooLateNote(v sagastore.SagaView) string {
	if !v.ArrivedTooLate() {
		return ""
	}
	event := "The " + v.EventType + " event"
	noun := Noun([]string{v.Aggregate.Type})

	// If the order has been created again, it may stand, and have sent another event of this type.
	var latestCreate *saga.Saga
	for _, s := range v.Aggregate.Sagas {
		if s.Kind == saga.Create {
			latestCreate = s
		}
	}
	switch {
	case latestCreate != nil && latestCreate.Version > v.Version:
		return event + " of an earlier " + noun + " with this ID caused no call, because that " + noun + " had already been undone"
	case latestCreate != nil && (latestCreate.State == saga.Running || latestCreate.State == saga.Completed):
		return event + " that arrived before its own create caused no call"
	}
	return event + " caused no call, because the " + noun + " had already been undone"
}

// withheldUndoNote says why a cancel, or the failure of the deciding step, has undone nothing. It may return "".
func withheldUndoNote(sagas []sagastore.SagaView, step sagastore.StepView) string {
	if step.Debt {
		return "Ebb undoes nothing, and keeps the " + step.Dest +
			" step open until an operator retries it, settles it manually or gives up"
	}
	if step.Code == saga.ReasonHeld {
		return "Unusually many requests have failed at " + step.Dest + ", so Ebb undoes nothing until an operator decides"
	}
	canceled := slices.ContainsFunc(sagas, func(s sagastore.SagaView) bool { return s.CancelWaits || s.AwaitsDecision() || s.Kept() })
	if i := slices.IndexFunc(sagas, isPivotEvent); i >= 0 && canceled {
		return "The " + sagas[i].EventType + " event is a pivot, so a cancel that follows it undoes nothing on its own"
	}
	names := pivots(sagas, hasSucceeded)
	if len(names) == 0 && canceled {
		names = pivots(sagas, func(t sagastore.StepView) bool { return !t.State.Terminal() })
	}
	if len(names) == 0 || !canceled && !withholdsUndo(step) {
		return ""
	}
	return names[0] + " is a pivot, so Ebb undoes nothing on its own once that step has succeeded"
}

func isPivotEvent(v sagastore.SagaView) bool { return v.Aggregate.Policy.IsPivotEvent(v.Saga) }

// deadlineNote says what happens if the result of the deciding step is overdue, or returns "".
func deadlineNote(sagas []sagastore.SagaView, step sagastore.StepView) string {
	switch {
	case step.Deadline == nil:
		return ""
	case compensatesOnTimeout(step) && !IsUndoing(*DecidingSaga(sagas)) && len(pivots(sagas, hasSucceeded)) == 0:
		return "If no result arrives in time, Ebb normally undoes the completed steps"
	}
	return "If no result arrives in time, Ebb asks an operator"
}

// repeatsNote counts the ignored repeats other than the deciding saga, or returns "".
func repeatsNote(sagas []sagastore.SagaView, deciding sagastore.SagaView) string {
	repeats := 0
	for _, s := range sagas {
		if s.Kind == saga.Repeat && s.ID != deciding.ID {
			repeats++
		}
	}
	switch repeats {
	case 0:
		return ""
	case 1:
		return "A repeated event was ignored"
	}
	return fmt.Sprintf("%d repeated events were ignored", repeats)
}
