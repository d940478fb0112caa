package order

import (
	"errors"
	"fmt"
)

// Request holds the idempotency key and trace parent of a client request.
type Request struct {
	// Key is the client's Idempotency-Key, at most MaxKey bytes. If empty, the request is not
	// deduplicated.
	Key string
	// Hash is a digest of the request's method, path and body. A request with the same Key and Hash
	// as an earlier one is a retry.
	Hash [32]byte
	// By is the caller's name, or empty if unknown. It is recorded in the cancel event.
	By string
	// TraceParent is a W3C trace parent for the event, or empty.
	TraceParent string
	// Respond builds the client response, which is stored with Key in the same transaction. If nil,
	// no response is stored.
	Respond func(Order) Response
}

// MaxKey is the maximum length of an Idempotency-Key, in bytes.
const MaxKey = 255

// Response is the response to a client request. It is replayed for retries with the same Key.
type Response struct {
	Status int // HTTP status
	Body   []byte
}

// Result is the result of a client request.
type Result struct {
	Order    Order // only ID is set if Replayed
	Changed  bool  // false for a no-op or a replay
	Replayed bool  // Response is from an earlier request with the same Key
	Response Response
}

// Filter selects the orders to list. The zero value selects the latest orders.
type Filter struct {
	Before     int64  // exclusive upper bound on IDs; 0 means none
	Limit      int    // 1 to MaxLimit; 0 means DefaultLimit
	Status     Status // empty matches all
	CustomerID string // empty matches all
	Attention  bool   // only orders that need attention
}

// Page size limits.
const (
	DefaultLimit = 50
	MaxLimit     = 500
)

// ErrKeyReused is returned when an Idempotency-Key was already used for a different request.
var ErrKeyReused = errors.New("order: Idempotency-Key was already used for a different request")

// NotFoundError indicates that the order does not exist or was deleted.
type NotFoundError struct{ OrderID int64 }

func (e *NotFoundError) Error() string { return fmt.Sprintf("order %d does not exist", e.OrderID) }

// UnavailableError indicates that the store is temporarily unavailable.
type UnavailableError struct {
	// Reason, if set, tells the client what the service is waiting for.
	Reason string
	// InDoubt is true if the connection was lost during commit, so the change may have been stored.
	InDoubt bool
	Err     error
}

func (e *UnavailableError) Error() string {
	if e.InDoubt {
		return "order: connection lost during commit, outcome unknown: " + e.Err.Error()
	}
	return "order: store unavailable, nothing was changed: " + e.Err.Error()
}

func (e *UnavailableError) Unwrap() error { return e.Err }
