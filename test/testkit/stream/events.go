package stream

import (
	"embed"
	"math/big"
	"sync"
	"time"

	"github.com/ebbline/ebb/schemas"
)

//go:embed avsc/*.avsc
var avscFiles embed.FS

// orderEvents returns the Avro events of testkit.OrderSource.
var orderEvents = sync.OnceValue(func() *schemas.Contract {
	events := []schemas.Event{OrderCreated{}, OrderStatusUpdated{}, OrderCanceled{}}
	return schemas.MustContract(avscFiles, schemas.Topic{AggregateType: "order", Events: events})
})

// OrderCreated is the create event of testkit.OrderSource.
type OrderCreated struct {
	OrderID     int64
	CustomerID  string
	TotalAmount *big.Rat
	Currency    string
}

// EventType implements [schemas.Event].
func (OrderCreated) EventType() string { return "OrderCreated" }

// OrderStatusUpdated is a change event of testkit.OrderSource.
type OrderStatusUpdated struct {
	OrderID   int64
	OldStatus string
	NewStatus string
	At        time.Time
}

// EventType implements [schemas.Event].
func (OrderStatusUpdated) EventType() string { return "OrderStatusUpdated" }

// OrderCanceled is the cancel event of testkit.OrderSource.
type OrderCanceled struct {
	OrderID int64
	Reason  string
}

// EventType implements [schemas.Event].
func (OrderCanceled) EventType() string { return "OrderCanceled" }
