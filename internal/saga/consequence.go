package saga

import "slices"

// ConsequenceKind is what a transition does to a call that was already planned.
type ConsequenceKind uint8

// Consequence kinds.
const (
	CallGivenUp    ConsequenceKind = iota + 1 // its saga lacks the call from now on
	CallSentAnyway                            // it is sent although what it builds on is missing
	CallParks                                 // it parks when its turn comes, because what it builds on is missing
	CallReleased                              // it no longer waits behind a parked step
	CallDropped                               // it was owed, but its event is undone
	AttemptParks                              // it belongs to a later attempt, which parks because an effect remains
	CallMayBeOwed                             // it is dropped, and then parks because it is owed
)

// A Consequence is a part of an [Impact] that concerns a given-up call, an undone create, an
// undone pivot event or a later attempt.
type Consequence struct {
	Kind ConsequenceKind
	// Saga and Dest identify a do step.
	Saga ID
	Dest string
	// Dependency is the destination of the given-up call that the step builds on, for
	// CallSentAnyway and CallParks. It is empty if the step builds on an undone create instead.
	Dependency string
}

// attemptsParkedSince returns a consequence for each call that has parked with
// ReasonAfterPartialUndo since old.
func (a *Aggregate) attemptsParkedSince(old *Aggregate) []Consequence {
	var parked []Consequence
	for _, s := range a.Sagas {
		for _, t := range s.Steps {
			if t.Code != ReasonAfterPartialUndo {
				continue
			}
			if _, was := old.findStep(s.ID, t.Dest, Do); was == nil || was.Code != t.Code {
				parked = append(parked, Consequence{Kind: AttemptParks, Saga: s.ID, Dest: t.Dest})
			}
		}
	}
	return parked
}

// consequencesSince returns the consequences of the transition that has turned old into a.
func (a *Aggregate) consequencesSince(env Env, old *Aggregate) []Consequence {
	outlivesCreate := slices.ContainsFunc(old.Sagas, func(s *Saga) bool { return s.OutlivesCreate })
	isUndonePivotEvent := func(s *Saga) bool { return a.Policy.IsPivotEvent(s) && !a.Find(s.ID).isForward() }
	undoesPivotEvent := slices.ContainsFunc(forward(old.Sagas), isUndonePivotEvent)
	if !outlivesCreate && !undoesPivotEvent && !old.LacksCall() && !a.LacksCall() {
		return nil
	}
	oldForecast := old.forecast(env)
	newForecast := a.forecast(env)
	var all []Consequence
	for _, s := range a.Sagas {
		for _, t := range s.Steps {
			if t.Dir != Do {
				continue
			}
			before := prospectOf(old, oldForecast, s.ID, t.Dest)
			after := prospectOf(a, newForecast, s.ID, t.Dest)
			kind, dependency := a.compareProspects(before, after)
			if kind != 0 {
				all = append(all, Consequence{Kind: kind, Saga: s.ID, Dest: t.Dest, Dependency: dependency})
			}
		}
	}
	return all
}

// A prospect is a do step as it is now, and as it is in a forecast.
type prospect struct {
	saga       *Saga
	now, later *Step
}

func prospectOf(a, forecast *Aggregate, id ID, dest string) prospect {
	s, now := a.findStep(id, dest, Do)
	if now == nil { // a replay has yet to add it
		return prospect{saga: &Saga{}, now: &Step{}, later: &Step{}}
	}
	_, later := forecast.findStep(id, dest, Do)
	return prospect{saga: s, now: now, later: later}
}

// compareProspects returns the fields of a step's Consequence. The kind is zero if there is none.
func (a *Aggregate) compareProspects(before, after prospect) (kind ConsequenceKind, dependency string) {
	wasStuck := before.later.State == Waiting || before.later.lacksBasis()
	isRetriedWithoutCreate := before.now.isParkedWithoutCreate() && after.now.State != Parked
	wasOwed := before.saga.OutlivesCreate || a.Policy.IsPivotEvent(before.saga) && before.now.isPivot()
	switch {
	case before.now.State.Terminal() && before.now.State == after.now.State:
		return 0, ""
	case after.saga.Lacks(after.now):
		return CallGivenUp, ""
	case wasOwed && before.saga.isForward() && !after.saga.isForward() && !after.now.mayTakeEffect():
		return CallDropped, ""
	case after.now.State.Terminal():
		return 0, ""
	case after.later.lacksBasis() && after.later.Code != before.later.Code:
		return CallParks, after.later.CodeArg
	case isRetriedWithoutCreate, before.now.lacksBasis() && after.now.SentAnyway:
		return CallSentAnyway, before.now.CodeArg
	case wasStuck && after.later.State == Succeeded:
		return CallReleased, ""
	}
	return 0, ""
}

func (t *Step) lacksBasis() bool { return t.State == Parked && t.Code.LacksBasis() }

// forecast returns a copy of the aggregate in which every call that needs no operator has
// succeeded.
func (a *Aggregate) forecast(env Env) *Aggregate {
	next := a.Clone()
	for _, s := range forward(next.Sagas) {
		for range s.Steps { // each pass gets one step further in a chain of dependencies
			for _, t := range s.Steps {
				next.assumeSuccess(env, s, t)
			}
		}
	}
	return next
}

// assumeSuccess marks a do step as succeeded if it can be sent.
func (a *Aggregate) assumeSuccess(env Env, s *Saga, t *Step) {
	if t.Dir != Do || t.State.Terminal() {
		return
	}
	if t.State == Expected {
		t.moveTo(Waiting)
	}
	if t.State == Waiting && a.mayStart(s, t) {
		a.start(env, s, t)
	}
	if t.State != Waiting && t.State != Parked {
		t.moveTo(Succeeded)
	}
}
