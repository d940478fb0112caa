package saga_test

import (
	"fmt"
	"slices"

	"github.com/ebbline/ebb/internal/saga"
)

// actionKind is the type of a move.
type actionKind uint8

const (
	actRead actionKind = iota + 1
	actCancel
	actStartCompensation // a message or the sweeper starts compensation
	actStartAndRedeliver // same, but the message is redelivered later
	actLoseMessage       // the message is lost or late, leaving the sweeper
	actClaim             //
	actPark              // the request cannot be rendered
	actSkip              // nothing to send
	actSucceed           // the API processes the request
	actReject            //
	actRecord            // the worker records the response
	actLoseResponse      // the worker records a missing response
	actCrash             // the worker crashes before recording the response
	actTimeout           // the worker times out with the request in flight
	actCrashSent         // the worker crashes with the request in flight
	actCrashUnsent       // the worker crashes before sending
	actReleaseUnsent     // shutdown
	actReleaseSent       //
	actThrottle          // the API throttles the request
	actNotSent           // no connection
	actMisconfigured     //
	actExpire            // the lease of a dead or frozen worker expires
	actAccepted          // the API accepts the request, outcome pending
	actInconclusive      // a lookup is inconclusive
	actNotFound          // a lookup finds nothing
	actUnproven          // a lookup finds nothing, possibly incorrectly
	actDelayedSuccess    // a delayed request is processed
	actDelayedRejection  //
	actDrop              // a delayed request is lost
	actUnmatched         // the worker records a response that matches no rule
	actStillPending      // a poll reports that the request is pending
	actGoneSucceeded     // a poll gets a 404, which the file counts as a success
	actGoneRejected      // or as a rejection
	actAbort             // the worker records an abort
	actRetry             // an operator retries a parked step
	actHappened          // an operator confirms that a step took effect
	actNotHappened       // or that it did not
	actDeclined          // or that the API declined it
	actManual            // an operator performs the step manually
	actOperatorSkip      // or skips it
	actStopUndo          // or skips a rejected undo and its dependents
	actCompensate        // an operator compensates a saga
	actKeep              // an operator keeps a saga that is past its pivot
	actHold              // too many sagas fail
	actOverdue           // the deadline of EXPECTED steps passes
	actWait              // time passes
	actReleaseHold       // the compensation hold ends
	actPause             // an operator pauses all destinations
	actResume            // and resumes them
	actRotate            // an operator changes the credential or the address
	actBackup            // the store is backed up
	actRestore           // the store is restored from backup and recovered
	actReclassify        // an operator adds a rule for an unmatched response
	actReclassifyAsRetry // or one that asks for a retry
	actDeliver           // the API reports a result by callback
	actContradict        // or reports the opposite of a final result
	actResend            // an operator resends a possibly lost success
	actRedo              // an operator undoes a step and reruns it with a new key
	actReverse           // the API reverses a final result, and an operator accepts its callback
	actSendNow           // an operator ends a delay
)

var actionNames = [...]string{
	"", "reads", "cancel", "start compensation", "start compensation, with redelivery:", "message lost:", "claim", "cannot render",
	"nothing to send", "API succeeds", "API rejects", "record", "response lost", "crash after response", "timeout, request in flight",
	"crash, request in flight", "crash before send", "shutdown before send", "shutdown after send", "API throttles", "no connection",
	"misconfigured", "lease expires", "accepted", "lookup is inconclusive", "lookup finds nothing", "lookup finds nothing, unreliably",
	"delayed request succeeds", "delayed request rejected", "delayed request lost",
	"no rule matches", "still pending", "404 means success", "404 means rejection", "abort",
	"operator retries", "operator confirms effect", "operator confirms no effect",
	"operator confirms rejection", "operator completes manually", "operator skips", "operator stops undoing",
	"operator compensates", "operator keeps", "too many sagas fail", "deadline passes", "time passes", "the hold ends",
	"operator pauses", "operator resumes", "connection changes",
	"backup", "restore, published:", "reclassified", "reclassified as retry", "callback", "contradicting callback",
	"resent", "redone", "reversed and accepted", "sent now",
}

// action is one external input. The indexes select a step's call slot, if applicable, and healthy
// indicates that the destination is healthy.
type action struct {
	kind         actionKind
	e, d, dir, i uint8
	healthy      bool
}

