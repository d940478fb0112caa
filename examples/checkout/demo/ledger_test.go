package main

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"example.com/invoicing/checkout/fakeapi"
)

// failures are the stories that the demo does not show.
var failures = []story{
	{"declined", "", []step{
		{"place", place("tok_declined", "DE"), "rejected"},
	}},
	{"undeliverable", "", []step{
		{"place", place(fakeapi.CardValid, fakeapi.UnservedCountry), "rejected"},
	}},
	{"canceled-while-pending", "", []step{
		{"place", place(fakeapi.Card3DSecure, "DE"), "awaiting_payment"},
		{"cancel", cancel, "canceled"},
	}},
	{"capture-rejected", "", []step{
		{"place", place(fakeapi.CardExpiring, "DE"), "confirmed"},
		{"ship", ship, "unpaid"},
	}},
	{"canceled-while-capturing", "", []step{
		{"place", place(fakeapi.CardValid, "DE"), "confirmed"},
		{"ship and cancel", inOrder(ship, cancel), "paid, cancel refused"},
		{"return the mug", returnMug, "paid, cancel refused, mug refund done"},
	}},
	{"compensated-after-return", "", []step{
		{"place", place(fakeapi.CardValid, "DE"), "confirmed"},
		{"ship", ship, "paid"},
		{"return the mug", returnMug, "paid, mug refund done"},
		{"compensate", compensate, "canceled, mug refund done"},
	}},
}

func inOrder(actions ...action) action {
	return func(ctx context.Context, s *stack, orderID string) error {
		for _, do := range actions {
			if err := do(ctx, s, orderID); err != nil {
				return err
			}
		}
		return nil
	}
}

// compensate cancels an order as an operator, and confirms that despite the capture.
func compensate(ctx context.Context, s *stack, orderID string) error {
	err := s.ebb.run(ctx, "saga", "cancel", orderID, "--reason", "the parcel was lost", "--yes", "--wait")
	if err == nil {
		return errors.New("the cancel did not ask for a decision")
	}
	if !strings.Contains(err.Error(), "1 failed") {
		return err
	}
	return s.ebb.run(ctx, "saga", "resolve", orderID, "--compensate", "--reason", "the parcel was lost", "--yes")
}

func TestCheckout_Ledger(t *testing.T) {
	binary := ebbBinary(t)
	t.Parallel()
	s, err := startStack(t.Context(), binary, "..")
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, s.stop()) })

	// The failures run first, because the demo shortens the timeout.
	require.NoError(t, s.play(t.Context(), io.Discard, slices.Concat(failures, stories)))

	const confirmed = "stock reserved, authorized 54.50, label bought"
	const aborted = "stock reserved, 3-D Secure started, payment aborted, stock released"
	for orderID, want := range map[string]string{
		"order-1":                  "stock reserved, 3-D Secure started, authorized 54.50, label bought, captured 54.50",
		"order-2":                  aborted,
		"order-3":                  confirmed + ", label voided, authorization voided, stock released",
		"order-4":                  confirmed + ", captured 54.50",
		"order-5":                  confirmed + ", captured 54.50, refunded 12.50",
		"declined":                 "stock reserved, refused: card_declined, stock released",
		"undeliverable":            "stock reserved, authorized 54.50, refused: country_not_served, authorization voided, stock released",
		"canceled-while-pending":   aborted,
		"capture-rejected":         confirmed + ", refused: payment_expired",
		"canceled-while-capturing": confirmed + ", captured 54.50, refunded 12.50",
		"compensated-after-return": confirmed +
			", captured 54.50, refunded 12.50, refunded 42.00, label voided, refused: already_refunded, stock released",
	} {
		assert.Equal(t, want, strings.Join(s.apis.Ledger(orderID), ", "), orderID)
	}

	ctx := t.Context()
	assert.ErrorContains(t, returnMug(ctx, s, "order-5"), "409", "a second return")
	assert.ErrorContains(t, ship(ctx, s, "order-2"), "409", "shipping an expired order")
	assert.ErrorContains(t, cancel(ctx, s, "capture-rejected"), "409", "canceling an unpaid order")
	assert.ErrorContains(t, post(ctx, s.shop.URL+"/outcomes", map[string]any{"aggregateId": "order-1"}), "401", "an unsigned outcome")
}

// ebbBinary returns the path of the binary that `make examples` has built, or else builds it.
func ebbBinary(t *testing.T) string {
	t.Helper()
	if binary := os.Getenv("EBB_TEST_BINARY"); binary != "" {
		return binary
	}
	shell(t, "make build")
	return filepath.Join(root, "bin", "ebb")
}
