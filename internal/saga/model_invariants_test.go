package saga_test

import (
	"slices"

	"github.com/ebbline/ebb/internal/saga"
)

// dependsOn reports whether p may depend on q: p follows q in its plan, or belongs to a later event
// at or downstream of q's destination. A step known to have completed before q does not depend on
// it.
func (w *world) dependsOn(p, q undoUnit) bool {
	pt := w.step(p.e, p.d, do)
	qt := w.step(q.e, q.d, do)
	if p == q || p.e < q.e || pt == nil || qt == nil || pt.Seq > 0 && qt.Seq > 0 && pt.Seq < qt.Seq {
		return false
	}
	if p.e > q.e && w.isSameDestination(p.d, q.d) {
		return true
	}
	return w.comesAfter(p.e, p.d, q.d)
}

// comesAfter follows `after` through the destinations of the event's saga.
func (w *world) comesAfter(e, d, on int) bool {
	for _, name := range w.rules[d].After {
		x := destIndex(name)
		if x == on || w.step(e, x, do) != nil && w.comesAfter(e, x, on) {
			return true
		}
	}
	return false
}

// eachUnit calls f for every undo unit of every saga that is being compensated.
func (w *world) eachUnit(f func(p undoUnit, t, u *saga.Step)) {
	for _, s := range w.agg.Sagas {
		if !s.State.BeingCompensated() {
			continue
		}
		e := eventIndex(s)
		for _, d := range w.b.plans[e] {
			if t := stepOf(s, d, do); t != nil && !undoesLater(s, t) && !isOwedQuestion(s, t) {
				f(undoUnit{e, d}, t, undoOf(s, d))
			}
		}
	}
}

func open(t *saga.Step) bool {
	return t.State == saga.Resolving || t.State == saga.Parked || t.State == saga.Waiting && !isNotice(t)
}

func pending(t, u *saga.Step) bool {
	return (t.State == saga.Succeeded || t.UndoByKey) && (u == nil || !u.State.Terminal())
}

// held reports whether p is blocked, either directly or by a blocked dependent (G7).
func (w *world) held(p undoUnit, t, u *saga.Step) bool {
	if open(t) || u != nil && !u.State.Terminal() &&
		(u.State == saga.Parked || u.State == saga.Resolving || u.Outage) {
		return true
	}
	found := false
	w.eachUnit(func(q undoUnit, qt, qu *saga.Step) {
		if !found && (open(qt) || pending(qt, qu)) && w.dependsOn(q, p) {
			found = w.held(q, qt, qu)
		}
	})
	return found
}

// claimAllowed returns the rule that the claim would violate, if any. For an undo, it also returns
// the units that the undo may overtake.
func (w *world) claimAllowed(e, d, dir int) (why string, exemptions uint16) {
	me := undoUnit{e, d}
	s := w.saga(e)
	t := w.step(e, d, dir)
	if t.State != saga.Resolving && w.awaitsDispute(t) {
		return "T4: " + me.String() + " " + t.Dir.String() + " is claimed while a result is disputed", 0
	}
	if dir == do {
		if t.State == saga.Ready {
			return w.doAllowed(s, me), 0
		}
		return "", 0
	}
	if t.State == saga.Resolving {
		return "", 0 // a lookup
	}
	own := w.step(e, d, do)
	w.eachUnit(func(p undoUnit, pt, pu *saga.Step) {
		if p == me {
			return
		}
		if pt.State == saga.Calling {
			why = "an undo is claimed while " + p.String() + " do is CALLING"
		}
		depends := w.dependsOn(p, me)
		switch {
		case w.skipped[p.e][p.d][do] && pt.State == saga.Skipped:
			exemptions |= p.bit() // a late result may still report success
		case !open(pt) && !pending(pt, pu):
		case depends:
			why = "G7: " + me.String() + " undo is claimed before " + p.String() + ", which depended on it"
		case open(pt):
			exemptions |= p.bit()
		case pt.Seq < own.Seq:
		case w.held(p, pt, pu):
			exemptions |= p.bit()
		default:
			why = "G7: " + me.String() + " undo is claimed before " + p.String() + ", which completed later and is not blocked"
		}
	})
	// Before the request arrives, other sagas may start compensating, and a pending step may succeed.
	for x := range w.b.plans {
		other := w.saga(x)
		for _, d := range w.b.plans[x] {
			if other == nil || !other.State.BeingCompensated() || undoesLater(other, stepOf(other, d, do)) {
				exemptions |= undoUnit{x, d}.bit()
			}
		}
	}
	return why, exemptions
}

