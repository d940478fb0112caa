package saga_test

import (
	"time"

	"github.com/ebbline/ebb/saga"
)

// apply applies the move to the environment and the store, and checks its invariants.
func (w *world) apply(m move) {
	e := m.e
	switch m.kind {
	case moveRead:
		w.read[e][m.d] = true
	case moveCancel:
		w.canceled = true
	case moveBegin:
		w.msg[e] = noMessage
	case moveBeginCopy:
		w.faults++
		w.msg[e] = messageCopy
	case moveLoseMessage:
		w.faults++
		w.msg[e] = messageLost
		return
	case moveOverdue:
		w.overdue, w.now = true, overdue
	case moveWait:
		w.waits++
		w.now = w.now.Add(2 * time.Minute)
		w.overdue = w.now >= deadline
	case moveRetry:
		w.retries++
	case moveProve:
		w.proven = true
		return
	case moveCorrect:
		w.retries++
		w.newKey(int(e), int(m.d))
	case moveAgain:
		w.resends++
		w.sendAgain(m)
		return
	case moveRedo:
		w.redos++
	case moveHappened, moveNot, moveByHand, moveWaive:
		w.looks++
		w.operate(m)
		return
	case moveReverse:
		w.reversals++
		w.reversed[e] = true
	case moveKeep:
		w.looks++
	case moveHold:
		w.putOnHold++
		w.onHold = true
		return
	case moveReleaseHold:
		w.onHold = false
		return
	case movePause:
		w.paused = true // the sweeper runs eventually
	case moveResume:
		w.paused = false
		return
	case moveBackup:
		w.backUp()
		return
	case moveRestore:
		w.restore(m.i)
		return
	case moveClaim:
		w.claim(m)
		return
	case moveExpire:
		c := &w.calls[e][m.d][m.dir]
		if c[0].current() || c[1].current() {
			w.faults++
		}
	case moveLandYes, moveLandNo:
		w.net[e][m.d][m.dir]--
		w.land(m, m.kind == moveLandYes)
		return
	case moveDrop:
		w.net[e][m.d][m.dir]--
		return
	default:
		w.endCall(m)
		return
	}
	w.transit(m, callNone)
}

// newKey makes the API treat the step's next request as new. Requests in flight under the old key
// are still rejected.
func (w *world) newKey(e, d int) {
	w.effect[e][d], w.net[e][d][do] = unseen, 0
	for i, c := range w.calls[e][d][do] {
		if c.phase() == callOut {
			w.calls[e][d][do][i] = callNo | c&callStale
		}
	}
}

// sendAgain simulates an operator resending a successful step. If m.i is 1, the destination has
// lost the effect.
func (w *world) sendAgain(m move) {
	e, d, dir := int(m.e), int(m.d), int(m.dir)
	if !w.transit(m, callNone) {
		return
	}
	w.dropWorkers(e, d, dir)
	switch {
	case m.i == 0:
	case dir == undo:
		w.undid[e][d] = 0
		w.excuseAll(undoUnit{e, d})
	default:
		w.effect[e][d], w.did[e][d] = unseen, 0
	}
}

// excuseAll allows in-flight undo requests to arrive even though the effect of p is back.
func (w *world) excuseAll(p undoUnit) {
	for e := range w.b.plans {
		for _, d := range w.b.plans[e] {
			if w.net[e][d][undo] > 0 || w.calls[e][d][undo] != [2]call{} {
				w.excuse[e][d] |= p.bit()
			}
		}
	}
}

// dropWorkers discards a step's calls once their results are obsolete. Undelivered requests may
// still be in flight.
func (w *world) dropWorkers(e, d, dir int) {
	for _, c := range w.calls[e][d][dir] {
		if c.phase() == callOut && !c.asks() {
			w.net[e][d][dir]++
		}
	}
	w.calls[e][d][dir] = [2]call{}
}

