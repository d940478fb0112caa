// Package courier is a handler that calls an HTTP API without an SDK. It shows which error to return for
// each response, and how to join the order's trace. The documentation of package consumers explains both.
package courier

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/propagation"

	"github.com/ebbline/ebb/consumers"
)

// Parcel is the input.
type Parcel struct {
	Address string `json:"address"`
}

// Pickup is the output.
type Pickup struct {
	ID string `json:"id"`
}

// Handler books a pickup. The courier cannot cancel one, so the destination file needs "undo: none".
type Handler struct {
	// URL is the base URL of the courier's API.
	URL string
}

// client sends each request once, because a second response could hide that the first request took effect. By
// default, net/http follows redirects, and resends a request with an idempotency key if a reused connection breaks.
var client = &http.Client{
	Transport:     &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true},
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

// Do books the pickup.
func (h Handler) Do(ctx context.Context, call consumers.Call[Parcel]) (Pickup, error) {
	ctx = propagation.TraceContext{}.Extract(ctx, propagation.MapCarrier{"traceparent": call.Traceparent})
	ctx, span := otel.Tracer("courier").Start(ctx, "book pickup")
	defer span.End()

	req, err := h.newRequest(ctx, call)
	if err != nil {
		return Pickup{}, consumers.Misconfigured(err)
	}
	resp, err := client.Do(req)
	if err != nil {
		return Pickup{}, err // after a timeout, the pickup may be booked
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusCreated {
		return Pickup{}, errorOf(resp)
	}
	var booked Pickup
	err = json.NewDecoder(resp.Body).Decode(&booked)
	return booked, err
}

func (h Handler) newRequest(ctx context.Context, call consumers.Call[Parcel]) (*http.Request, error) {
	body, err := json.Marshal(call.Input)
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, h.URL+"/pickups", bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Idempotency-Key", call.IdempotencyKey)
	propagation.TraceContext{}.Inject(ctx, propagation.HeaderCarrier(req.Header))
	return req, nil
}

func errorOf(resp *http.Response) error {
	err := fmt.Errorf("status %d", resp.StatusCode)
	switch resp.StatusCode {
	case http.StatusUnprocessableEntity: // this API does not serve the address
		return consumers.Reject(err)
	case http.StatusTooManyRequests:
		seconds, _ := strconv.Atoi(resp.Header.Get("Retry-After")) // without it, Ebb chooses the delay
		return consumers.RetryAfter(time.Duration(seconds)*time.Second, err)
	case http.StatusUnauthorized, http.StatusForbidden:
		return consumers.Misconfigured(err)
	}
	return err // after a 5xx, the pickup may be booked
}
