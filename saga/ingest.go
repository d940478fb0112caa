package saga

import (
	"errors"
	"slices"
)

// Event is an event that a consumer group has read from Kafka.
type Event struct {
	ID      ID
	Type    string
	Kind    EventKind
	Version int64
	// Lost is set if the event may have been processed in a period of which no record remains.
	Lost LostPeriod
	// Uncompared is the reason why the caller could not tell whether the event is a [Repeat], or "".
	// The steps of such an event park.
	Uncompared string
}

// Planned is one destination of an event's plan.
type Planned struct {
	Dest        string
	SpecVersion int
	Rules       *Rules
}

// Ingest records that the consumer group of dest has read the event. The first group to read it
// creates the saga, with an EXPECTED step for every planned destination. That fixes the set of
// destinations, which only Join can extend. A step requires attention if its group has not read the
// event by expectBy. Ingest is idempotent (G11).
//
// A saga starts as COMPENSATED and makes no calls if a cancel has compensated its lifecycle, or its create
// has failed. A pivot event parks instead, because it reports something that cannot be taken back. It also
// protects the later events from the create's failure, until an operator compensates it.
//
// A create begins a new lifecycle, unless it becomes an [ExtraCreate]. Its steps park if it follows a cancel
// that canceled no create. A [Repeat] starts as COMPLETED, whatever became of the original.
//
// The steps of an event with a lost period start in doubt (G3). If the event is already canceled, its
// saga starts as FAILING, because it may have effects to undo.
func (a *Aggregate) Ingest(env Env, ev Event, plan []Planned, dest string, expectBy Instant) {
	s := a.Find(ev.ID)
	if s == nil {
		s = a.createSaga(env, ev, plan, expectBy)
	}
	if t := s.Step(dest, Do); t != nil && t.State == Expected {
		t.State = Waiting
		t.ExpectBy = 0
		if later := a.claimedAfter(s, t); later != nil {
			t.park(ReasonSuperseded, "superseded: a later event for the aggregate was sent first")
			t.Superseded = true
		} else if a.followsStrayCancel(s) {
			t.park(ReasonCanceledFirst, "the aggregate's cancel arrived before this create, and may have been meant for it")
		}
	}
	a.advance(env)
}

// createSaga creates the saga for a new event.
func (a *Aggregate) createSaga(env Env, ev Event, plan []Planned, expectBy Instant) *Saga {
	s := &Saga{ID: ev.ID, EventType: ev.Type, Kind: ev.Kind, Version: ev.Version, State: Running}
	for _, p := range plan {
		s.Steps = append(s.Steps, &Step{Dest: p.Dest, Dir: Do, State: Expected, ExpectBy: expectBy, SpecVersion: p.SpecVersion, Rules: p.Rules})
	}
	a.insert(s)
	if ev.Kind == Repeat {
		s.skipAsRepeat()
		return s
	}
	if !ev.Lost.IsZero() {
		s.markInDoubt(env, ev.Lost)
	}
	if ev.Uncompared != "" {
		s.parkUncompared(ev.Uncompared)
	}
	reason, cancel := a.cancellation(s)
	if reason == "" {
		return s
	}
	if s.isPivotEvent() {
		s.parkWithoutCreate()
		return s
	}
	s.CancelVersion = cancel
	s.FailedWithCreate = cancel == 0
	if !ev.Lost.IsZero() {
		a.startFailing(env, s, Step{}, 0, reason)
		return s
	}
	s.Reason = reason
	a.fence(env, s)
	s.State = Compensated
	a.emitSaga(env, SagaCompensated, s)
	return s
}

// cancellation returns the reason a newly consumed event must not be executed, or "", and the
// CancelVersion that results. That version is zero if the event fails with its create.
func (a *Aggregate) cancellation(s *Saga) (reason string, cancel int64) {
	if s.Version < a.CancelMarker && !a.joinsProtectedLifecycle(s) {
		return "canceled before the event was consumed", a.CancelMarker
	}
	return a.cancellationByCreate(s)
}

