package vendors

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// Stripe's test cards.
const (
	validCard    = "4242424242424242"
	declinedCard = "4000000000000341"
	secureCard   = "4000002760003184" // requires 3-D Secure
)

// held is a customer whose order is rejected by the first gate, once shop.release is closed.
const held = "held"

func TestLocalstripe_Charge(t *testing.T) {
	s := startShop(t, map[string]string{"stripe": shipped(t, "stripe"), "shipping": gate("shipping", "stripe")})

	s.run(t, "paid", validCard, "", func(t *testing.T, o order) {
		o.await("CONFIRMED", "COMPLETED")
		o.requireRecords(t, "succeeded", cents{charged: 9990, refunded: 0})
		harness.RequireNoLeak(t, s.ebb, o.intent(t).ClientSecret)
	})
	s.run(t, "declined", declinedCard, "", func(t *testing.T, o order) {
		require.Equal(t, "stripe", o.await("REJECTED", "COMPENSATED").Saga().Cause)
		o.requireRecords(t, "requires_payment_method", cents{charged: 0, refunded: 0})
	})
	s.run(t, "refunded after a later rejection", validCard, "shipping", func(t *testing.T, o order) {
		require.Equal(t, "shipping", o.await("REJECTED", "COMPENSATED").Saga().Cause)
		o.requireRecords(t, "succeeded", cents{charged: 9990, refunded: 9990})
	})
	s.run(t, "3-D Secure passed", secureCard, "", func(t *testing.T, o order) {
		o.awaitPolls(t)
		require.Equal(t, "RUNNING", o.orders.Get(o.id).Saga().State)
		o.requireRecords(t, "requires_action", cents{charged: 0, refunded: 0})

		o.authenticate(t, true)
		o.await("CONFIRMED", "COMPLETED")
		o.requireRecords(t, "succeeded", cents{charged: 9990, refunded: 0})
	})
	s.run(t, "3-D Secure failed, then canceled", secureCard, "", func(t *testing.T, o order) {
		o.awaitPolls(t)
		o.authenticate(t, false)
		o.awaitPolls(t)
		require.Equal(t, "RUNNING", o.orders.Get(o.id).Saga().State, "the customer can still pay")
		o.requireRecords(t, "requires_payment_method", cents{charged: 0, refunded: 0})

		o.orders.Cancel("cancel-order-"+o.id, o.id)
		o.await("CANCELED", "COMPENSATED")
		o.requireRecords(t, "canceled", cents{charged: 0, refunded: 0})
	})
	s.run(t, "paid just before the abort", secureCard, "", func(t *testing.T, o order) {
		o.cancelWhilePaying(t)
		o.requireRecords(t, "succeeded", cents{charged: 9990, refunded: 9990})
	})
}

func TestLocalstripe_AuthorizeAndCapture(t *testing.T) {
	s := startShop(t, map[string]string{
		"stripe-authorize": shipped(t, "stripe-authorize"),
		"inventory":        gate("inventory", "stripe-authorize"),
		"stripe-capture":   replace(t, shipped(t, "stripe-capture"), "after: [stripe-authorize]", "after: [stripe-authorize, inventory]"),
		"shipping":         gate("shipping", "stripe-capture"),
	})

	s.run(t, "captured", validCard, "", func(t *testing.T, o order) {
		o.await("CONFIRMED", "COMPLETED")
		o.requireRecords(t, "succeeded", cents{charged: 9990, refunded: 0})
	})
	s.run(t, "declined", declinedCard, "", func(t *testing.T, o order) {
		o.await("REJECTED", "COMPENSATED")
		o.requireRecords(t, "requires_payment_method", cents{charged: 0, refunded: 0})
	})
	s.run(t, "rejected before the capture", validCard, "inventory", func(t *testing.T, o order) {
		o.await("REJECTED", "COMPENSATED")
		o.requireRecords(t, "canceled", cents{charged: 0, refunded: 0})
	})
	s.run(t, "rejected after the capture", validCard, "shipping", func(t *testing.T, o order) {
		o.await("REJECTED", "COMPENSATED")
		o.requireRecords(t, "succeeded", cents{charged: 9990, refunded: 9990})
	})
	s.run(t, "authorized just before the abort", secureCard, "", func(t *testing.T, o order) {
		o.cancelWhilePaying(t)
		o.requireRecords(t, "canceled", cents{charged: 0, refunded: 0})
	})
	s.run(t, "captured elsewhere and not refunded", validCard, held, func(t *testing.T, o order) {
		s.call(t, http.MethodPost, "/v1/payment_intents/"+o.intent(t).ID+"/capture", nil, nil)
		close(s.release)

		v := o.orders.AwaitOrder(o.id, harness.Attention)
		require.Equal(t, "PARKED", v.Step("stripe-authorize", "undo").State, "%s", v)
		require.NotEqual(t, "COMPENSATED", v.Saga().State)
		o.requireRecords(t, "succeeded", cents{charged: 9990, refunded: 0})
	})
}

