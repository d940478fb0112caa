package saga_test

import (
	"errors"
	"net/http"
	"slices"

	"github.com/ebbline/ebb/internal/saga"
)

// transition calls the Aggregate method for a move, which may finish a worker's call. It reports
// whether the aggregate accepted the move.
func (w *world) transition(m action, finished call) bool {
	a := &w.agg
	env := w.env()
	id := eventID(int(m.e))
	dest := destNames[m.d]
	dir := directions[m.dir]
	switch m.kind {
	case actRead:
		w.ingest(int(m.e), int(m.d))
	case actCancel:
		w.startCanceled()
		if w.b.timelyCancel {
			a.CompareCancelTime(w.b.cancel, early)
		}
		a.Cancel(env, w.b.cancel, "canceled")
	case actStartCompensation, actStartAndRedeliver:
		a.StartCompensation(env, id)
	case actOverdue, actWait, actPause:
		a.Advance(env)
	case actRetry:
		return w.applied(w.retryStep(m), saga.ErrSuperseded, saga.ErrNoUndo, saga.ErrUnresolved, saga.ErrUnwanted, saga.ErrOpenConflict,
			saga.ErrBeingUndone, saga.ErrAlreadyCompensated)
	case actResend:
		return w.applied(a.Resend(env, id, dest, dir), saga.ErrNotSucceeded, saga.ErrCompletedManually)
	case actRedo:
		p := saga.Planned{Dest: dest, SpecVersion: 1, Rules: &w.rules[m.d]}
		return w.applied(a.Redo(env, id, p), saga.ErrNotSucceeded, saga.ErrCompletedManually, saga.ErrNoUndo, saga.ErrHasDependents,
			saga.ErrRedoWithoutUndo)
	case actReclassify, actReclassifyAsRetry:
		epoch := w.step(int(m.e), int(m.d), int(m.dir)).Response.Epoch
		return w.applied(a.Reclassify(env, id, dest, dir, epoch, w.result(m, finished)), saga.ErrSuperseded, saga.ErrOpenConflict)
	case actDeliver, actContradict:
		return w.applied(w.deliverResult(m, finished), saga.ErrTooEarly)
	case actHappened:
		return w.applied(a.ResolveHappened(env, id, dest, dir, w.undoMode(int(m.e), int(m.d))))
	case actNotHappened:
		return w.applied(w.denyEffect(m))
	case actDeclined:
		return w.applied(a.ResolveRejected(env, id, dest, dir, "declined"), saga.ErrOpenConflict)
	case actReverse:
		return w.applied(w.acceptReversal(m))
	case actManual:
		return w.applied(a.ResolveManually(env, id, dest, dir, w.undoMode(int(m.e), int(m.d)), "manual"), saga.ErrOutOfOrder,
			saga.ErrBeingRedone)
	case actOperatorSkip:
		if a.Find(id).Step(dest, dir).State == saga.Expected { // it may wait for another destination
			return w.applied(a.SkipStep(env, id, dest, dir, "not needed"), saga.ErrInProgress)
		}
		return w.applied(a.SkipStep(env, id, dest, dir, "not needed"), saga.ErrResendInDoubt, saga.ErrRedoInDoubt)
	case actStopUndo:
		return w.applied(a.StopUndo(env, id, dest, "keep the rest"), saga.ErrUndoNotRejected, saga.ErrUndoInDoubt, saga.ErrOpenConflict,
			saga.ErrDependentInDoubt, saga.ErrUndoStarting)
	case actCompensate:
		if s := a.Find(id); w.b.operatorCancels && s.Kind == saga.Create && s.PendingDecision == "" {
			return w.applied(a.CancelByOperator(env, id, "operator request"))
		}
		return w.applied(a.Compensate(env, id, "operator request"), saga.ErrRepeat, saga.ErrDebt, saga.ErrIrreversible)
	case actKeep:
		return w.applied(a.Keep(env, id))
	case actClaim:
		return w.claimOrSleep(m)
	case actSendNow:
		return w.applied(a.SendNow(env, id, dest))
	case actExpire:
		return w.applied(a.Expire(env, id, dest, dir))
	case actReleaseSent, actReleaseUnsent:
		return w.applied(a.Release(env, id, dest, dir, w.epoch(m, finished), m.kind == actReleaseSent), saga.ErrFenced)
	default:
		return w.applied(w.record(m, finished), saga.ErrFenced)
	}
	return true
}

// applied reports whether err is nil, and records a violation for any error not listed in may.
func (w *world) applied(err error, may ...error) bool {
	if err != nil && !slices.ContainsFunc(may, func(e error) bool { return errors.Is(err, e) }) {
		w.violate("a transition failed: %v", err)
	}
	return err == nil
}

func (w *world) ingest(e, d int) {
	if w.b.late[d] {
		w.replay(e, d)
		return
	}
	for x := range e + 1 {
		if x == e || w.b.spansEvents || w.b.lifecycle && w.b.kinds[x] == saga.Create {
			w.agg.Ingest(w.env(), w.event(x), w.plan[x][d], destNames[d], deadline)
		}
	}
}

