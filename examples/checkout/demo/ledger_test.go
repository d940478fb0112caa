package main

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"example.com/invoicing/checkout/fakeapi"
)

// Parts of a ledger that many tests expect.
const (
	confirmed  = "stock reserved, authorized 54.50, label bought"
	captured   = confirmed + ", captured 54.50"
	undone     = confirmed + ", label voided, authorization voided, stock released"
	challenged = "stock reserved, 3-D Secure started"
)

// failures are the stories that the demo does not show.
var failures = []story{
	{"undeliverable", "", []step{
		{"place", place(fakeapi.CardValid, fakeapi.UnservedCountry), "rejected"},
	}},
	{"canceled-while-pending", "", []step{
		{"place", place(fakeapi.Card3DSecure, "DE"), "awaiting_payment"},
		{"cancel", cancel, "canceled"},
	}},
	{"another-card-while-pending", "", []step{
		{"place", place(fakeapi.Card3DSecure, "DE"), "awaiting_payment"},
		{"try another card", tryCard(fakeapi.CardValid), "confirmed"},
		{"repeat the first cancel, and ship", inOrder(repeat("order.canceled"), ship), "paid"},
	}},
	{"canceled-while-unpaid", "", []step{
		{"place", place(fakeapi.CardExpiring, "DE"), "confirmed"},
		{"ship", ship, "unpaid"},
		{"cancel", cancel, "unpaid, cancel refused"},
	}},
	{"canceled-while-capturing", "", []step{
		{"place", place(fakeapi.CardValid, "DE"), "confirmed"},
		{"ship twice and cancel", inOrder(ship, repeat("order.shipped"), cancel), "paid, cancel refused"},
		{"return the mug", returnItem("mug"), "paid, cancel refused, mug refund done"},
	}},
	{"compensated-after-return", "", []step{
		{"place", place(fakeapi.CardValid, "DE"), "confirmed"},
		{"ship", ship, "paid"},
		{"return the mug", returnItem("mug"), "paid, mug refund done"},
		{"compensate", compensate, "canceled, mug refund done"},
	}},
}

// compensate cancels an order as an operator, and confirms that despite the capture.
func compensate(ctx context.Context, s *stack, orderID string) error {
	_, err := s.ebb.run(ctx, "saga", "cancel", orderID, "--reason", "the parcel was lost", "--yes", "--wait")
	if err == nil {
		return errors.New("the cancel did not ask for a decision")
	}
	if !strings.Contains(err.Error(), "1 left to you") {
		return err
	}
	_, err = s.ebb.run(ctx, "saga", "undo", orderID, "--reason", "the parcel was lost", "--yes")
	return err
}

// TestCheckout_Ledger plays the demo's orders, and some that fail. Where `ebb test --what-if` has the same story, its
// list must agree with the ledger.
func TestCheckout_Ledger(t *testing.T) {
	t.Parallel()
	in := startInstallation(t, stackConfig{})

	// The failures run first, because the demo shortens the timeout.
	require.NoError(t, in.play(t.Context(), io.Discard, slices.Concat(failures, stories)))

	const aborted = challenged + ", payment aborted, stock released"
	for orderID, want := range map[string]string{
		"order-1":                    challenged + ", authorized 54.50, label bought, captured 54.50",
		"order-2":                    "stock reserved, refused: card_declined, stock released, " + captured,
		"order-3":                    undone,
		"order-4":                    captured,
		"order-5":                    captured + ", refunded 12.50",
		"order-6":                    confirmed + ", refused: payment_expired, card renewed, captured 54.50",
		"order-7":                    aborted,
		"undeliverable":              "stock reserved, authorized 54.50, refused: country_not_served, authorization voided, stock released",
		"canceled-while-pending":     aborted,
		"another-card-while-pending": aborted + ", " + captured,
		"canceled-while-unpaid":      confirmed + ", refused: payment_expired",
		"canceled-while-capturing":   captured + ", refunded 12.50",
		"compensated-after-return":   captured + ", refunded 12.50, refunded 42.00, label voided, refused: already_refunded, stock released",
	} {
		assert.Equal(t, want, in.ledger(orderID), orderID)
	}
	requireFlowsAgree(t, in)

	ctx := t.Context()
	s := in.stack
	assert.ErrorContains(t, returnItem("mug")(ctx, s, "order-5"), "status 409", "a second return")
	assert.ErrorContains(t, ship(ctx, s, "order-7"), "status 409", "shipping an expired order")
	assert.ErrorContains(t, tryCard(fakeapi.CardValid)(ctx, s, "order-1"), "status 409", "another card for a paid order")
	assert.ErrorContains(t, tryCard(fakeapi.CardValid)(ctx, s, "order-3"), "status 409", "another card for a canceled order")
	assert.ErrorContains(t, post(ctx, s.shop.URL+"/outcomes", map[string]any{"aggregateId": "order-1"}), "status 401", "an unsigned outcome")
}
