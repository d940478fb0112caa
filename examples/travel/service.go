package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// service is the agency's own HTTP API. It never calls a provider.
type service struct {
	db *pgxpool.Pool
	// console is the address of Ebb's console, such as http://127.0.0.1:8080.
	console string
	// consoleToken has the role callback. It is empty if the console requires no sign-in.
	consoleToken string
}

// trip is the body of a request for a trip, and the payload of trip.requested.
type trip struct {
	Flight string `json:"flight"`
	Hotel  string `json:"hotel"`
	Card   string `json:"card"`
	Cents  int64  `json:"cents"` // of a euro
	Email  string `json:"email"`
}

var errInvalid = errors.New("invalid request")

func (s service) addRoutes(mux *http.ServeMux) {
	mux.Handle("PUT /trips/{id}", route(s.requestTrip))
	mux.Handle("GET /trips/{id}", route(s.showTrip))
	mux.Handle("DELETE /trips/{id}", route(s.cancelTrip))
	mux.Handle("POST /outcomes", route(s.applyOutcome))
	mux.Handle("POST /webhooks/bank", route(s.forwardWebhook))
}

const insertEvent = "INSERT INTO trip_outbox (trip_id, type, version, payload) VALUES ($1, $2, $3, $4)"

func (s service) requestTrip(_ http.ResponseWriter, r *http.Request) error {
	ctx := r.Context()
	id := r.PathValue("id")
	var requested trip
	if err := decode(r, &requested); err != nil {
		return err
	}
	// A real service takes the price from its own catalog, and never from the customer's request.
	if requested.Cents <= 0 {
		return fmt.Errorf("%w: cents must be positive", errInvalid)
	}
	return pgx.BeginFunc(ctx, s.db, func(tx pgx.Tx) error {
		inserted, err := tx.Exec(ctx, "INSERT INTO trips (id, request) VALUES ($1, $2) ON CONFLICT DO NOTHING", id, requested)
		if err != nil {
			return err
		}
		if inserted.RowsAffected() == 0 {
			return checkRetry(ctx, tx, id, requested)
		}
		_, err = tx.Exec(ctx, insertEvent, id, "trip.requested", 1, requested)
		return err
	})
}

// checkRetry returns an error unless a request is the same as the one that created a trip.
func checkRetry(ctx context.Context, tx pgx.Tx, id string, requested trip) error {
	var stored trip
	err := tx.QueryRow(ctx, "SELECT request FROM trips WHERE id = $1", id).Scan(&stored)
	if err != nil {
		return err
	}
	if stored != requested {
		return fmt.Errorf("%w: trip %s exists with other details", errInvalid, id)
	}
	return nil
}

func (s service) cancelTrip(_ http.ResponseWriter, r *http.Request) error {
	ctx := r.Context()
	id := r.PathValue("id")
	return pgx.BeginFunc(ctx, s.db, func(tx pgx.Tx) error {
		var isCanceled bool
		err := tx.QueryRow(ctx, "SELECT canceled FROM trips WHERE id = $1 FOR UPDATE", id).Scan(&isCanceled)
		if err != nil {
			return err
		}
		if isCanceled {
			return nil // the request is a retry
		}
		_, err = tx.Exec(ctx, "UPDATE trips SET canceled = true WHERE id = $1", id)
		if err != nil {
			return err
		}
		_, err = tx.Exec(ctx, insertEvent, id, "trip.canceled", 2, "{}")
		return err
	})
}

func (s service) showTrip(w http.ResponseWriter, r *http.Request) error {
	var status string
	err := s.db.QueryRow(r.Context(), "SELECT status FROM trips WHERE id = $1", r.PathValue("id")).Scan(&status)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(w, status)
	return err
}

// outcome holds the fields of Ebb's webhook that the service uses.
type outcome struct {
	TripID         string `json:"aggregateId"`
	EventType      string `json:"eventType"`
	Revision       int64  `json:"revision"`
	State          string `json:"state"`
	RequiresAction bool   `json:"requiresAction"`
}

func (o outcome) tripStatus() string {
	switch {
	case o.RequiresAction:
		return "under review"
	case o.State == "RUNNING":
		return "booking"
	case o.State == "COMPLETED":
		return "booked"
	case o.State == "FAILING" || o.State == "COMPENSATING":
		return "closing"
	case o.State == "COMPENSATED":
		return "closed"
	}
	return "under review" // an operator has given up on a call or an undo
}

func (s service) applyOutcome(_ http.ResponseWriter, r *http.Request) error {
	var o outcome
	if err := decode(r, &o); err != nil {
		return err
	}
	if o.EventType != "trip.requested" {
		return nil
	}
	const update = "UPDATE trips SET status = $2, revision = $3 WHERE id = $1 AND revision < $3"
	_, err := s.db.Exec(r.Context(), update, o.TripID, o.tripStatus(), o.Revision)
	return err
}

func (s service) forwardWebhook(_ http.ResponseWriter, r *http.Request) error {
	var webhook struct {
		PaymentID string `json:"paymentId"`
	}
	if err := decode(r, &webhook); err != nil {
		return err
	}
	result := map[string]string{"destination": "payment", "id": webhook.PaymentID}
	return postJSON(r.Context(), s.console+"/api/results", s.consoleToken, result)
}

// postJSON returns an error unless the response has status 200. The bearer token may be empty.
func postJSON(ctx context.Context, url, token string, body any) error {
	encoded, err := json.Marshal(body)
	if err != nil {
		return err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(encoded))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/json")
	if token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("post to %s: %s", url, response.Status)
	}
	return nil
}

func decode(r *http.Request, body any) error {
	if err := json.NewDecoder(r.Body).Decode(body); err != nil {
		return fmt.Errorf("%w: %w", errInvalid, err)
	}
	return nil
}

// route is a handler that returns its error. The senders of webhooks retry after status 503.
type route func(http.ResponseWriter, *http.Request) error

func (serve route) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	err := serve(w, r)
	switch {
	case err == nil:
	case errors.Is(err, errInvalid):
		http.Error(w, err.Error(), http.StatusBadRequest)
	case errors.Is(err, pgx.ErrNoRows):
		http.NotFound(w, r)
	default:
		slog.ErrorContext(r.Context(), "request failed", "path", r.URL.Path, "error", err)
		http.Error(w, "try again later", http.StatusServiceUnavailable)
	}
}