// redone resets the API's state for an undone step, because its next request and undo use new keys.
// The old keys have no further effect.
func (w *world) redone(m move) {
	e, d := m.e, m.d
	if w.undid[e][d] == 0 && w.undoMode(int(e), int(d)) != saga.UndoNone && m.kind != moveByHand {
		w.breaks("%s was rerun before it was undone", undoUnit{int(e), int(d)})
	}
	w.effect[e][d], w.did[e][d], w.undid[e][d], w.excuse[e][d] = unseen, 0, 0, 0
	w.net[e][d], w.calls[e][d], w.waived[e][d] = [2]uint8{}, [2][2]call{}, [2]bool{}
}

// operate simulates an operator resolving a step.
func (w *world) operate(m move) {
	e, d := int(m.e), int(m.d)
	made := w.transit(m, callNone)
	switch {
	case m.kind == moveWaive:
		w.waived[e][d][m.dir] = true
		return
	case m.kind == moveNot || !made, m.dir == undo && w.step(e, d, do).Seq == 0:
		return
	case m.kind == moveByHand && m.dir == undo:
		w.undid[e][d] = 1
		if w.effect[e][d] != effected {
			w.effect[e][d] = buried
		}
	case m.kind == moveByHand:
		w.effect[e][d], w.did[e][d] = effected, 1
	}
	if t := w.step(e, d, int(m.dir)); t.State != saga.Succeeded {
		w.breaks("G5: %s %s succeeded but is %s", undoUnit{e, d}, t.Dir, t.State)
	}
}

func (w *world) claim(m move) {
	e, d, dir := int(m.e), int(m.d), int(m.dir)
	// Check the state before the claim.
	why, excuse := w.claimAllowed(e, d, dir)
	if !w.transit(m, callNone) {
		return
	}
	if why != "" && !w.b.outcomes {
		w.breaks("%s", why)
	}
	w.excuse[e][d] |= excuse
	c := &w.calls[e][d][dir]
	free := 0
	for i := range c {
		if c[i] != callNone {
			c[i] |= callStale
			free = 1 - i
		}
	}
	c[free] = callOut
	if w.step(e, d, dir).LookingUp {
		c[free] |= callAsks
	}
}

// endCall finishes or advances the call in the move's slot.
func (w *world) endCall(m move) {
	slot, net := &w.calls[m.e][m.d][m.dir][m.i], &w.net[m.e][m.d][m.dir]
	was := *slot
	*slot = callNone
	switch m.kind {
	case moveYes, moveNo:
		*slot = callYes | was&(callStale|callAsks)
		if m.kind == moveNo {
			*slot = callNo | was&(callStale|callAsks)
		}
		if !was.asks() {
			w.land(m, m.kind == moveYes)
		}
		return
	case moveCrash, moveCrashUnsent:
		w.faults++
		return
	case moveCrashSent:
		w.faults++
		*net++
		return
	case moveRecord:
		if was.asks() && was.phase() == callNo && w.b.unproven {
			w.reversed[m.e] = true // lookup rejections are always declared
		}
	case moveAccepted, moveTimeout, moveReleaseSent:
		w.faults++
		*net++
	case moveUnsure, moveUnproven, moveLoseResponse, moveReleaseUnsent:
		w.faults++
	case movePark:
		w.parks++
	case moveThrottle:
		w.throttles++
	case moveNotSent, moveMisconfigured:
		w.outages++
	}
	w.transit(m, was)
	w.proven = w.proven || m.dir == do && m.kind == moveRecord && was.phase() == callYes
}

// land delivers a request for the move's step to the API.
func (w *world) land(m move, yes bool) {
	e, d := int(m.e), int(m.d)
	switch {
	case m.dir == undo && yes:
		w.landUndo(e, d)
	case m.dir == undo:
	case w.effect[e][d] == buried:
	case !yes:
		if w.effect[e][d] == unseen {
			w.effect[e][d] = denied
		}
	case w.effect[e][d] == effected && w.remembers(d):
		// The API replays its stored response.
	default:
		w.landDo(e, d)
	}
}