func (m action) String() string {
	what := actionNames[m.kind]
	if m.healthy {
		what += " (healthy)"
	}
	switch m.kind {
	case actCancel, actOverdue, actWait, actHold, actReleaseHold, actPause, actResume, actRotate, actBackup:
		return what
	case actRestore:
		return what + [...]string{" nothing", " successes", " everything", " nothing, and the source's topic is lost"}[m.i]
	case actRead:
		return fmt.Sprintf("%s reads e%d", destName(int(m.d)), m.e+1)
	case actStartCompensation, actStartAndRedeliver, actLoseMessage, actCompensate, actKeep:
		return fmt.Sprintf("%s e%d", what, m.e+1)
	}
	return fmt.Sprintf("%s: e%d %s %s", what, m.e+1, destName(int(m.d)), directions[m.dir])
}

func (m action) pack() uint32 {
	n := uint32(m.kind) | uint32(m.e)<<8 | uint32(m.d)<<12 | uint32(m.dir)<<16 | uint32(m.i&1)<<17 | uint32(m.i>>1)<<19
	if m.healthy {
		n |= 1 << 18
	}
	return n
}

func unpack(n uint32) action {
	return action{
		kind: actionKind(n), e: uint8(n >> 8 & 15), d: uint8(n >> 12 & 15), dir: uint8(n >> 16 & 1),
		i: uint8(n>>17&1 | n>>19&1<<1), healthy: n>>18&1 != 0,
	}
}

// optional reports whether the move may never happen, such as an operator action. Optional moves do
// not prevent quiescence.
func (m action) optional() bool {
	return m.kind == actCancel || m.kind >= actRetry && m.kind <= actHold || m.kind >= actReleaseHold
}

// resolves reports whether the move is an operator resolving step t.
func (m action) resolves(e int, t *saga.Step) bool {
	return m.kind >= actHappened && m.kind <= actStopUndo && int(m.e) == e && int(m.d) == destIndex(t.Dest) && directions[m.dir] == t.Dir
}

// isInconclusive reports whether the move fails a call because of an outage, misconfiguration or
// throttling (G10).
func (m action) isInconclusive() bool {
	return m.kind == actNotSent || m.kind == actMisconfigured || m.kind == actThrottle
}

// isGone reports whether the move is a poll that gets a 404.
func (m action) isGone() bool { return m.kind == actGoneSucceeded || m.kind == actGoneRejected }

// actions appends the currently enabled moves to out.
func (w *world) actions(out []action) []action {
	b := w.b
	waitingFor := false
	for e := range b.plans {
		for d := range b.rules {
			if !b.planned(e, d) || w.read[e][d] || b.never[d] {
				continue
			}
			if !b.repartitioned && !w.inOrder(e, d) || b.late[d] && w.saga(e) == nil {
				continue
			}
			if b.lifecycle && !b.lateCancel && b.cancel != 0 && b.cancel < version(e) && !w.canceled {
				continue
			}
			out = append(out, action{kind: actRead, e: uint8(e), d: uint8(d)})
		}
		s := w.saga(e)
		if s == nil {
			continue
		}
		out = w.compensatorActions(out, s, e)
		if int(w.compensations) < b.compensations && (s.State == saga.Running || s.State == saga.Completed) {
			out = append(out, action{kind: actCompensate, e: uint8(e)})
		}
		if s.PendingDecision != "" && int(w.resolutions) < b.resolutions {
			out = append(out, action{kind: actKeep, e: uint8(e)})
		}
		for _, d := range b.plans[e] {
			for dir := range directions {
				if t := stepOf(s, d, dir); t != nil {
					waitingFor = waitingFor || t.State == saga.Expected && b.never[d]
					out = w.stepActions(out, t, action{e: uint8(e), d: uint8(d), dir: uint8(dir)})
				}
			}
		}
	}
	if b.cancel != 0 && !w.canceled {
		out = append(out, action{kind: actCancel})
	}
	if int(w.putOnHold) < b.holds && !w.onHold {
		out = append(out, action{kind: actHold})
	}
	if w.onHold {
		out = append(out, action{kind: actReleaseHold})
	}
	if b.pausable {
		out = append(out, action{kind: w.pauseAction()})
	}
	hasTimeLimit := b.maxElapsedExpires || b.timeouts || b.undoTimeout != 0
	if (waitingFor || hasTimeLimit || b.hasDelay() || b.keysExpire && !w.inFlight()) && !w.overdue {
		out = append(out, action{kind: actOverdue})
	}
	if b.rotates && !w.rotated && !w.inFlight() {
		out = append(out, action{kind: actRotate})
	}
	if int(w.waits) < b.waits {
		out = append(out, action{kind: actWait})
	}
	return w.lossActions(out)
}

