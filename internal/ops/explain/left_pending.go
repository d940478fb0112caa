package explain

import (
	"slices"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// Skipping a pending step does not stop its request. For example, an operator gives up on a payment
// that waits for 3-D Secure, and the customer then finishes it. Ebb no longer polls that request,
// so it warns of it, and offers to record its result.

// wasSkippedWhilePending reports whether a step was skipped although its request may still succeed.
// Once a success has been delivered, the step has a conflict instead.
func wasSkippedWhilePending(t *saga.Step) bool {
	return t.State == saga.Skipped && t.LeftRequest && t.Conflict != saga.ConflictOpen
}

// hasResultToRecord reports whether a step was skipped while pending, and its success would still
// change the outcome of its saga.
func hasResultToRecord(t sagastore.StepView) bool {
	return wasSkippedWhilePending(t.Step) && (t.Lacking || t.EffectRemains)
}

// leftPendingNotes returns a note for each request that was pending when its step was skipped.
func leftPendingNotes(sagas []sagastore.SagaView) []string {
	var notes []string
	for _, v := range sagas {
		for _, t := range v.Steps {
			if !wasSkippedWhilePending(t.Step) {
				continue
			}
			request := "The request to " + t.Dest
			if isUndo(t) {
				request = "The undo at " + t.Dest
			}
			notes = append(notes, request+" for "+v.EventType+" was pending when an operator skipped it, and may still succeed")
		}
	}
	return notes
}

// leftPendingAdvice returns the advice for a step that has a result to record.
func (x *explainer) leftPendingAdvice(t sagastore.StepView) suggest.Fix {
	succeeded := x.command(t, Happened).If("Ebb's request has succeeded")
	open := suggest.Answer{If: "it is still pending", Note: "wait for its result, or cancel it at " + t.Dest + " yourself"}
	var others []suggest.Answer
	if x.allows(t, NotHappened) {
		others = append(others, x.command(t, NotHappened).If("it has failed, or you have canceled it"))
	}
	if (t.Lacking || isUndo(t)) && x.allows(t, Manual) {
		others = append(others, x.command(t, Manual).If(x.condition(t, Manual)))
	}
	return x.evidence().WithChoice(suggest.Ask(x.settledQuestion(t), succeeded, open, others...))
}

// pendingDependencyAnswers returns the answer that records the success of the given-up call which
// has parked step t, if that call was left pending. Otherwise, it returns nil.
func (x *explainer) pendingDependencyAnswers(t sagastore.StepView) []suggest.Answer {
	if t.Code != saga.ReasonDependencyGivenUp {
		return nil
	}
	a := x.saga.Aggregate
	dependency := a.GivenUpDependency(x.saga.Saga, t.Step)
	if dependency == nil || !wasSkippedWhilePending(dependency) {
		return nil
	}
	owner := slices.IndexFunc(a.Sagas, func(s *saga.Saga) bool { return slices.Contains(s.Steps, dependency) })
	ref := stepReference(a, a.Sagas[owner], dependency.Dest)
	record := suggest.Resolve(ref, dependency.Dest, dependency.Dir.String(), suggest.Happened)
	return []suggest.Answer{record.If("the pending request to " + dependency.Dest + " has succeeded since")}
}
