package inventory

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ebbline/ebb/consumers"
)

// URLVariable is the environment variable that holds the base URL of the inventory API.
const URLVariable = "INVENTORY_URL"

const maxResponseBytes = 1 << 20

// client sends requests to the inventory API. In your handler, a vendor's SDK may take its place.
type client struct {
	baseURL string
	http    *http.Client
}

// newClient returns a client without a timeout, because Ebb sets a deadline on each call's context.
func newClient(baseURL string) *client {
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.MaxIdleConnsPerHost = transport.MaxIdleConns // the default of 2 is too few for concurrent calls
	// The request may have taken effect before a redirect, whatever the next response says.
	refuseRedirect := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return &client{baseURL: strings.TrimSuffix(baseURL, "/"), http: &http.Client{Transport: transport, CheckRedirect: refuseRedirect}}
}

// send sends a request with body as JSON, unless body is nil. If the API has certainly not processed
// the request, the error tells Ebb so.
func (c *client) send(ctx context.Context, call consumers.Call[Order], method, path string, body any) (response, error) {
	// Once there is a connection, the request may arrive even if the call fails.
	var connected atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn: func(httptrace.GotConnInfo) { connected.Store(true) },
	})
	req, err := c.newRequest(ctx, call, method, path, body)
	if err != nil {
		return response{}, consumers.Misconfigured(err)
	}
	resp, err := c.http.Do(req)
	if err != nil {
		if connected.Load() {
			return response{}, err
		}
		return response{}, consumers.Unavailable(err)
	}
	defer resp.Body.Close()
	return readResponse(resp)
}

func (c *client) newRequest(ctx context.Context, call consumers.Call[Order], method, path string, body any) (*http.Request, error) {
	if c.baseURL == "" {
		return nil, errors.New(URLVariable + " is not set")
	}
	var encoded bytes.Buffer
	if body != nil {
		err := json.NewEncoder(&encoded).Encode(body)
		if err != nil {
			return nil, err
		}
	}
	req, err := http.NewRequestWithContext(ctx, method, c.baseURL+path, &encoded)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/json")
	// The key makes a repeated call safe. Its name is in lowercase, or net/http would resend the request after a
	// broken connection, and the second response would hide that the first request may have taken effect.
	req.Header["idempotency-key"] = []string{call.IdempotencyKey}
	req.Header.Set("X-Aggregate-Id", call.Event.AggregateID)
	if call.Traceparent != "" {
		req.Header.Set("Traceparent", call.Traceparent)
	}
	return req, nil
}

// response is a response of the inventory API. A success has a Status, and an error has a Code.
type response struct {
	Status        string `json:"status"`
	ReservationID string `json:"reservationId"`
	Code          string `json:"code"`

	httpStatus int
}

// readResponse decodes a response. It returns an error for those that mean the same for every request.
func readResponse(resp *http.Response) (response, error) {
	r := response{httpStatus: resp.StatusCode}
	// A body that is not the API's, such as a proxy's error page, leaves the fields empty.
	_ = json.NewDecoder(io.LimitReader(resp.Body, maxResponseBytes)).Decode(&r)
	switch {
	// This API documents that it has not processed a request that it answers with the code "unavailable". Any
	// other 5xx, including a 503 from a proxy, must stay in doubt.
	case r.httpStatus == http.StatusTooManyRequests, r.hasError(http.StatusServiceUnavailable, "unavailable"):
		seconds, _ := strconv.Atoi(resp.Header.Get("Retry-After")) // without it, Ebb chooses the delay
		return response{}, consumers.RetryAfter(time.Duration(seconds)*time.Second, r.asError())
	case r.httpStatus == http.StatusUnauthorized, r.httpStatus == http.StatusForbidden, r.hasError(http.StatusNotFound, "unknown_path"):
		return response{}, consumers.Misconfigured(r.asError())
	default:
		return r, nil
	}
}

func (r response) hasStatus(status string) bool {
	return r.httpStatus == http.StatusOK && r.Status == status
}

func (r response) hasError(httpStatus int, code string) bool {
	return r.httpStatus == httpStatus && r.Code == code
}

// asError describes the response to an operator, as in "HTTP 422: out_of_stock". Ebb groups the errors by the API's code.
func (r response) asError() error {
	err := fmt.Errorf("HTTP %d: %s", r.httpStatus, cmp.Or(r.Code, r.Status, "unrecognized response"))
	if r.Code == "" {
		return err
	}
	return consumers.WithCode(r.Code, err)
}