// localstripe ignores idempotency keys and rejects a repeated capture, so only the lookup can
// resolve it.
func TestLocalstripe_CaptureInDoubt(t *testing.T) {
	s := startShop(t, map[string]string{
		"stripe-authorize": shipped(t, "stripe-authorize"), "stripe-capture": shipped(t, "stripe-capture"),
		"shipping": gate("shipping", "stripe-capture"),
	})
	var lost atomic.Bool
	s.mux.HandleFunc("POST /v1/payment_intents/{id}/capture", func(w http.ResponseWriter, r *http.Request) {
		if !lost.Swap(true) {
			s.proxy.ServeHTTP(httptest.NewRecorder(), r)
			panic(http.ErrAbortHandler)
		}
		s.proxy.ServeHTTP(w, r)
	})

	s.run(t, "found and refunded", validCard, "shipping", func(t *testing.T, o order) {
		require.Equal(t, "shipping", o.await("REJECTED", "COMPENSATED").Saga().Cause)
		require.True(t, lost.Load())
		o.requireRecords(t, "succeeded", cents{charged: 9990, refunded: 9990})
	})
}

// gate returns a destination that rejects an order if its customer has the destination's name.
func gate(name, after string) string {
	return fmt.Sprintf(`
destination: %[1]s
on: OrderCreated
after: %[2]s
base_url: "${env:GATE_URL}"
timeout: 5m
request: { url: /%[1]s, query: { customer: "{{ event.customerId }}" } }
result: [{ rejected: status == 422 }, { succeeded: status == 200 }]
undo: none
`, name, after)
}

// shop is a pipeline that calls localstripe.
type shop struct {
	ebb     *harness.Ebb
	stripe  string
	env     []string // of the pipeline
	client  *http.Client
	release chan struct{}
	// mux serves Ebb's calls, and proxy forwards them to localstripe.
	mux   *http.ServeMux
	proxy http.Handler

	mu    sync.Mutex
	polls map[string]int // by payment intent
}

func startShop(t *testing.T, files map[string]string) *shop {
	t.Parallel()
	s := &shop{polls: map[string]int{}, release: make(chan struct{})}
	s.stripe = serve(t, "python3", func(port string) []string { return []string{"testdata/run_localstripe.py", port} })
	target, err := url.Parse(s.stripe)
	require.NoError(t, err)
	transport := &http.Transport{DisableKeepAlives: true}
	proxy := testkit.ReverseProxy(target, transport)
	s.client = &http.Client{Transport: transport, Timeout: testkit.Timeout}

	mux := http.NewServeMux()
	s.mux = mux
	s.proxy = proxy
	mux.Handle("/v1/", proxy)
	mux.HandleFunc("GET /v1/payment_intents/{id}", func(w http.ResponseWriter, r *http.Request) {
		proxy.ServeHTTP(w, r)
		s.mu.Lock()
		defer s.mu.Unlock()
		s.polls[r.PathValue("id")]++
	})
	mux.HandleFunc("/gate/", func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Query().Get("customer") {
		case held:
			select {
			case <-s.release:
			case <-r.Context().Done():
			}
			fallthrough
		case path.Base(r.URL.Path):
			w.WriteHeader(http.StatusUnprocessableEntity)
		}
	})
	front := httptest.NewServer(mux)
	t.Cleanup(front.Close)

	for name := range files {
		files[name] += "retry: { base: 50ms, max: 200ms }\n" // poll sooner than by default
	}
	source := replace(t, harness.SampleSourceFile(t), "unique_by: {", "unique_by: { OrderShipped: once, ItemReturned: id,")
	s.env = []string{
		"EBB_SOURCES=" + harness.WriteDestinations(t, map[string]string{"orders": source}),
		"STRIPE_URL=" + front.URL, "STRIPE_KEY=" + stripeKey, "GATE_URL=" + front.URL + "/gate",
		"EBB_ENCRYPTION_KEY=" + base64.StdEncoding.EncodeToString([]byte(strings.Repeat("k", 32))),
	}
	s.ebb = harness.Start(t, harness.Options{Destinations: harness.WriteDestinations(t, files), Env: s.env})
	return s
}

// call makes a request to localstripe, and decodes the response into out unless it is nil.
func (s *shop) call(t *testing.T, method, path string, form url.Values, out any) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), method, s.stripe+path, strings.NewReader(form.Encode()))
	require.NoError(t, err)
	request.Header.Set("Authorization", "Bearer "+stripeKey)
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	response, err := s.client.Do(request)
	require.NoError(t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	require.Equal(t, http.StatusOK, response.StatusCode, "%s %s: %s", method, path, body)
	if out != nil {
		require.NoError(t, json.Unmarshal(body, out))
	}
}

