package saga_test

import (
	"fmt"

	"github.com/ebbline/ebb/saga"
)

// kind is the type of a move.
type kind uint8

const (
	moveRead kind = iota + 1
	moveCancel
	moveBegin         // a message or the sweeper starts compensation
	moveBeginCopy     // same, but the message is redelivered later
	moveLoseMessage   // the message is lost or late, leaving the sweeper
	moveClaim         //
	movePark          // the request cannot be rendered
	moveSkip          // nothing to send
	moveYes           // the API processes the request
	moveNo            //
	moveRecord        // the worker records the response
	moveLoseResponse  // the worker records a missing response
	moveCrash         // the worker crashes before recording the response
	moveTimeout       // the worker times out with the request in flight
	moveCrashSent     // the worker crashes with the request in flight
	moveCrashUnsent   // the worker crashes before sending
	moveReleaseUnsent // shutdown
	moveReleaseSent   //
	moveThrottle      // the API throttles the request
	moveNotSent       // no connection
	moveMisconfigured //
	moveExpire        // the lease of a dead or frozen worker expires
	moveAccepted      // the API accepts the request, outcome pending
	moveUnsure        // a lookup is inconclusive
	moveNotFound      // a lookup finds nothing
	moveUnproven      // a lookup finds nothing, possibly incorrectly
	moveLandYes       // a delayed request is processed
	moveLandNo        //
	moveDrop          // a delayed request is lost
	moveTakeUp        // a held step is retried after its file succeeds
	moveRetry         // an operator retries a parked step
	moveHappened      // an operator confirms that a step took effect
	moveNot           // or that it did not
	moveByHand        // an operator performs the step manually
	moveWaive         // or skips it
	moveReverse       // an operator compensates a saga
	moveKeep          // an operator keeps a saga that is past its pivot
	moveHold          // too many sagas fail
	moveOverdue       // the deadline of EXPECTED steps passes
	moveWait          // time passes
	moveReleaseHold   // an operator releases the compensation hold
	movePause         // an operator pauses all destinations
	moveResume        // and resumes them
	moveBackup        // the store is backed up
	moveRestore       // the store is restored from backup and recovered
	moveProve         // the files succeed for an event outside the model
	moveCorrect       // a held step is retried with a fixed file and a new key
	moveAgain         // an operator resends a possibly lost success
	moveRedo          // an operator undoes a step and reruns it with a new key
)

var moveNames = [...]string{
	"", "reads", "cancel", "start compensation", "start compensation, with redelivery:", "message lost:", "claim", "cannot render",
	"nothing to send", "API succeeds", "API rejects", "record", "response lost", "crash after response", "timeout, request in flight",
	"crash, request in flight", "crash before send", "shutdown before send", "shutdown after send", "API throttles", "no connection",
	"misconfigured", "lease expires", "accepted", "lookup is inconclusive", "lookup finds nothing", "lookup finds nothing, unreliably", "delayed request succeeds", "delayed request rejected", "delayed request lost",
	"held step resumes", "operator retries", "operator confirms effect", "operator confirms no effect", "operator completes manually", "operator skips",
	"operator compensates", "operator keeps", "too many sagas fail", "deadline passes", "time passes", "operator releases the hold",
	"operator pauses", "operator resumes",
	"backup", "restore, published:", "the files succeed", "the file is corrected",
	"resent", "redone",
}

// move is one external input. The indexes select a step's call slot, if applicable, and healthy
// indicates that the destination is healthy.
type move struct {
	kind         kind
	e, d, dir, i uint8
	healthy      bool
}

func (m move) String() string {
	what := moveNames[m.kind]
	if m.healthy {
		what += " (healthy)"
	}
	switch m.kind {
	case moveCancel, moveOverdue, moveWait, moveHold, moveReleaseHold, movePause, moveResume, moveBackup, moveProve:
		return what
	case moveRestore:
		return what + [...]string{" nothing", " successes", " everything"}[m.i]
	case moveRead:
		return fmt.Sprintf("%s reads e%d", destName(int(m.d)), m.e+1)
	case moveBegin, moveBeginCopy, moveLoseMessage, moveReverse, moveKeep:
		return fmt.Sprintf("%s e%d", what, m.e+1)
	}
	return fmt.Sprintf("%s: e%d %s %s", what, m.e+1, destName(int(m.d)), directions[m.dir])
}

