package saga_test

import (
	"time"

	"github.com/ebbline/ebb/internal/saga"
)

// apply applies the move to the environment and the store, and checks its invariants.
func (w *world) apply(m action) {
	e := m.e
	switch m.kind {
	case actRead:
		w.read[e][m.d] = true
	case actCancel:
		w.canceled = true
	case actStartCompensation:
		w.msg[e] = noMessage
	case actStartAndRedeliver:
		w.faults++
		w.msg[e] = messageCopy
	case actLoseMessage:
		w.faults++
		w.msg[e] = messageLost
		return
	case actOverdue:
		w.overdue = true
		w.now = overdue
	case actWait:
		w.waits++
		w.now = w.now.Add(2 * time.Minute)
		w.overdue = w.now >= deadline
	case actRetry:
		w.retries++
		w.retry(m)
		return
	case actReverse:
		w.faults++
		w.resolutions++
		w.reverse(m)
		return
	case actReclassify, actReclassifyAsRetry:
		w.retries++
		w.applyTransition(m, w.stored[e][m.d][m.dir])
		return
	case actDeliver, actContradict:
		w.callback(m)
		return
	case actResend:
		w.resends++
		w.resend(m)
		return
	case actSendNow:
		w.retries++
	case actRedo:
		w.redos++
	case actHappened, actNotHappened, actDeclined, actManual, actOperatorSkip:
		w.resolutions++
		w.operate(m)
		return
	case actStopUndo:
		w.resolutions++
		w.stopUndo(m)
		return
	case actCompensate:
		w.compensations++
		w.compensated[e] = true
	case actKeep:
		w.resolutions++
	case actHold:
		w.putOnHold++
		w.onHold = true
		return
	case actReleaseHold:
		w.onHold = false
		return
	case actPause:
		w.paused = true // the sweeper runs eventually
	case actResume:
		w.paused = false
		return
	case actRotate:
		w.rotate()
		return
	case actBackup:
		w.backUp()
		return
	case actRestore:
		w.restore(m.i)
		return
	case actClaim:
		w.claim(m)
		return
	case actExpire:
		c := &w.calls[e][m.d][m.dir]
		if c[0].current() || c[1].current() {
			w.faults++
		}
	case actDelayedSuccess, actDelayedRejection:
		w.net[e][m.d][m.dir]--
		w.deliver(m, m.kind == actDelayedSuccess)
		return
	case actDrop:
		w.net[e][m.d][m.dir]--
		return
	default:
		w.endCall(m)
		return
	}
	w.applyTransition(m, callNone)
}

// resend simulates an operator resending a successful step. If m.i is 1, the destination has
// lost the effect.
func (w *world) resend(m action) {
	e := int(m.e)
	d := int(m.d)
	dir := int(m.dir)
	wasManual := w.step(e, d, dir).CompletedManually
	if !w.applyTransition(m, callNone) {
		return
	}
	if wasManual {
		w.violate("T3: %s is resent, although no key covers its manual success", undoUnit{e, d})
	}
	w.dropWorkers(e, d, dir)
	switch {
	case m.i == 0 && dir == do && w.effect[e][d] == applied:
		w.kept |= undoUnit{e, d}.bit()
	case m.i == 0:
	case dir == undo:
		w.undid[e][d] = 0
		w.exemptAll(undoUnit{e, d})
	default:
		w.effect[e][d] = unseen
		w.did[e][d] = 0
		w.kept &^= undoUnit{e, d}.bit()
	}
}

// exemptAll allows in-flight undo requests to arrive even though the effect of p is back.
func (w *world) exemptAll(p undoUnit) {
	for e := range w.b.plans {
		for _, d := range w.b.plans[e] {
			if w.net[e][d][undo] > 0 || w.calls[e][d][undo] != [2]call{} {
				w.exemptions[e][d] |= p.bit()
			}
		}
	}
}

// dropWorkers discards a step's calls once their results are obsolete. Undelivered requests may
// still be in flight.
func (w *world) dropWorkers(e, d, dir int) {
	hasRequest := dir == undo || !w.b.skip[e][d]
	for _, c := range w.calls[e][d][dir] {
		if hasRequest && c.phase() == callInFlight && !c.isLookup() {
			w.net[e][d][dir]++
		}
	}
	w.calls[e][d][dir] = [2]call{}
}

// redone resets the API's state for an undone step, because its next request and undo use new keys.
// The old keys have no further effect.
func (w *world) redone(m action) {
	e := m.e
	d := m.d
	if w.undid[e][d] == 0 && !w.rules[d].IsNotice() && m.kind != actManual {
		w.violate("%s was rerun before it was undone", undoUnit{int(e), int(d)})
	}
	w.effect[e][d] = unseen
	w.did[e][d] = 0
	w.undid[e][d] = 0
	w.exemptions[e][d] = 0
	w.declined[e][d] = false
	w.kept &^= undoUnit{int(e), int(d)}.bit()
	w.net[e][d] = [2]uint8{}
	w.calls[e][d] = [2][2]call{}
	w.skipped[e][d] = [2]bool{}
}

