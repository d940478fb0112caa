package money

import (
	"slices"
	"strings"
)

// Event types.
const (
	placed            = "order.placed"
	canceled          = "order.canceled"
	edited            = "order.edited"
	shipped           = "order.shipped"
	returned          = "item.returned"
	feeIncurred       = "fee.incurred"
	labelRequested    = "label.requested"
	remainderCanceled = "remainder.canceled"
)

// Order is the shop's view of an order. What the shop means follows from the events that it has written and their outcomes.
type Order struct {
	Number  int
	Account *Account
	Events  []*Event

	// example is the one whose shop has written the latest event.
	example string
	// isRefundedByShop is set once the prepaid shop has refunded its part.
	isRefundedByShop bool
	// confirmed is the latest attempt that the warehouse was told to ship, or 0.
	confirmed int
	// notNeeded lists the destinations whose call an operator has declared as no longer needed.
	notNeeded []string
	// lost lists the destinations whose providers have lost the order.
	lost []string
	// redoneIDs lists the IDs that the shop had when an operator asked to redo their calls.
	redoneIDs []string
	// writtenOff is set once an operator has undone or given up anything after the shipment, except a second
	// capture of goods that are paid for. Collecting the whole amount manually clears it, unless the shipment
	// is being undone.
	writtenOff bool
}

// NewOrder returns an order that has not been placed yet.
func NewOrder(number int) *Order {
	return &Order{Number: number, Account: &Account{order: number, replies: map[string]Reply{}}}
}

// Event is a row of the shop's outbox.
type Event struct {
	Number  int
	Type    string
	Payload map[string]any

	// attempt counts the cards that the customer has tried. It is 0 for a duplicate row, which means nothing.
	attempt int
	// amount is the total of a placement or an edit, or the value of a shipment or a return. Like country, it is zero if an
	// edit leaves it as it is.
	amount  int64
	country string
	outcome Outcome
}

// Outcome has the fields of docs/reference/outcomes.md that the shop reads. It is zero for an event that has none.
type Outcome struct {
	EventKind, State string
	Kept             bool
	GivenUp          []string
	RemainingEffects []string
	Results          map[string]struct {
		State    string
		Response struct{ ID string }
	}
}

func (o Outcome) isCompleted() bool { return o.State == "COMPLETED" }

func (o Outcome) isPartlyCompleted() bool { return o.State == "PARTIALLY_COMPLETED" }

func (o Outcome) isUndone() bool {
	return o.State == "COMPENSATED" || o.State == "PARTIALLY_COMPENSATED"
}

func (o Outcome) isUndoing() bool {
	return o.isUndone() || o.State == "FAILING" || o.State == "COMPENSATING"
}

// appliesEdit reports whether the shop applies the edit with this outcome, as examples/change-order says.
func (o Outcome) appliesEdit() bool {
	isEssential := func(destination string) bool { return !strings.HasPrefix(destination, "void-") }
	return o.isCompleted() || o.isPartlyCompleted() && !slices.ContainsFunc(o.GivenUp, isEssential)
}

// ApplyOutcomes gives the shop the current outcomes, by the numbers of their events.
func (o *Order) ApplyOutcomes(outcomes map[int]Outcome) {
	for _, e := range o.Events {
		e.outcome = outcomes[e.Number]
	}
	o.refundPrepayment()
	if o.isConfirmed() {
		o.confirmed = o.placement().attempt
	}
}

// Event returns the event with a number, or nil.
func (o *Order) Event(number int) *Event {
	for _, e := range o.Events {
		if e.Number == number {
			return e
		}
	}
	return nil
}

// events returns the events of a type, without duplicate rows.
func (o *Order) events(eventType string) []*Event {
	return slices.DeleteFunc(slices.Clone(o.Events), func(e *Event) bool { return e.Type != eventType || e.attempt == 0 })
}

// currentEvents is like events, but omits those of other attempts than the current one.
func (o *Order) currentEvents(eventType string) []*Event {
	attempt := o.placement().attempt
	return slices.DeleteFunc(o.events(eventType), func(e *Event) bool { return e.attempt != attempt })
}

// placement returns the order.placed of the current attempt. That is the latest one, unless its outcome says that it did
// not run, or an earlier one was kept. The order must have been placed.
func (o *Order) placement() *Event {
	attempts := o.events(placed)
	for _, e := range attempts {
		if e.outcome.Kept && !e.outcome.isUndoing() {
			return e
		}
	}
	for _, e := range slices.Backward(attempts) {
		if e.outcome.EventKind != "extra_create" {
			return e
		}
	}
	return attempts[0]
}

func (o *Order) sum(eventType string) (total int64) {
	for _, e := range o.events(eventType) {
		total += e.amount
	}
	return total
}

// shipped returns the value of the goods that have left the warehouse.
func (o *Order) shipped() int64 { return o.sum(shipped) }

// terms is what the shop and the customer have agreed on.
type terms struct {
	total   int64
	country string
	// paymentID and labelID are those that an edit would replace.
	paymentID, labelID string
	// isSettled is false while an edit has no outcome, or awaits a review.
	isSettled bool
}

// terms returns those of the current attempt. An edit that is undone stops counting, unless the order has shipped with it.
func (o *Order) terms() terms {
	t := terms{isSettled: true}
	t.apply(o.placement())
	for _, e := range o.currentEvents(labelRequested) {
		t.apply(e)
	}
	for _, e := range o.currentEvents(edited) {
		if e.outcome.appliesEdit() {
			t.apply(e)
		} else if !e.outcome.isUndone() {
			t.isSettled = false
		}
	}
	if shipments := o.events(shipped); len(shipments) > 0 {
		t.total = shipments[0].Payload["total"].(int64)
		t.country = shipments[0].country
	}
	return t
}

func (t *terms) apply(e *Event) {
	if e.amount > 0 {
		t.total = e.amount
		t.paymentID = e.outcome.Results["authorize"].Response.ID
	}
	if e.country != "" {
		t.country = e.country
		t.labelID = e.outcome.Results["label"].Response.ID
	}
}

// isCanceled reports whether the shop has canceled the current attempt, and has not been told that it was too late.
func (o *Order) isCanceled() bool {
	return len(o.currentEvents(canceled)) > 0 && !o.placement().outcome.Kept
}

// isConfirmed reports whether the order is ready to ship.
func (o *Order) isConfirmed() bool {
	requests := o.currentEvents(labelRequested)
	hasLabel := len(requests) == 0 || requests[len(requests)-1].outcome.isCompleted()
	return o.placement().outcome.isCompleted() && hasLabel && !o.isCanceled() && o.terms().isSettled
}