// doAllowed checks the order of the aggregate's events at one destination (G8).
func (w *world) doAllowed(s *saga.Saga, me undoUnit) string {
	t := stepOf(s, me.d, do)
	mayBeFirst := !t.InDoubt() || t.Doubt == saga.HistoryInDoubt
	if mayBeFirst && !t.SentByOperator && w.heldUpTo(s) {
		return "G10: " + me.String() + " is claimed while a rejection is held"
	}
	if why := w.checkEarlierEvents(s, me); why != "" {
		return why
	}
	for _, x := range w.agg.Sagas {
		if x.Version >= s.Version {
			break
		}
		e := eventIndex(x)
		if isUndoing(x) {
			return "G8: " + me.String() + " is claimed while an earlier event is compensated"
		}
		if x.State == saga.Compensating {
			continue
		}
		u := w.stepAtAnyName(x, me.d, undo)
		if w.holds(w.stepAtAnyName(x, me.d, do)) || u != nil && !u.State.Terminal() {
			return "G8: " + me.String() + " is claimed while " + undoUnit{e, me.d}.String() + " is open"
		}
	}
	for x := me.e + 1; x < len(w.b.plans) && stepOf(s, me.d, do).Seq == 0; x++ {
		if t := w.step(x, w.nameIn(x, me.d), do); t != nil && t.Epoch > 0 {
			return "G8: " + me.String() + " is claimed after " + undoUnit{x, me.d}.String()
		}
	}
	return ""
}

// holds reports whether do step t, which may be nil, blocks later events at its destination.
func (w *world) holds(t *saga.Step) bool {
	return t != nil && !t.State.Terminal() && !t.Superseded && !t.SetAside
}

// deliverDo simulates the API applying a do request.
func (w *world) deliverDo(e, d int) {
	w.checkNotRepeated(e, d)
	w.checkCreate(e, d)
	w.checkFoundation(e, d)
	w.effect[e][d] = applied
	w.did[e][d] = min(w.did[e][d]+1, 3)
	if w.did[e][d] > 1 {
		w.violate("%s was done twice", undoUnit{e, d})
	}
	if w.undid[e][d] > 0 {
		w.violate("%s was done after its undo", undoUnit{e, d})
	}
	if w.resultUnknown(e, d) || w.mayBeUndoneLater(e, d) {
		return
	}
	for x := e + 1; x < len(w.b.plans) && w.resends == 0; x++ {
		if w.did[x][w.nameIn(x, d)] > 0 {
			w.violate("G8: %s was done after %s", undoUnit{e, d}, undoUnit{x, d})
		}
	}
	if w.retries > 0 && w.mayOweDespiteUndo(w.saga(e)) {
		return // an operator has sent the call, although the other calls of its event were undone
	}
	for x := range maxDests {
		me := (undoUnit{e, d})
		p := (undoUnit{e, x})
		if w.undid[e][x] > 0 && w.dependsOn(me, p) {
			w.violate("G7: %s was done after %s, which it depended on, was undone", me, p)
		}
	}
}

