package saga

import "slices"

// An owed call has Rules.ParkRejections and no undo. The refund of a return and a fee are examples.
// A call with an undo is different, because dropping it equals making and undoing it.
//
// Undoing a lifecycle drops the unsent and rejected calls of its later events. An undo may already
// cover an owed call. For example, refunding the whole charge covers the refund of a return. But Ebb
// cannot tell that undo from the release of some stock, so it always asks.
//
// The call's saga is first compensated like any other. It then runs again, and its dropped calls
// park like those of an event that arrives after the cancel. This happens once to each saga, so an
// operator who compensates it again has the last word. If one of its calls has been undone, the saga
// can never be complete, so it is compensated again once its parked calls are settled.
//
// An event that is rejected alone is refused as a whole, like an edit whose new card is declined, so
// it owes nothing.
//
// A create cannot run again, because that would bring its order back. Its dropped call parks after
// the last undo instead, and the saga stays COMPENSATING until an operator records or skips it.
// Nothing else waits for that answer. The create owes a call only if it has made the calls that this
// one runs after. Otherwise, a fee that follows the payment would stop every declined order.
//
// For an owed call that has been made, see repaid_undo.go.

// isOwed reports whether t is an owed call.
func (t *Step) isOwed() bool { return t.Dir == Do && t.Rules.IsOwed() }

// IsOwed reports whether the calls with these rules are owed once they are due, so that no cancel
// drops them, and no compensation takes them back.
func (r *Rules) IsOwed() bool { return r.ParkRejections && r.UndoNone }

// reviveDroppedCalls parks the dropped calls of each compensated saga that still owes one.
func (a *Aggregate) reviveDroppedCalls(env Env) (changed bool) {
	for _, s := range a.Sagas {
		if s.State == Compensated && slices.ContainsFunc(s.Steps, s.isToBeRevived) {
			s.revive(env)
			changed = true
		}
	}
	return changed
}

// isToBeRevived reports whether t is an owed call that s has lost along with its lifecycle.
func (s *Saga) isToBeRevived(t *Step) bool {
	isUndoneWithLifecycle := s.hasCancel() || s.FailedWithCreate
	return !s.isAttempt() && isUndoneWithLifecycle && !s.OutlivesCreate && t.isOwed() && t.isDropped()
}

// isOwedByCreate reports whether the compensation of create s has dropped an owed call t that could
// have been sent. The call is not owed if an operator has undone the create because of it.
func (s *Saga) isOwedByCreate(t *Step) bool {
	if s.Kind != Create || !t.isOwed() || !t.isDropped() || s.Cause == t.Dest {
		return false
	}
	wasDue := t.NotBefore <= s.FailingSince || t.FirstSent != 0
	return s.hasStarted() && wasDue && s.yieldDependencies(t, stopAtFirst)
}

func (s *Saga) parkCallsOwedByCreate() {
	for _, t := range s.Steps {
		if s.isOwedByCreate(t) {
			t.Resolution = ""
			t.parkWithoutCreate()
		}
	}
}

// AsksAboutOwnCall reports whether s is an undone create, and its owed call t has parked.
func (s *Saga) AsksAboutOwnCall(t *Step) bool {
	return s.State == Compensating && t.isParkedWithoutCreate() && !t.InDoubt()
}

// isDropped reports whether compensation has ended a do step that is known to have had no effect.
func (t *Step) isDropped() bool {
	hasEnded := t.State == Abandoned || t.State == Rejected && !t.Rules.IgnoreRejections
	return t.Dir == Do && hasEnded && !t.InDoubt() && !t.UndoByKey
}

// UndosBeside returns the destinations of the aggregate's undos, if t is an owed call that has parked
// because its create was undone. An operator must know of them, because one may already pay what t
// would. All sagas must be loaded.
func (a *Aggregate) UndosBeside(t *Step) []string {
	if !t.isParkedWithoutCreate() || !t.isOwed() {
		return nil
	}
	var destinations []string
	for _, s := range a.Sagas {
		for _, undo := range s.Steps {
			if undo.Dir == Undo && undo.State != Skipped && !undo.UndoneByRedo {
				destinations = append(destinations, undo.Dest)
			}
		}
	}
	slices.Sort(destinations)
	return slices.Compact(destinations)
}

