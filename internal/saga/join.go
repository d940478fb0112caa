package saga

import (
	"errors"
	"slices"
)

// ErrAlreadyPlanned is returned by Join if the destination is already in the saga's plan.
var ErrAlreadyPlanned = errors.New("destination already has a step for the event")

// Join adds a destination to the plan of a running or completed saga. No response from that
// destination triggers compensation. Join may return ErrNoStep, ErrAlreadyPlanned, ErrRepeat,
// ErrExtraCreate, ErrAlreadyCompensated or, if the destination has already been sent a later event,
// ErrSuperseded.
func (a *Aggregate) Join(env Env, ev Event, p Planned) error {
	s := a.Find(ev.ID)
	switch {
	case s == nil:
		return ErrNoStep
	case s.Step(p.Dest, Do) != nil:
		return ErrAlreadyPlanned
	case s.Kind == Repeat:
		return ErrRepeat
	case s.Kind == ExtraCreate:
		return ErrExtraCreate
	case !s.isForward():
		return ErrAlreadyCompensated
	}
	t := p.newStep(Waiting)
	t.SentByOperator = true
	if a.claimedAfter(s, t) != nil {
		return ErrSuperseded
	}
	a.parkIfEventInQuestion(ev, s, t)
	s.Steps = append(s.Steps, t)

	// The new step may change the saga's fate. For example, a saga with only notices runs after a
	// cancel, but one with a charge does not.
	fate := a.fateOf(s, a.createOf(s))
	isNewSaga := len(s.Steps) == 1
	if fate == fateUndone || fate == fateParked || isNewSaga && a.isCanceledOnArrival(s) {
		s.Steps = s.Steps[:len(s.Steps)-1]
		return ErrAlreadyCompensated
	}
	a.parkIfWrittenDuringRedo(ev, s, t)
	a.advance(env)
	return nil
}

// parkIfEventInQuestion parks the new step t if an operator has yet to say whether its event should
// make calls. A replay is no answer to that.
func (a *Aggregate) parkIfEventInQuestion(ev Event, s *Saga, t *Step) {
	uncompared := slices.IndexFunc(s.Steps, func(other *Step) bool { return other.Code == ReasonUncompared })
	asksAboutCancel := slices.ContainsFunc(s.Steps, func(other *Step) bool { return other.Code == ReasonCanceledFirst })
	switch {
	case uncompared >= 0:
		t.park(ReasonUncompared, s.Steps[uncompared].Reason)
	case asksAboutCancel, a.followsUnmatchedCancel(s) && !ev.FollowsCanceledCreate && !s.hasStarted():
		t.parkAsCanceledFirst()
	case a.followsPartialUndo(s):
		t.parkAfterPartialUndo()
	}
}

// JoinNew is like Join, but creates the saga for an event that no destination has received.
func (a *Aggregate) JoinNew(env Env, ev Event, p Planned) error {
	s := &Saga{ID: ev.ID, EventType: ev.Type, Kind: ev.Kind, Version: ev.Version, State: Running}
	a.insert(s)
	err := a.Join(env, ev, p)
	if err != nil {
		a.Sagas = slices.DeleteFunc(a.Sagas, func(x *Saga) bool { return x == s })
		return err
	}
	if ev.Uncompared != "" {
		a.ParkUncompared(env, ev.ID, ev.Uncompared)
	}
	return nil
}
