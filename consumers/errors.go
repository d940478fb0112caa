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

// PendingUndo is the [ErrPending] of Undo. id identifies the unfinished work, such as a refund. [UndoPoller] receives
// it, and undo.callback.id reads it as response.id. Ebb stores only that ID until the undo succeeds. The result wraps
// ErrPending.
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

// WithCode gives err a code, such as "card_declined". Headlines show the code, `ebb status` reports one problem for each,
// and --error selects by it. All of a destination's errors without a code have the code "handler_error".
//
// A code has up to 64 ASCII letters, digits and the signs "_./-", and starts with a letter or a digit. It must be the same for every order
// with the same problem. Ebb ignores one that has another form, looks like a generated ID or repeats a value of the order.
// It shows a code even if redact.body withholds the message.
//
// WithCode does not change what err says about the call, and may be used inside or outside [Reject] and the other
// functions. The result is never nil. If err is nil, its message is the code.
func WithCode(code string, err error) error { return &gocall.CodedError{Code: code, Err: err} }

func classified(outcome saga.Outcome, wait time.Duration, err error, summary string) error {
	return &gocall.Error{Outcome: outcome, RetryAfter: max(wait, 0), Summary: summary, Err: err}
}