// checkCreate checks that a create takes effect only after the outcome and the undo of earlier
// creates, and only at an operator's request if the cancel precedes all creates.
func (w *world) checkCreate(e, d int) {
	if !w.b.lifecycle || w.b.kinds[e] != saga.Create {
		return
	}
	// An extra create may begin a lifecycle while its request is in flight.
	mayHaveBeenExtra := w.saga(e).Kind == saga.ExtraCreate || e > 0 && !isForward(w.saga(0)) && w.canceled
	if mayHaveBeenExtra && w.retries > 0 {
		return
	}
	w.checkOneLiveCreate(e)
	if w.loss == lossHappened {
		return // the request may be from the lost history
	}
	if w.b.cancel != 0 && w.b.cancel < version(0) && w.retries == 0 {
		w.violate("%s was done after a cancel of no create", undoUnit{e, d})
	}
	for x := range e {
		if s := w.saga(x); s.Kind == saga.Create && s.State.Open() && w.compensations == 0 && (w.b.cancel < version(e) || !w.canceled) &&
			!w.hasUndoLater(x) && !onlyAsksAboutOwedCalls(s) {
			w.violate("G8: %s was done while create e%d is %s", undoUnit{e, d}, x+1, s.State)
		}
	}
}

// deliverUndo simulates the API applying an undo request.
func (w *world) deliverUndo(e, d int) {
	me := undoUnit{e, d}
	if w.undid[e][d] > 0 {
		if !w.retainsKey(e, d, undo) {
			w.violate("%s was undone twice", me)
		}
		return
	}
	if w.step(e, d, do).UndoByKey && w.orphaned&keyBit(e, d, do) != 0 {
		w.violate("%s was undone by a key that the API no longer knows", me)
	}
	w.checkUndoAllowed(e, d)
	w.undid[e][d] = 1
	if w.keepUndone {
		w.undone = append(w.undone, me)
	}
	if w.effect[e][d] != applied && w.rules[d].UndoByKey {
		w.effect[e][d] = undoneByKey
	} else if w.effect[e][d] != applied && w.step(e, d, do).State == saga.Succeeded && w.resends > 0 {
		w.effect[e][d] = undoneByKey // the API has lost the known success, so the undo finds nothing
	} else if w.effect[e][d] != applied {
		w.violate("%s was undone before it was done", me)
	}
	own := w.step(e, d, do)
	w.eachUnit(func(p undoUnit, t, u *saga.Step) {
		stands := w.effect[p.e][p.d] == applied && w.undid[p.e][p.d] == 0 && w.undoMode(p.e,
			p.d) != saga.UndoNone && !w.skippedByOperator(p.e, p.d)
		switch {
		case p == me || !stands || w.exemptions[e][d]&p.bit() != 0:
		case w.dependsOn(p, me):
			w.violate("G7: %s was undone before its dependent %s", me, p)
		case t.Seq > own.Seq && !w.held(p, t, u):
			w.violate("G7: %s was undone before %s, which completed later and was not blocked", me, p)
		}
	})
	w.exemptions[e][d] = 0
}

// skippedByOperator reports whether an operator chose to leave the step's effect, if any, in place.
func (w *world) skippedByOperator(e, d int) bool {
	for dir := range directions {
		if t := w.step(e, d, dir); t != nil && t.State == saga.Skipped && w.skipped[e][d][dir] {
			return true
		}
	}
	return false
}

// checkInvariants checks the invariants that apply to every state.
func (w *world) checkInvariants() string {
	for _, s := range w.agg.Sagas {
		e := eventIndex(s)
		if s.LostUntil == 0 || s.State != saga.Completed { // otherwise a lost undo may yet be resent
			w.checkEnd(s, e)
		}
		w.checkCreateAfterCancel(s)
		w.checkNotBlocked(s)
		if w.b.hasDelay() {
			w.checkDelays(s)
		}
		if !w.b.outcomes {
			w.checkNoEffect(s, e)
		}
	}
	if !w.b.outcomes {
		w.checkScope(func(s *saga.Saga) bool { return s.State == saga.Running || s.State == saga.Completed })
	}
	w.checkStatus()
	return w.violation
}