func (m move) pack() uint32 {
	n := uint32(m.kind) | uint32(m.e)<<8 | uint32(m.d)<<12 | uint32(m.dir)<<16 | uint32(m.i&1)<<17 | uint32(m.i>>1)<<19
	if m.healthy {
		n |= 1 << 18
	}
	return n
}

func unpack(n uint32) move {
	return move{kind: kind(n), e: uint8(n >> 8 & 15), d: uint8(n >> 12 & 15), dir: uint8(n >> 16 & 1), i: uint8(n>>17&1 | n>>19&1<<1), healthy: n>>18&1 != 0}
}

// optional reports whether the move may never happen, such as an operator action. Optional moves do
// not prevent quiescence.
func (m move) optional() bool {
	return m.kind == moveCancel || m.kind >= moveRetry && m.kind <= moveHold || m.kind >= moveReleaseHold
}

// lookedAt reports whether the move is an operator resolving step t.
func (m move) lookedAt(e int, t *saga.Step) bool {
	return m.kind >= moveHappened && m.kind <= moveWaive && int(m.e) == e && int(m.d) == destIndex(t.Dest) && directions[m.dir] == t.Dir
}

// decidesNothing reports whether the move fails a call because of an outage, misconfiguration or
// throttling (G10).
func (m move) decidesNothing() bool {
	return m.kind == moveNotSent || m.kind == moveMisconfigured || m.kind == moveThrottle
}

// moves appends the currently enabled moves to out.
func (w *world) moves(out []move) []move {
	b := w.b
	waitingFor := false
	for e := range b.plans {
		for d := range b.rules {
			if !b.planned(e, d) || w.read[e][d] || b.never[d] {
				continue
			}
			if !b.grown && !w.inOrder(e, d) || b.late[d] && w.saga(e) == nil {
				continue
			}
			out = append(out, move{kind: moveRead, e: uint8(e), d: uint8(d)})
		}
		s := w.saga(e)
		if s == nil {
			continue
		}
		out = w.compensatorMoves(out, s, e)
		if int(w.reversals) < b.reversals && (s.State == saga.Running || s.State == saga.Completed) {
			out = append(out, move{kind: moveReverse, e: uint8(e)})
		}
		if s.PendingDecision != "" && int(w.looks) < b.looks {
			out = append(out, move{kind: moveKeep, e: uint8(e)})
		}
		for _, d := range b.plans[e] {
			for dir := range directions {
				if t := stepOf(s, d, dir); t != nil {
					waitingFor = waitingFor || t.State == saga.Expected && b.never[d]
					out = w.stepMoves(out, t, move{e: uint8(e), d: uint8(d), dir: uint8(dir)})
				}
			}
		}
	}
	if b.cancel != 0 && !w.canceled {
		out = append(out, move{kind: moveCancel})
	}
	if int(w.putOnHold) < b.holds && !w.onHold {
		out = append(out, move{kind: moveHold})
	}
	if w.onHold {
		out = append(out, move{kind: moveReleaseHold})
	}
	if b.unproven && !w.proven {
		out = append(out, move{kind: moveProve})
	}
	if b.pausable {
		out = append(out, move{kind: w.pauseMove()})
	}
	if (waitingFor || b.impatient || b.forgetful && !w.underWay()) && !w.overdue {
		out = append(out, move{kind: moveOverdue})
	}
	if int(w.waits) < b.waits {
		out = append(out, move{kind: moveWait})
	}
	return w.lossMoves(out)
}

// underWay reports whether a request is in flight or may still be sent by a worker.
func (w *world) underWay() bool {
	for e := range w.b.plans {
		for d := range w.b.rules {
			for dir := range directions {
				c := w.calls[e][d][dir]
				if w.net[e][d][dir] > 0 || c[0].phase() == callOut || c[1].phase() == callOut {
					return true
				}
			}
		}
	}
	return false
}

