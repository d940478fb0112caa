package saga_test

import (
	"slices"

	"github.com/ebbline/ebb/internal/saga"
)

// isRejected reports whether t is parked with a definitive rejection.
func isRejected(t *saga.Step) bool {
	return t.State == saga.Parked && !t.InDoubt() && (t.Code == saga.ReasonRejected || t.Code == saga.ReasonHeld)
}

// countsAsRejected reports whether a move has given a step a rejection, which may be final or parked.
func countsAsRejected(before, after *saga.Step) bool {
	hasRejection := func(t *saga.Step) bool { return t.State == saga.Rejected || isRejected(t) }
	return hasRejection(after) && !hasRejection(before)
}

// wantsNewKey reports whether a retry of t must not reuse its key.
func wantsNewKey(t *saga.Step) bool {
	notFound := t.State == saga.Parked && !t.InDoubt() && t.Code == saga.ReasonUnmatched
	mayNameUndoneCall := t.State == saga.Parked && !t.InDoubt() && t.Code == saga.ReasonCreateCompensated && t.Epoch > t.Since
	return (isRejected(t) || notFound || mayNameUndoneCall) && (t.Dir == saga.Undo || t.Seq == 0)
}

// renewsAtOnce reports whether t must get a new key when an operator confirms that it had no effect.
func renewsAtOnce(t *saga.Step) bool { return t.Dir == saga.Do && t.Seq == 0 && t.Response.Kind != 0 }

// denyEffect calls ResolveNotHappened and checks that exactly the answered requests lose their key
// (G4).
func (w *world) denyEffect(m action) error {
	t := w.step(int(m.e), int(m.d), int(m.dir))
	before := *t
	err := w.agg.ResolveNotHappened(w.env(), eventID(int(m.e)), t.Dest, t.Dir)
	if renewed := t.Since != before.Since; renewed != renewsAtOnce(&before) {
		w.violate("G4: %q changed the key: %t", m, renewed)
	}
	if t.Dir == saga.Undo && !before.HasPriorSuccess() && wantsNewKey(t) != (before.Response.Kind != 0) {
		w.violate("G4: after %q, a retry changes the key: %t", m, wantsNewKey(t))
	}
	return err
}

// keepsEffect reports whether the API still has the effect that a resent do step recorded earlier.
func (w *world) keepsEffect(e, d int) bool { return w.kept&undoUnit{e, d}.bit() != 0 }

// checkKeptEffect checks that a resend does not make Ebb forget an effect that it has to undo.
func (w *world) checkKeptEffect(t *saga.Step, e int) {
	d := destIndex(t.Dest)
	remembered := t.State == saga.Succeeded || t.HasPriorSuccess() || t.UndoByKey || t.Rules.UndoNone
	if t.Dir == saga.Do && w.keepsEffect(e, d) && w.undid[e][d] == 0 && !remembered {
		w.violate("G9: %s is %s, and its recorded success is forgotten", undoUnit{e, d}, t.State)
	}
}

// heldUpTo reports whether s or an earlier saga has a held step.
func (w *world) heldUpTo(s *saga.Saga) bool {
	return slices.ContainsFunc(w.agg.Sagas, func(x *saga.Saga) bool {
		return x.Version <= s.Version && slices.ContainsFunc(x.Steps, func(t *saga.Step) bool { return t.Held() && !undoesLater(x, t) })
	})
}

// declineUndo simulates the API rejecting an undo request.
func (w *world) declineUndo(e, d int) {
	if w.b.declines && w.undid[e][d] == 0 && !w.declined[e][d] {
		w.faults = min(w.faults+1, uint8(w.b.faults))
		w.declined[e][d] = true
	}
}

// retryStep calls RetryAndPark and checks that exactly the rejected requests get a new key (G4).
func (w *world) retryStep(m action) error {
	t := w.step(int(m.e), int(m.d), int(m.dir))
	before := *t
	err := w.agg.RetryAndPark(w.env(), eventID(int(m.e)), t.Dest, t.Dir)
	if renewed := t.Since != before.Since; err == nil && renewed != wantsNewKey(&before) {
		w.violate("G4: %q changed the key: %t", m, renewed)
	}
	return err
}

// retry simulates an operator retrying a parked step.
func (w *world) retry(m action) {
	renews := wantsNewKey(w.step(int(m.e), int(m.d), int(m.dir)))
	if w.applyTransition(m, callNone) && renews {
		w.forgetKey(m)
	}
}

// forgetKey resets the API's state for a step that gets a new key, and checks that the old key has
// no effect and can have none.
func (w *world) forgetKey(m action) {
	e := m.e
	d := m.d
	happened := w.effect[e][d] == applied
	rejected := w.effect[e][d] == keyRejected
	if m.dir == undo {
		happened = w.undid[e][d] > 0
		rejected = w.declined[e][d]
	}
	replays := rejected && w.rules[d].KeyPolicy(directions[m.dir]).Idempotency == saga.SameResponse
	if happened || w.canDeliver(m) && !replays {
		w.violate("G4: %q replaced a key that may take effect", m)
	}
	w.net[e][d][m.dir] = 0
	w.calls[e][d][m.dir] = [2]call{}
	w.declined[e][d] = false
	if m.dir == do {
		w.effect[e][d] = unseen
	}
}

