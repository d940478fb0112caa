package schemas

import (
	"math/big"
	"sync"
	"time"
)

// This file and avsc/Order*.avsc belong to the sample order service. Ebb reads these events like
// those of any source, with the schema that the registry returns.

// AggregateOrder is the aggregate type of the sample order service.
const AggregateOrder = "order"

// The event types of the sample order service.
const (
	EventOrderCreated       = "OrderCreated"
	EventOrderStatusUpdated = "OrderStatusUpdated"
	EventOrderCanceled      = "OrderCanceled"
)

// OrderEvents returns the contract of the sample order service.
func OrderEvents() *Contract { return orderEvents() }

var orderEvents = sync.OnceValue(func() *Contract { return MustContract(avscFiles, orderTopic) })

var orderTopic = Topic{AggregateOrder, []Event{OrderCreated{}, OrderStatusUpdated{}, OrderCanceled{}}}

// OrderCreated is published when an order is accepted and stored.
type OrderCreated struct {
	OrderID      int64             `avro:"orderId"`
	CustomerID   string            `avro:"customerId"`
	TotalAmount  *big.Rat          `avro:"totalAmount"`
	Currency     string            `avro:"currency"`     // ISO 4217 code
	ShippingType string            `avro:"shippingType"` // for example domestic
	CreatedAt    time.Time         `avro:"createdAt"`
	Lines        []OrderLine       `avro:"lines"`
	Metadata     map[string]string `avro:"metadata"`
}

// OrderLine is a line item of an order.
type OrderLine struct {
	SKU      string   `avro:"sku"`
	Name     string   `avro:"name"`
	Quantity int64    `avro:"quantity"`
	Price    *big.Rat `avro:"price"` // per unit
}

// EventType implements [Event].
func (OrderCreated) EventType() string { return EventOrderCreated }

// OrderStatusUpdated is published when an order's status changes.
type OrderStatusUpdated struct {
	OrderID   int64     `avro:"orderId"`
	OldStatus string    `avro:"oldStatus"`
	NewStatus string    `avro:"newStatus"`
	At        time.Time `avro:"at"`
}

// EventType implements [Event].
func (OrderStatusUpdated) EventType() string { return EventOrderStatusUpdated }

// OrderCanceled is published when a customer or an operator cancels an order.
type OrderCanceled struct {
	OrderID int64     `avro:"orderId"`
	Version int64     `avro:"version"` // order version; earlier events are compensated
	Reason  string    `avro:"reason,omitzero"`
	By      string    `avro:"by,omitzero"` // who canceled it, if known
	At      time.Time `avro:"at"`
}

// EventType implements [Event].
func (OrderCanceled) EventType() string { return EventOrderCanceled }