// remembers reports whether the destination deduplicates a resent request.
func (w *world) remembers(d int) bool {
	return w.rules[d].Idempotency != saga.NotIdempotent && !(w.b.forgetful && w.overdue)
}

// inOrder reports whether d has consumed all its events before e, as it must if they share a
// partition.
func (w *world) inOrder(e, d int) bool {
	for x := range e {
		if w.b.planned(x, d) && !w.read[x][d] {
			return false
		}
	}
	return true
}

func (w *world) compensatorMoves(out []move, s *saga.Saga, e int) []move {
	m := func(k kind) move { return move{kind: k, e: uint8(e)} }
	if s.OnHold && w.onHold && w.msg[e] != messageCopy && w.msg[e] != messageSent {
		return out // the sweeper skips sagas on hold
	}
	if !w.b.messages {
		if s.State == saga.Failing {
			out = append(out, m(moveBegin))
		}
		return out
	}
	switch w.msg[e] {
	case messageSent:
		out = append(out, m(moveBegin))
		if int(w.faults) < w.b.faults {
			out = append(out, m(moveBeginCopy), m(moveLoseMessage))
		}
	case messageCopy:
		out = append(out, m(moveBegin))
	case messageLost, noMessage:
		if s.State == saga.Failing {
			out = append(out, m(moveBegin))
		}
	}
	return out
}

func (w *world) stepMoves(out []move, t *saga.Step, m move) []move {
	fault := int(w.faults) < w.b.faults
	add := func(k kind, healthy bool) {
		m.kind, m.healthy = k, healthy
		out = append(out, m)
	}
	c := &w.calls[m.e][m.d][m.dir]
	if (t.State == saga.Ready || t.State == saga.Resolving) && t.Due <= w.now && !w.paused && (c[0] == callNone || c[1] == callNone) {
		add(moveClaim, false)
	}
	if t.State == saga.Calling {
		held := c[0].current() || c[1].current()
		if !held || fault {
			add(moveExpire, false)
		}
	}
	if t.Held && w.proven {
		add(moveTakeUp, false)
	}
	if t.Held && int(w.retries) < w.b.retries {
		add(moveCorrect, false)
	}
	if t.State == saga.Parked && int(w.retries) < w.b.retries {
		add(moveRetry, false)
	}
	out = w.againMoves(out, t, m)
	if int(w.looks) < w.b.looks && t.State != saga.Calling {
		out = w.operatorMoves(out, t, m)
	}
	for i := range c {
		m.i = uint8(i)
		if i == 1 && c[0] == c[1] {
			break // symmetric with slot 0
		}
		switch c[i].phase() {
		case callOut:
			if c[i].asks() {
				out = w.lookupMoves(out, m)
				continue
			}
			if m.dir == do && w.b.skip[m.e][m.d] {
				add(moveSkip, false)
				if fault {
					add(moveCrashUnsent, false)
					add(moveReleaseUnsent, false)
				}
				continue
			}
			yes, no := w.answers(m)
			if yes {
				add(moveYes, false)
			}
			if no {
				add(moveNo, false)
			}
			out = w.unluckyMoves(out, m, c[i].current())
		case callYes, callNo:
			add(moveRecord, false)
			if fault {
				add(moveCrash, false)
			}
			if fault && !c[i].asks() {
				add(moveLoseResponse, false)
			}
		}
	}
	if w.net[m.e][m.d][m.dir] > 0 {
		m.i = 0
		yes, no := w.answers(m)
		if yes {
			add(moveLandYes, false)
		}
		if no {
			add(moveLandNo, false)
		}
		add(moveDrop, false)
	}
	return out
}

// againMoves appends the moves that redo a successful step or resend it, with or without data loss
// at the destination.
func (w *world) againMoves(out []move, t *saga.Step, m move) []move {
	if t.State != saga.Succeeded {
		return out
	}
	if int(w.resends) < w.b.resends {
		m.kind = moveAgain
		out = append(out, m)
		m.i = 1
		out = append(out, m)
		m.i = 0
	}
	if int(w.redos) < w.b.redos && m.dir == do {
		m.kind = moveRedo
		out = append(out, m)
	}
	return out
}

