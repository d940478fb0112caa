package saga

import (
	"cmp"
	"errors"
	"slices"
)

// At most one create of an aggregate makes calls at a time.
//
// A create that arrives while another one is running is a second attempt, as when the customer
// enters another card while the first is pending. It waits, and runs if the first one is
// compensated. Until then, a cancel gets one decision for both.
//
// If the first one completes, the second becomes an [ExtraCreate]. Its steps park, and make no
// calls unless an operator retries them. They block later events only if a cancel lies between the
// two creates, because those events may then belong to a new order.
//
// An extra create that an operator has sent begins a lifecycle after all if it outlives the first
// one.
//
// A second create cannot simply become a dead letter, because its fate is unknown when it is
// stored. Whether the first one stands depends on results, which a recovery restores last. A cancel
// can also be kept after the second create has become a saga.
//
// An extra create keeps the position of its version, even if it sorts before the create that
// stands. The store's indexes order sagas by version, so a position must not depend on the kind.

// ErrExtraCreate is returned by Join for an [ExtraCreate].
var ErrExtraCreate = errors.New("event creates an order that already exists")

// Reasons why the steps of an extra create are parked.
const (
	reasonAlreadyCreated  = "creates the aggregate again, although an earlier attempt stands"
	reasonAfterLateCancel = "creates the aggregate again, after a cancel that arrived late"
	reasonAfterKeptCancel = "creates the aggregate again, although it was kept after its cancel"
	reasonBetweenCancels  = "creates the aggregate again, and was canceled before the previous cancel was decided"
)

// parkExtraCreates parks each create that would begin a second live lifecycle. A create that still
// waits for the end of the previous one is left alone, because it runs if that one is compensated.
func (a *Aggregate) parkExtraCreates(Env) (changed bool) {
	for _, s := range slices.Backward(a.Sagas) { // of two creates that have not started, the first one stays
		live := a.liveCreateBeside(s)
		if live == nil {
			continue
		}
		followsCancel := a.cancelLiesBetween(live, s)
		switch {
		case followsCancel && !a.isKeptDespiteCancel(live):
			continue // the cancel may yet compensate the live create
		case followsCancel:
			s.parkAndBlock(reasonAfterKeptCancel)
			s.withdrawOperatorCancel()
		case live.State == Running && before(live, s):
			continue // the live create may yet fail
		default:
			s.parkAside()
		}
		changed = true
	}
	return changed
}

// isSecondAttempt reports whether s is a create that waits for the end of an earlier one, with no
// cancel between them. For example, the customer has entered a second card while the first one is
// pending.
func (a *Aggregate) isSecondAttempt(s *Saga) bool {
	live := a.liveCreateBeside(s)
	return live != nil && before(live, s) && !a.cancelLiesBetween(live, s)
}

func (a *Aggregate) cancelLiesBetween(first, second *Saga) bool {
	return first.Version < a.CancelLimit && a.CancelLimit <= second.Version
}

// parkCreatesAwaitingCancel parks the creates that wait for the decision on the latest cancel. Call
// it before admitting a newer cancel. Afterward, they would look like second attempts.
func (a *Aggregate) parkCreatesAwaitingCancel() {
	for _, s := range a.Sagas {
		live := a.liveCreateBeside(s)
		if live != nil && a.cancelLiesBetween(live, s) {
			s.parkAndBlock(reasonBetweenCancels)
			s.withdrawOperatorCancel()
		}
	}
}

// liveCreateBeside returns a running or completed create that takes precedence over s, because it
// is earlier or has started. It returns nil unless s is a create that has not started.
func (a *Aggregate) liveCreateBeside(s *Saga) *Saga {
	if s.Kind != Create || s.State != Running || s.hasStarted() {
		return nil
	}
	for _, c := range a.Sagas {
		if c.Kind == Create && c.isForward() && (before(c, s) || c.hasStarted()) {
			return c
		}
	}
	return nil
}

// parkAside leaves an extra create to an operator, who can skip its steps or send them as a change.
// They block nothing in the meantime, because later events belong to the create that stands.
func (s *Saga) parkAside() {
	s.parkAndBlock(reasonAlreadyCreated)
	for _, t := range s.Steps {
		t.SetAside = t.State == Parked
	}
}

// parkAndBlock is like parkAside, for a create that follows a cancel. Its steps block later events,
// which would otherwise build on the previous order's payment.
func (s *Saga) parkAndBlock(reason string) {
	s.Kind = ExtraCreate
	for _, t := range s.Steps {
		if !t.State.Terminal() {
			t.parkAsExtraCreate(reason)
		}
	}
}