func (w *world) event(e int) saga.Event {
	ev := saga.Event{ID: eventID(e), Type: eventType(e), Kind: w.b.kinds[e], Version: version(e), Lost: w.lostPeriodOf(e)}
	if w.b.uncompared[e] {
		ev.Uncompared = "no value"
	}
	return ev
}

// epoch returns the epoch at which c was claimed, which is either current or stale.
func (w *world) epoch(m action, c call) int64 {
	n := w.step(int(m.e), int(m.d), int(m.dir)).Epoch
	if !c.current() {
		n--
	}
	return n
}

// result returns the Result that a worker would report for the finished call.
func (w *world) result(m action, finished call) saga.Result {
	r := w.classify(m, finished)
	r.Queried = finished.isLookup()
	if m.dir == do {
		r.Abort = w.abortAt(int(m.d))
	}
	return r
}

func (w *world) classify(m action, finished call) saga.Result {
	switch m.kind {
	case actRecord, actReclassify, actDeliver, actContradict:
		if finished.phase() == callRejected {
			return saga.Result{Outcome: saga.OutcomeRejected, Reason: "no"}
		}
		r := saga.Result{Outcome: saga.OutcomeSucceeded}
		if m.dir == do {
			r.UndoMode = w.undoMode(int(m.e), int(m.d))
		}
		return r
	case actAccepted:
		return saga.Result{Outcome: saga.OutcomePending, Reason: "status 202", Callback: w.b.async == callbacks}
	case actStillPending:
		return saga.Result{Outcome: saga.OutcomePending, Reason: "poll"}
	case actGoneSucceeded, actGoneRejected:
		meaning := callSucceeded
		if m.kind == actGoneRejected {
			meaning = callRejected
		}
		m.kind = actRecord
		r := w.classify(m, meaning)
		r.Status = http.StatusNotFound
		return r
	case actAbort:
		return saga.Result{Outcome: saga.OutcomeAbort, Reason: "abort"}
	case actUnmatched:
		return saga.Result{Outcome: saga.OutcomeUnmatched, Reason: "no rule matches", Code: saga.ReasonUnmatched}
	case actInconclusive:
		return saga.Result{Outcome: saga.OutcomeUnknown, Reason: "the lookup failed"}
	case actUnproven:
		return saga.Result{Outcome: saga.OutcomeNotFound, InDoubt: true, Reason: "not found"}
	case actNotFound:
		return saga.Result{Outcome: saga.OutcomeNotFound, Reason: "not found"}
	case actTimeout, actLoseResponse:
		return saga.Result{Outcome: saga.OutcomeUnknown, Reason: "no response", Healthy: m.healthy}
	case actPark:
		return saga.Result{Outcome: saga.OutcomeParked, Reason: "render failed"}
	case actSkip:
		return saga.Result{Outcome: saga.OutcomeSkipped, Reason: "condition is false"}
	case actThrottle, actReclassifyAsRetry:
		return saga.Result{Outcome: saga.OutcomeRetry, Reason: "429", Healthy: m.healthy}
	case actNotSent:
		return saga.Result{Outcome: saga.OutcomeNotSent, Reason: "connection refused"}
	case actMisconfigured:
		return saga.Result{Outcome: saga.OutcomeMisconfigured, Reason: "401", Healthy: m.healthy}
	default:
		panic("action does not finish a call: " + m.String())
	}
}

// record records the result of a call and checks fencing (G5).
func (w *world) record(m action, finished call) error {
	t := w.step(int(m.e), int(m.d), int(m.dir))
	r := w.result(m, finished)
	before := *t
	was := w.saga(int(m.e)).State
	err := w.agg.Record(w.env(), eventID(int(m.e)), t.Dest, t.Dir, w.epoch(m, finished), r)
	current := finished.current() && before.State == saga.Calling
	if current && m.kind == actStillPending {
		w.checkUndoTimeout(m, t)
	}
	isSuccess := r.Outcome == saga.OutcomeSucceeded && !m.isGone()
	switch {
	case w.b.outcomes:
	case current && m.isGone() && t.Pending() != w.isPolledElsewhere(&before):
		w.violate("G10: %q leaves the step %s, but a 404 ends the wait exactly if the connection is unchanged", m, t.State)
	case m.kind == actNotFound && countsAsRejected(&before, t) && !t.Rules.GivesUp && !isNotice(t):
		w.violate("G10: %q counts as a rejection, although the file has not asked to give up", m)
	case isSuccess && (err != nil || t.State != saga.Succeeded):
		w.violate("G5: a success from %q did not finish the step: %s", m, t.State)
	case !isSuccess && (err == nil) != current:
		w.violate("G5: result %s of %q was not from the lease holder: %v", r.Outcome, m, err)
	case before.SentByOperator && was == saga.Running && w.saga(int(m.e)).State.BeingCompensated() && !w.canceled &&
		!isUndoneAgain(w.saga(int(m.e))):
		w.violate("%q compensated a saga whose step an operator has retried", m)
	case err != nil && before != *t:
		w.violate("G5: the fenced result of %q changed the step", m)
	}
	return err
}
