package saga

import (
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
	// Uncompared is the reason why the caller could not tell whether the event is a [Repeat], or
	// "". The steps of such an event park.
	Uncompared string
	// OutcomesUntil is the latest time of an outcome that can have reached the service before it wrote
	// the event, or zero if that is unknown. See [Aggregate.HasRedo].
	OutcomesUntil Instant
	// FollowsCanceledCreate is for Join. It is set if the aggregate's cancel covers a stored create,
	// which has no saga if every destination has missed it.
	FollowsCanceledCreate bool
}

// Planned is one destination of an event's plan.
type Planned struct {
	Dest        string
	SpecVersion int
	Rules       *Rules
	// NotBefore is when Rules.Delay ends for this event, or zero if that is unknown.
	NotBefore Instant
}

func (p Planned) newStep(state StepState) *Step {
	return &Step{Dest: p.Dest, Dir: Do, State: state, NotBefore: p.NotBefore, SpecVersion: p.SpecVersion, Rules: p.Rules}
}

// Ingest records that the consumer group of dest has read the event. The first group to read it
// creates the saga, with an EXPECTED step for every planned destination. That fixes the set of
// destinations, which only Join can extend. A step requires attention if its group has not read the
// event by expectBy. Ingest is idempotent (G11).
//
// A saga starts as COMPENSATED and makes no calls if a cancel covers it, or its create has been
// undone. The exceptions are in outlive_create.go.
//
// A create begins a new lifecycle, unless it becomes an [ExtraCreate]. A [Repeat] starts as
// COMPLETED, whatever became of the original.
//
// The steps of an event with a lost period start in doubt (G3). If the event is already canceled,
// its saga starts as FAILING, because it may have effects to undo.
func (a *Aggregate) Ingest(env Env, ev Event, plan []Planned, dest string, expectBy Instant) {
	s := a.Find(ev.ID)
	if s == nil {
		s = a.createSaga(env, ev, plan, expectBy)
	}
	if t := s.Step(dest, Do); t != nil && t.State == Expected {
		a.enqueue(s, t)
	}
	a.advance(env)
}

// enqueue makes a step wait for its turn, now that its consumer has read the event. It stops the
// step instead if events have arrived in the wrong order.
func (a *Aggregate) enqueue(s *Saga, t *Step) {
	t.moveTo(Waiting)
	t.ExpectBy = 0

	// For example, an old address must not overwrite the newer one that has overtaken it.
	if a.claimedAfter(s, t) != nil {
		t.supersede()
		return
	}

	if a.followsUnmatchedCancel(s) {
		t.parkAsCanceledFirst()
	}
}

// followsUnmatchedCancel reports whether s is a create, and the aggregate's cancel has canceled
// none. That cancel may have been meant for s, and written before it by mistake.
func (a *Aggregate) followsUnmatchedCancel(s *Saga) bool {
	return s.Kind == Create && a.HasUnmatchedCancel()
}

// HasUnmatchedCancel reports whether the aggregate has a cancel that covers no create's saga.
func (a *Aggregate) HasUnmatchedCancel() bool {
	isCanceledCreate := func(c *Saga) bool { return c.Kind == Create && c.Version < a.CancelLimit }
	return a.CancelLimit != 0 && !slices.ContainsFunc(a.Sagas, isCanceledCreate)
}

func (t *Step) parkAsCanceledFirst() {
	t.park(ReasonCanceledFirst, "the aggregate's cancel arrived before this create, and may have been meant for it")
}

// supersede stops a step that a later event has overtaken. A notice is dropped, because it needs no
// decision (T6).
func (t *Step) supersede() {
	const reason = "superseded: a later event for the aggregate was sent first"
	if t.IsNotice() && !t.InDoubt() {
		t.finish(Skipped, reason)
		return
	}
	t.park(ReasonSuperseded, reason)
	t.Superseded = true
}

// createSaga creates the saga for a new event.
func (a *Aggregate) createSaga(env Env, ev Event, plan []Planned, expectBy Instant) *Saga {
	s := &Saga{ID: ev.ID, EventType: ev.Type, Kind: ev.Kind, Version: ev.Version, State: Running}
	for _, p := range plan {
		t := p.newStep(Expected)
		t.ExpectBy = expectBy
		s.Steps = append(s.Steps, t)
	}
	a.insert(s)
	if ev.Kind == Repeat {
		s.skipAsRepeat()
		return s
	}
	if !ev.Lost.IsZero() {
		s.markInDoubt(env, ev.Lost, a.stepsUnsentDuring(env, ev.Lost))
		a.clearDoubtAfterRejections()
	}
	if ev.Uncompared != "" {
		s.parkUncompared(ev.Uncompared)
	}

	// The order may already have ended when the event arrives.
	fate := a.fateOf(s, a.createOf(s))
	isCanceled := a.isCanceledOnArrival(s)
	switch {
	case isCanceled && !a.Policy.IsPivotEvent(s):
		s.CancelLimit = a.CancelLimit
		a.dropOnArrival(env, s, "", "canceled before the event was consumed")
	case isCanceled, fate == fateParked:
		s.parkWithoutCreate()
	case env.Restoring && slices.ContainsFunc(a.lifecycleOf(s), func(e *Saga) bool { return e.OutlivesCreate }):
		// An operator's action that has yet to be restored may have protected s, so advance decides
		// afterward.
	case fate == fateUndone:
		s.inheritCancel(a.createOf(s))
		a.dropOnArrival(env, s, ReasonCreateCompensated, reasonFailedWithCreate)
	}
	a.parkIfWrittenDuringRedo(ev, s, s.Steps...)
	return s
}

// dropOnArrival compensates a new saga. Unless it is from a lost period, it has nothing to undo, so
// its steps are abandoned at once, with the given code.
func (a *Aggregate) dropOnArrival(env Env, s *Saga, code ReasonCode, reason string) {
	if s.LostUntil != 0 {
		a.startFailing(env, s, Step{}, 0, reason)
		return
	}
	s.Reason = reason
	a.fence(env, s)
	for _, t := range s.Steps {
		t.Code = code
	}
	s.State = Compensated
	a.emitSaga(env, SagaCompensated, s)
}

// isCanceledOnArrival reports whether a cancel has overtaken the new saga s, and has been applied.
func (a *Aggregate) isCanceledOnArrival(s *Saga) bool {
	if !s.precedesCancel(a.CancelLimit) || s.isMeantToFollowCancelOf(a.createOf(s)) {
		return false
	}
	// If the cancel had been applied, s would be the only saga left for it to cover. Otherwise a
	// pivot has protected the lifecycle, or the create that s would duplicate, and s shares their
	// fate.
	covered := a.coveredBy(a.lifecycleOf(s), a.CancelLimit)
	return len(covered) <= 1 && a.liveCreateBeside(s) == nil
}

// claimedAfter returns a later saga whose step at t's destination has been claimed or has
// succeeded, or nil. It always returns nil if t has succeeded before, because t then keeps its
// position.
func (a *Aggregate) claimedAfter(s *Saga, t *Step) *Saga {
	if t.Seq != 0 {
		return nil
	}
	wasClaimed := func(later *Step) bool {
		return later.Dir == Do && later.sharesDestination(t) && (later.Epoch > 0 || later.State == Succeeded)
	}
	for _, x := range a.Sagas {
		if before(s, x) && slices.ContainsFunc(x.Steps, wasClaimed) {
			return x
		}
	}
	return nil
}
