package shop

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"
)

// maxBody leaves room for the API responses that an outcome includes.
const maxBody = 8 << 20

var errSignature = errors.New("invalid signature")

// Ebb holds what the shop needs to exchange webhooks with Ebb.
type Ebb struct {
	// WebhookSecret is the whsec_ secret with which Ebb signs outcomes.
	WebhookSecret string
	// ConsoleURL is the address of Ebb's console, such as http://127.0.0.1:8080.
	ConsoleURL string
	// Token has the callback role for the destination authorize. It is empty if the console has no users.
	Token string
}

// Handler returns the shop's HTTP API. The routes under /orders have no authentication, so put your
// own in front of them.
func (s *Shop) Handler(ebb Ebb) (http.Handler, error) {
	webhook, err := standardwebhooks.NewWebhook(ebb.WebhookSecret)
	if err != nil {
		return nil, fmt.Errorf("webhook secret: %w", err)
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /orders/{id}", s.serveOrder)
	mux.Handle("POST /orders", command(s.placeOrder))
	mux.Handle("POST /orders/{id}/card", command(s.tryCard))
	mux.Handle("POST /orders/{id}/ship", command(func(r *http.Request) error {
		return s.Ship(r.Context(), r.PathValue("id"))
	}))
	mux.Handle("POST /orders/{id}/cancel", command(func(r *http.Request) error {
		return s.Cancel(r.Context(), r.PathValue("id"))
	}))
	mux.Handle("POST /orders/{id}/items/{sku}/return", command(func(r *http.Request) error {
		return s.Return(r.Context(), r.PathValue("id"), r.PathValue("sku"))
	}))
	mux.Handle("POST /outcomes", command(func(r *http.Request) error {
		return s.receiveOutcome(r, webhook)
	}))
	mux.Handle("POST /payment-webhooks", command(ebb.forwardPaymentWebhook))
	return http.MaxBytesHandler(mux, maxBody), nil
}

// serveOrder returns an order. A checkout page polls it, and follows redirectUrl once that is set.
func (s *Shop) serveOrder(w http.ResponseWriter, r *http.Request) {
	order, err := s.Get(r.Context(), r.PathValue("id"))
	if err != nil {
		writeError(w, r, err)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(order) // fails only if the client has gone
}

func (s *Shop) placeOrder(r *http.Request) error {
	var cart Cart
	if err := json.NewDecoder(r.Body).Decode(&cart); err != nil {
		return fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	return s.Place(r.Context(), cart)
}

func (s *Shop) tryCard(r *http.Request) error {
	var card struct {
		Token string `json:"cardToken"`
	}
	if err := json.NewDecoder(r.Body).Decode(&card); err != nil {
		return fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	return s.TryCard(r.Context(), r.PathValue("id"), card.Token)
}

func (s *Shop) receiveOutcome(r *http.Request, webhook *standardwebhooks.Webhook) error {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return err
	}
	if err := webhook.Verify(body, r.Header); err != nil {
		return fmt.Errorf("%w: %w", errSignature, err)
	}
	var o outcome
	if err := json.Unmarshal(body, &o); err != nil {
		return fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	return s.applyOutcome(r.Context(), o)
}

// command is a handler whose successful response has no body.
type command func(*http.Request) error

func (c command) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if err := c(r); err != nil {
		writeError(w, r, err)
		return
	}
	w.WriteHeader(http.StatusAccepted)
}

// writeError responds with err's status. Ebb resends an outcome after a 401, 404 or 500, and keeps
// it as a dead letter after a 400.
func writeError(w http.ResponseWriter, r *http.Request, err error) {
	switch {
	case errors.Is(err, ErrInvalid):
		http.Error(w, err.Error(), http.StatusBadRequest)
	case errors.Is(err, errSignature):
		http.Error(w, err.Error(), http.StatusUnauthorized)
	case errors.Is(err, ErrNotFound):
		http.Error(w, err.Error(), http.StatusNotFound)
	case errors.Is(err, ErrConflict):
		http.Error(w, err.Error(), http.StatusConflict)
	case errors.Is(err, errTryLater):
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	default:
		slog.ErrorContext(r.Context(), "request failed", "path", r.URL.Path, "error", err)
		http.Error(w, "internal error", http.StatusInternalServerError)
	}
}