// inFlight reports whether a request is in flight or may still be sent by a worker.
func (w *world) inFlight() bool {
	for e := range w.b.plans {
		for d := range w.b.rules {
			for dir := range directions {
				c := w.calls[e][d][dir]
				if w.net[e][d][dir] > 0 || c[0].phase() == callInFlight || c[1].phase() == callInFlight {
					return true
				}
			}
		}
	}
	return false
}

// retainsKey reports whether the destination deduplicates a resent request.
func (w *world) retainsKey(e, d, dir int) bool {
	forgotten := w.b.keysExpire && w.overdue || w.orphaned&keyBit(e, d, dir) != 0
	return w.rules[d].KeyPolicy(directions[dir]).Idempotency != saga.NotIdempotent && !forgotten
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

func (w *world) compensatorActions(out []action, s *saga.Saga, e int) []action {
	m := func(k actionKind) action { return action{kind: k, e: uint8(e)} }
	if !w.b.messages {
		if s.State == saga.Failing {
			out = append(out, m(actStartCompensation))
		}
		return out
	}
	switch w.msg[e] {
	case messageSent:
		out = append(out, m(actStartCompensation))
		if int(w.faults) < w.b.faults {
			out = append(out, m(actStartAndRedeliver), m(actLoseMessage))
		}
	case messageCopy:
		out = append(out, m(actStartCompensation))
	case messageLost, noMessage:
		if s.State == saga.Failing {
			out = append(out, m(actStartCompensation))
		}
	}
	return out
}

func (w *world) stepActions(out []action, t *saga.Step, m action) []action {
	fault := int(w.faults) < w.b.faults
	add := func(k actionKind, healthy bool) {
		m.kind = k
		m.healthy = healthy
		out = append(out, m)
	}
	c := &w.calls[m.e][m.d][m.dir]
	if (t.State == saga.Ready || t.State == saga.Resolving) && t.Due <= w.now && !w.paused && (c[0] == callNone || c[1] == callNone) {
		add(actClaim, false)
	}
	if t.State == saga.Calling {
		held := c[0].current() || c[1].current()
		if !held || fault {
			add(actExpire, false)
		}
	}
	out = w.resultActions(out, t, m)
	if t.State == saga.Parked && int(w.retries) < w.b.retries {
		add(actRetry, false)
	}
	if t.Asleep && int(w.retries) < w.b.retries {
		add(actSendNow, false)
	}
	out = w.resendActions(out, t, m)
	out = w.reversalActions(out, t, m)
	if int(w.resolutions) < w.b.resolutions && t.State != saga.Calling {
		known := len(out)
		out = w.operatorActions(out, t, m)
		out = out[:known+len(slices.DeleteFunc(out[known:], w.isExcludedByLoss))]
	}
	for i := range c {
		m.i = uint8(i)
		if i == 1 && c[0] == c[1] {
			break // symmetric with slot 0
		}
		switch c[i].phase() {
		case callInFlight:
			if c[i].isLookup() {
				out = w.lookupActions(out, m)
				continue
			}
			if m.dir == do && w.b.skip[m.e][m.d] {
				add(actSkip, false)
				if fault {
					add(actCrashUnsent, false)
					add(actReleaseUnsent, false)
				}
				continue
			}
			yes, no := w.responses(m)
			if yes {
				add(actSucceed, false)
			}
			if no {
				add(actReject, false)
			}
			out = w.faultActions(out, m, c[i].current())
		case callSucceeded, callRejected:
			add(actRecord, false)
			if fault {
				add(actCrash, false)
			}
			if fault && !c[i].isLookup() {
				add(actLoseResponse, false)
			}
			out = w.unmatchedActions(out, c[i], m)
		}
	}
	if w.net[m.e][m.d][m.dir] > 0 {
		m.i = 0
		yes, no := w.responses(m)
		if yes {
			add(actDelayedSuccess, false)
		}
		if no {
			add(actDelayedRejection, false)
		}
		add(actDrop, false)
	}
	return out
}

// resendActions appends the moves that redo a successful step or resend it, with or without data
// loss at the destination.
func (w *world) resendActions(out []action, t *saga.Step, m action) []action {
	if t.State != saga.Succeeded {
		return out
	}
	if int(w.resends) < w.b.resends {
		m.kind = actResend
		out = append(out, m)
		m.i = 1
		out = append(out, m)
		m.i = 0
	}
	if int(w.redos) < w.b.redos && m.dir == do {
		m.kind = actRedo
		out = append(out, m)
	}
	return out
}

func (w *world) pauseAction() actionKind {
	if w.paused {
		return actResume
	}
	return actPause
}

// lookupActions appends the possible results of a lookup: the step's state at the API, or no
// response. To model Rules.Settle, "not found" and non-final rejections are definitive only when
// nothing is in flight.
func (w *world) lookupActions(out []action, m action) []action {
	add := func(k actionKind) {
		m.kind = k
		out = append(out, m)
	}
	known := w.effect[m.e][m.d]
	if m.dir == undo {
		known = min(w.undid[m.e][m.d], applied)
	}
	switch {
	case w.isAtOldAddress(m):
		add(actNotFound)
		add(actReject) // a file may count an absence as a rejection
	case known == applied:
		add(actSucceed)
	case known == keyRejected, known == undoneByKey:
		if !w.canDeliver(m) {
			add(actReject)
		}
	default:
		pending := w.step(int(m.e), int(m.d), int(m.dir)).Pending()
		if pending && !w.canDeliver(m) {
			add(actReject) // the accepted request has failed
		} else if pending || !w.canDeliver(m) || w.b.earlyLookups {
			add(actNotFound) // a search need not find pending work
		}
	}
	if int(w.faults) < w.b.faults {
		add(actInconclusive)
		add(actUnproven)
		add(actCrashUnsent)
		add(actReleaseUnsent)
	}
	out = w.goneActions(out, m)
	return w.pendingActions(out, m)
}

// canDeliver reports whether a request for the step is in flight or may still be sent by a stale
// worker.
func (w *world) canDeliver(m action) bool {
	if w.net[m.e][m.d][m.dir] > 0 {
		return true
	}
	for _, c := range w.calls[m.e][m.d][m.dir] {
		if c.phase() == callInFlight && !c.isLookup() {
			return true
		}
	}
	return false
}

// faultActions appends the ways an in-flight call can fail.
func (w *world) faultActions(out []action, m action, current bool) []action {
	add := func(k actionKind) {
		m.kind = k
		out = append(out, m)
	}
	both := func(k actionKind) {
		m.healthy = false
		add(k)
		m.healthy = true
		add(k)
		m.healthy = false
	}
	if int(w.faults) < w.b.faults {
		if w.rules[m.d].MaxAttempts == noLimit {
			add(actTimeout)
		} else {
			both(actTimeout)
		}
		add(actCrashSent)
		add(actCrashUnsent)
		add(actReleaseUnsent)
		add(actReleaseSent)
		if w.canAccept(m) {
			add(actAccepted)
		}
	}
	if int(w.parks) < w.b.parks && current {
		add(actPark)
	}
	if int(w.throttles) < w.b.throttles {
		both(actThrottle)
	}
	if int(w.outages) < w.b.outages {
		add(actNotSent)
		both(actMisconfigured)
	}
	return out
}

// responses reports whether the API can accept, and whether it can reject, a request for the step.
func (w *world) responses(m action) (yes, no bool) {
	no = w.b.responses == successOrRejection
	sameResponse := w.rules[m.d].KeyPolicy(directions[m.dir]).Idempotency == saga.SameResponse
	if m.dir == undo && w.declined[m.e][m.d] && sameResponse {
		return false, true
	}
	if m.dir == undo && w.b.declines && w.undid[m.e][m.d] == 0 {
		return true, int(w.faults) < w.b.faults
	}
	if m.dir == undo {
		return true, no && !sameResponse && w.undid[m.e][m.d] > 0 // "already refunded"
	}
	switch w.effect[m.e][m.d] {
	case undoneByKey:
		return false, true
	case applied:
		if w.retainsKey(int(m.e), int(m.d), do) {
			// A duplicate may be refused, and a gateway may refuse a much later one at any API.
			return true, no && (!sameResponse || w.keepsEffect(int(m.e), int(m.d)))
		}
	case keyRejected:
		if w.retainsKey(int(m.e), int(m.d), do) && sameResponse {
			return false, true
		}
	}
	return true, no
}