// run places an order of 99.90 USD in a subtest. rejectedBy is the gate that rejects it, if any.
func (s *shop) run(t *testing.T, name, card, rejectedBy string, check func(*testing.T, order)) {
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		method := s.saveCard(t, card)
		orders := s.ebb.Orders().For(t)
		id := orders.Create("order-"+method, harness.Order{
			Customer: rejectedBy, Amount: "99.90", Metadata: map[string]string{"stripePaymentMethod": method},
		})
		check(t, order{s, orders, id})
	})
}

// saveCard returns the ID of a new payment method.
func (s *shop) saveCard(t *testing.T, number string) string {
	t.Helper()
	var method struct{ ID string }
	s.call(t, http.MethodPost, "/v1/payment_methods", url.Values{
		"type": {"card"}, "card[number]": {number}, "card[exp_month]": {"12"}, "card[exp_year]": {"2099"}, "card[cvc]": {"123"},
	}, &method)
	return method.ID
}

type order struct {
	shop   *shop
	orders *harness.Orders
	id     string
}

type intent struct {
	ID, Status, Currency string
	Amount               int64
	ClientSecret         string `json:"client_secret"`
	Metadata             map[string]string
	Charge               struct {
		Amount         int64
		Refunded       int64 `json:"amount_refunded"`
		Paid, Captured bool
	} `json:"latest_charge"`
}

func (o order) await(status, state string) harness.OrderView {
	return o.orders.Await(o.id, status+" and "+state, func(v harness.OrderView) bool { return v.Status == status && v.Saga().State == state })
}

// intent waits for the order's payment intent, and fails if there are several.
func (o order) intent(t *testing.T) intent {
	t.Helper()
	var own []intent
	testkit.Eventually(t, func() (bool, string) {
		var list struct{ Data []intent }
		o.shop.call(t, http.MethodGet, "/v1/payment_intents?limit=100", nil, &list)
		for _, i := range list.Data {
			if i.Metadata["order_id"] == o.id {
				own = append(own, i)
			}
		}
		return len(own) > 0, "no payment intent for order " + o.id
	})
	require.Len(t, own, 1)
	return own[0]
}

type cents struct{ charged, refunded int64 }

// requireRecords checks the payment intent's status, and the cents charged and refunded.
func (o order) requireRecords(t *testing.T, status string, want cents) {
	t.Helper()
	i := o.intent(t)
	var got int64
	if i.Charge.Paid && i.Charge.Captured {
		got = i.Charge.Amount
	}
	require.Equal(t, []any{status, int64(9990), "usd", want.charged, want.refunded},
		[]any{i.Status, i.Amount, i.Currency, got, i.Charge.Refunded})
}

// awaitPolls waits for two more polls, which shows that Ebb has recorded the result of the first.
func (o order) awaitPolls(t *testing.T) {
	t.Helper()
	id := o.intent(t).ID
	count := func() int {
		o.shop.mu.Lock()
		defer o.shop.mu.Unlock()
		return o.shop.polls[id]
	}
	want := count() + 2
	testkit.Eventually(t, func() (bool, string) { return count() >= want, o.orders.Get(o.id).String() })
}

// authenticate acts as the customer in the 3-D Secure dialog.
func (o order) authenticate(t *testing.T, pass bool) {
	t.Helper()
	i := o.intent(t)
	form := url.Values{"client_secret": {i.ClientSecret}, "success": {fmt.Sprint(pass)}}
	o.shop.call(t, http.MethodPost, "/v1/payment_intents/"+i.ID+"/_authenticate", form, nil)
}

// cancelWhilePaying cancels an order that awaits 3-D Secure, and passes that while the abort is on its way.
func (o order) cancelWhilePaying(t *testing.T) {
	t.Helper()
	o.awaitPolls(t)
	var aborted atomic.Bool
	paid := make(chan struct{})
	o.shop.mux.HandleFunc("POST /v1/payment_intents/"+o.intent(t).ID+"/cancel", func(w http.ResponseWriter, r *http.Request) {
		aborted.Store(true)
		select {
		case <-paid:
			o.shop.proxy.ServeHTTP(w, r)
		case <-t.Context().Done():
		}
	})
	o.orders.Cancel("cancel-order-"+o.id, o.id)
	testkit.Eventually(t, func() (bool, string) { return aborted.Load(), "no abort: " + o.orders.Get(o.id).String() })
	o.authenticate(t, true)
	close(paid)
	o.await("CANCELED", "COMPENSATED")
}

// replace replaces text that must be present.
func replace(t *testing.T, text, from, to string) string {
	t.Helper()
	require.Contains(t, text, from)
	return strings.Replace(text, from, to, 1)
}
