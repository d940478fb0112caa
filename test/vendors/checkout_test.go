package vendors

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/producer/outbox"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// TestLocalstripe_Checkout runs orders of several events through the files that `ebb destination add` writes.
func TestLocalstripe_Checkout(t *testing.T) {
	files := addDestinations(t, "stripe-capture --on OrderShipped", "stripe-refund --on ItemReturned")
	files["stripe-authorize"] = replace(t, files["stripe-authorize"], "pending_timeout: 30m", "pending_timeout: 1s")
	s := startShop(t, files)
	s.mux.HandleFunc("POST /v1/refunds", func(w http.ResponseWriter, r *http.Request) { s.refundRemainder(t, w, r) })

	s.checkout(t, "shipped and partly returned", validCard, func(t *testing.T, c *checkout) {
		c.awaitSaga(t, c.placed, "COMPLETED")
		c.requireRecords(t, "requires_capture", cents{charged: 0, refunded: 0})
		c.awaitSaga(t, c.publish(t, "OrderShipped", `{}`), "COMPLETED")
		c.requireRecords(t, "succeeded", cents{charged: 9990, refunded: 0})

		c.publish(t, "ItemReturned", `{"refundAmount": 19.90}`)
		c.awaitSaga(t, c.publish(t, "ItemReturned", `{"refundAmount": 19.90}`), "COMPLETED")
		c.requireRecords(t, "succeeded", cents{charged: 9990, refunded: 3980})
	})
	s.checkout(t, "abandoned", secureCard, func(t *testing.T, c *checkout) {
		c.awaitSaga(t, c.placed, "COMPENSATED")
		c.requireRecords(t, "canceled", cents{charged: 0, refunded: 0})
		harness.RequireNoLeak(t, s.ebb, c.intent(t).ClientSecret)
	})
	s.checkout(t, "canceled before shipping", validCard, func(t *testing.T, c *checkout) {
		c.awaitSaga(t, c.placed, "COMPLETED")
		c.publish(t, "OrderCanceled", `{}`)
		c.awaitSaga(t, c.placed, "COMPENSATED")
		c.requireRecords(t, "canceled", cents{charged: 0, refunded: 0})
	})
	s.checkout(t, "canceled after shipping and a return", validCard, func(t *testing.T, c *checkout) {
		c.publish(t, "OrderShipped", `{}`)
		c.awaitSaga(t, c.publish(t, "ItemReturned", `{"refundAmount": 19.90}`), "COMPLETED")
		c.publish(t, "OrderCanceled", `{}`)
		c.awaitSaga(t, c.placed, "COMPLETED, needs attention")
		c.requireRecords(t, "succeeded", cents{charged: 9990, refunded: 1990})

		out, code := s.ebb.CLI("saga", "undo", c.placed, "--reason", "the parcel came back", "--yes")
		require.Zero(t, code, out)
		c.awaitSaga(t, c.placed, "COMPENSATED")
		c.requireRecords(t, "succeeded", cents{charged: 9990, refunded: 9990})
	})
	s.checkout(t, "shipped although declined", declinedCard, func(t *testing.T, c *checkout) {
		c.awaitSaga(t, c.placed, "COMPENSATED")
		c.awaitSaga(t, c.publish(t, "OrderShipped", `{}`), "RUNNING, needs attention")
		c.requireRecords(t, "requires_payment_method", cents{charged: 0, refunded: 0})
	})
}

// addDestinations runs `ebb destination add` with each list of arguments, and returns the files by destination.
func addDestinations(t *testing.T, arguments ...string) map[string]string {
	t.Helper()
	dir := t.TempDir()
	for _, args := range arguments {
		cmd := exec.CommandContext(t.Context(), harness.Build(t), strings.Fields("destination add --dir . "+args)...)
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	tests, err := filepath.Glob(filepath.Join(dir, "*.test.yaml"))
	require.NoError(t, err)
	files := map[string]string{}
	for _, path := range tests {
		name := strings.TrimSuffix(path, ".test.yaml")
		text, err := os.ReadFile(name + ".yaml")
		require.NoError(t, err)
		files[filepath.Base(name)] = string(text)
	}
	return files
}

// refundRemainder forwards a refund, and supplies Stripe's default amount: what remains of the payment.
// localstripe would refund the whole payment again.
func (s *shop) refundRemainder(t *testing.T, w http.ResponseWriter, r *http.Request) {
	if err := r.ParseForm(); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	form := r.PostForm
	if !form.Has("amount") {
		var paid intent
		s.call(t, http.MethodGet, "/v1/payment_intents/"+url.PathEscape(form.Get("payment_intent")), nil, &paid)
		form.Set("amount", strconv.FormatInt(paid.Charge.Amount-paid.Charge.Refunded, 10))
	}
	body := form.Encode()
	r.Body = io.NopCloser(strings.NewReader(body))
	r.ContentLength = int64(len(body))
	s.proxy.ServeHTTP(w, r)
}

// checkout is an order whose events the test writes to the sample's outbox, because the sample has
// no returns and refuses to cancel a shipped order.
type checkout struct {
	order
	placed  string // the ID of the create event
	version int64
}

// checkout places an order of 99.90 USD in a subtest.
func (s *shop) checkout(t *testing.T, name, card string, check func(*testing.T, *checkout)) {
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		method := s.saveCard(t, card)
		c := &checkout{order: order{shop: s, id: "order-" + method}}
		c.placed = c.publish(t, "OrderCreated", fmt.Sprintf(
			`{"orderId": %q, "customerId": "c", "totalAmount": 99.90, "currency": "USD", "metadata": {"stripePaymentMethod": %q}}`,
			c.id, method))
		check(t, c)
	})
}

// publish writes the order's next event and returns its ID.
func (c *checkout) publish(t *testing.T, eventType, payload string) string {
	t.Helper()
	ctx := testkit.Context(t)
	c.version++
	tx, err := c.shop.ebb.OrdersDB().Begin(ctx)
	require.NoError(t, err)
	defer func() { _ = tx.Rollback(ctx) }() // fails after the commit
	ids, err := outbox.Table{Schema: "orders", Name: "outbox"}.Write(ctx, tx, outbox.Event{
		AggregateType: "order", AggregateID: c.id, Type: eventType, Payload: []byte(payload), Version: c.version, SchemaVersion: 1,
	})
	require.NoError(t, err)
	require.NoError(t, tx.Commit(ctx))
	return ids[0].String()
}

// awaitSaga waits until an event's saga is in a state, such as "COMPLETED" or "RUNNING, needs attention".
func (c *checkout) awaitSaga(t *testing.T, id, want string) {
	t.Helper()
	testkit.Eventually(t, func() (bool, string) {
		var state, attention string
		row := c.shop.ebb.DB().QueryRow(testkit.Context(t), `SELECT state, attention FROM ebb.sagas WHERE id = $1::uuid`, id)
		if err := row.Scan(&state, &attention); err != nil {
			return false, err.Error()
		}
		if attention != "" {
			state += ", needs attention"
		}
		return state == want, fmt.Sprintf("saga %s is not %s: %s %s", id, want, state, attention)
	})
}
