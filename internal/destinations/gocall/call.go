// Package gocall invokes Go handlers and classifies their results, as package httpcall does for
// HTTP. Applications use package consumers instead.
//
// An output that cannot be stored still counts as a success, because a retry could duplicate the
// effect. An undo has its own FindUndo, because a Find that searches for charges would report every
// refund as missing.
//
// Only the handler's process knows its Go types, so that process checks the file, and `ebb apply`
// cannot. A mismatch stops the destination, but not the process, which may serve other handlers. It
// parks nothing, so a correction needs no retry. A field is optional by its type and its JSON tag,
// because a tag of Ebb's own would not work on an SDK's types.
package gocall

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"runtime/debug"
	"time"

	"github.com/ebbline/ebb/internal/parse/apierror"
	"github.com/ebbline/ebb/internal/saga"
)

// MaxValue is the maximum size of an encoded input or output, in bytes. An undo request holds both,
// masked and encrypted, and must fit in one Kafka record.
const MaxValue = 64 << 10

// Handler is a handler whose input and output are JSON.
type Handler struct {
	Do Func
	// The other methods are nil if the handler does not implement them.
	Find, Poll, Abort                   Func
	Undo, FindUndo, PollUndo, UndoByKey Func
	// In and Out are the Go types of the input and output. A nil type is not checked against the file.
	In, Out reflect.Type
	// UndoOut is the Go type of an undo's output, or nil if it has none.
	UndoOut reflect.Type
}

// Func is one method of a Handler. A pending call returns both an output and an error.
type Func func(context.Context, Call) (output []byte, err error)

// PendingUndo is the output of an undo that is pending.
type PendingUndo struct {
	ID string `json:"id"`
}

// Event identifies the event of a step. Package consumers documents the fields.
type Event struct {
	ID            string
	Type          string
	AggregateType string
	AggregateID   string
	CreatedAt     time.Time
}

// Call describes one attempt.
type Call struct {
	Key         string
	Event       Event
	UndoReason  saga.UndoReason
	Traceparent string
	// Input and Output are those of Do. Only the methods of an undo receive Output.
	Input, Output []byte
	// Pending is the masked output of the pending call that a poll or abort is about.
	Pending []byte
	// ByKey is true for an undo that must do without Output.
	ByKey bool
	// OutputMayBePayload is true if a callback, and not the handler, may have supplied Output or Pending.
	OutputMayBePayload bool

	Timeout time.Duration
	// StartBy is the latest start that keeps the timeout within the lease. Zero means no limit.
	StartBy time.Time
	// InDoubt is true if an earlier attempt may have taken effect.
	InDoubt bool
	// Sensitive keeps the handler's error and panic messages out of the result. Masking is not
	// enough: they may quote an output that Ebb has never seen.
	Sensitive bool
}

func (c Call) isLate() bool { return !c.StartBy.IsZero() && time.Now().After(c.StartBy) }

const withheld = " (message withheld by redact.body)"

// describeValue returns the text to report for a panic value. It leaves the value's methods to package fmt, which
// recovers if they panic too.
func (c Call) describeValue(v any) string {
	if c.Sensitive {
		return fmt.Sprintf("%T", v) + withheld
	}
	return reduceURLs(fmt.Sprint(v))
}

// describe is like describeValue, for an error. No other code may read the text of either, because it can hold a credential.
func (c Call) describe(err error) string {
	switch known, ok := errors.AsType[*Error](err); {
	case !ok || !c.Sensitive:
		return c.describeValue(err)
	case known.Err == nil, known.Outcome == saga.OutcomePending:
		return known.Summary
	default:
		return known.Summary + withheld
	}
}

// stackArguments matches the argument values in a stack trace, which may be sensitive numbers.
var stackArguments = regexp.MustCompile(`(?m)\([^()\n]+\)$`)

// Error is an error with a known outcome.
type Error struct {
	Outcome    saga.Outcome
	RetryAfter time.Duration
	// Summary is a fixed text without input or output values. It is the message if Err is nil.
	Summary string
	// UndoID identifies an undo that is pending.
	UndoID string
	Err    error
}

func (e *Error) Error() string {
	if e.Err == nil {
		return e.Summary
	}
	return e.Err.Error()
}

func (e *Error) Unwrap() error { return e.Err }

// CodedError is an error with a code by which it is grouped. It says nothing about the outcome.
type CodedError struct {
	Code string
	Err  error
}

func (e *CodedError) Error() string {
	if e.Err == nil {
		return e.Code
	}
	return e.Err.Error()
}