func (w *world) pauseMove() kind {
	if w.paused {
		return moveResume
	}
	return movePause
}

// lookupMoves appends the possible results of a lookup: the step's state at the API, or no
// response. To model Rules.Settle, "not found" and non-final rejections are definitive only when
// nothing is in flight.
func (w *world) lookupMoves(out []move, m move) []move {
	add := func(k kind) {
		m.kind = k
		out = append(out, m)
	}
	known := w.effect[m.e][m.d]
	if m.dir == undo {
		known = min(w.undid[m.e][m.d], effected)
	}
	switch known {
	case effected:
		add(moveYes)
	case denied, buried:
		if !w.mayLand(m) || w.rules[m.d].Idempotency == saga.SameResponse {
			add(moveNo)
		}
	default:
		if !w.mayLand(m) || w.b.mutation == saga.SkipSettle {
			add(moveNotFound)
		}
	}
	if int(w.faults) < w.b.faults {
		add(moveUnsure)
		add(moveUnproven)
		add(moveCrashUnsent)
		add(moveReleaseUnsent)
	}
	return out
}

// mayLand reports whether a request for the step is in flight or may still be sent by a stale
// worker.
func (w *world) mayLand(m move) bool {
	if w.net[m.e][m.d][m.dir] > 0 {
		return true
	}
	for _, c := range w.calls[m.e][m.d][m.dir] {
		if c.phase() == callOut && !c.asks() {
			return true
		}
	}
	return false
}

// operatorMoves appends the ways an operator can resolve a stalled step. Operators act only when
// nothing is in flight.
func (w *world) operatorMoves(out []move, t *saga.Step, m move) []move {
	add := func(k kind) {
		m.kind = k
		out = append(out, m)
	}
	if t.State == saga.Expected {
		add(moveWaive)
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
	add(moveWaive)
	happened := w.effect[m.e][m.d] == effected
	if m.dir == undo {
		happened = w.undid[m.e][m.d] > 0
	}
	if happened {
		add(moveHappened)
		return out
	}
	add(moveByHand)
	if t.InDoubt {
		add(moveNot)
	}
	return out
}

// unluckyMoves appends the ways an in-flight call can fail.
func (w *world) unluckyMoves(out []move, m move, current bool) []move {
	add := func(k kind) {
		m.kind = k
		out = append(out, m)
	}
	both := func(k kind) {
		m.healthy = false
		add(k)
		m.healthy = true
		add(k)
		m.healthy = false
	}
	if int(w.faults) < w.b.faults {
		if w.rules[m.d].MaxAttempts == noLimit {
			add(moveTimeout)
		} else {
			both(moveTimeout)
		}
		add(moveCrashSent)
		add(moveCrashUnsent)
		add(moveReleaseUnsent)
		add(moveReleaseSent)
		if w.rules[m.d].HasLookup(directions[m.dir]) {
			add(moveAccepted)
		}
	}
	if int(w.parks) < w.b.parks && current {
		add(movePark)
	}
	if int(w.throttles) < w.b.throttles {
		both(moveThrottle)
	}
	if int(w.outages) < w.b.outages {
		add(moveNotSent)
		both(moveMisconfigured)
	}
	return out
}

// answers reports whether the API can accept, and whether it can reject, a request for the step.
func (w *world) answers(m move) (yes, no bool) {
	no = w.b.answers == yesOrNo
	sameResponse := w.rules[m.d].Idempotency == saga.SameResponse
	if m.dir == undo {
		return true, no && !sameResponse && w.undid[m.e][m.d] > 0 // "already refunded"
	}
	switch w.effect[m.e][m.d] {
	case buried:
		return false, true
	case effected:
		if w.remembers(int(m.d)) {
			return true, no && !sameResponse // "duplicate request"
		}
	case denied:
		if w.remembers(int(m.d)) && sameResponse {
			return false, true
		}
	}
	return true, no
}
