package main

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"example.com/invoicing/checkout/fakeapi"
	"example.com/invoicing/checkout/shop"
)

// TestEndings checks the ways in which an order could end wrong although each call is right. After each
// case, the ledger is right or `ebb status` reports an error.
//
// The cases share an installation and run one at a time, because `ebb status` reports on all orders.
func TestEndings(t *testing.T) {
	t.Parallel()
	// Polls are far apart, so only a webhook can end a pending payment in time.
	rarePolls := edit{"consumers/authorize.yaml", "retry: { base: 500ms, max: 10s }", "retry: { base: 1h, max: 1h }"}
	edits := append(variantFiles(t, "open-orders"), undoLater, rarePolls)
	in := startInstallation(t, stackConfig{cannotAbort: true}, edits...)
	in.awaitIngestion(t)

	for _, c := range []struct {
		name string
		run  func(t *testing.T, in *installation, orderID string)
	}{
		{"expired-authorization-retried", expiredAuthorization.testRetry},
		{"expired-authorization-settled", expiredAuthorization.testSettlement},
		{"expired-authorization-given-up", expiredAuthorization.testGivingUp},
		{"refused-refund-retried", refusedRefund.testRetry},
		{"refused-refund-settled", refusedRefund.testSettlement},
		{"refused-refund-given-up", refusedRefund.testGivingUp},
		{"return-written-twice", testReturnWrittenTwice},
		{"create-repeated-after-cancel", testCreateRepeatedAfterCancel},
		{"free-order-canceled-after-shipping", testFreeOrderCanceledAfterShipping},
		{"second-card-after-abandoning", testSecondCardAfterAbandoning},
		{"second-card-while-pending", testSecondCardWhilePending},
		{"first-card-canceled-late", testFirstCardCanceledLate},
		{"shipped-before-payment-fails", testShippedBeforePaymentFails},
		{"shipped-after-cancel", testShippedAfterCancel},
		{"return-after-write-off", testReturnAfterWriteOff},
		{"order-from-before-ebb", testOrderFromBeforeEbb},
		{"cancel-after-retention", testCancelAfterRetention},
	} {
		passed := t.Run(c.name, func(t *testing.T) {
			c.run(t, in, c.name)
			in.awaitStatus(t)
			require.Empty(t, in.sagas(t, "--status", "needs-action"))
		})
		if !passed {
			return // its problem would fail the other cases
		}
	}
}

// A debt is a capture or refund that the provider refuses.
type debt struct {
	destination string
	steps       []step // end with the refusal
	ledger      string // after the steps
	refusal     string // the ledger entry of a refused call
	payment     string // the ledger entry of a successful call
	// The order in the shop, once the debt is settled or given up.
	settled, givenUp string
}

var expiredAuthorization = debt{
	destination: "capture",
	steps: []step{
		{"place", place(fakeapi.CardExpiring, "DE"), "confirmed"},
		{"ship", ship, "unpaid"},
	},
	ledger:  confirmed + ", refused: payment_expired",
	refusal: "refused: payment_expired",
	payment: "captured 54.50",
	settled: "paid",
	givenUp: "written_off",
}

var refusedRefund = debt{
	destination: "refund",
	steps: []step{
		{"place", place(fakeapi.CardClosing, "DE"), "confirmed"},
		{"ship", ship, "paid"},
		{"return the mug", returnItem("mug"), "paid, mug refund blocked"},
	},
	ledger:  captured + ", refused: card_closed",
	refusal: "refused: card_closed",
	payment: "refunded 12.50",
	settled: "paid, mug refund done",
	givenUp: "paid, mug refund refused",
}

// incur takes an order to the refusal, and checks that it needs action.
func (d debt) incur(t *testing.T, in *installation, orderID string) {
	t.Helper()
	in.playSteps(t, orderID, d.steps...)
	require.Equal(t, d.ledger, in.ledger(orderID))
	in.awaitStatus(t, "saga.parked")
	require.Equal(t, []string{orderID}, orderIDs(in.sagas(t, "--status", "needs-action")))
}

func (d debt) testRetry(t *testing.T, in *installation, orderID string) {
	d.incur(t, in, orderID)

	// A retry reaches the provider, and another refusal does not end the debt.
	require.NoError(t, retry(t.Context(), in.stack, orderID))
	refusedTwice := d.ledger + ", " + d.refusal
	in.awaitLedger(t, orderID, refusedTwice)
	in.awaitStatus(t, "saga.parked")

	in.playSteps(t, orderID, step{"renew and retry", inOrder(renewCard, retry), d.settled})
	require.Equal(t, refusedTwice+", card renewed, "+d.payment, in.ledger(orderID))
}

