package saga_test

import (
	"errors"
	"slices"

	"github.com/ebbline/ebb/saga"
)

// transition calls the Aggregate method for a move, which may finish a worker's call. It reports
// whether the aggregate accepted the move.
func (w *world) transition(m move, ended call) bool {
	a, env, id, dest, dir := &w.agg, w.env(), eventID(int(m.e)), destNames[m.d], directions[m.dir]
	switch m.kind {
	case moveRead:
		w.ingest(int(m.e), int(m.d))
	case moveCancel:
		a.Cancel(env, w.b.cancel, "canceled")
	case moveBegin, moveBeginCopy:
		a.Begin(env, id)
	case moveOverdue, moveWait, movePause:
		a.Advance(env)
	case moveRetry:
		return w.made(a.RetryAndPark(env, id, dest, dir), saga.ErrSuperseded, saga.ErrNoUndo, saga.ErrUnresolved)
	case moveAgain:
		return w.made(a.Again(env, id, dest, dir), saga.ErrNotDone, saga.ErrUnresolved)
	case moveRedo:
		p := saga.Planned{Dest: dest, SpecVersion: 1, Rules: &w.rules[m.d]}
		return w.made(a.Redo(env, id, p), saga.ErrNotDone, saga.ErrNoUndo, saga.ErrUsed)
	case moveTakeUp, moveCorrect:
		return w.made(a.Retry(env, id, dest, dir))
	case moveHappened:
		return w.made(a.ResolveHappened(env, id, dest, dir, w.undoMode(int(m.e), int(m.d))))
	case moveNot:
		return w.made(a.ResolveNotHappened(env, id, dest, dir))
	case moveByHand:
		return w.made(a.ResolveManually(env, id, dest, dir, w.undoMode(int(m.e), int(m.d)), "manual"), saga.ErrOutOfOrder)
	case moveWaive:
		return w.made(a.SkipStep(env, id, dest, dir, "not needed"))
	case moveReverse:
		return w.made(a.Compensate(env, id, "operator request"))
	case moveKeep:
		return w.made(a.Keep(env, id))
	case moveClaim:
		_, err := a.Claim(env, id, dest, dir, "w", w.now)
		return w.made(err, saga.ErrNotClaimable)
	case moveExpire:
		return w.made(a.Expire(env, id, dest, dir))
	case moveReleaseSent, moveReleaseUnsent:
		return w.made(a.Release(env, id, dest, dir, w.epoch(m, ended), m.kind == moveReleaseSent), saga.ErrFenced)
	default:
		return w.made(w.record(m, ended), saga.ErrFenced)
	}
	return true
}

// made reports whether err is nil, and records a violation for any error not listed in may.
func (w *world) made(err error, may ...error) bool {
	if err != nil && !slices.ContainsFunc(may, func(e error) bool { return errors.Is(err, e) }) {
		w.breaks("a transition failed: %v", err)
	}
	return err == nil
}

func (w *world) ingest(e, d int) {
	if w.b.late[d] {
		p := saga.Planned{Dest: destNames[d], SpecVersion: 1, Rules: &w.rules[d]}
		w.made(w.agg.Join(w.env(), eventID(e), p), saga.ErrInPlan, saga.ErrAlreadyCompensated, saga.ErrSuperseded)
		return
	}
	ev := saga.Event{ID: eventID(e), Type: "Event", Role: w.b.roles[e], Version: version(e)}
	w.agg.Ingest(w.env(), ev, w.plan[e][d], destNames[d], deadline)
}

// epoch returns the epoch at which c was claimed, which is either current or stale.
func (w *world) epoch(m move, c call) int64 {
	n := w.step(int(m.e), int(m.d), int(m.dir)).Epoch
	if !c.current() {
		n--
	}
	return n
}

// result returns the Result that a worker would report for the finished call.
func (w *world) result(m move, ended call) saga.Result {
	switch m.kind {
	case moveRecord:
		if ended.phase() == callNo {
			return saga.Result{Outcome: saga.OutcomeRejected, Reason: "no", Undeclared: w.b.unproven && !ended.asks()}
		}
		r := saga.Result{Outcome: saga.OutcomeSucceeded}
		if m.dir == do {
			r.UndoMode = w.undoMode(int(m.e), int(m.d))
		}
		return r
	case moveAccepted:
		return saga.Result{Outcome: saga.OutcomePending, Reason: "status 202"}
	case moveUnsure:
		return saga.Result{Outcome: saga.OutcomeUnknown, Reason: "the lookup failed"}
	case moveUnproven:
		return saga.Result{Outcome: saga.OutcomeNotFound, InDoubt: true, Reason: "not found"}
	case moveNotFound:
		return saga.Result{Outcome: saga.OutcomeNotFound, Reason: "not found"}
	case moveTimeout, moveLoseResponse:
		return saga.Result{Outcome: saga.OutcomeUnknown, Reason: "no response", Healthy: m.healthy}
	case movePark:
		return saga.Result{Outcome: saga.OutcomeParked, Reason: "render failed"}
	case moveSkip:
		return saga.Result{Outcome: saga.OutcomeSkipped, Reason: "condition is false"}
	case moveThrottle:
		return saga.Result{Outcome: saga.OutcomeRetry, Reason: "429", Healthy: m.healthy}
	case moveNotSent:
		return saga.Result{Outcome: saga.OutcomeNotSent, Reason: "connection refused"}
	case moveMisconfigured:
		return saga.Result{Outcome: saga.OutcomeMisconfigured, Reason: "401", Healthy: m.healthy}
	default:
		panic("action does not finish a call: " + m.String())
	}
}

// record records the result of a call and checks fencing (G5).
func (w *world) record(m move, ended call) error {
	t := w.step(int(m.e), int(m.d), int(m.dir))
	r, before, was := w.result(m, ended), *t, w.saga(int(m.e)).State
	err := w.agg.Record(w.env(), eventID(int(m.e)), t.Dest, t.Dir, w.epoch(m, ended), r)
	mine := ended.current() && before.State == saga.Calling
	switch {
	case w.b.outcomes:
	case r.Outcome == saga.OutcomeSucceeded && (err != nil || t.State != saga.Succeeded):
		w.breaks("G5: a success from %q did not finish the step: %s", m, t.State)
	case r.Outcome != saga.OutcomeSucceeded && (err == nil) != mine:
		w.breaks("G5: result %s of %q was not from the lease holder: %v", r.Outcome, m, err)
	case before.ParkRejection && was == saga.Running && w.saga(int(m.e)).State.BeingCompensated():
		w.breaks("%q compensated a saga whose step an operator has retried", m)
	case err != nil && before != *t:
		w.breaks("G5: the fenced result of %q changed the step", m)
	}
	return err
}