// checkJournal checks the store invariants that are independent of the environment.
func (w *world) checkJournal() {
	for _, s := range w.agg.Sagas {
		e := eventIndex(s)
		if s.State.Open() && !w.canProgress(s, 0) {
			w.violate("G9: e%d is stuck", e+1)
		}
		w.checkReleased(s, e)
		w.checkWaits(s)
		w.checkKnownSuccesses(s, e)
		look := s.PendingDecision != ""
		for _, t := range s.Steps {
			look = look || t.State == saga.Parked || t.State == saga.Expected && w.overdue || t.Conflict == saga.ConflictOpen
			w.checkDoubt(s, t)
			if t.Pending() && (!t.InDoubt() || t.State != saga.Resolving && t.State != saga.Parked && !t.LookingUp) {
				w.violate("G3: %s %s is pending and %s", undoUnit{e, destIndex(t.Dest)}, t.Dir, t.State)
			}
		}
		if look != (s.Attention != "") {
			w.violate("G9: e%d has attention %q", e+1, s.Attention)
		}
	}
}

// checkReleased checks that every claimable undo is READY, so that a stuck step blocks only its
// dependencies (G7).
func (w *world) checkReleased(s *saga.Saga, e int) {
	if s.State != saga.Compensating {
		return
	}
	for _, u := range s.Steps {
		if u.Dir != saga.Undo || u.State != saga.Waiting {
			continue
		}
		if why, _ := w.claimAllowed(e, destIndex(u.Dest), undo); why == "" {
			w.violate("G7: %s undo is WAITING but not blocked", undoUnit{e, destIndex(u.Dest)})
		}
	}
}

// checkNoEffect checks that a step that is neither successful nor in doubt has not taken effect and
// no longer can (G3).
func (w *world) checkNoEffect(s *saga.Saga, e int) {
	for _, t := range s.Steps {
		w.checkKeptEffect(t, e)
		d := destIndex(t.Dest)
		dir := int(t.Dir - saga.Do)
		if t.InDoubt() || t.UndoByKey || t.State == saga.Calling || t.State == saga.Succeeded ||
			t.State == saga.Skipped && w.skipped[e][d][dir] {
			continue
		}
		happened := w.effect[e][d] == applied
		if dir == undo {
			happened = w.undid[e][d] > 0
		}
		rejected := dir == do && w.effect[e][d] == keyRejected || dir == undo && w.declined[e][d]
		responded := rejected && t.Rules.KeyPolicy(t.Dir).Idempotency == saga.SameResponse
		if happened || w.net[e][d][dir] > 0 && !responded {
			w.violate("G3: %s %s is %s and not in doubt, but may have taken effect", undoUnit{e, d}, t.Dir, t.State)
		}
	}
}

// checkScope checks that stands is false for every saga that was canceled or whose create was
// compensated. It also checks that a saga is compensated only for one of those reasons or its own
// rejection.
func (w *world) checkScope(stands func(*saga.Saga) bool) {
	compensatedCreate := false
	shipped := false // a pivot event, or the create of a new order, follows the create
	for _, s := range w.agg.Sagas {
		if s.Kind == saga.Repeat {
			continue
		}
		if s.Kind == saga.Create {
			compensatedCreate = false // a new create starts afresh
			shipped = false
		}
		shipped = shipped || (w.isPivotEvent(s) || s.Kind == saga.ExtraCreate && w.canceled) && isForward(s)
		switch {
		case stands(s) && w.mayOweDespiteUndo(s):
		case w.cancels(s) && stands(s):
			w.checkProtected(s)
		case compensatedCreate && stands(s) && !shipped && !w.mayFollowUndoneCreate(s):
			w.violate("e%d is %s, its create was compensated", eventIndex(s)+1, s.State)
		case !compensatedCreate && (s.State.BeingCompensated() || s.State == saga.Compensated) &&
			!w.cancels(s) && !w.compensated[eventIndex(s)] && !w.rejected(s) && !w.followsOperatorCompensation(s) &&
			!w.followsRejectedCreate(s) && !w.hasOverruledPivot(s) && !s.CanceledByOperator:
			w.violate("e%d is %s for no reason", eventIndex(s)+1, s.State)
		}
		w.checkPivotRan(s)
		if s.Kind == saga.Create && (s.State.BeingCompensated() || s.State == saga.Compensated) {
			compensatedCreate = true
		}
	}
}