func (e *CodedError) Unwrap() error { return e.Err }

// Result is the outcome of an attempt. Output is not redacted.
type Result struct {
	saga.Result
	Output []byte
	// Skipped means that the handler was not invoked and the claim should be released.
	Skipped bool
	// Fault means that the result counts toward opening the circuit breaker.
	Fault bool
	// Stack is set after a panic.
	Stack []byte
}

func outcome(outcome saga.Outcome, reason string) Result {
	inDoubt := outcome == saga.OutcomeUnknown || outcome == saga.OutcomePending
	return Result{Result: saga.Result{Outcome: outcome, Reason: reason, InDoubt: inDoubt}}
}

// Park returns the result of a call that cannot be made without operator action.
func Park(reason string) Result { return failure(saga.OutcomeParked, saga.ReasonMisconfigured, reason) }

func failure(result saga.Outcome, code saga.ReasonCode, reason string) Result {
	r := outcome(result, reason)
	r.Code = code
	return r
}

// handlerError returns the result for an error that a handler returned.
func handlerError(result saga.Outcome, call Call, err error) Result {
	r := failure(result, saga.ReasonHandlerError, call.describe(err))
	var code string
	if coded, ok := errors.AsType[*CodedError](err); ok {
		code = coded.Code
	}
	message := r.Reason
	if call.Sensitive { // the reason only says that the message is withheld
		message = ""
	}
	r.CodeArg = apierror.OfHandler(code, message, call.Input, call.Output, []byte(call.Event.AggregateID))
	return r
}

// Locker tracks running calls across processes. See [Locks].
type Locker interface {
	Acquire(key string) (release func(), err error)
	Idle(key string, sinceLease, period time.Duration) bool
}

// Caller invokes one handler. It is safe for concurrent use.
type Caller struct {
	Handler Handler
	Locks   Locker
	// Abandon is closed when the process stops waiting for running calls.
	Abandon <-chan struct{}
	// Hung, if set, counts the calls that ignore their timeout.
	Hung *Hung
}

// Do invokes the handler's Do.
func (c *Caller) Do(ctx context.Context, call Call) Result {
	if len(call.Input) > MaxValue {
		return Park(fmt.Sprintf("input is %d bytes, limit is %d; select fields with `input`", len(call.Input), MaxValue))
	}
	return c.exclusive(ctx, c.Handler.Do, call)
}

// Undo invokes the handler's Undo or UndoByKey.
func (c *Caller) Undo(ctx context.Context, call Call) Result {
	name := "Undo"
	method := c.Handler.Undo
	if call.ByKey {
		name = "UndoByKey"
		method = c.Handler.UndoByKey
	}
	if method == nil { // the step is from an earlier version of the file
		return Park("the handler does not implement " + name)
	}
	return c.exclusive(ctx, method, call)
}

// exclusive invokes f while holding the key's lock. It keeps waiting after the timeout, so that an
// overdue call occupies its concurrency slot and a late success is recorded. The step becomes in
// doubt in the meantime, when its lease expires.
func (c *Caller) exclusive(ctx context.Context, f Func, call Call) Result {
	release, err := c.Locks.Acquire(call.Key)
	switch {
	case errors.Is(err, ErrRunning) && !call.InDoubt:
		return outcome(saga.OutcomeUnknown, err.Error())
	case errors.Is(err, ErrRunning):
		return outcome(saga.OutcomeRetry, err.Error())
	case err != nil:
		return outcome(saga.OutcomeNotSent, err.Error())
	}
	// Checked under the lock, so that no call starts after another process has seen the key idle.
	if ctx.Err() != nil || call.isLate() {
		release()
		return Result{Skipped: true}
	}
	r := c.invoke(ctx, f, call, release)
	if r.Outcome == saga.OutcomeNotFound { // meaningful only from Find
		return outcome(saga.OutcomeUnknown, r.Reason)
	}
	return r
}

// Find invokes the handler's Find or FindUndo.
func (c *Caller) Find(ctx context.Context, dir saga.Direction, call Call) Result {
	if dir == saga.Undo {
		return c.query(ctx, "FindUndo", c.Handler.FindUndo, call).from("lookup")
	}
	return c.query(ctx, "Find", c.Handler.Find, call).from("lookup")
}

// Poll invokes the handler's Poll or PollUndo.
func (c *Caller) Poll(ctx context.Context, dir saga.Direction, call Call) Result {
	if dir == saga.Undo {
		return c.query(ctx, "PollUndo", c.Handler.PollUndo, call).from("poll")
	}
	return c.query(ctx, "Poll", c.Handler.Poll, call).from("poll")
}

