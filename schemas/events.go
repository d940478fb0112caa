package schemas

import (
	"math/big"
	"time"

	"github.com/google/uuid"
)

// Event is an event of Ebb. Its fields are those of its schema; a nil slice and a text with omitzero that is empty are null.
type Event interface {
	// EventType returns the value of [HeaderEventType].
	EventType() string
}

// OrderCreated says that an order was accepted and stored.
type OrderCreated struct {
	OrderID      int64     `avro:"orderId"`
	CustomerID   string    `avro:"customerId"`
	TotalAmount  *big.Rat  `avro:"totalAmount"`
	Currency     string    `avro:"currency"`     // ISO 4217 code
	ShippingType string    `avro:"shippingType"` // for example domestic
	CreatedAt    time.Time `avro:"createdAt"`
}

// EventType implements [Event].
func (OrderCreated) EventType() string { return EventOrderCreated }

// OrderStatusUpdated says that the status of an order has changed.
type OrderStatusUpdated struct {
	OrderID   int64     `avro:"orderId"`
	OldStatus string    `avro:"oldStatus"`
	NewStatus string    `avro:"newStatus"`
	At        time.Time `avro:"at"`
}

// EventType implements [Event].
func (OrderStatusUpdated) EventType() string { return EventOrderStatusUpdated }

// OrderCancelled says that a customer or an operator has cancelled an order.
type OrderCancelled struct {
	OrderID int64     `avro:"orderId"`
	Version int64     `avro:"version"` // of the order; everything below it is undone
	Reason  string    `avro:"reason,omitzero"`
	By      string    `avro:"by,omitzero"` // who cancelled it, if known
	At      time.Time `avro:"at"`
}

// Why says who cancelled the order and why, as far as the event says so.
func (e OrderCancelled) Why() string {
	text := "cancelled"
	if e.By != "" {
		text += " by " + e.By
	}
	if e.Reason != "" {
		text += ": " + e.Reason
	}
	return text
}

// EventType implements [Event].
func (OrderCancelled) EventType() string { return EventOrderCancelled }

// CompensationRequested says that a destination has refused a call, so that the saga has to be undone.
type CompensationRequested struct {
	SagaID      uuid.UUID `avro:"sagaId"`
	AggregateID string    `avro:"aggregateId"`
	Destination string    `avro:"destination"`
	Class       string    `avro:"class"` // how the call ended, for example REFUSED
	Reason      string    `avro:"reason"`
	FailedAt    time.Time `avro:"failedAt"`
}

// EventType implements [Event].
func (CompensationRequested) EventType() string { return EventCompensationRequested }

// SagaEvent says that a saga has reached a state. Its five types have the same fields.
type SagaEvent struct {
	Type         string             `avro:"-"` // EventSagaCompleted and so on
	SagaID       uuid.UUID          `avro:"sagaId"`
	AggregateID  string             `avro:"aggregateId"`
	BegunBy      string             `avro:"eventType"` // type of the event that began the saga
	EventRole    string             `avro:"eventRole"` // of that type: create, change or cancel
	Revision     int64              `avro:"revision"`  // grows with every event of the saga
	Reason       string             `avro:"reason,omitzero"`
	Destinations []DestinationState `avro:"destinations"`
}

// EventType implements [Event].
func (e SagaEvent) EventType() string { return e.Type }

// DestinationState is the state of one destination's step.
type DestinationState struct {
	Name   string `avro:"name"`
	State  string `avro:"state"` // for example SUCCEEDED
	Reason string `avro:"reason,omitzero"`
}

// StepEvent says how a step has ended. Its three types have the same fields.
type StepEvent struct {
	Type           string    `avro:"-"` // EventStepSucceeded and so on
	SagaID         uuid.UUID `avro:"sagaId"`
	AggregateID    string    `avro:"aggregateId"`
	Destination    string    `avro:"destination"`
	Direction      string    `avro:"direction"` // do or undo
	Seq            int64     `avro:"seq"`       // position in the order of successes, 0 for none
	Attempt        int32     `avro:"attempt"`
	SpecHash       string    `avro:"specHash"` // of the destination's version
	Request        []byte    `avro:"request"`
	Response       []byte    `avro:"response"`
	ResponseStatus int32     `avro:"responseStatus"` // HTTP status, 0 for no response
	UndoRequest    []byte    `avro:"undoRequest"`    // always complete
	Reason         string    `avro:"reason,omitzero"`
	Generation     int64     `avro:"generation"` // increases when an operator resends or redoes the step
	Route          int32     `avro:"route"`      // index of the route in the destination file
	Redo           bool      `avro:"redo"`       // the step was undone in order to be redone
}

// EventType implements [Event].
func (e StepEvent) EventType() string { return e.Type }
