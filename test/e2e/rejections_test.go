package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/fakeapi"
)

// replayingBank is a payment API that answers a repeated idempotency key with its first response,
// even a rejection. It also holds stock.
type replayingBank struct {
	*stack
	api     *fakeAPI
	ledger  fakeapi.Ledger
	results fakeapi.Results

	declines          atomic.Bool // new payments and refunds are declined
	rejectsDuplicates atomic.Bool // a repeated payment is declined, although the first one stands
}

// startReplayingBank starts a pipeline in which pay follows hold. more is added to pay's file.
func startReplayingBank(t *testing.T, more string) *replayingBank {
	t.Helper()
	b := &replayingBank{}
	b.api = startFakeAPI(t, b.serve)
	b.stack = b.api.pipeline(t, map[string]string{"hold": holdFile, "pay": payFile(more + `idempotent: true
result: [ { succeeded: status == 200 }, { rejected: status == 402 } ]
undo:
  method: POST
  url: "/payments/{{ response.id }}/refunds"
  body: { reference: "{{ cut(key, 36).upperAscii() }}" }
  result: [ { succeeded: status == 200 }, { rejected: status == 402 } ]
`)})
	return b
}

func (b *replayingBank) serve(r fakeapi.Request) fakeapi.Response {
	declined := respondWith(http.StatusPaymentRequired, `{}`)
	if _, repeated := b.results.Lookup(r.Key); repeated && b.rejectsDuplicates.Load() && r.Target == "/payments" {
		return declined
	}
	return b.results.Once(r.Key, func() fakeapi.Response {
		switch {
		case r.Target == "/holds" || r.Target == "/releases":
			b.ledger.Add(r.Aggregate, r.Target)
		case b.declines.Load():
			return declined
		case r.Target == "/payments":
			b.ledger.Add(r.Aggregate, r.Target)
		case strings.Contains(r.Body, strings.ToUpper(r.Key)):
			b.ledger.Add(r.Aggregate, "/refunds")
		default: // the refund's reference is not its key
			return declined
		}
		return respondWith(http.StatusOK, `{"id":"p1"}`)
	})
}

// requireHolds checks the number of charges, and of stock holds, that remain for an aggregate.
func (b *replayingBank) requireHolds(aggregate string, want int) {
	b.t.Helper()
	require.Equal(b.t, want, b.ledger.Count(aggregate, "/payments")-b.ledger.Count(aggregate, "/refunds"), "charges of %s", aggregate)
	require.Equal(b.t, want, b.ledger.Count(aggregate, "/holds")-b.ledger.Count(aggregate, "/releases"), "stock of %s", aggregate)
}

func TestCompensationHold_SavesValidOrders(t *testing.T) {
	t.Parallel()
	b := startReplayingBank(t, "compensation_hold: { count: 1 }\n")
	b.declines.Store(true)
	b.awaitSagaState(b.event("first", "Placed", `{}`), "COMPENSATED")
	invalid := b.event("invalid", "Placed", `{}`)
	b.awaitSagaState(invalid, "RUNNING", "held by compensation_hold")
	valid := map[string]string{}
	for n := range 5 {
		aggregate := fmt.Sprint("valid-", n)
		valid[aggregate] = b.event(aggregate, "Placed", `{}`)
		b.awaitSagaState(valid[aggregate], "RUNNING", "held by compensation_hold")
	}
	status, _ := b.run("status")
	require.Contains(t, status, "ebb saga retry --destination pay --step HELD")
	require.Contains(t, status, "ebb saga undo-held --destination pay")

	b.confirm("saga", "undo", invalid)
	b.awaitSagaState(invalid, "COMPENSATED")
	b.requireHolds("invalid", 0)
	require.Equal(t, "pay", b.text("SELECT cause FROM ebb.sagas WHERE id = $1::uuid", invalid), "the saga reports the rejection")

	b.declines.Store(false)
	b.confirm("saga", "retry", "--destination", "pay", "--step", "HELD")
	for aggregate, id := range valid {
		b.awaitSagaState(id, "COMPLETED")
		b.requireHolds(aggregate, 1)
	}
	b.awaitText("false", "SELECT active::text FROM ebb.compensation_holds")
}

