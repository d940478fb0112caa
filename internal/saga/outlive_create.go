package saga

import "slices"

// Undoing a create undoes its whole lifecycle, whatever the cause and whenever its events arrive.
// For example, an order ships while its payment is pending, and the payment then fails. Ordinarily
// the shipment is undone too, and its unsent calls are never made. That includes a pivot, which was
// still waiting for the payment.
//
// These events are the exceptions, and fateOf decides among them:
//
//   - A pivot event has happened, so money may be owed, and its unsent calls park. So do those of
//     an event whose pivot has succeeded, or that has not started and has a call with
//     Rules.ParkRejections. The create is undone regardless.
//   - An extra create that follows the cancel stays parked, because it may be a new order.
//   - The events after a parked pivot event or extra create wait for it. They run once its calls
//     have succeeded or been completed manually. If an operator gives it up instead, those that
//     have not started are decided again without it, and the unsent calls of the others park.
//   - The service's cancel runs its own steps. After it, so does an event that has only notices,
//     such as emails; see [Step.IsNotice].
//   - An event whose owed call was dropped runs again; see dropped_call.go.
//
// If the events after a parked one did not wait, a stray shipment would let an edit charge a
// canceled order.
//
// An event that has been undone stays undone, even if its own create arrives afterward, because the
// service may have acted on its outcome. An event that has only parked joins the new lifecycle.
//
// A saga with parked calls stays RUNNING. The order needs action until an operator retries them,
// completes them manually, gives them up or compensates their event.
//
// An operator who compensates the create may undo a pivot event with it; see undoneByOperator.

// A fate is what becomes of a running or completed saga because of its create.
type fate uint8

const (
	// fateUnaffected means that the create stands, or that the saga is meant to follow a cancel.
	fateUnaffected fate = iota
	// fateUndone means that the saga is compensated with its create.
	fateUndone
	// fateParked means that money may be owed, so an operator decides. Undoing a shipment that is a
	// pivot event would leave the order unpaid without anyone being asked.
	fateParked
	// fateProtected means that the saga goes on, because it builds on an event that has outlived
	// the create. An example is the return of that shipment.
	fateProtected
)

// reasonFailedWithCreate explains fateUndone to an operator. No rule reads it.
const reasonFailedWithCreate = "undone along with the aggregate's create event"

// undoLifecycles applies the fate of each saga whose create has been undone.
func (a *Aggregate) undoLifecycles(env Env) (changed bool) {
	if !slices.ContainsFunc(a.Sagas, (*Saga).isUndoneCreate) {
		return false
	}
	for s, create := range forwardWithCreates(a.Sagas) {
		if s.OutlivesCreate {
			continue
		}
		switch a.fateOf(s, create) {
		case fateUnaffected:
			continue
		case fateUndone:
			a.failWithCreate(env, s)
		case fateParked:
			s.parkWithoutCreate()
		case fateProtected:
			s.OutlivesCreate = true
		}
		changed = true
	}
	return changed
}

// fateOf decides the fate of a running or completed saga, whose create may be nil.
func (a *Aggregate) fateOf(s, create *Saga) fate {
	// An event that precedes every known create may belong to an earlier order, whose create Ebb
	// has never seen. It goes on even if the latest order is undone.
	if create == nil {
		latest := a.createOf(a.Sagas[len(a.Sagas)-1])
		if s.Kind != Canceling && latest != nil && !latest.isForward() {
			return fateProtected
		}
		return fateUnaffected
	}
	if create.isForward() || s.isMeantToFollowCancelOf(create) {
		return fateUnaffected
	}

	// The create is undone, but this event cannot be: for example, the parcel has left.
	if a.Policy.IsPivotEvent(s) || s.pastPivot() {
		return fateParked
	}

	// An extra create that has overtaken the cancel is probably a new order.
	if s.Kind == ExtraCreate && s.followsCancelOf(create) {
		return fateParked
	}

	// The events after either of those build on it, and no longer on the create. But an event may have
	// passed a parked extra create, and used the calls that are now being undone.
	for _, earlier := range a.lifecycleOf(s) {
		if !before(earlier, s) || !a.protectsLaterEvents(earlier) {
			continue
		}
		if earlier.Kind != ExtraCreate || !a.buildsOnUndoneEvent(s) {
			return fateProtected
		}
	}

	// Dropping an unsent call with Rules.ParkRejections, such as a refund, could hide a debt.
	mayLeaveDebt := slices.ContainsFunc(s.Steps, func(t *Step) bool { return t.Rules.ParkRejections })
	if mayLeaveDebt && s.Kind != ExtraCreate && !s.hasStarted() {
		return fateParked
	}
	return fateUndone
}

