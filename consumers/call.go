package consumers

import (
	"time"

	"github.com/ebbline/ebb/internal/saga"
)

// Call holds the arguments of one Do or Undo. The methods that ask about a call, such as Find and Poll,
// receive the Call of that Do or Undo.
type Call[T any] struct {
	// IdempotencyKey is the same for every attempt of a call, across restarts and replicas. Do and
	// Undo have different keys. Pass it to the external system, or store it in the same transaction
	// as the effect.
	IdempotencyKey string
	// Input is the event, or the destination file's input mapping, decoded with encoding/json.
	Input T
	// Event identifies the event that the step belongs to. For an undo, that is the event of the Do, and not
	// the one that canceled it.
	Event Event
	// UndoReason says why the step is undone or aborted. Only Undo, UndoByKey and Abort can rely on it.
	UndoReason UndoReason
	// Traceparent is the step's W3C trace context, or empty if it has none. To join the order's
	// trace, extract it into the context with your tracing library, or send it as a traceparent header.
	Traceparent string
}

// Event identifies an outbox event and its aggregate.
type Event struct {
	// ID is the ID of the event's saga, which is a UUID.
	ID string
	// Type is the event type, such as "OrderCreated".
	Type string
	// AggregateType is the name of the source, such as "order".
	AggregateType string
	// AggregateID identifies the order or other aggregate, such as "1042".
	AggregateID string
	// CreatedAt is the timestamp in ID if that is a UUIDv7, and otherwise the time at which Ebb consumed the event.
	CreatedAt time.Time
}

// UndoReason says why a step is undone or aborted.
//
// It can change between two attempts of a call, for example if an order is canceled during a redo. Keep it out
// of a request that the external system compares with earlier attempts.
type UndoReason struct {
	Cause Cause
	// RejectedBy names the destination that rejected the saga. It is set only for [CauseRejected].
	RejectedBy string
	// Message is the reason that `ebb saga show` prints, such as the text of an operator's --reason. It is meant
	// for people, and is empty for [CauseRedo].
	Message string
}

// Cause is what made Ebb undo or abort a step.
type Cause string

// Causes of an undo.
const (
	// CauseCanceled, "canceled", means that a cancel event or an operator ended the saga.
	CauseCanceled = Cause(saga.CauseCanceled)
	// CauseRejected, "rejected", means that another step was rejected.
	CauseRejected = Cause(saga.CauseRejected)
	// CauseTimedOut, "timed_out", means that a step of the saga was pending for longer than its pending_timeout.
	CauseTimedOut = Cause(saga.CauseTimedOut)
	// CauseCreateUndone, "create_undone", means that the step belongs to a later event, and that the saga which
	// created the aggregate has timed out or was compensated by an operator.
	CauseCreateUndone = Cause(saga.CauseCreateUndone)
	// CauseRedo, "redo", means that an operator is repeating the step. The order stands, and Do follows with a new key.
	CauseRedo = Cause(saga.CauseRedo)
)