// reversalActions appends the reversal of a final result. The API and the operator act in one move,
// because the saga contradicts the API for as long as the conflict is open.
func (w *world) reversalActions(out []action, t *saga.Step, m action) []action {
	if !w.b.reversals || int(w.faults) >= w.b.faults || int(w.resolutions) >= w.b.resolutions || !w.isQuiet(int(m.e), int(m.d)) {
		return out
	}
	undone := w.undid[m.e][m.d] > 0
	succeeded := t.State == saga.Succeeded && !t.CompletedManually && (m.dir == undo || !undone)
	if succeeded || t.State == saga.Rejected || isRejected(t) {
		m.kind = actReverse
		out = append(out, m)
	}
	return out
}

// isQuiet reports whether no request of the event's steps at destination d is unanswered.
func (w *world) isQuiet(e, d int) bool {
	if w.calls[e][d] != [2][2]call{} || w.net[e][d] != [2]uint8{} {
		return false
	}
	u := w.step(e, d, undo)
	return u == nil || !u.InDoubt() && u.State != saga.Calling
}

// reverse simulates the API reversing a step's result, and an operator accepting that.
func (w *world) reverse(m action) {
	e := m.e
	d := m.d
	failed := w.step(int(e), int(d), int(m.dir)).State == saga.Succeeded
	w.applyTransition(m, callNone)
	w.declined[e][d] = false
	w.skipped[e][d][undo] = false
	w.exemptAll(undoUnit{int(e), int(d)})
	switch {
	case m.dir == undo && failed:
		w.undid[e][d] = 0
	case m.dir == undo:
		w.undid[e][d] = 1
	case failed:
		w.effect[e][d] = unseen
		w.did[e][d] = 0
	default:
		w.effect[e][d] = applied
		w.did[e][d] = 1
	}
}

// acceptReversal opens a conflict with the opposite of the step's result and accepts it.
func (w *world) acceptReversal(m action) error {
	t := w.step(int(m.e), int(m.d), int(m.dir))
	id := eventID(int(m.e))
	w.agg.OpenConflict(w.env(), id, t.Dest, t.Dir)
	if t.State == saga.Succeeded {
		return w.agg.AcceptFailure(w.env(), id, t.Dest, t.Dir, "failed later")
	}
	return w.agg.AcceptSuccess(w.env(), id, t.Dest, t.Dir, w.undoMode(int(m.e), int(m.d)))
}

// checkKnownSuccesses checks that compensation does not wait for a parked resend whose only
// possible effect is the recorded success.
func (w *world) checkKnownSuccesses(s *saga.Saga, e int) {
	for _, t := range s.Steps {
		known := t.Dir == saga.Do && t.Doubt == saga.SuccessInDoubt && t.Response.Kind == 0
		if s.State.BeingCompensated() && t.State == saga.Parked && known && !t.AwaitsConfirmation() {
			w.violate("G9: %s is parked although its success is known", undoUnit{e, destIndex(t.Dest)})
		}
	}
}

// operatorActions appends the ways an operator can resolve a stalled step. Operators act only when
// nothing is in flight.
func (w *world) operatorActions(out []action, t *saga.Step, m action) []action {
	add := func(k actionKind) {
		m.kind = k
		out = append(out, m)
	}
	if t.State == saga.Expected {
		add(actOperatorSkip)
		return out
	}
	for _, c := range w.calls[m.e][m.d][m.dir] {
		if c != callNone {
			return out
		}
	}
	if w.net[m.e][m.d][m.dir] > 0 || t.State != saga.Parked && t.State != saga.Resolving && t.State != saga.Ready {
		return out
	}
	add(actOperatorSkip)
	if t.Dir == saga.Undo && t.State == saga.Parked {
		add(actStopUndo)
	}
	if t.AsksIfStillNeeded() {
		return out
	}
	happened := w.effect[m.e][m.d] == applied
	if m.dir == undo {
		happened = w.undid[m.e][m.d] > 0
	}
	if happened {
		add(actHappened)
		if t.Dir == saga.Do && w.keepsEffect(int(m.e), int(m.d)) && !t.AwaitsConfirmation() { // the resend itself had no effect
			add(actNotHappened)
			add(actDeclined)
		}
		return out
	}
	add(actManual)
	if t.InDoubt() {
		add(actNotHappened)
	}
	if t.InDoubt() && !w.b.skip[m.e][m.d] { // the API cannot have declined a call that has no request
		add(actDeclined)
	}
	return out
}

// checkDebt checks that a rejection at a destination that parks them starts no compensation, is not held, and is
// ended only by a decision: a retry, a settlement, an operator's compensation or a cancel.
func (w *world) checkDebt(m action, s *saga.Saga) {
	e := eventIndex(s)
	for _, t := range s.Steps {
		if t.Dir != saga.Do || !t.Rules.ParkRejections {
			continue
		}
		me := undoUnit{e, destIndex(t.Dest)}
		startsFailing := w.was[e].state == saga.Running && s.State == saga.Failing
		wasDebt := w.was[e].debts&inDoubtBit(t) != 0
		switch {
		case t.Held():
			w.violate("the debt of %s is held, so a release would erase it", me)
		case startsFailing && s.Cause == t.Dest && m.kind != actCompensate:
			w.violate("the rejection of %s was compensated away", me)
		case wasDebt && t.State == saga.Skipped && !t.GivenUp:
			w.violate("the debt of %s was skipped without being reported", me)
		}
	}
}