func (t *Step) parkAsExtraCreate(reason string) {
	t.park(ReasonExtraCreate, reason)
	t.Superseded = false
	t.SetAside = false
	t.ExpectBy = 0
}

// blockBehindOvertakingCreate makes the first create after the latest cancel block later events, if
// it overtook the cancel and was parked aside. It cannot just run, because later events may have
// built on the previous create.
func (a *Aggregate) blockBehindOvertakingCreate() {
	i := slices.IndexFunc(a.Sagas, func(s *Saga) bool {
		return s.Version >= a.CancelLimit && s.isAttempt()
	})
	if i < 0 || !a.Sagas[i].isForward() {
		return
	}
	for _, t := range a.Sagas[i].Steps {
		if t.Code == ReasonExtraCreate {
			t.parkAsExtraCreate(reasonAfterLateCancel)
		}
	}
}

// promoteExtraCreate makes an extra create begin a lifecycle, if an operator has sent it and no
// other create stands. For example, an order is canceled and placed again, and its second create
// overtakes the cancel.
func (a *Aggregate) promoteExtraCreate(env Env) (changed bool) {
	for _, s := range a.Sagas {
		// It must have outlived the previous create, and no cancel may follow it.
		if s.Kind != ExtraCreate || !a.protectsLaterEvents(s) || s.precedesCancel(a.CancelLimit) {
			continue
		}
		// Only an operator can tell that it is a new order, and says so by retrying or recording a
		// step.
		wasRetried := slices.ContainsFunc(s.Steps, func(t *Step) bool { return t.SentByOperator })
		if !wasRetried && !s.hasStarted() {
			continue
		}
		// Every other create must precede it, and be undone.
		isRival := func(c *Saga) bool { return c.Kind == Create && (c.isForward() || before(s, c)) }
		if slices.ContainsFunc(a.Sagas, isRival) {
			continue
		}
		a.turnIntoCreate(env, s)
		return true
	}
	return false
}

// turnIntoCreate makes the extra create s an ordinary one, and publishes that.
func (a *Aggregate) turnIntoCreate(env Env, s *Saga) {
	s.Kind = Create
	for _, t := range s.Steps {
		t.SetAside = false
		if t.isRequired() && t.State == Skipped && t.Epoch == 0 { // the order now needs what was skipped as a duplicate
			t.Code = ""
			t.GivenUp = true
		}
	}
	a.republish(env, s)
}

// isUnsentExtra reports whether t is a step of an extra create, and no operator has sent it.
func (s *Saga) isUnsentExtra(t *Step) bool {
	return s.Kind == ExtraCreate && t.Code == ReasonExtraCreate
}

// MayBeDuplicate reports whether step t is parked because its whole event may duplicate another
// one. Unlike [ReasonCode.ParksWholeEvent], it is false once an extra create has begun a lifecycle,
// because the order then needs its remaining calls.
func (s *Saga) MayBeDuplicate(t *Step) bool { return t.Code == ReasonUncompared || s.isUnsentExtra(t) }

// cancelScopes returns the groups of sagas that share the decision about a cancel. They are the
// lifecycles, except that a second attempt stays with the create that it waits for. Until that one
// has ended, it is unknown which of the two the following events belong to.
func (a *Aggregate) cancelScopes() [][]*Saga {
	return a.splitBefore(func(x *Saga) bool { return x.Kind == Create && !a.isSecondAttempt(x) })
}

// cancelScopeOf returns the cancel scope that contains s, which must be a saga of the aggregate.
func (a *Aggregate) cancelScopeOf(s *Saga) []*Saga { return partOf(a.cancelScopes(), s) }

// NextAttempt returns the create at which a cancel of the given attempt has to stop, or nil if the
// cancel covers all events below its limit. Only creates of the given event types count.
//
// The cancel must cover every event that builds on the attempt. It therefore passes an extra create
// that is followed by such an event, and a create that may yet prove to be a repeat. It also passes
// a create with the attempt's own version, because stopping there would spare the attempt too.
func (a *Aggregate) NextAttempt(attempt *Saga, limit int64, eventTypes []string) *Saga {
	var extra *Saga
	for _, s := range a.Sagas {
		if s.Version <= attempt.Version || s.Version >= limit || s.Kind == Repeat {
			continue
		}
		isAttempt := slices.Contains(eventTypes, s.EventType) && !s.isUncompared()
		switch {
		case isAttempt && s.Kind == Create:
			return cmp.Or(extra, s)
		case isAttempt && s.Kind == ExtraCreate:
			extra = cmp.Or(extra, s)
		default:
			extra = nil
		}
	}
	return extra
}