// owesDespiteCancel reports whether s has outlived its create, and has an owed call. A cancel spares
// such a saga, because it would drop the call for good.
func (s *Saga) owesDespiteCancel() bool {
	return s.OutlivesCreate && !s.isAttempt() && slices.ContainsFunc(s.Steps, (*Step).isOwed)
}

// revive makes a compensated saga run again. Its calls that have been undone stay undone.
func (s *Saga) revive(env Env) {
	s.State = Running
	s.FailingSince = 0
	s.Reason = ""
	s.Cause = ""
	s.CancelLimit = 0
	s.CanceledByOperator = false
	s.FailedWithCreate = false
	s.OutlivesCreate = true
	for _, t := range s.Steps {
		switch {
		case t.isDropped():
			if t.State == Rejected { // the destination may replay its answer
				t.retireKey()
			}
			t.restart(env)
			t.Resolution = ""
			if s.isNeededForRequiredCall(t) {
				t.parkWithoutCreate()
			}
		case t.ResultUnknown() && s.needsResult(t): // the saga goes on, so the result matters again
			t.Resolution = ""
			t.park(ReasonUnresolved, "in doubt: it may have taken effect before its event was undone")
		case t.Dir == Do && !t.unblocksDependents(): // it was undone by key, and would keep the saga from completing
			t.moveTo(Skipped)
		}
	}
}

// undoRevivedSagas compensates each revived saga that would otherwise complete without a call that
// has been undone.
func (a *Aggregate) undoRevivedSagas(env Env) (changed bool) {
	for _, s := range a.Sagas {
		if !s.isForward() || !s.hasLostCallToUndo() || !s.callsAreDone() {
			continue
		}
		if create := a.latestUndoneCreateBefore(s); create != nil {
			s.inheritCancel(create)
		}
		a.startFailing(env, s, Step{}, 0, reasonFailedWithCreate)
		changed = true
	}
	return changed
}

// hasLostCallToUndo reports whether s was revived after one of its calls had been undone.
func (s *Saga) hasLostCallToUndo() bool {
	return s.OutlivesCreate && slices.ContainsFunc(s.Steps, func(t *Step) bool { return s.Undone(t) && !s.undoOf(t).UndoneByRedo })
}

// callsRevivedSince returns a consequence for each dropped call that has parked since old, or that
// will once its saga is compensated.
func (a *Aggregate) callsRevivedSince(old *Aggregate) []Consequence {
	var revived []Consequence
	for _, was := range old.Sagas {
		s := a.Find(was.ID)
		for _, oldStep := range was.Steps {
			t := s.Step(oldStep.Dest, oldStep.Dir)
			wasLive := was.isForward() && s.isForward() // such a call parks without having been dropped
			hasParked := t.isParkedWithoutCreate() && !oldStep.isParkedWithoutCreate() && !wasLive
			if !was.willAskAbout(oldStep) && (hasParked || s.willAskAbout(t)) {
				revived = append(revived, Consequence{Kind: CallMayBeOwed, Saga: s.ID, Dest: t.Dest})
			}
		}
	}
	return revived
}

// willAskAbout reports whether the dropped call t parks once s has nothing left to undo.
func (s *Saga) willAskAbout(t *Step) bool {
	return s.isToBeRevived(t) || s.State.BeingCompensated() && s.isOwedByCreate(t)
}

// withoutRevokedCompensations returns the published events, except for the compensations of sagas
// that have been revived since.
func (a *Aggregate) withoutRevokedCompensations(published []PublishedSaga) []PublishedSaga {
	isRevived := map[ID]bool{}
	for _, p := range published {
		s := a.Find(p.ID)
		if p.Kind == SagaCompensated && s != nil {
			isRevived[p.ID] = s.isForward() && s.OutlivesCreate && p.Revision < s.Revision
		}
	}
	return slices.DeleteFunc(slices.Clone(published), func(p PublishedSaga) bool {
		return isRevived[p.ID] && (p.Kind == SagaCompensated || p.Kind == CompensationRequested)
	})
}
