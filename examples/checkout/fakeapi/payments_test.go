package fakeapi

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The ledger is evidence only if the API refuses what a real one would.
func TestPayments_EnforceTheirRules(t *testing.T) {
	t.Parallel()
	const create = `{"reference": "order-1", "amount": 1000, "card": "tok_valid"}`
	s := New(Config{})
	t.Cleanup(s.Close)
	for _, call := range []struct {
		key, path, body string
		status          int
	}{
		{"a", "", create, 200},
		{"a", "", create, 200},
		{"a", "/pay_1/capture", "", 409},
		{"", "/pay_1/capture", "", 400},
		{"b", "/pay_1/refunds", `{}`, 422},
		{"c", "/pay_1/cancel", "", 200},
		{"d", "/pay_1/cancel", "", 200},
		{"e", "/pay_1/capture", "", 422},
		{"f", "", create, 200},
		{"g", "/pay_2/capture", "", 200},
		{"h", "/pay_2/cancel", "", 422},
		{"i", "/pay_2/refunds", `{"amount": 600}`, 200},
		{"j", "/pay_2/refunds", `{"amount": 600}`, 422},
		{"k", "/pay_2/refunds", `{}`, 200},
		{"l", "/pay_2/refunds", `{}`, 422},
	} {
		request := httptest.NewRequest(http.MethodPost, "/psp/payments"+call.path, strings.NewReader(call.body))
		request.Header.Set("Idempotency-Key", call.key)
		response := httptest.NewRecorder()
		s.ServeHTTP(response, request)
		require.Equal(t, call.status, response.Code, "%+v: %s", call, response.Body)
	}
	require.Equal(t, []string{
		"authorized 10.00", "refused: not_captured", "authorization voided", "refused: payment_canceled",
		"authorized 10.00", "captured 10.00", "refused: already_captured",
		"refunded 6.00", "refused: amount_too_large", "refunded 4.00", "refused: already_refunded",
	}, s.Ledger("order-1"))
}