func (w *world) cancels(s *saga.Saga) bool {
	return w.canceled && s.Version < w.b.cancel && s.Kind != saga.Canceling
}

// hasOverruledPivot reports whether s ran a pivot after the cancel, which an operator has then applied.
func (w *world) hasOverruledPivot(s *saga.Saga) bool {
	hasRun := func(t *saga.Step) bool {
		return t.Dir == saga.Do && t.Rules.Pivot && (t.Epoch > 0 || t.State == saga.Succeeded || t.State == saga.Skipped)
	}
	return s.CancelLimit != 0 && slices.Contains(w.compensated[:eventIndex(s)], true) && slices.ContainsFunc(s.Steps, hasRun)
}

// rejected reports whether s has a rejection or timeout that triggers compensation.
func (w *world) rejected(s *saga.Saga) bool {
	if s.TimedOut {
		return true
	}
	if w.b.reversals && s.Cause != "" {
		return true // the rejection may have been reversed since
	}
	for _, t := range s.Steps {
		parksInstead := w.b.late[destIndex(t.Dest)] && w.resolutions == 0 // unless an operator confirms the rejection
		if t.Dir == saga.Do && t.State == saga.Rejected && !t.Rules.IgnoreRejections && !parksInstead {
			return true
		}
	}
	return false
}

// checkEnd checks that the effects of a finished saga match its final state.
func (w *world) checkEnd(s *saga.Saga, e int) {
	for _, d := range w.b.plans[e] {
		t := stepOf(s, d, do)
		if t == nil {
			continue
		}
		standing := w.effect[e][d] == applied && w.undid[e][d] == 0
		skipped := t.State == saga.Skipped || w.resends > 0 && w.skipped[e][d][do]
		switch {
		case s.State == saga.Completed && t.State == saga.Expected:
			w.violate("G9: e%d is COMPLETED before %s has consumed it", e+1, destName(d))
		case s.State == saga.Completed && w.b.reversals && !t.State.Terminal() && t.Seq == 0:
			w.violate("G9: e%d is COMPLETED although its success at %s was withdrawn", e+1, destName(d))
		case s.State == saga.Completed && t.State.Terminal() && !w.isRedone(s,
			d) && !standing && !skipped && !t.Rules.IgnoreRejections:
			w.violate("G9: e%d is COMPLETED without its effect at %s", e+1, destName(d))
		case s.State == saga.Completed && t.State == saga.Expected:
			w.violate("G9: e%d is COMPLETED before %s has read it", e+1, destName(d))
		case s.State == saga.Compensated && standing && w.undoMode(e, d) != saga.UndoNone && !w.skippedByOperator(e, d):
			w.violate("G9: e%d is COMPENSATED, its effect at %s remains", e+1, destName(d))
		}
	}
}

// isRedone reports whether the undo of a Redo is in progress or was skipped by an operator.
func (w *world) isRedone(s *saga.Saga, d int) bool {
	u := undoOf(s, d)
	return u != nil && !u.State.Terminal() || w.skipped[eventIndex(s)][d][undo]
}

// canProgress reports whether an open saga can make progress (G9): it requires attention, has a
// step that is due, calling or expected, or waits for a saga that is alive. A running or reopened saga
// may wait for an earlier saga, and a compensating saga for any other that is being compensated.
func (w *world) canProgress(s *saga.Saga, seen uint8) bool {
	if s.Attention != "" || s.State == saga.Failing || w.isHeldByDispute(s) {
		return true
	}
	for _, t := range s.Steps {
		switch {
		case t.State == saga.Calling, t.State == saga.Ready, t.State == saga.Resolving, t.State == saga.Expected:
			return true
		}
	}
	seen |= 1 << eventIndex(s)
	for _, x := range w.agg.Sagas {
		if seen>>eventIndex(x)&1 != 0 {
			continue
		}
		isBlocked := isForward(s) && x.Version < s.Version && w.blocks(x, s)
		if isBlocked || s.State == saga.Compensating && x.State.BeingCompensated() || w.awaitsLostCall(s, x) {
			if w.canProgress(x, seen) {
				return true
			}
		}
	}
	return false
}

