package inventory_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/consumers"
	"github.com/ebbline/ebb/consumers/consumertest"
	"github.com/ebbline/ebb/consumers/inventory"
	"github.com/ebbline/ebb/internal/embedded/simulator"
)

var order = inventory.Order{ID: 9007199254740993, CustomerID: "c-1", TotalAmount: "99.90", Currency: "EUR", ShippingType: "domestic"}

// startAPI starts the simulated inventory API. Your tests would use a fake of your own.
func startAPI(t *testing.T) (api *simulator.Simulator, url string) {
	api, err := simulator.Open(simulator.Config{LedgerPath: filepath.Join(t.TempDir(), "ledger"), Settings: simulator.Quiet(), NoSync: true})
	require.NoError(t, err)
	t.Cleanup(func() { _ = api.Close() })
	server := httptest.NewServer(api.Handler())
	t.Cleanup(server.Close)
	return api, server.URL
}

// The destination file claims that Do and Undo can be repeated, and that Find knows the result of Do.
func TestHandler_KeepsContract(t *testing.T) {
	api, url := startAPI(t)
	err := consumertest.CheckContract(t.Context(), consumertest.Contract{
		File:     "../inventory.yaml",
		Register: func(c *consumers.Client) { consumers.Add(c, "inventory", inventory.NewHandler(url)) },
		Input:    order,
		Effects:  func() (int, error) { return len(api.Effects(simulator.Filter{})), nil },
	})
	require.NoError(t, err)
}

// newStubbedHandler returns a handler whose API always gives the same response.
func newStubbedHandler(t *testing.T, status int, body string) *inventory.Handler {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", "4")
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	}))
	t.Cleanup(server.Close)
	return inventory.NewHandler(server.URL)
}

var call = consumers.Call[inventory.Order]{IdempotencyKey: "key-1", Input: order}

func apiError(status int, code string) error {
	return consumers.WithCode(code, fmt.Errorf("HTTP %d: %s", status, code))
}

func TestDo_ClassifiesOnlyCertainFailures(t *testing.T) {
	for _, test := range []struct {
		status int
		body   string
		want   error
	}{
		{422, `{"code":"out_of_stock"}`, consumers.Reject(apiError(422, "out_of_stock"))},
		{503, `{"code":"unavailable"}`, consumers.RetryAfter(4*time.Second, apiError(503, "unavailable"))},
		{401, `{"code":"expired_token"}`, consumers.Misconfigured(apiError(401, "expired_token"))},
		// After these, the stock may be reserved.
		{422, `{"code":"idempotency_key_reused"}`, apiError(422, "idempotency_key_reused")},
		{409, `{"code":"in_progress"}`, apiError(409, "in_progress")},
		{503, `<h1>Upstream timed out</h1>`, errors.New("HTTP 503: unrecognized response")},
		{200, `{"status":"reserved"}`, errors.New("HTTP 200: reserved")}, // without an ID to release
	} {
		_, err := newStubbedHandler(t, test.status, test.body).Do(t.Context(), call)
		require.Equal(t, test.want, err)
	}
}

func TestDo_IsUnavailableOnlyWithoutConnection(t *testing.T) {
	dropConnection := func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }
	server := httptest.NewServer(http.HandlerFunc(dropConnection))
	handler := inventory.NewHandler(server.URL)
	_, lost := handler.Do(t.Context(), call)
	server.Close()
	_, refused := handler.Do(t.Context(), call)

	require.Error(t, lost)
	require.NotEqual(t, consumers.Unavailable(errors.Unwrap(lost)), lost)
	require.Equal(t, consumers.Unavailable(errors.Unwrap(refused)), refused)
}

func TestDo_DoesNotHideALostResponse(t *testing.T) {
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		n := requests.Add(1)
		if n == 2 {
			panic(http.ErrAbortHandler)
		}
		w.WriteHeader(http.StatusTooManyRequests)
	}))
	defer server.Close()
	handler := inventory.NewHandler(server.URL)
	_, throttled := handler.Do(t.Context(), call) // leaves a connection to reuse
	_, lost := handler.Do(t.Context(), call)

	require.NotEqual(t, throttled, lost)
	require.EqualValues(t, 2, requests.Load())
}

func TestFind_ReportsRejection(t *testing.T) {
	_, err := newStubbedHandler(t, 200, `{"status":"rejected","code":"out_of_stock"}`).Find(t.Context(), call)
	require.Equal(t, consumers.Reject(apiError(200, "out_of_stock")), err)
}

// A proxy's 404 does not prove that there is no reservation.
func TestHandler_DoesNotTrustBare404(t *testing.T) {
	handler := newStubbedHandler(t, 404, `<h1>Not Found</h1>`)
	inDoubt := errors.New("HTTP 404: unrecognized response")

	_, err := handler.Find(t.Context(), call)
	require.Equal(t, inDoubt, err)
	err = handler.Undo(t.Context(), call, inventory.Reservation{ID: "r-1"})
	require.Equal(t, inDoubt, err)
}
