package explain

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// maxOtherCalls is how many of an order's other calls the question about changed conditions names.
const maxOtherCalls = 12

// ConditionQuestion returns the question about changed conditions that a step asks, or false. A step in doubt asks first
// whether its call was processed.
func ConditionQuestion(t sagastore.StepView) (saga.ConditionQuestion, bool) {
	if t.InDoubt() {
		return saga.ConditionQuestion{}, false
	}
	return t.ConditionQuestion()
}

// changedConditions describes a step that has parked with saga.ReasonConditionChanged.
func (f stepFacts) changedConditions() wording.Headline {
	return wording.Headline{Title: "Conditions changed", Detail: "A deployment has changed whether " + f.Dest + " gets the " + f.noun()}
}

// conditionsAdvice returns the advice for a step that asks q. Its answers apply to the whole deployment.
func (x *explainer) conditionsAdvice(t sagastore.StepView, q saga.ConditionQuestion) suggest.Fix {
	call := "the " + x.callNoun(t) + " of " + x.noun() + " " + x.saga.Aggregate.Key
	underOld := "Ebb skips " + call
	underNew := "Ebb sends " + call
	if q.OldMakesCall {
		underOld, underNew = underNew, underOld
	}
	choice := suggest.AskConditions(q.Dest, q.Version)
	choice.Question = x.describeOtherCalls(t) + " " + choice.Question
	choice.Answers[0] = choice.Answers[0].WithNote(underOld)
	choice.Answers[1] = choice.Answers[1].WithNote(underNew)
	if mismatch := x.saga.Aggregate.Mismatch(); !mismatch.IsZero() {
		refusal := "first see the plan, which refuses that because the " + x.noun() + " " + DescribeMismatch(mismatch)
		choice.Answers[1] = suggest.Answer{If: choice.Answers[1].If, Note: refusal}
	}
	return suggest.ShowConditions(q.Dest, q.Version).WithChoice(choice)
}

// describeOtherCalls returns a sentence about the calls of the order besides t, other than notices. It shows whether another
// destination does the same work. The calls of the same event come first.
func (x *explainer) describeOtherCalls(t sagastore.StepView) string {
	otherEvents := slices.DeleteFunc(slices.Clone(x.saga.Aggregate.Sagas), func(s *saga.Saga) bool {
		return s.ID == x.saga.ID || s.Kind == saga.Repeat || s.State == saga.Compensated
	})
	var calls []string
	for _, s := range append([]*saga.Saga{x.saga.Saga}, otherEvents...) {
		for _, other := range s.Steps {
			if other.Dir != saga.Do || other.IsNotice() || s.ID == x.saga.ID && other.Dest == t.Dest {
				continue
			}
			name := other.Dest
			if s.ID != x.saga.ID {
				name += " for " + s.EventType
			}
			calls = append(calls, name+" ("+describeFate(other)+")")
		}
	}
	if len(calls) > maxOtherCalls {
		calls = append(calls[:maxOtherCalls], fmt.Sprint(len(calls)-maxOtherCalls, " more"))
	}

	order := wording.Capitalize(x.noun()) + " " + x.saga.Aggregate.Key
	if len(calls) == 0 {
		return order + " has no other call."
	}
	return order + " also has " + wording.Agree(len(calls), "a call to ", "calls to ") + wording.List(calls) + "."
}

// describeFate says in a few words whether a call is made.
func describeFate(t *saga.Step) string {
	q, isAsking := t.ConditionQuestion()
	switch {
	case t.State == saga.Succeeded:
		return "made"
	case t.InDoubt(), t.State == saga.Calling, t.MayHaveLeftEffect():
		return "may have been made"
	case isAsking && q.OldMakesCall:
		return "made only under the old conditions"
	case isAsking:
		return "made only under the new conditions"
	case t.State == saga.Rejected:
		return "rejected"
	case t.State.Terminal():
		return "skipped"
	}
	return "not sent yet"
}

// otherDestinationsHeadline describes a step that has parked with saga.ReasonOtherDestinations.
func otherDestinationsHeadline(t *saga.Step) wording.Headline {
	return wording.Headline{
		Title:  "New conditions do not fit",
		Detail: "Ebb has not decided the call to " + t.Dest + ", because new events have other destinations than this one",
	}
}

// DescribeMismatch says why an order cannot follow the new conditions. The order is the subject that precedes it.
func DescribeMismatch(m saga.Mismatch) string {
	var clauses []string
	if len(m.Lacking) > 0 {
		clauses = append(clauses, "has no step at "+wording.List(m.Lacking)+", so the new conditions could leave its work undone")
	}
	if len(m.Dropped) > 0 {
		clauses = append(clauses, "has a call to "+wording.List(m.Dropped)+", unlike a new one, so the new conditions could do its work twice")
	}
	return strings.Join(clauses, ", and ")
}