// Abort invokes the handler's Abort.
func (c *Caller) Abort(ctx context.Context, call Call) Result {
	if call.isLate() {
		return Result{Skipped: true}
	}
	return c.query(ctx, "Abort", c.Handler.Abort, call).from("abort")
}

// from prefixes the reason, if there is one, with the kind of query.
func (r Result) from(query string) Result {
	if r.Reason != "" {
		r.Reason = query + ": " + r.Reason
	}
	return r
}

// query invokes an optional method without a lock. An overdue call occupies its concurrency slot until it
// returns. Its result is discarded, because another attempt may have started in the meantime.
func (c *Caller) query(ctx context.Context, name string, method Func, call Call) Result {
	if method == nil {
		return Park("the handler does not implement " + name)
	}
	return c.invoke(ctx, func(ctx context.Context, call Call) ([]byte, error) {
		output, err := method(ctx, call)
		if ctx.Err() != nil && OutcomeOf(err) != saga.OutcomeUnknown { // any other error says what took so long
			return nil, ctx.Err()
		}
		return output, err
	}, call, func() {})
}

// invoke runs f in its own goroutine. release is called when f exits, even if it was abandoned.
func (c *Caller) invoke(ctx context.Context, f Func, call Call, release func()) Result {
	done := make(chan Result, 1)
	go func() {
		defer c.Hung.watch(call.Timeout)()
		ctx, cancel := context.WithTimeout(ctx, call.Timeout)
		r := failure(saga.OutcomeUnknown, saga.ReasonHandlerPanicked, "handler called runtime.Goexit")
		defer func() {
			if p := recover(); p != nil {
				r.Reason = "panic: " + call.describeValue(p)
				r.Fault = true
				r.Stack = stackArguments.ReplaceAll(debug.Stack(), []byte("(...)"))
			}
			cancel()
			release()
			done <- r
		}()
		output, err := f(ctx, call)
		r = classify(ctx, call, err)
		r.Output = output
	}()
	select {
	case r := <-done:
		return r
	case <-ctx.Done():
	case <-c.Abandon:
	}
	return failure(saga.OutcomeUnknown, saga.ReasonHandlerTimeout, "handler did not return in time")
}

func classify(ctx context.Context, call Call, err error) Result {
	known := classification(err)
	classified := known != nil
	switch {
	case err == nil:
		return outcome(saga.OutcomeSucceeded, "")
	case classified && known.Outcome == saga.OutcomeSucceeded: // only the output is unusable
	case classified && known.Outcome == saga.OutcomePending: // like a success, it is a response however late
		return outcome(saga.OutcomePending, call.describe(err))
	case classified && known.Outcome == saga.OutcomeParked: // the handler was not invoked
		return parkUndecodable(call, err)
	case ctx.Err() != nil, errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		// An interrupted call cannot know its outcome, however the handler has wrapped the error.
		return failure(saga.OutcomeUnknown, saga.ReasonHandlerTimeout, "timed out or canceled: "+call.describe(err))
	case !classified:
		r := handlerError(saga.OutcomeUnknown, call, err)
		r.Fault = true
		return r
	}
	r := handlerError(known.Outcome, call, err)
	r.RetryAfter = known.RetryAfter
	return r
}

// parkUndecodable returns the result of a call whose stored values do not fit the handler's types.
func parkUndecodable(call Call, err error) Result {
	reason := call.describe(err)
	if call.InDoubt {
		reason += "; the call stays in doubt until you deploy corrected code and retry it"
	}
	return Park(reason)
}

// OutcomeOf returns the outcome that the error of a handler's method reports.
func OutcomeOf(err error) saga.Outcome {
	if err == nil {
		return saga.OutcomeSucceeded
	}
	if known := classification(err); known != nil {
		return known.Outcome
	}
	return saga.OutcomeUnknown
}

// classification returns the Error that err wraps, or nil if there is none. Joined errors must all
// have the same outcome: one request that was not sent says nothing about another that failed.
func classification(err error) *Error {
	switch err := err.(type) { //nolint:errorlint // errors.As would stop at the first branch
	case *Error:
		return err
	case interface{ Unwrap() error }:
		return classification(err.Unwrap())
	case interface{ Unwrap() []error }:
		var common *Error
		for _, branch := range err.Unwrap() {
			known := classification(branch)
			if known == nil || common != nil && known.Outcome != common.Outcome {
				return nil
			}
			if common == nil || known.RetryAfter > common.RetryAfter {
				common = known
			}
		}
		return common
	}
	return nil
}