// buildsOnUndoneEvent reports whether s has a call that must be undone before that of an earlier
// event which is being compensated.
func (a *Aggregate) buildsOnUndoneEvent(s *Saga) bool {
	undone := slices.DeleteFunc(slices.Clone(a.lifecycleOf(s)), (*Saga).isForward)
	return a.mustBeUndoneBefore(s, undone)
}

func (s *Saga) isUndoneCreate() bool { return s.Kind == Create && !s.isForward() }

// followsCancelOf reports whether the service has canceled create, and wrote s no earlier than that
// cancel.
func (s *Saga) followsCancelOf(create *Saga) bool {
	return create.CancelLimit > 0 && !s.precedesCancel(create.CancelLimit)
}

// isMeantToFollowCancelOf reports whether s is the service's cancel of create, or only sends
// notices after it.
func (s *Saga) isMeantToFollowCancelOf(create *Saga) bool {
	if create == nil || !s.followsCancelOf(create) {
		return false
	}
	isTheCancel := s.isCancelWithLimit(create.CancelLimit)
	return isTheCancel || !s.hasRequiredCall()
}

// protectsLaterEvents reports whether s has outlived its create, and later events may build on it
// instead. That is true of a pivot event or an extra create, until an operator gives it up.
func (a *Aggregate) protectsLaterEvents(s *Saga) bool {
	switch {
	case !s.OutlivesCreate || !s.isForward():
		return false
	case s.Kind == ExtraCreate:
		return slices.ContainsFunc(s.Steps, func(t *Step) bool { return t.State != Skipped })
	}
	return a.Policy.IsPivotEvent(s) && !slices.ContainsFunc(s.Steps, func(t *Step) bool { return t.isPivot() && t.State == Skipped })
}

// withdrawProtection makes advance decide again about the sagas that s has protected until now.
//
// If s was only given up, those that have started are not undone, because giving up undoes nothing.
// Their unsent calls park instead. For example, a return has restocked its goods, and its refund
// must not be sent unasked once the capture has been given up.
func (a *Aggregate) withdrawProtection(s *Saga) {
	for _, later := range forward(a.lifecycleOf(s)) {
		if !before(s, later) || a.Policy.IsPivotEvent(later) {
			continue
		}
		if !s.isForward() || !later.hasStarted() {
			later.OutlivesCreate = false
			continue
		}
		fate := a.fateOf(later, a.createOf(later))
		if fate == fateUndone || fate == fateParked {
			later.parkWithoutCreate()
		}
	}
}

// joinNewLifecycles puts a saga that has outlived a create back under the ordinary rules, once a
// new create precedes it. For example, the shipment of an order that was placed again may arrive
// before its create.
func (a *Aggregate) joinNewLifecycles(env Env) (changed bool) {
	for s, create := range forwardWithCreates(a.Sagas) {
		if !s.OutlivesCreate || create == nil || s.hasLostCallToUndo() {
			continue
		}
		// The new create must stand, follow every cancel, and no longer be able to become an extra
		// one.
		if !create.isForward() || create.precedesCancel(a.CancelLimit) || a.liveCreateBeside(create) != nil {
			continue
		}
		s.OutlivesCreate = false
		for _, t := range s.Steps {
			switch {
			case !t.isParkedWithoutCreate():
			case a.claimedAfter(s, t) != nil:
				t.supersede()
			default:
				t.restart(env)
			}
		}
		changed = true
	}
	return changed
}

// UndoneWithCreate reports whether s is a change that is compensated only because a create was.
// That is not so if the service has written a cancel after it.
func (s *Saga) UndoneWithCreate() bool {
	followsCancel := s.CancelLimit > 0 && s.CancelLimit <= s.Version
	return s.Kind == Change && (s.FailedWithCreate || s.CanceledByOperator || followsCancel)
}

