package endpoint

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"slices"

	"github.com/ebbline/ebb/internal/destinations/gocall"
	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// MaxFinds is the maximum number of sequential Find calls in one lookup.
const MaxFinds = 4

// find looks up the call of t through the handler. The conditions for trusting "not found" are checked first:
// afterward, the call could have finished in between.
func (e *Endpoint) find(ctx context.Context, t target, call gocall.Call) gocall.Result {
	known, err := e.knownCall(ctx, t, t.Dir)
	if err != nil {
		return inconclusive(err.Error())
	}
	doubt := e.checkAbsence(ctx, t, known)
	// Find could see the first of several writes, and Undo would then race with the rest.
	release, err := e.cfg.Handler.Locks.Acquire(t.Key)
	if err != nil {
		return inconclusive(err.Error())
	}
	release()

	r := e.cfg.Handler.Find(ctx, t.Dir, call)
	hasRecord := r.Outcome == saga.OutcomeSucceeded || r.Outcome == saga.OutcomeRejected || r.Outcome == saga.OutcomePending
	if hasRecord && t.Dir == saga.Do && !isSameRecord(call.Pending, r.Output) {
		r = e.verifyFound(ctx, t, call, r, known)
	}
	if r.Outcome == saga.OutcomeSucceeded && t.Dir == saga.Undo {
		r = e.verifyUndone(ctx, t, r)
	}
	if doubt != "" && (r.Outcome == saga.OutcomeNotFound || r.Outcome == saga.OutcomeRejected) {
		r.InDoubt = true
		r.Reason += ", but " + doubt
	}
	return r
}

func inconclusive(reason string) gocall.Result {
	return gocall.Result{Result: saga.Result{Outcome: saga.OutcomeUnknown, InDoubt: true, Reason: "lookup: " + reason}}
}

// knownCall returns a call in the given direction that has succeeded and still stands, or nil if there is none yet.
func (e *Endpoint) knownCall(ctx context.Context, t target, dir saga.Direction) (*sagastore.OpenStep, error) {
	known, _, err := e.cfg.Store.FindSucceededCall(ctx, t.Dest, dir, t.SinceSent)
	if errors.Is(err, saga.ErrNoStep) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return &known, nil
}

// argumentsOf returns the arguments of a call that was made earlier.
func (e *Endpoint) argumentsOf(ctx context.Context, step *sagastore.OpenStep) (gocall.Call, error) {
	t, err := e.openTarget(ctx, *step)
	if err != nil {
		return gocall.Call{}, err
	}
	return e.handlerCall(t)
}

// findKnownCall looks up a call that has succeeded.
func (e *Endpoint) findKnownCall(ctx context.Context, known *sagastore.OpenStep) gocall.Result {
	call, err := e.argumentsOf(ctx, known)
	if err != nil {
		return inconclusive(err.Error())
	}
	return e.cfg.Handler.Find(ctx, known.Dir, call)
}

// checkAbsence returns a reason to doubt a lookup that reports no effect, or "". Looking up a known call detects a
// Find that never finds anything, for example because Do does not pass the key on.
func (e *Endpoint) checkAbsence(ctx context.Context, t target, known *sagastore.OpenStep) string {
	if t.Polling() { // the call has returned, and is never assumed to be lost
		return ""
	}
	delay := max(t.spec.Rules.ConsistencyDelayFor(t.Dir), e.cfg.Live.Rules.ConsistencyDelayFor(t.Dir))
	isIdle := e.cfg.Handler.Locks.Idle(t.Key, t.SinceSent, delay)
	if !isIdle {
		return t.request.Method + " may still be running or taking effect"
	}
	if known == nil {
		return ""
	}
	control := e.findKnownCall(ctx, known)
	if control.Outcome != saga.OutcomeSucceeded {
		return "the lookup also failed for a call that is known to have succeeded"
	}
	return ""
}

// verifyFound returns found if Find tells calls apart, and an inconclusive result if it may have reported another
// step's record. A Find that searches by key shows this by missing an unused key. One that searches by the input,
// such as an order number, shows it by returning the right record for another call.
func (e *Endpoint) verifyFound(
	ctx context.Context, t target, call gocall.Call, found gocall.Result, known *sagastore.OpenStep,
) gocall.Result {
	control := e.cfg.Handler.Find(ctx, saga.Do, withUnusedKey(t, call))
	if control.Outcome == saga.OutcomeNotFound {
		return found
	}
	if control.Outcome == found.Outcome && known != nil && e.findsOtherRecord(ctx, known, found) {
		return found
	}
	got := inconclusive("Find must return ErrNotFound for an unused key, or the right ID for another successful call; got: " +
		cmp.Or(control.Reason, "a record"))
	got.RetryAfter = control.RetryAfter
	got.Stack = control.Stack
	return got
}

// findsOtherRecord reports whether Find returns the stored record of a known call, and found is another record. The known
// call had succeeded before this lookup began, so a Find that always returns the latest record cannot pass.
func (e *Endpoint) findsOtherRecord(ctx context.Context, known *sagastore.OpenStep, found gocall.Result) bool {
	control := e.findKnownCall(ctx, known)
	return control.Outcome == saga.OutcomeSucceeded && isSameRecord(known.Response, control.Output) &&
		!isSameRecord(known.Response, found.Output)
}

// isSameRecord reports whether a stored output has IDs, and found has all of them.
func isSameRecord(stored, found []byte) bool {
	want := render.NewResponse(0, nil, stored).BodyIdentifiers()
	got := render.NewResponse(0, nil, found).BodyIdentifiers()
	return len(want) > 0 && !slices.ContainsFunc(want, func(id render.Identifier) bool { return !slices.Contains(got, id) })
}

// withUnusedKey returns call with a key and an event ID that the external system has never seen.
func withUnusedKey(t target, call gocall.Call) gocall.Call {
	unused := t.Saga
	_, _ = rand.Read(unused[9:]) // keeps the UUID version and variant
	call.Key = unused.String()
	call.Event.ID = unused.String()
	return call
}

// verifyUndone returns found unless FindUndo also reports the undo of a call that still stands, as it would if it took
// a charge for its refund. Without such a call, or if its output is masked, found is trusted unchecked.
func (e *Endpoint) verifyUndone(ctx context.Context, t target, found gocall.Result) gocall.Result {
	standing, err := e.knownCall(ctx, t, saga.Do)
	if err != nil {
		return inconclusive(err.Error())
	}
	if standing == nil || !usableOutput(standing.Response) {
		return found
	}
	call, err := e.argumentsOf(ctx, standing)
	if err != nil {
		return inconclusive(err.Error())
	}
	call.Output = standing.Response
	call.ByKey = t.spec.Rules.UndoByKey
	control := e.cfg.Handler.Find(ctx, saga.Undo, withUnusedKey(t, call))
	if control.Outcome == saga.OutcomeSucceeded || control.Outcome == saga.OutcomeUnknown {
		return inconclusive("FindUndo must return ErrNotFound for a call that was not undone; got: " + cmp.Or(control.Reason, "nil"))
	}
	return found
}
