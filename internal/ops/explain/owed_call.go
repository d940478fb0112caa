package explain

import (
	"slices"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// This file has the words for the questions about an owed call. It has not been made, and an undo may pay for it. Or it has
// been made, and an undo may pay for it again.

// undosBesideNotes lists the order's undos for each owed call that has parked, such as the refund of a return.
func undosBesideNotes(a *saga.Aggregate) []string {
	var notes []string
	for _, s := range a.Sagas {
		for _, t := range s.Steps {
			notes = append(notes, undosBesideNote(a, t), placedAgainNote(a, s, t))
		}
	}
	slices.Sort(notes)
	return slices.DeleteFunc(slices.Compact(notes), func(note string) bool { return note == "" })
}

func undosBesideNote(a *saga.Aggregate, t *saga.Step) string {
	undos := a.UndosBeside(t)
	if len(undos) == 0 {
		return ""
	}
	return "If the call to " + t.Dest + " pays money back, check whether undoing " + wording.List(undos) +
		" covers it. If so, it is not owed, and making it would pay twice"
}

// placedAgainNote warns against collecting a fee twice, if an undone create still asks about it.
func placedAgainNote(a *saga.Aggregate, s *saga.Saga, t *saga.Step) string {
	hasOwnCall := func(later *saga.Saga) bool { return later.Kind == saga.Create && later.Step(t.Dest, saga.Do) != nil }
	if !s.AsksAboutOwnCall(t) || !slices.ContainsFunc(a.Sagas[slices.Index(a.Sagas, s)+1:], hasOwnCall) {
		return ""
	}
	return "This is about an earlier attempt. A later " + s.EventType + " event has its own call to " + t.Dest
}

// neededQuestion asks whether the order needs a parked call. For an owed call, it lists the order's undos.
func (x *explainer) neededQuestion(t sagastore.StepView) string {
	question := "Does the " + x.noun() + " still need the " + x.callNoun(t)
	if undos := x.saga.Aggregate.UndosBeside(t.Step); len(undos) > 0 {
		question += ", although Ebb undoes " + wording.List(undos)
	}
	return question + "?"
}

// falseConditionDetail says why a call has parked with saga.ReasonConditionFalse.
func falseConditionDetail(t *saga.Step) string {
	detail := "Ebb sent nothing to " + t.Dest + ", because its condition is false"
	if t.CodeArg == "" {
		return detail
	}
	return detail + ". It may overlook the earlier call to " + namedDestinations(t) + ", because a file for it was removed"
}

func mayBeRepaidHeadline(t *saga.Step) wording.Headline {
	return wording.Headline{
		Title:  "Undo may pay twice",
		Detail: t.Dest + " has not been undone, because " + namedDestinations(t) + " may already have paid back a part of it",
	}
}

// mayBeRepaidAdvice returns the advice for an undo that is parked with saga.ReasonMayBeRepaid. It must allow a retry.
func (x *explainer) mayBeRepaidAdvice(t sagastore.StepView) suggest.Fix {
	question := "Has " + namedDestinations(t.Step) + " already paid back a part of what the " + x.callNoun(t) + " at " + t.Dest + " would?"
	part := x.command(t, Manual).If("it has, and you have settled the rest yourself")
	all := x.command(t, Skip).If("it has paid back everything, so " + t.Dest + " stays in effect")
	nothing := x.command(t, Retry).If("it has not")
	return x.evidence().WithChoice(suggest.Ask(question, part, all, nothing))
}
