package httpapi

import (
	"net/http"
	"strconv"
	"time"

	"github.com/ebbline/ebb/internal/parse/jsondoc"
	"github.com/ebbline/ebb/producer/sample/order"
)

// orderView is the JSON representation of an order.
type orderView struct {
	ID           int64              `json:"id"`
	CustomerID   string             `json:"customerId"`
	TotalAmount  order.Amount       `json:"totalAmount"`
	Currency     string             `json:"currency"`
	ShippingType order.ShippingType `json:"shippingType"`
	Lines        []order.Line       `json:"lines,omitempty"`
	Metadata     map[string]string  `json:"metadata,omitempty"`
	Status       order.Status       `json:"status"`
	Attention    *string            `json:"attention"`
	Version      int64              `json:"version"`
	CreatedEvent string             `json:"createdEvent"`
	CreatedAt    time.Time          `json:"createdAt"`
	UpdatedAt    time.Time          `json:"updatedAt"`
}

type pageView struct {
	Orders     []orderView `json:"orders"`
	NextBefore *int64      `json:"nextBefore"` // null on the last page
	Next       *string     `json:"next"`       // path and query of the next page; null on the last page
}

func newOrderView(o order.Order) orderView {
	v := orderView{
		ID: o.ID, CustomerID: o.CustomerID, TotalAmount: o.Amount, Currency: o.Currency,
		ShippingType: o.ShippingType, Status: o.Status, Version: o.Version, CreatedEvent: o.CreatedEvent,
		CreatedAt: o.CreatedAt, UpdatedAt: o.UpdatedAt, Lines: o.Lines, Metadata: o.Metadata,
	}
	if o.Attention != "" {
		v.Attention = &o.Attention
	}
	return v
}

// newResponse returns the response to store with the idempotency key. Its body depends only on the
// order.
func newResponse(o order.Order, status int) order.Response {
	text, err := jsondoc.Marshal(newOrderView(o))
	if err != nil {
		// Unreachable: every field of an order is encodable, as verified by a test.
		panic("order API: " + err.Error())
	}
	return order.Response{Status: status, Body: append(text, '\n')}
}

func writeJSON(w http.ResponseWriter, status int, v any) error {
	text, err := jsondoc.Marshal(v)
	if err != nil {
		return err
	}
	write(w, status, "application/json", append(text, '\n'))
	return nil
}

func writeResult(w http.ResponseWriter, result order.Result) error {
	if result.Replayed {
		w.Header().Set("Idempotency-Replayed", "true")
	}
	write(w, result.Response.Status, "application/json", result.Response.Body)
	return nil
}

func write(w http.ResponseWriter, status int, contentType string, text []byte) {
	header := w.Header()
	header.Set("Content-Type", contentType)
	header.Set("Content-Length", strconv.Itoa(len(text)))
	header.Set("Cache-Control", "no-store")
	header.Set("X-Content-Type-Options", "nosniff")
	w.WriteHeader(status)
	_, _ = w.Write(text) // the client may have disconnected
}