func (d debt) testSettlement(t *testing.T, in *installation, orderID string) {
	d.incur(t, in, orderID)
	settle := resolve("record", "manual", orderID, d.destination, "--reference", "bank transfer 4711", "--without-response")
	in.playSteps(t, orderID, step{"settle", settle, d.settled})
	require.Equal(t, d.ledger, in.ledger(orderID))
}

func (d debt) testGivingUp(t *testing.T, in *installation, orderID string) {
	d.incur(t, in, orderID)
	parked := in.sagas(t, orderID, "--step", "PARKED")
	require.Len(t, parked, 1)
	require.ErrorContains(t, resolve("undo", parked[0].ID)(t.Context(), in.stack, orderID), "still owed")
	in.playSteps(t, orderID, step{"give up", resolve("skip", orderID, d.destination), d.givenUp})
	require.Contains(t, orderIDs(in.sagas(t, "--status", "partly-completed")), orderID)

	// The parcel has left, so neither giving up nor a later cancel undoes the order.
	require.NoError(t, cancel(t.Context(), in.stack, orderID))
	eventually(t, func() error {
		order, err := in.order(t.Context(), orderID)
		require.NoError(t, err)
		if order.Cancellation != shop.Refused {
			return fmt.Errorf("the cancellation is %s", order.Cancellation)
		}
		return nil
	})
	require.Equal(t, d.ledger, in.ledger(orderID))
}

// resolve returns an action that runs a subcommand of `ebb saga`.
func resolve(args ...string) action {
	return func(ctx context.Context, s *stack, _ string) error {
		_, err := s.ebb.run(ctx, slices.Concat([]string{"saga"}, args, []string{"--reason", "agreed by phone", "--yes"})...)
		return err
	}
}

func testReturnWrittenTwice(t *testing.T, in *installation, orderID string) {
	in.playSteps(t, orderID,
		step{"place", place(fakeapi.CardValid, "DE"), "confirmed"},
		step{"ship", ship, "paid"},
		step{"return the mug twice", inOrder(returnItem("mug"), repeat("item.returned")), "paid, mug refund done"},
	)
	require.Empty(t, in.awaitIdle(t))
	require.Equal(t, captured+", refunded 12.50", in.ledger(orderID))

	// Another return is not a repeat.
	in.playSteps(t, orderID, step{"return the kettle", returnItem("kettle"), "paid, kettle refund done, mug refund done"})
	require.Equal(t, captured+", refunded 12.50, refunded 42.00", in.ledger(orderID))
}

func testCreateRepeatedAfterCancel(t *testing.T, in *installation, orderID string) {
	in.playSteps(t, orderID,
		step{"place", place(fakeapi.CardValid, "DE"), "confirmed"},
		step{"cancel", cancel, "canceled"},
		step{"repeat order.placed", repeat("order.placed"), "canceled"},
	)
	require.Empty(t, in.awaitIdle(t))
	require.Equal(t, undone, in.ledger(orderID))
}

func testFreeOrderCanceledAfterShipping(t *testing.T, in *installation, orderID string) {
	in.playSteps(t, orderID,
		step{"place", placeItems(fakeapi.CardValid, "DE", "sticker"), "confirmed"},
		step{"ship", ship, "paid"},
		step{"cancel", cancel, "paid, cancel refused"},
	)
	require.Empty(t, in.awaitIdle(t))
	require.Equal(t, "stock reserved, label bought", in.ledger(orderID))
}

// awaitChallenge places an order that needs 3-D Secure, and returns its payment link.
func awaitChallenge(t *testing.T, in *installation, orderID string) (link string) {
	t.Helper()
	in.playSteps(t, orderID, step{"place", place(fakeapi.Card3DSecure, "DE"), "awaiting_payment"})
	order, err := in.order(t.Context(), orderID)
	require.NoError(t, err)
	return order.RedirectURL
}

