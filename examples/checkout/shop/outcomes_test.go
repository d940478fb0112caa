package shop

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"
)

func parseOutcome(t *testing.T, text string) outcome {
	t.Helper()
	var o outcome
	require.NoError(t, json.Unmarshal([]byte(text), &o))
	return o
}

const pendingPayment = `"results": {"authorize": {"state": "PENDING", "response": {"redirectUrl": "https://psp.example/3ds"}}}`

func TestApplyPlacement_IgnoresEarlierAttempts(t *testing.T) {
	t.Parallel()
	for _, text := range []string{
		`{"eventId": "1", "state": "RUNNING", ` + pendingPayment + `}`,
		`{"eventId": "1", "state": "COMPENSATING", "canceled": true, ` + pendingPayment + `}`,
		`{"eventId": "1", "state": "COMPENSATED", "canceled": true}`,
	} {
		order := Order{Status: Paid, placedEventID: "3"}
		require.NoError(t, order.applyPlacement(parseOutcome(t, text)))
		require.Equal(t, Order{Status: Paid, placedEventID: "3"}, order, text)
	}
}

func TestApplyPlacement_WithdrawsTheLinkWhenCompensationStarts(t *testing.T) {
	t.Parallel()
	for _, state := range []string{"FAILING", "COMPENSATING"} {
		order := Order{Status: Placed, placedEventID: "1"}
		require.NoError(t, order.applyPlacement(parseOutcome(t, `{"eventId": "1", "state": "RUNNING", `+pendingPayment+`}`)))
		require.Equal(t, "https://psp.example/3ds", order.RedirectURL)

		require.NoError(t, order.applyPlacement(parseOutcome(t, `{"eventId": "1", "state": "`+state+`", `+pendingPayment+`}`)))
		require.Equal(t, Closing, order.Status)
		require.Empty(t, order.RedirectURL)
	}
}

func TestApplyPlacement_OffersNoLinkAfterACancel(t *testing.T) {
	t.Parallel()
	order := Order{Status: Placed, Cancellation: Requested, placedEventID: "1"}
	require.NoError(t, order.applyPlacement(parseOutcome(t, `{"eventId": "1", "state": "RUNNING", `+pendingPayment+`}`)))
	require.Empty(t, order.RedirectURL)
}

func TestApplyPlacement_ConfirmsOnlyOnceGivenUpCallIsResolved(t *testing.T) {
	t.Parallel()
	for _, status := range []Status{Placed, AwaitingPayment, Confirmed} {
		order := Order{Status: status, placedEventID: "1"}
		require.NoError(t, order.applyPlacement(parseOutcome(t, `{"eventId": "1", "state": "PARTIALLY_COMPLETED", "givenUp": ["authorize"]}`)))
		require.Equal(t, Placed, order.Status)

		require.NoError(t, order.applyPlacement(parseOutcome(t, `{"eventId": "1", "state": "COMPLETED"}`)))
		require.Equal(t, Confirmed, order.Status)
	}
}

func TestApplyCapture_EndsWriteOffOnlyWithAPayment(t *testing.T) {
	t.Parallel()
	for capture, want := range map[string]Status{"SUCCEEDED": Paid, "SKIPPED": WrittenOff} {
		order := Order{Status: Unpaid}
		order.applyCapture(parseOutcome(t, `{"state": "PARTIALLY_COMPLETED", "givenUp": ["capture"]}`))
		require.Equal(t, WrittenOff, order.Status)

		order.applyCapture(parseOutcome(t, `{"state": "COMPLETED", "results": {"capture": {"state": "`+capture+`"}}}`))
		require.Equal(t, want, order.Status)
	}
}
