package e2e

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/fakeapi"
)

func TestCallback_IDReportsFailedRefundDespiteOutageAndCrash(t *testing.T) {
	t.Parallel()
	v := startPolledVendor(t, "24h")
	webhook := idOnly("pay-1")
	v.set("pay-1", "paid")
	v.set("refund-1", "paid")
	id := v.create()
	v.awaitStep(id, "payments do", "RESOLVING")
	v.deliver(webhook, "polling")
	v.await(id, "CONFIRMED")
	v.cancel(id)
	v.awaitStep(id, "payments undo", "RESOLVING")
	v.deliver(webhook, "polling")
	v.await(id, "CANCELED")

	v.set("refund-1", "failed")
	v.api.Inject(id, "GET /refunds/refund-1", fakeapi.Respond(respondWith(http.StatusInternalServerError, `{}`)))
	v.deliver(webhook, "polling")
	v.awaitRows(1, "ebb.rechecks WHERE failures > 0 AND claim IS NULL")
	require.Empty(t, v.saga(id).Attention)
	v.kill()
	v.api.Heal(id)
	v.restart()
	v.text("WITH u AS (UPDATE ebb.rechecks SET due_at = now() WHERE claim IS NOT NULL) SELECT ''") // the crash may have left a long lease
	v.awaitAttention(id, "recorded as succeeded, now reported as failed")

	v.confirm("saga", "accept-conflict", v.sagaID(id), "payments", "undo")
	v.awaitStep(id, "payments undo", "RESOLVING")
}

func TestCallback_RefundWaitsUntilUncheckedWebhookIsDismissed(t *testing.T) {
	t.Parallel()
	v := startPolledVendor(t, "24h")
	webhook := idOnly("pay-1")
	v.set("pay-1", "paid")
	v.set("refund-1", "paid")
	id := v.create()
	v.awaitStep(id, "payments do", "RESOLVING")
	v.deliver(webhook, "polling")
	v.await(id, "CONFIRMED")

	v.set("pay-1", "under-review")
	v.deliver(webhook, "polling")
	v.text("WITH u AS (UPDATE ebb.rechecks SET reported_at = now() - interval '1 hour') SELECT ''")
	v.cancel(id)
	v.awaitAttention(id, "cannot check")
	v.awaitStep(id, "payments undo", "WAITING")

	v.exits(0, "destination", "dismiss-webhook", "payments", "pay-1", "--reason", "the payment has arrived")
	v.awaitStep(id, "payments undo", "RESOLVING")
}