// blocks reports whether the earlier saga x blocks a step of s.
func (w *world) blocks(x, s *saga.Saga) bool {
	if w.heldUpTo(x) || isOpenWithoutCreate(x) {
		return true
	}
	if x.State.BeingCompensated() {
		return isUndoing(x)
	}
	if s.Kind == saga.Create && w.delaysCreate(x) {
		return true
	}
	for _, t := range s.Steps {
		d := destIndex(t.Dest)
		if t.State == saga.Waiting && (w.holds(w.stepAtAnyName(x, d, do)) || w.delaysLaterEvent(x, s, t)) {
			return true
		}
	}
	return false
}

// stuck checks the invariants of a state in which only operator actions remain.
func (w *world) stuck() string {
	w.checkScope(func(s *saga.Saga) bool { return s.State == saga.Completed })
	for _, s := range w.agg.Sagas {
		if s.LostUntil == 0 || !w.agg.HasUndecidedCancel() { // otherwise the lost history may have undone it
			w.checkEnd(s, eventIndex(s))
		}
		if s.State.Open() && !w.awaitsOperator(s, 0) {
			w.violate("G9: no actions remain, but e%d is %s without attention", eventIndex(s)+1, s.State)
		}
		for _, t := range s.Steps {
			if s.State == saga.Completed && !t.State.Terminal() && s.Attention == "" && !w.awaitsOperator(s, 0) {
				w.violate("G9: no actions remain, but %s %s is %s without attention", undoUnit{eventIndex(s), destIndex(t.Dest)}, t.Dir, t.State)
			}
		}
		if s.State == saga.Compensating && !w.paused && !slices.ContainsFunc(w.agg.Sagas, hasDispute) { // those block only temporarily
			w.checkHeld(s)
		}
	}
	return w.violation
}

// awaitsOperator reports whether the saga requires attention or waits for one that does.
func (w *world) awaitsOperator(s *saga.Saga, seen uint8) bool {
	if s.Attention != "" || w.paused && waitsForPause(s) || w.isHeldByDispute(s) {
		return true
	}
	seen |= 1 << eventIndex(s)
	for _, x := range w.agg.Sagas {
		if seen>>eventIndex(x)&1 == 0 && ((s.State == saga.Running || s.State == saga.Completed) && x.Version < s.Version && w.blocks(x, s) ||
			s.State == saga.Compensating && x.State.BeingCompensated() || w.awaitsLostCall(s, x)) && w.awaitsOperator(x, seen) {
			return true
		}
	}
	return false
}

// waitsForPause reports whether the saga has a step waiting out a pause, and no in-doubt step that
// should have timed out.
func waitsForPause(s *saga.Saga) bool {
	found := false
	for _, t := range s.Steps {
		due := t.State == saga.Ready || t.State == saga.Resolving
		if due && t.InDoubt() && t.Rules.MaxElapsed > 0 {
			return false
		}
		found = found || due
	}
	return found
}

// checkHeld checks that a permanently blocked undo is waiting for a dependent, not for an unrelated
// stuck step (G7).
func (w *world) checkHeld(s *saga.Saga) {
	e := eventIndex(s)
	for _, u := range s.Steps {
		d := destIndex(u.Dest)
		if u.Dir == saga.Undo && u.State == saga.Waiting && !w.held(undoUnit{e, d}, stepOf(s, d, do), u) {
			w.violate("G7: %s undo is blocked by an independent step", undoUnit{e, d})
		}
	}
}
