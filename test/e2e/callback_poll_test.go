package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/fakeapi"
	"github.com/ebbline/ebb/test/harness"
)

// polledVendor is a payment API whose webhooks contain only the payment's ID, also for a refund. The
// payment of order 1 is pay-1, and its refund is refund-1.
type polledVendor struct {
	*webhookVendor
	statuses sync.Map // by ID; "open" if absent
}

// startPolledVendor runs the file from the reference. Its backoff outlasts the test, so only a webhook
// can cause a poll.
func startPolledVendor(t *testing.T, pendingTimeout string) *polledVendor {
	t.Helper()
	v := &polledVendor{webhookVendor: &webhookVendor{}}
	v.api = startFakeAPI(t, v.respondTo)
	file := strings.Replace(callbackDocs(t, pollingSection, "yaml"), "24h", pendingTimeout, 1) + "timeout: 60s\n"
	dir := harness.WriteDestinations(t, map[string]string{"payments": file})
	v.stack = startStack(t, harness.Options{Destinations: dir, Env: []string{"PAYMENTS_URL=" + v.api.url}})
	return v
}

func (v *polledVendor) respondTo(r fakeapi.Request) fakeapi.Response {
	id := "pay-" + r.Aggregate
	if strings.Contains(r.Target, "/refunds") {
		id = "refund-" + r.Aggregate
	}
	status, decided := v.statuses.Load(id)
	if !decided || r.Method == http.MethodPost {
		status = "open"
	}
	return respondWith(http.StatusOK, fmt.Sprintf(`{"id":%q,"paymentId":"pay-%s","status":%q}`, id, r.Aggregate, status))
}

func (v *polledVendor) set(id, status string) { v.statuses.Store(id, status) }

// during calls cause, and then calls f while the response to the request that it causes is held. That
// response has the status from before f.
func (v *polledVendor) during(request string, cause, f func()) {
	v.t.Helper()
	gate := make(chan struct{})
	v.api.InjectOnce("", request, fakeapi.HoldResponse(gate))
	cause()
	v.until(func() (bool, string) { return len(v.api.Unapplied()) == 0, "no request " + request })
	f()
	close(gate)
}

func idOnly(id string) string { return fmt.Sprintf(`{"destination":"payments","id":%q}`, id) }

func (v *polledVendor) requireTooEarly(delivery string) {
	v.t.Helper()
	status, detail := v.post(delivery)
	require.Equal(v.t, http.StatusServiceUnavailable, status, detail)
}

func TestCallback_IDTriggersPoll(t *testing.T) {
	t.Parallel()
	v := startPolledVendor(t, "24h")
	webhook := idOnly("pay-1")

	// The webhook overtakes the response.
	v.during("POST /payments", func() { v.create() }, func() { v.requireTooEarly(webhook) })
	v.awaitStep("1", "payments do", "RESOLVING")

	// The payment succeeds after a poll has read its status.
	poll := func() { require.Contains(t, v.shell(callbackDocs(t, pollingSection, "sh")), `"polling"`) }
	v.during("GET /payments/pay-1", poll, func() {
		v.set("pay-1", "paid")
		v.requireTooEarly(webhook)
	})
	v.deliver(webhook, "polling")
	v.await("1", "CONFIRMED")

	// The refund's webhook has the ID of the finished payment, and overtakes the refund's response.
	v.during("POST /payments/pay-1/refunds", func() { v.cancel("1") }, func() {
		v.set("refund-1", "paid")
		v.requireTooEarly(webhook)
	})
	v.deliver(`{"id":"pay-1"}`, "polling")
	v.await("1", "CANCELED")
	require.Equal(t, []string{
		"POST /payments", "GET /payments/pay-1", "GET /payments/pay-1", "POST /payments/pay-1/refunds", "GET /refunds/refund-1",
	}, v.api.targets("1", ""))

	declined := v.create()
	v.set("pay-2", "failed")
	v.awaitStep(declined, "payments do", "RESOLVING")
	status, detail := v.post(`{"destination":"payments","direction":"do","id":"pay-2","payload":{"status":"paid"}}`)
	require.Equal(t, http.StatusUnprocessableEntity, status)
	require.Contains(t, detail, "deliver only the id")
	v.deliver(idOnly("pay-2"), "polling")
	v.await(declined, "REJECTED")
}

func TestCallback_IDPollsParkedStep(t *testing.T) {
	t.Parallel()
	v := startPolledVendor(t, "1s")
	id := v.create()
	v.until(func() (bool, string) {
		parked := strings.Contains(v.saga(id).Attention, "still pending")
		if !parked {
			v.post(idOnly("pay-1")) // the first poll after the deadline parks the step
		}
		return parked, "the step is not parked"
	})

	v.set("pay-1", "paid")
	v.deliver(idOnly("pay-1"), "polling")
	v.await(id, "CONFIRMED")
	v.until(func() (bool, string) { return v.order(id).Attention == nil, "the order still requires attention" })
}

func TestStripeAuthorize_TellsItsOwnCancelFromAFailure(t *testing.T) {
	t.Parallel()
	p, webhooks := startReadyMade(t, "stripe-authorize")
	p.on("a", "POST /v1/payment_intents", respondWith(200, `{"id":"pi_1","status":"requires_capture"}`))
	p.on("a", "POST /v1/payment_intents/pi_1/cancel", respondWith(200, `{"id":"pi_1","status":"canceled"}`))
	id := p.event("a", "Placed", cardOrder)
	p.awaitSagaState(id, "COMPLETED")
	p.confirm("saga", "undo", id)
	p.awaitSagaState(id, "COMPENSATED")
	canceled := func(reason string) string {
		return `{"destination":"stripe-authorize","direction":"do","id":"pi_1",
			"payload":{"data":{"object":{"id":"pi_1","status":"canceled","cancellation_reason":` + reason + `}}}}`
	}
	webhooks.deliver(canceled("null"), "not_final")
	require.Equal(t, "COMPENSATED", p.sagaState(id))

	// A failure is a conflict even after the undo.
	webhooks.deliver(canceled(`"automatic"`), "conflict")
	p.awaitSagaState(id, "COMPENSATED", "recorded as succeeded, now reported as failed")
	out, _ := p.run("why", id)
	require.Contains(t, out, "recorded as authorized, now reported as failed")
}