func testSecondCardAfterAbandoning(t *testing.T, in *installation, orderID string) {
	firstLink := awaitChallenge(t, in, orderID)
	in.playSteps(t, orderID,
		step{"try another card", tryCard(fakeapi.CardValid), "confirmed"},
		step{"ship", ship, "paid"},
	)
	const paidWithSecondCard = challenged + ", stock released, " + captured
	require.Equal(t, paidWithSecondCard, in.ledger(orderID))
	in.awaitStatus(t)

	// The customer still has the first payment open in a browser tab.
	require.NoError(t, post(t.Context(), firstLink, nil))
	require.Empty(t, in.awaitIdle(t))
	require.Equal(t, paidWithSecondCard+", authorized 54.50, authorization voided", in.ledger(orderID))

	// The outcome of the first attempt precedes that of the return, and has not closed the order.
	in.playSteps(t, orderID, step{"return the mug", returnItem("mug"), "paid, mug refund done"})
}

func testSecondCardWhilePending(t *testing.T, in *installation, orderID string) {
	firstLink := awaitChallenge(t, in, orderID)
	// Unlike the shop, this service does not cancel the first attempt.
	in.writeEvent(t, orderID, "order.placed", fmt.Sprintf(`{
		"orderId": %q, "attemptId": "second", "customer": "customer-1", "country": "DE", "cardToken": %q,
		"skus": ["kettle", "mug"], "total": 5450, "currency": "EUR"
	}`, orderID, fakeapi.CardValid))
	in.awaitIngestion(t)
	require.Equal(t, challenged, in.ledger(orderID))

	require.NoError(t, post(t.Context(), firstLink+"/fail", nil))
	require.Empty(t, in.awaitIdle(t))
	require.Equal(t, challenged+", 3-D Secure failed, stock released, "+confirmed, in.ledger(orderID))
	attempts := in.sagas(t, orderID)
	require.Len(t, attempts, 2)
	require.Equal(t, "COMPLETED", attempts[0].State)
	require.Equal(t, "COMPENSATED", attempts[1].State)
}

// A job that expires unpaid attempts may cancel one after the customer has paid with another card.
func testFirstCardCanceledLate(t *testing.T, in *installation, orderID string) {
	in.playSteps(t, orderID,
		step{"place", place(cardDeclined, "DE"), "rejected"},
		step{"try another card", tryCard(fakeapi.CardValid), "confirmed"},
	)
	before := in.ledger(orderID)
	const firstAttemptSQL = `SELECT payload->>'attemptId' FROM shop.outbox WHERE order_id = $1 ORDER BY created_at LIMIT 1`
	var attemptID string
	require.NoError(t, in.db.QueryRow(t.Context(), firstAttemptSQL, orderID).Scan(&attemptID))

	in.writeEvent(t, orderID, "order.canceled", fmt.Sprintf(`{"orderId": %q, "attemptId": %q}`, orderID, attemptID))
	require.Empty(t, in.awaitIdle(t))
	require.Equal(t, before, in.ledger(orderID))
}

func testShippedBeforePaymentFails(t *testing.T, in *installation, orderID string) {
	link := awaitChallenge(t, in, orderID)
	// Unlike the shop, this service does not wait for the authorization.
	in.writeEvent(t, orderID, "order.shipped", fmt.Sprintf(`{"orderId": %q, "attemptId": "%[1]s/1", "total": 5450}`, orderID))
	in.awaitIngestion(t)
	require.NoError(t, post(t.Context(), link+"/fail", nil))
	in.awaitLedger(t, orderID, challenged+", 3-D Secure failed, stock released")
	in.awaitStatus(t, "saga.parked")
	require.Equal(t, []string{orderID}, orderIDs(in.sagas(t, "--status", "needs-action")))

	require.NoError(t, resolve("skip", orderID, "capture")(t.Context(), in.stack, orderID))
	require.Empty(t, in.awaitIdle(t))
	require.Contains(t, orderIDs(in.sagas(t, "--status", "partly-completed")), orderID)
}

func testShippedAfterCancel(t *testing.T, in *installation, orderID string) {
	in.playSteps(t, orderID,
		step{"place", place(fakeapi.CardValid, "DE"), "confirmed"},
		step{"cancel", cancel, "canceled"},
	)
	in.writeEvent(t, orderID, "order.shipped", fmt.Sprintf(`{"orderId": %q, "attemptId": "%[1]s/1", "total": 5450}`, orderID))
	require.Contains(t, in.awaitIdle(t), orderID)

	require.NoError(t, resolve("skip", orderID, "capture")(t.Context(), in.stack, orderID))
	require.Empty(t, in.awaitIdle(t))
	require.Equal(t, undone, in.ledger(orderID))
}

