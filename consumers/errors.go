package consumers

import (
	"time"

	"github.com/ebbline/ebb/internal/destinations/gocall"
	"github.com/ebbline/ebb/internal/saga"
)

// ErrNotFound is returned by Find and FindUndo when the external system has no record of the call.
var ErrNotFound error = &gocall.Error{Outcome: saga.OutcomeNotFound, Summary: "not found"}

// ErrPending reports that the external system has accepted the work, and will know the result later, as with a
// payment that awaits 3-D Secure. Ebb stores the output that is returned with it, and does not repeat the call.
// It learns the result from a [Poller] or a callback, or else from a [Finder].
var ErrPending error = &gocall.Error{Outcome: saga.OutcomePending, Summary: "pending"}

// PendingUndo is the [ErrPending] of Undo, which has no output. id identifies the unfinished work, such as a
// refund. [UndoPoller] receives it, and undo.callback.id reads it as response.id. The result wraps ErrPending.
func PendingUndo(id string) error {
	return &gocall.Error{Outcome: saga.OutcomePending, Summary: "pending", UndoID: id, Err: ErrPending}
}

// Reject reports that the call had no effect and will never succeed, as with a declined card. If Do
// returns it, Ebb compensates the saga, unless the file's on_rejected says otherwise. If Undo
// returns it, Ebb parks the step for an operator. The result is never nil.
func Reject(err error) error { return classified(saga.OutcomeRejected, 0, err, "rejected") }

// RetryAfter reports that the call had no effect and should be retried after at least d, as with a
// 429. d is capped by retry.retry_after.cap, 10 minutes by default. The attempt does not count
// toward retry.max_attempts. The result is never nil.
//
// A Retry-After header on a 5xx does not prove that the call had no effect. Return such an error
// unchanged, unless the API documents that it has not processed the request.
func RetryAfter(d time.Duration, err error) error {
	return classified(saga.OutcomeRetry, d, err, "retry requested")
}

// Unavailable reports that the request was certainly not sent, as with a failure to connect. The
// call is retried with backoff, and counts toward the circuit breaker but not toward
// retry.max_attempts. The result is never nil.
//
// Do not use it for a 5xx, a timeout or a connection that broke mid-call. Such a call may have taken
// effect, which a retry could repeat and a cancel would not undo. Return that error unchanged.
//
// A dial error from net/http is not always such a failure. If a reused connection breaks, it resends a request
// that has an Idempotency-Key header, and returns only the error of the second attempt.
func Unavailable(err error) error { return classified(saga.OutcomeNotSent, 0, err, "unavailable") }

// Misconfigured reports that the call had no effect, because the external system refused the handler's
// credentials or settings. The call is retried as after [Unavailable]. If other sagas succeed meanwhile, the step
// parks. The result is never nil.
func Misconfigured(err error) error {
	return classified(saga.OutcomeMisconfigured, 0, err, "misconfigured")
}

func classified(outcome saga.Outcome, wait time.Duration, err error, summary string) error {
	return &gocall.Error{Outcome: outcome, RetryAfter: max(wait, 0), Summary: summary, Err: err}
}