// operate simulates an operator resolving a step.
func (w *world) operate(m action) {
	e := int(m.e)
	d := int(m.d)
	renews := m.kind == actNotHappened && renewsAtOnce(w.step(e, d, int(m.dir)))
	before := w.step(e, d, int(m.dir))
	wasUnsettled := before.Pending() || before.InDoubt() && !isNotice(before)
	made := w.applyTransition(m, callNone)
	if made && m.kind == actManual && wasUnsettled && w.saga(e).Attention == "" {
		w.violate("T3: nobody is asked to check the own request of %s, which was completed manually", undoUnit{e, d})
	}
	switch {
	case !made:
		return
	case renews:
		w.forgetKey(m)
		return
	case m.kind == actOperatorSkip:
		w.skipped[e][d][m.dir] = true
		w.checkSkipReported(e, d, int(m.dir))
		return
	case m.kind == actNotHappened || m.kind == actDeclined, m.dir == undo && w.step(e, d, do).Seq == 0:
		return
	case m.kind == actManual && m.dir == undo:
		w.undid[e][d] = 1
		if w.effect[e][d] != applied {
			w.effect[e][d] = undoneByKey
		}
	case m.kind == actManual:
		w.effect[e][d] = applied
		w.did[e][d] = 1
	}
	if t := w.step(e, d, int(m.dir)); t.State != saga.Succeeded {
		w.violate("G5: %s %s succeeded but is %s", undoUnit{e, d}, t.Dir, t.State)
	}
}

// checkSkipReported checks that a step that was just skipped reports the effect that it leaves.
func (w *world) checkSkipReported(e, d, dir int) {
	t := w.step(e, d, dir)
	standing := w.effect[e][d] == applied && w.undid[e][d] == 0 && !isNotice(t)
	abortedRedo := dir == undo && t.Seq == 0
	if t.State == saga.Skipped && standing && !abortedRedo && !t.EffectRemains {
		w.violate("G9: %s %s was skipped, and its remaining effect is not reported", undoUnit{e, d}, t.Dir)
	}
}

func (w *world) claim(m action) {
	e := int(m.e)
	d := int(m.d)
	dir := int(m.dir)
	// Check the state before the claim.
	w.checkLaterAttempt(e, d, dir)
	w.checkRepaidUndo(e, d, dir)
	why, exemptions := w.claimAllowed(e, d, dir)
	untimely := w.whyUntimely(e, d, dir)
	unasked := w.whyUnasked(e, d, dir)
	if !w.applyTransition(m, callNone) {
		return
	}
	if unasked != "" {
		w.violate("T3: %s %s is claimed %s, and no operator was asked", undoUnit{e, d}, directions[dir], unasked)
	}
	if untimely != "" {
		w.violate("T4: %s is sent %s", undoUnit{e, d}, untimely)
	}
	if why != "" && !w.b.outcomes {
		w.violate("%s", why)
	}
	w.exemptions[e][d] |= exemptions
	c := &w.calls[e][d][dir]
	free := 0
	for i := range c {
		if c[i] != callNone {
			c[i] |= callStale
			free = 1 - i
		}
	}
	c[free] = callInFlight
	if w.step(e, d, dir).LookingUp {
		c[free] |= callLookup
	}
}

// endCall finishes or advances the call in the move's slot.
func (w *world) endCall(m action) {
	slot := &w.calls[m.e][m.d][m.dir][m.i]
	net := &w.net[m.e][m.d][m.dir]
	was := *slot
	*slot = callNone
	switch m.kind {
	case actSucceed, actReject:
		*slot = callSucceeded | was&(callStale|callLookup)
		if m.kind == actReject {
			*slot = callRejected | was&(callStale|callLookup)
		}
		if !was.isLookup() || m.kind == actReject { // the API remembers a failure that it has reported
			w.deliver(m, m.kind == actSucceed)
		}
		return
	case actCrash, actCrashUnsent:
		w.faults++
		return
	case actCrashSent:
		w.faults++
		*net++
		return
	case actUnmatched:
		w.unmatched++
		if w.applyTransition(m, was) {
			w.stored[m.e][m.d][m.dir] = was.phase()
		}
		return
	case actAccepted, actTimeout, actReleaseSent:
		w.faults++
		*net++
	case actInconclusive, actUnproven, actLoseResponse, actReleaseUnsent:
		w.faults++
	case actAbort:
		w.checkAbort(m)
	case actPark:
		w.parks++
	case actThrottle:
		w.throttles++
	case actNotSent, actMisconfigured:
		w.outages++
	}
	w.applyTransition(m, was)
}

// deliver delivers a request for the move's step to the API.
func (w *world) deliver(m action, yes bool) {
	e := int(m.e)
	d := int(m.d)
	switch {
	case m.dir == undo && yes:
		w.deliverUndo(e, d)
	case m.dir == undo:
		w.declineUndo(e, d)
	case w.effect[e][d] == undoneByKey:
	case !yes:
		if w.effect[e][d] == unseen {
			w.effect[e][d] = keyRejected
		}
	case w.effect[e][d] == applied && w.retainsKey(e, d, do):
		// The API replays its stored response.
	default:
		w.deliverDo(e, d)
	}
}
