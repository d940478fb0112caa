package e2e

import (
	"encoding/base64"
	"fmt"
	"io/fs"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/catalog"
	"github.com/ebbline/ebb/test/fakeapi"
)

const contradiction = "a delivered result contradicts the recorded one"

// startReadyMade runs a ready-made destination against an API whose responses the test scripts.
func startReadyMade(t *testing.T, name string) (*scriptedAPI, *webhookVendor) {
	t.Helper()
	file, err := fs.ReadFile(catalog.Files, name+".yaml")
	require.NoError(t, err)
	text := strings.Replace(string(file), "on: OrderCreated", "on: Placed", 1) + "retry: { base: 20ms, max: 100ms }\n"
	text = withOnRejected(text)
	p := &scriptedAPI{fakeAPI: startFakeAPI(t, func(fakeapi.Request) fakeapi.Response { return respondWith(http.StatusNotFound, `{}`) })}
	p.stack = p.pipeline(t, map[string]string{name: text}, "STRIPE_URL="+p.url, "STRIPE_KEY=sk_test_key", "ADYEN_URL="+p.url,
		"ADYEN_API_KEY=adyen_test_key", "EBB_ENCRYPTION_KEY="+base64.StdEncoding.EncodeToString(make([]byte, 32)))
	return p, &webhookVendor{stack: p.stack}
}

const cardOrder = `{"orderId":1,"customerId":"c","totalAmount":99.90,"currency":"USD",
	"metadata":{"stripePaymentMethod":"pm_1","adyenPaymentMethod":"token-1"}}`

func TestStripe_WatchesRefunds(t *testing.T) {
	t.Parallel()
	p, webhooks := startReadyMade(t, "stripe")
	refund := func(order, status string) string {
		return fmt.Sprintf(`{"id":"re_%s","amount":9990,"status":%q}`, order, status)
	}
	setRefund := func(order, status string) {
		p.on(order, "GET /v1/refunds", respondWith(200, `{"data":[`+refund(order, status)+`]}`))
		p.on(order, "GET /v1/refunds/re_"+order, respondWith(200, refund(order, status)))
	}
	cancel := func(order string, response fakeapi.Response) string {
		p.on(order, "POST /v1/payment_intents", respondWith(200, `{"id":"pi_`+order+`","status":"succeeded"}`))
		p.on(order, "POST /v1/refunds", response)
		id := p.event(order, "Placed", cardOrder)
		p.awaitSagaState(id, "COMPLETED")
		p.confirm("saga", "undo", id)
		return id
	}
	alreadyRefunded := respondWith(400, `{"error":{"type":"invalid_request_error","code":"charge_already_refunded"}}`)

	setRefund("direct", "succeeded")
	setRefund("polled", "succeeded")
	setRefund("elsewhere", "pending")
	setRefund("bounced", "failed")
	ids := map[string]string{
		"direct":    cancel("direct", respondWith(200, refund("direct", "succeeded"))),
		"polled":    cancel("polled", respondWith(200, refund("polled", "pending"))),
		"elsewhere": cancel("elsewhere", alreadyRefunded),
	}
	p.awaitSagaState(cancel("bounced", alreadyRefunded), "COMPENSATING", "undo rejected")
	p.awaitRequests("elsewhere", "GET /v1/refunds?payment_intent=pi_elsewhere&limit=100", 2)
	require.Equal(t, "COMPENSATING", p.sagaState(ids["elsewhere"]), "the refund is still pending")
	setRefund("elsewhere", "succeeded")
	for _, id := range ids {
		p.awaitSagaState(id, "COMPENSATED")
	}

	for order, id := range ids {
		setRefund(order, "failed")
		event := `{"id":"evt_1","type":"refund.failed","data":{"object":` + refund(order, "failed") + `}}`
		webhooks.deliver(`{"destination":"stripe","direction":"undo","id":"re_`+order+`","payload":`+event+`}`, "conflict")
		p.awaitSagaState(id, "COMPENSATED", contradiction)
		require.Equal(t, "/v1/payment_intents /v1/refunds", p.changes(order))
	}
}

