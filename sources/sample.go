package sources

import "time"

// SampleOrder is the sample service's own record of an order. Operator tools use it for what the
// saga store cannot know: orders that no consumer has read, client keys and order status.
type SampleOrder struct {
	ID string
	// CreateEvent is the ID of the order's create event, and thus of its saga.
	CreateEvent [16]byte
	CreatedAt   time.Time
	// Amount is an exact decimal in major units.
	Customer, Amount, Currency string
	Status                     string
	Deleted                    bool
	// Pending reports whether the order awaits the outcome of its create event, and Open whether it
	// awaits any outcome.
	Pending, Open bool
	// Cancelable reports whether a cancel would change the order. Canceled reports whether one has.
	Cancelable, Canceled bool
}

// SampleFilter selects sample orders. Zero fields match every order.
type SampleFilter struct {
	IDs []string
	// ClientKey is the Idempotency-Key of a request to the order API.
	ClientKey string
	// Customer matches only orders that have not been deleted.
	Customer string
	Pending  bool
	// Latest limits the search to this many of the latest orders that the filters other than Pending
	// match.
	Latest int
}