func testReturnAfterWriteOff(t *testing.T, in *installation, orderID string) {
	expiredAuthorization.incur(t, in, orderID)
	in.playSteps(t, orderID, step{"give up", resolve("skip", orderID, "capture"), "written_off"})

	// Unlike the shop, this service accepts a return for an unpaid order.
	in.writeEvent(t, orderID, "item.returned", fmt.Sprintf(`{"orderId": %q, "returnId": "r-1", "amount": 1250}`, orderID))
	require.Contains(t, in.awaitIdle(t), orderID)
	require.NoError(t, resolve("skip", orderID, "refund")(t.Context(), in.stack, orderID))

	settle := resolve("record", "manual", orderID, "capture", "--reference", "bank transfer 4711", "--without-response")
	in.playSteps(t, orderID, step{"pay after all", settle, "paid"})
	require.Equal(t, expiredAuthorization.ledger, in.ledger(orderID))
}

func testOrderFromBeforeEbb(t *testing.T, in *installation, orderID string) {
	paymentID := in.authorizeDirectly(t, orderID)
	const insert = `INSERT INTO shop.orders (id, customer, country, status) VALUES ($1, 'customer-1', 'DE', 'shipped')`
	_, err := in.db.Exec(t.Context(), insert, orderID)
	require.NoError(t, err)

	shipment := fmt.Sprintf(`{"orderId": %q, "attemptId": "old", "total": 5450, "paymentId": %q}`, orderID, paymentID)
	in.writeEvent(t, orderID, "order.shipped", shipment)
	require.Empty(t, in.awaitIdle(t))
	require.Equal(t, "authorized 54.50, captured 54.50", in.ledger(orderID))
}

func testCancelAfterRetention(t *testing.T, in *installation, orderID string) {
	in.playSteps(t, orderID, step{"place", place(fakeapi.CardValid, "DE"), "confirmed"})
	in.expire(t, orderID)
	require.NotContains(t, orderIDs(in.sagas(t)), orderID)

	require.NoError(t, cancel(t.Context(), in.stack, orderID))
	in.awaitStatus(t, "cancel.unmatched")
	require.Equal(t, confirmed, in.ledger(orderID))

	in.expire(t, orderID)
	require.NoError(t, in.checkStatus(t, "cancel.unmatched"))

	type deadLetter struct {
		ID int64 `json:"id"`
	}
	letters := decodeLines[deadLetter](t, in.mustRun(t, "dlq", "list", "--json"))
	require.Len(t, letters, 1)
	in.mustRun(t, "dlq", "dismiss", fmt.Sprint(letters[0].ID), "--reason", "voided in the provider's dashboard", "--yes")
}

// expire makes all that Ebb has stored about an order 100 days older, and applies the retention of 90.
func (in *installation) expire(t *testing.T, orderID string) {
	t.Helper()
	for _, update := range []string{
		`UPDATE ebb.sagas SET updated_at = updated_at - interval '100 days' WHERE aggregate_id = $1`,
		`UPDATE ebb.events SET created_at = created_at - interval '100 days' WHERE aggregate_id = $1`,
		`UPDATE ebb.cancels SET created_at = created_at - interval '100 days' WHERE aggregate_id = $1`,
		`UPDATE ebb.cancel_markers SET created_at = created_at - interval '100 days' WHERE aggregate_id = $1`,
		`UPDATE ebb.dead_letters SET created_at = created_at - interval '100 days' WHERE key = convert_to($1, 'UTF8')`,
	} {
		_, err := in.db.Exec(t.Context(), update, orderID)
		require.NoError(t, err)
	}
	in.mustRun(t, "admin", "retention")
}

// authorizeDirectly authorizes 54.50 without Ebb, and returns the payment's ID.
func (in *installation) authorizeDirectly(t *testing.T, orderID string) string {
	t.Helper()
	body := fmt.Sprintf(`{"reference": %q, "amount": 5450, "currency": "EUR", "card": %q}`, orderID, fakeapi.CardValid)
	request := httptest.NewRequest(http.MethodPost, "/psp/payments", strings.NewReader(body))
	request.Header.Set("Idempotency-Key", orderID)
	in.apis.ServeHTTP(httptest.NewRecorder(), request)
	payments := in.apis.Account(orderID).Payments
	require.Len(t, payments, 1)
	return payments[0].ID
}
