package main

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strconv"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/consumers"
	"github.com/ebbline/ebb/consumers/consumertest"
)

func TestFlows(t *testing.T) {
	api := startFakeStripe(t)
	err := consumertest.RunFlows(t.Context(), consumertest.Flows{
		Path:  ".",
		Setup: api.addHandler,
		BeforeCall: func(call consumertest.ExpectedCall) {
			if call.Kind == "poll" && call.Result == "succeeded" {
				api.authenticate(call.IdempotencyKey)
			}
		},
	})
	require.NoError(t, err)
	require.Equal(t, 9990, api.held(), "only the completed order holds money")
}

func TestContract(t *testing.T) {
	api := startFakeStripe(t)
	err := consumertest.CheckContract(t.Context(), consumertest.Contract{
		File:     "consumers/authorize.yaml",
		Register: api.addHandler,
		Input:    payment{Amount: 9990, Currency: "eur", PaymentMethod: "pm_card_visa"},
		Effects:  func() (int, error) { return api.held(), nil },
	})
	require.NoError(t, err)
}

// fakeStripe serves the three endpoints that the handler calls, and knows three of Stripe's test cards.
// `make vendors` also runs the handler against localstripe, an independent implementation.
type fakeStripe struct {
	url string

	mu      sync.Mutex
	intents map[string]*fakeIntent // by ID, which is "pi_" and the idempotency key
}

type fakeIntent struct {
	ID     string `json:"id"`
	Amount int    `json:"amount"`
	Status string `json:"status"`
}

func startFakeStripe(t *testing.T) *fakeStripe {
	f := &fakeStripe{intents: map[string]*fakeIntent{}}
	mux := http.NewServeMux()
	mux.HandleFunc("POST /v1/payment_intents", f.create)
	mux.HandleFunc("GET /v1/payment_intents/{id}", f.retrieve)
	mux.HandleFunc("POST /v1/payment_intents/{id}/cancel", f.cancel)
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	f.url = server.URL
	return f
}

func (f *fakeStripe) addHandler(client *consumers.Client) {
	consumers.Add(client, "authorize", newAuthorizer("sk_test_fake", f.url))
}

func (f *fakeStripe) create(w http.ResponseWriter, r *http.Request) {
	f.mu.Lock()
	defer f.mu.Unlock()
	statuses := map[string]string{"pm_card_visa": "requires_capture", "pm_card_threeDSecure2Required": "requires_action"}
	status, accepted := statuses[r.FormValue("payment_method")]
	if !accepted {
		http.Error(w, `{"error":{"type":"card_error","code":"card_declined"}}`, http.StatusPaymentRequired)
		return
	}
	id := "pi_" + r.Header.Get("Idempotency-Key")
	if f.intents[id] == nil {
		amount, _ := strconv.Atoi(r.FormValue("amount"))
		f.intents[id] = &fakeIntent{ID: id, Amount: amount, Status: status}
	}
	_ = json.NewEncoder(w).Encode(f.intents[id])
}

func (f *fakeStripe) retrieve(w http.ResponseWriter, r *http.Request) {
	f.mu.Lock()
	defer f.mu.Unlock()
	_ = json.NewEncoder(w).Encode(f.intents[r.PathValue("id")])
}

func (f *fakeStripe) cancel(w http.ResponseWriter, r *http.Request) {
	f.mu.Lock()
	defer f.mu.Unlock()
	intent := f.intents[r.PathValue("id")]
	if intent.Status == "canceled" {
		http.Error(w, `{"error":{"type":"invalid_request_error","code":"payment_intent_unexpected_state"}}`, http.StatusBadRequest)
		return
	}
	intent.Status = "canceled"
	_ = json.NewEncoder(w).Encode(intent)
}

// authenticate acts as a customer who passes 3-D Secure.
func (f *fakeStripe) authenticate(idempotencyKey string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.intents["pi_"+idempotencyKey].Status = "requires_capture"
}

// held returns the sum of the authorized amounts.
func (f *fakeStripe) held() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	sum := 0
	for _, intent := range f.intents {
		if intent.Status == "requires_capture" {
			sum += intent.Amount
		}
	}
	return sum
}