// latestUndoneCreateBefore returns the latest create before s that is being compensated or has
// been, or nil.
func (a *Aggregate) latestUndoneCreateBefore(s *Saga) *Saga {
	for _, c := range slices.Backward(a.Sagas) {
		if c.isUndoneCreate() && before(c, s) {
			return c
		}
	}
	return nil
}

// failWithCreate requests compensation of s, for the same cause as that of its create.
func (a *Aggregate) failWithCreate(env Env, s *Saga) {
	create := a.createOf(s)
	s.inheritCancel(create)
	switch {
	case create.hasCancel():
		a.startFailing(env, s, Step{}, 0, create.Reason)
	case create.Cause == "", create.TimedOut: // with the Cause of a timeout, s would report a rejection
		a.startFailing(env, s, Step{}, 0, reasonFailedWithCreate)
	default:
		a.startFailing(env, s, Step{Dest: create.Cause}, OutcomeRejected, reasonFailedWithCreate)
	}
}

// inheritCancel records that s is compensated because create is.
func (s *Saga) inheritCancel(create *Saga) {
	s.CancelLimit = create.CancelLimit
	s.CanceledByOperator = create.CanceledByOperator
	s.FailedWithCreate = !create.hasCancel()
}

// parkWithoutCreate leaves the saga's unsent required calls to an operator, along with the notices
// that they run after. The other notices wait for them.
func (s *Saga) parkWithoutCreate() {
	s.OutlivesCreate = true
	for _, t := range s.Steps {
		isUnsent := t.Epoch == 0 && !t.State.Terminal()
		staysParked := t.State == Parked && t.Code != ReasonDependencyGivenUp && t.Code != ReasonHistoryLost
		if s.isNeededForRequiredCall(t) && isUnsent && !staysParked {
			t.parkWithoutCreate()
		}
	}
}

func (t *Step) parkWithoutCreate() {
	t.park(ReasonCreateCompensated, "the call may be owed, but the aggregate's create has been undone")
	t.ExpectBy = 0
}

// isNeededForRequiredCall reports whether t is a required call, or one runs after it.
func (s *Saga) isNeededForRequiredCall(t *Step) bool {
	return slices.ContainsFunc(s.Steps, func(other *Step) bool { return other.isRequired() && (other == t || s.runsAfter(other, t)) })
}

func (t *Step) isParkedWithoutCreate() bool {
	return t.State == Parked && t.Code == ReasonCreateCompensated
}

// ArrivedTooLate reports whether the saga's event caused no call, because its lifecycle had already
// been undone.
func (s *Saga) ArrivedTooLate() bool {
	return slices.ContainsFunc(s.Steps, func(t *Step) bool { return t.State == Abandoned && t.Code == ReasonCreateCompensated })
}

// A StrandedCall is a parked call of an event that has outlived its create, whose basis has not been
// undone yet.
//
// For example, a cancel crosses the parcel, and the carrier refuses to void the label. The capture
// is owed, and its authorization is still in effect, but only until the void is resolved. Ebb
// cannot send the capture, so this is an operator's last chance to collect the payment.
type StrandedCall struct {
	// Call is the parked step, and Basis is the success of an earlier event that it depends on.
	Call, Basis *Step
}

// StrandedCalls returns the aggregate's stranded calls, in the order of their events. All sagas must be
// loaded.
func (a *Aggregate) StrandedCalls() []StrandedCall {
	var stranded []StrandedCall
	for _, s := range a.Sagas {
		for _, t := range s.Steps {
			if !t.isParkedWithoutCreate() {
				continue
			}
			for _, name := range s.EarlierDependencies(t) {
				earlier, basis, _ := a.EarlierSuccess(s, name) // nil after an error
				if basis == nil || !earlier.State.BeingCompensated() || basis.UndoMode == UndoNone || basis.isDisputed() {
					continue
				}
				undo := earlier.undoOf(basis)
				if undo == nil || undo.State == Waiting || undo.State == Parked && !undo.InDoubt() {
					stranded = append(stranded, StrandedCall{Call: t, Basis: basis})
				}
			}
		}
	}
	return stranded
}