func TestAdyen_WatchesCapture(t *testing.T) {
	t.Parallel()
	p, webhooks := startReadyMade(t, "adyen")
	p.on("a", "POST /payments", respondWith(200, `{"pspReference":"P1","resultCode":"Authorised"}`)) //nolint:misspell // Adyen's spelling
	id := p.event("a", "Placed", cardOrder)
	p.awaitSagaState(id, "COMPLETED")
	webhooks.deliver(`{"destination":"adyen","direction":"do","id":"P1",
		"payload":{"eventCode":"CAPTURE_FAILED","success":"true","pspReference":"C1","originalReference":"P1"}}`, "conflict")
	p.awaitSagaState(id, "COMPLETED", contradiction)
	require.Equal(t, "/payments", p.changes("a"))

	// Adyen's own retry succeeds after the order was given up, so the payment is reversed.
	p.confirm("saga", "accept-conflict", id, "adyen")
	p.confirm("saga", "undo", id)
	p.awaitSagaState(id, "COMPENSATED")
	key := p.fakeAPI.Calls("a", "")[0].Key
	webhooks.deliver(`{"destination":"adyen","direction":"do","key":"`+key+`","payload":
		{"eventCode":"CAPTURE","success":"true","pspReference":"C1","originalReference":"P1","merchantReference":"`+key+`"}}`, "conflict")
	p.on("a", "POST /payments/P1/reversals", respondWith(201, `{"pspReference":"R1","status":"received"}`))
	p.confirm("saga", "accept-conflict", id, "adyen")
	p.awaitFirstRequest("a", "POST /payments/P1/reversals")
	webhooks.deliver(`{"destination":"adyen","direction":"undo","id":"R1",
		"payload":{"eventCode":"CANCEL_OR_REFUND","success":"true","pspReference":"R1"}}`, "applied")
	p.awaitSagaState(id, "COMPENSATED")
	require.Equal(t, "/payments /payments/P1/reversals", p.changes("a"))
}

func TestAdyen_ChecksPayloadOfPaymentWithoutID(t *testing.T) {
	t.Parallel()
	p, webhooks := startReadyMade(t, "adyen")
	ids := map[string]string{}
	for _, order := range []string{"a", "b"} {
		p.on(order, "POST /payments", respondWith(200, `{"resultCode":"RedirectShopper"}`))
		ids[order] = p.event(order, "Placed", cardOrder)
		p.awaitFirstRequest(order, "POST /payments")
	}
	paymentOf := func(order string) string { // always delivered with the key of order a
		return fmt.Sprintf(`{"destination":"adyen","direction":"do","key":%q,"payload":
			{"eventCode":"AUTHORISATION","success":"true","pspReference":"P%s","merchantReference":%q}}`,
			p.fakeAPI.Calls("a", "")[0].Key, order, p.fakeAPI.Calls(order, "")[0].Key)
	}
	p.until(func() (bool, string) {
		status, detail := webhooks.post(paymentOf("b"))
		return status == http.StatusUnprocessableEntity, detail
	})
	webhooks.deliver(paymentOf("a"), "applied")
	p.on("a", "POST /payments/Pa/reversals", respondWith(201, `{"pspReference":"R1","status":"received"}`))
	p.confirm("saga", "undo", ids["a"])
	p.awaitFirstRequest("a", "POST /payments/Pa/reversals")
	key := p.fakeAPI.Calls("a", "")[1].Key
	webhooks.deliver(`{"destination":"adyen","direction":"undo","key":"`+key+`",
		"payload":{"eventCode":"CANCEL_OR_REFUND","success":"true","pspReference":"R1","merchantReference":"`+key+`"}}`, "applied")
	p.awaitSagaState(ids["a"], "COMPENSATED")
	require.Equal(t, "/payments /payments/Pa/reversals", p.changes("a"))
}
