package consumers

import "context"

// Handler performs one step of a saga. Most handlers also implement [Undoer]. All methods, including the
// optional ones, must be safe for concurrent use, and must not leave work running after they return.
type Handler[In, Out any] interface {
	// Do performs the step. Ebb stores the output for Undo and for later steps. If the result will be known
	// only later, Do returns an output that identifies the work, together with [ErrPending]. An error that
	// wraps none of this package's errors leaves the step in doubt.
	Do(ctx context.Context, call Call[In]) (Out, error)
}

// Undoer is the interface of a [Handler] whose step can be undone. It is required unless the destination file
// has "undo: none" or "undo: {by_key: true}".
//
// Undo may also return an output of any type before its error, such as the ID and the amount of a refund:
//
//	Undo(ctx context.Context, call Call[In], output Out) (Refund, error)
//
// FindUndo, PollUndo and UndoByKey must then return that type too. [Add] accepts both forms of these methods.
type Undoer[In, Out any] interface {
	// Undo reverses a successful Do. It receives the original input and the unmasked output, and is
	// never called if the output is unknown or a nil pointer. If the result will be known only later, it
	// returns [PendingUndo].
	Undo(ctx context.Context, call Call[In], output Out) error
}

// Finder is an optional interface of a [Handler] that resolves an in-doubt Do. The destination file
// must declare it with "find: true".
type Finder[In, Out any] interface {
	// Find returns the output of the Do that received call. It returns [ErrNotFound] if that Do had no
	// effect, the output with [ErrPending] if the work is unfinished, or a [Reject] error if the external
	// system recorded a rejection. It is retried after any other error or an empty output (nil or a zero
	// value, except struct{}). Find must not have side effects. The package documentation has the full contract.
	Find(ctx context.Context, call Call[In]) (Out, error)
}

// Poller is an optional interface of a [Handler] whose Do can be pending. The destination file must declare
// it with "poll: true".
type Poller[In, Out any] interface {
	// Poll reports how a pending Do has ended. pending is the output that Do or Find returned with
	// [ErrPending], without the fields under redact.body. If that output is empty, the step parks.
	//
	// Poll returns the final output, a [Reject] error if the work has failed for good, or ErrPending again.
	// It is repeated after any other error or an empty output, and must not have side effects.
	//
	// The final output replaces the pending one, so it must include the ID that Undo needs.
	//
	// A webhook with the ID of a finished Do causes a Poll too. pending is then the final output if Do was
	// never pending. Return a [Reject] error only if the work has failed, and not because it was refunded.
	Poll(ctx context.Context, call Call[In], pending Out) (Out, error)
}

// Aborter is an optional interface of a [Poller] that can stop pending work. The destination file must declare
// it with "abort: true". Without it, a compensation waits for the result.
type Aborter[In, Out any] interface {
	// Abort asks the external system to stop a pending Do. Its error is stored, but decides nothing: Ebb calls
	// Poll next. If Poll reports a rejection, the step ends. After a success, Ebb calls Undo, and after
	// [ErrPending], it calls Abort again.
	//
	// call has the idempotency key of the Do. Send the abort's own request with a random key, or with none.
	Abort(ctx context.Context, call Call[In], pending Out) error
}

// UndoFinder is an optional interface of a [Handler] that resolves an in-doubt Undo. The destination file must
// declare it with "undo: {find: true}".
type UndoFinder[In, Out any] interface {
	// FindUndo returns nil if the Undo that received call and output took effect, and [ErrNotFound] if it had
	// none. Like Undo, it may also return [PendingUndo] or a [Reject] error. It must not have side effects.
	FindUndo(ctx context.Context, call Call[In], output Out) error
}

// UndoPoller is an optional interface of a [Handler] whose Undo can be pending. The destination file must
// declare it with "undo: {poll: true}".
type UndoPoller[In, Out any] interface {
	// PollUndo reports how the Undo that returned PendingUndo(id) has ended. It returns nil, a [Reject] error
	// or [ErrPending]. It is repeated after any other error, and must not have side effects. If Undo returned
	// ErrPending itself, id is the field "id" of its output, or empty.
	//
	// A webhook with the ID of a finished Undo causes a PollUndo too.
	PollUndo(ctx context.Context, call Call[In], output Out, id string) error
}

// KeyUndoer is an optional interface of a [Handler] that can undo a Do without knowing its result. The
// destination file must declare it with "undo: {by_key: true}".
type KeyUndoer[In any] interface {
	// UndoByKey replaces Undo for every step that starts under that setting, including those in doubt. It
	// identifies the effect by a key of your own from call.Input or call.Event, such as an order number. It must
	// succeed if there is no effect, and the external system must refuse a Do that arrives after it.
	//
	// FindUndo and PollUndo receive a zero output for such an undo.
	UndoByKey(ctx context.Context, call Call[In]) error
}
