// Package inventory is the sample's Go handler. It reserves the stock of a new order, and releases
// it if the order is undone. It uses only Ebb's public API, so you can copy it to start your own.
//
// The destination file, inventory.yaml in the parent directory, says when Ebb calls the handler and
// with which input. The program in cmd/inventory serves it.
//
// This package is not a supported API, and can change in any release.
package inventory

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"

	"github.com/ebbline/ebb/consumers"
)

// Order is the handler's input. It has one field for each key under "input" in the destination file.
type Order struct {
	ID           int64       `json:"orderId"`
	CustomerID   string      `json:"customerId"`
	TotalAmount  json.Number `json:"totalAmount"` // never float64, which would round it
	Currency     string      `json:"currency"`
	ShippingType string      `json:"shippingType"`
}

// Reservation is the handler's output. Ebb stores it and passes it to Undo, possibly in a later
// release, so its JSON names must not change.
type Reservation struct {
	ID string `json:"reservationId"`
}

// Handler calls the inventory API. It is safe for concurrent use.
//
// Each method names the responses whose meaning is certain. For any other, it returns a plain
// error, which tells Ebb that the call may have taken effect.
type Handler struct {
	api *client
}

// NewHandler returns a handler for the API at baseURL, such as "https://inventory.example.com".
func NewHandler(baseURL string) *Handler {
	return &Handler{api: newClient(baseURL)}
}

// Do reserves the order's stock. If there is none, it rejects the order, and Ebb undoes the other steps.
func (h *Handler) Do(ctx context.Context, call consumers.Call[Order]) (Reservation, error) {
	resp, err := h.api.send(ctx, call, http.MethodPost, "/api/inventory/reserve", call.Input)
	if err != nil {
		return Reservation{}, err
	}
	switch {
	case resp.hasStatus("reserved") && resp.ReservationID != "":
		return Reservation{ID: resp.ReservationID}, nil
	case resp.hasError(http.StatusUnprocessableEntity, "out_of_stock"):
		return Reservation{}, consumers.Reject(resp.asError())
	default:
		return Reservation{}, resp.asError()
	}
}

// Undo releases a reservation that Do has made.
func (h *Handler) Undo(ctx context.Context, call consumers.Call[Order], reservation Reservation) error {
	path := "/api/inventory/" + url.PathEscape(reservation.ID) + "/release"
	resp, err := h.api.send(ctx, call, http.MethodDelete, path, nil)
	if err != nil {
		return err
	}
	if !resp.hasStatus("undone") {
		return resp.asError()
	}
	return nil
}

// Find looks up the result of a Do that is in doubt, for example because its response was lost.
func (h *Handler) Find(ctx context.Context, call consumers.Call[Order]) (Reservation, error) {
	path := "/api/inventory/by-key/" + url.PathEscape(call.IdempotencyKey)
	resp, err := h.api.send(ctx, call, http.MethodGet, path, nil)
	if err != nil {
		return Reservation{}, err
	}
	switch {
	case resp.hasStatus("done") && resp.ReservationID != "":
		return Reservation{ID: resp.ReservationID}, nil
	case resp.hasStatus("rejected"):
		return Reservation{}, consumers.Reject(resp.asError())
	case resp.hasError(http.StatusNotFound, "not_found"): // a 404 alone could come from a wrong URL
		return Reservation{}, consumers.ErrNotFound
	default:
		return Reservation{}, resp.asError()
	}
}