func TestRejection_DoesNotPreventRefund(t *testing.T) {
	t.Parallel()
	b := startReplayingBank(t, "")

	// The refund is declined twice. Each retry needs a new key, which is also part of the body.
	id := b.completeOrder("refund")
	b.declines.Store(true)
	b.confirm("saga", "undo", id)
	b.awaitSagaState(id, "COMPENSATING", "undo rejected")
	b.run("saga", "retry", id, "--yes", "--reason", "too early")
	b.until(func() (bool, string) { return len(b.api.Calls("refund", "pay")) == 3, "the refund was not retried" })
	b.awaitSagaState(id, "COMPENSATING", "undo rejected")
	b.declines.Store(false)
	b.confirm("saga", "retry", id)
	b.awaitSagaState(id, "COMPENSATED")
	b.requireHolds("refund", 0)

	// The resend of a payment is declined, which leaves the first payment to be refunded.
	id = b.completeOrder("resend")
	b.rejectsDuplicates.Store(true)
	b.run("replay", "pay", id, "--mode", "resend", "--yes", "--reason", "it may be lost")
	b.awaitSagaState(id, "COMPLETED", "pay do needs action: rejected")
	b.confirm("saga", "undo", id)
	b.awaitSagaState(id, "COMPENSATED")
	b.requireHolds("resend", 0)
}

func TestResolve_RejectsPendingStepAndAcceptsLateResults(t *testing.T) {
	t.Parallel()
	v := startWebhookVendor(t, "24h", "")
	close(v.respond)
	accept := func(order, direction string) string {
		return v.confirm("saga", "accept-conflict", v.sagaID(order), "payments", direction)
	}

	// An operator rejects a pending payment, which then succeeds after all and is refunded.
	order := v.create()
	payment := v.request(order, 0)
	v.awaitStep(order, "payments do", "RESOLVING")
	v.confirm("saga", "record", "rejected", v.sagaID(order), "payments")
	v.requireLedger(order, "REJECTED", vendorTotals{balance: 0, requests: 1})
	v.deliver(v.approve(payment), "conflict")
	require.Contains(t, accept(order, "do"), "refunds "+v.idOf(payment), "the preview shows the refund")
	refund := v.request(order, 1)
	require.Equal(t, "/payments/"+v.idOf(payment)+"/refunds", refund.Target)
	refunded := v.approve(refund)
	v.deliver(refunded, "applied")
	v.awaitSagaState(v.sagaID(order), "COMPENSATED")
	v.requireLedger(order, "REJECTED", vendorTotals{balance: 0, requests: 2})

	// The bank returns that refund. Its webhooks say nothing about the next one.
	v.ledger[order]++
	returned := v.decline(refund)
	v.deliver(returned, "conflict")
	accept(order, "undo")
	second := v.request(order, 2)
	require.NotEqual(t, refund.Key, second.Key)
	v.deliver(refunded, "duplicate")
	v.deliver(returned, "duplicate")
	require.Equal(t, "COMPENSATING", v.saga(order).State)

	// The second refund is reported as failed, and later as successful.
	v.deliver(v.decline(second), "applied")
	v.deliver(v.approve(second), "conflict")
	accept(order, "undo")
	v.awaitSagaState(v.sagaID(order), "COMPENSATED")
	v.requireLedger(order, "REJECTED", vendorTotals{balance: 0, requests: 3})

	// A payment fails after its order was confirmed, and is charged again.
	order = v.create()
	payment = v.request(order, 0)
	v.deliver(v.approve(payment), "applied")
	v.ledger[order]--
	v.deliver(v.decline(payment), "conflict")
	accept(order, "do")
	v.awaitAttention(order, "payments do needs action: rejected")
	v.confirm("saga", "retry", v.sagaID(order))
	payment = v.request(order, 1)
	require.Equal(t, "RUNNING", v.saga(order).State, "the order is unpaid")
	v.deliver(v.approve(payment), "applied")
	v.awaitSagaState(v.sagaID(order), "COMPLETED")
	v.requireLedger(order, "CONFIRMED", vendorTotals{balance: 1, requests: 2})

	// The second payment fails too, so the order is rejected without a refund.
	v.ledger[order]--
	v.deliver(v.decline(v.request(order, 1)), "conflict")
	accept(order, "do")
	v.confirm("saga", "undo", v.sagaID(order))
	v.awaitSagaState(v.sagaID(order), "COMPENSATED")
	v.requireLedger(order, "REJECTED", vendorTotals{balance: 0, requests: 2})

	// A failed refund is made by bank transfer, and then succeeds as well.
	order = v.create()
	v.deliver(v.approve(v.request(order, 0)), "applied")
	v.cancel(order)
	refund = v.request(order, 1)
	v.deliver(v.decline(refund), "applied")
	v.ledger[order]--
	v.confirm("saga", "record", "manual", v.sagaID(order), "payments", "undo", "--reference", "bank transfer 1")
	v.deliver(v.approve(refund), "conflict")
	v.awaitSagaState(v.sagaID(order), "COMPENSATED", contradiction)
	v.requireLedger(order, "CANCELED", vendorTotals{balance: -1, requests: 2})
}