// cancellationByCreate is like cancellation, but considers only what has become of the saga's create.
func (a *Aggregate) cancellationByCreate(s *Saga) (reason string, cancel int64) {
	if s.Kind == Create {
		return "", 0
	}
	for _, c := range slices.Backward(a.Sagas) {
		if !before(c, s) {
			continue
		}
		if c.Kind != Create && c.isForward() && c.isPivotEvent() && !s.isPivotEvent() { // see splitAtPivotEvent
			break
		}
		if c.Kind != Create {
			continue
		}
		if c.CancelVersion == OperatorCancel {
			return "an operator canceled the aggregate's create event", OperatorCancel
		}
		if c.CancelVersion == 0 && (c.State.BeingCompensated() || c.State == Compensated) {
			return reasonFailedWithCreate, 0
		}
		break
	}
	return "", 0
}

// joinsProtectedLifecycle reports whether a pivot has kept the cancel from compensating the lifecycle of
// s, a new saga below CancelMarker.
func (a *Aggregate) joinsProtectedLifecycle(s *Saga) bool {
	covered := forwardBelow(a.lifecycleOf(s), a.CancelMarker)
	return len(covered) > 1 || a.liveCreateBeside(s) != nil
}

// followsStrayCancel reports whether s is a create that was written after a cancel which canceled no
// create. The service may have written the two in the wrong order.
func (a *Aggregate) followsStrayCancel(s *Saga) bool {
	return s.Kind == Create && a.CancelMarker != 0 &&
		!slices.ContainsFunc(a.Sagas, func(c *Saga) bool { return c.Kind == Create && c.Version < a.CancelMarker })
}

// ErrAlreadyPlanned is returned by Join if the destination is already in the saga's plan.
var ErrAlreadyPlanned = errors.New("destination already has a step for the event")

// Join adds a destination to the plan of a running or completed saga. No response from that
// destination triggers compensation. Join may return ErrNoStep, ErrAlreadyPlanned, ErrRepeat, ErrExtraCreate,
// ErrAlreadyCompensated or, if the destination has already been sent a later event, ErrSuperseded.
func (a *Aggregate) Join(env Env, id ID, p Planned) error {
	s := a.Find(id)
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
	t := &Step{Dest: p.Dest, Dir: Do, State: Waiting, ParkRejection: true, SpecVersion: p.SpecVersion, Rules: p.Rules}
	if a.claimedAfter(s, t) != nil {
		return ErrSuperseded
	}
	if i := slices.IndexFunc(s.Steps, func(other *Step) bool { return other.Code == ReasonUncompared }); i >= 0 {
		t.park(ReasonUncompared, s.Steps[i].Reason)
	}
	s.Steps = append(s.Steps, t)
	a.advance(env)
	return nil
}

// JoinNew is like Join, but creates the saga for an event that no destination has received.
func (a *Aggregate) JoinNew(env Env, ev Event, p Planned) error {
	s := &Saga{ID: ev.ID, EventType: ev.Type, Kind: ev.Kind, Version: ev.Version, State: Running}
	a.insert(s)
	err := ErrAlreadyCompensated
	if reason, _ := a.cancellation(s); reason == "" {
		err = a.Join(env, ev.ID, p)
	}
	if err != nil {
		a.Sagas = slices.DeleteFunc(a.Sagas, func(x *Saga) bool { return x == s })
		return err
	}
	if ev.Uncompared != "" {
		a.ParkUncompared(env, ev.ID, ev.Uncompared)
	}
	return nil
}

// claimedAfter returns a later saga whose step at t's destination has been claimed or has
// succeeded, or nil. It always returns nil if t has succeeded before, because t then keeps its
// position.
func (a *Aggregate) claimedAfter(s *Saga, t *Step) *Saga {
	if t.Seq != 0 {
		return nil
	}
	for _, x := range a.Sagas {
		if l := x.Step(t.Dest, Do); l != nil && before(s, x) && (l.Epoch > 0 || l.State == Succeeded) {
			return x
		}
	}
	return nil
}
