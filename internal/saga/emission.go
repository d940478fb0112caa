package saga

import "slices"

// EmissionKind names an event that a transition publishes through the outbox, in the transaction
// that stores the transition (G1).
type EmissionKind uint8

// Emission kinds, named after their event types.
const (
	SagaCompleted EmissionKind = iota + 1
	SagaCompensated
	SagaParked
	SagaResumed
	CompensationRequested
	StepSucceeded
	StepFailed
	StepUndone
	SagaKept
	SagaPending
)

var emissionKindNames = [...]string{
	"", "SagaCompleted", "SagaCompensated", "SagaParked", "SagaResumed", "CompensationRequested",
	"StepSucceeded", "StepFailed", "StepUndone", "SagaKept", "SagaPending",
}

func (k EmissionKind) String() string { return name(emissionKindNames[:], int(k)) }

// Emission is an event to be published. Saga is a snapshot of the saga, and includes its steps for
// saga-level events. Step is a snapshot of the step that the event describes or was caused by, if
// any.
type Emission struct {
	Kind    EmissionKind
	Saga    Saga
	Step    Step
	Outcome Outcome
}

// Redo reports whether the emission is the result of an undo that [Aggregate.Redo] requested.
func (e Emission) Redo() bool { return e.Kind == StepUndone && e.Saga.isForward() }

// Canceled reports whether a cancel event or an operator started the saga's compensation.
func (s *Saga) Canceled() bool {
	return !s.isForward() && (s.hasCancel() || s.Cause == "" && !s.TimedOut && !s.FailedWithCreate)
}

// Undone reports whether t is a do step whose latest effect has been undone. A skipped undo leaves
// the effect in place.
func (s *Saga) Undone(t *Step) bool {
	u := s.undoOf(t)
	return t.Dir == Do && u != nil && u.State == Succeeded
}

// TakeEmissions returns the buffered emissions in order and clears the buffer.
func (a *Aggregate) TakeEmissions() []Emission {
	out := a.emissions
	a.emissions = nil
	return out
}

// emitSaga publishes a saga event under a new revision, unless the saga has no outcome.
func (a *Aggregate) emitSaga(env Env, k EmissionKind, s *Saga) {
	if s.Kind == Repeat {
		return
	}
	s.Revision++
	published := s.snapshot()
	published.Attention = a.attentionReason(env, s) // s.Attention is updated only at the end of the transition
	a.emissions = append(a.emissions, Emission{Kind: k, Saga: published})
}

// Reemit publishes a saga's outcome again, under its current revision. It returns false if the saga
// does not exist, has no outcome, or is in progress and will publish a newer one. A pending outcome
// is published again, because the service may have to act on it.
func (a *Aggregate) Reemit(id ID) bool {
	var kind EmissionKind
	s := a.Find(id)
	switch {
	case s == nil, s.Kind == Repeat:
		return false
	case s.State == Completed:
		kind = SagaCompleted
	case s.State == Compensated:
		kind = SagaCompensated
	case s.Attention != "":
		kind = SagaParked
	case slices.ContainsFunc(s.Steps, (*Step).InProgress):
		kind = SagaPending
	default:
		return false
	}
	a.emissions = append(a.emissions, Emission{Kind: kind, Saga: s.snapshot()})
	return true
}

func (a *Aggregate) emitStep(k EmissionKind, s *Saga, t *Step, c Outcome) {
	head := *s
	head.Steps = nil
	a.emissions = append(a.emissions, Emission{Kind: k, Saga: head, Step: *t, Outcome: c})
}

// snapshot copies the saga with its steps, so that later transitions do not change what was
// published.
func (s *Saga) snapshot() Saga {
	c := *s
	c.Steps = make([]*Step, len(s.Steps))
	for i, t := range s.Steps {
		u := *t
		c.Steps[i] = &u
	}
	return c
}

// republish publishes the outcome of a finished saga again, after its given-up calls or remaining
// effects have changed.
func (a *Aggregate) republish(env Env, s *Saga) {
	switch s.State {
	case Completed:
		a.emitSaga(env, SagaCompleted, s)
	case Compensated:
		a.emitSaga(env, SagaCompensated, s)
	}
}
