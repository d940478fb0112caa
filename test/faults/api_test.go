package faults

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"
)

// account is what the APIs have done for one booking, and the last outcome that the service received.
type account struct {
	charges, refunds, vouchers, emails int

	declined bool // a voucher was refused
	outcome  string
	lastCall time.Time

	completedEarly bool // the outcome COMPLETED arrived before a voucher was issued
	cardDeclined   bool // every charge is refused
}

func (a account) String() string {
	return fmt.Sprintf("%d charges, %d refunds, %d vouchers, %d emails, outcome %q", a.charges, a.refunds, a.vouchers, a.emails, a.outcome)
}

func (a account) hasRepeatedEffect() bool { return max(a.charges, a.refunds, a.vouchers, a.emails) > 1 }

// api serves the destinations and the service's outcome webhook. Only the voucher endpoint ignores
// idempotency keys.
type api struct {
	url string

	mu        sync.Mutex
	accounts  map[string]account // by booking reference
	keys      map[string]bool
	revisions map[string]int64 // of the last outcome, by booking reference
	onVoucher func()           // runs once, between an effect and its response
}

func startAPI(t testing.TB) *api {
	a := &api{accounts: map[string]account{}, keys: map[string]bool{}, revisions: map[string]int64{}}
	mux := http.NewServeMux()
	mux.HandleFunc("POST /charges", a.idempotent(func(to *account) { to.charges++ }))
	mux.HandleFunc("POST /charges/{reference}/refund", a.idempotent(func(to *account) { to.refunds++ }))
	mux.HandleFunc("POST /emails", a.idempotent(func(to *account) { to.emails++ }))
	mux.HandleFunc("POST /vouchers", a.issueVoucher)
	mux.HandleFunc("POST /outcomes", a.receiveOutcome)
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	a.url = server.URL
	return a
}

type apiRequest struct {
	Reference string `json:"reference"`
	Blocked   bool   `json:"blocked"`
}

func readRequest(r *http.Request) (request apiRequest, err error) {
	request.Reference = r.PathValue("reference")
	if request.Reference != "" {
		return request, nil
	}
	err = json.NewDecoder(r.Body).Decode(&request)
	return request, err
}

// successBody is the response to every successful call for a booking.
func successBody(reference string) []byte { return fmt.Appendf(nil, `{"id": %q}`, reference) }

func respond(w http.ResponseWriter, status int, reference string) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_, _ = w.Write(successBody(reference))
}

func (a *api) idempotent(effect func(*account)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		request, err := readRequest(r)
		if err != nil {
			panic(http.ErrAbortHandler) // the caller died while sending
		}
		if a.ledger()[request.Reference].cardDeclined {
			respond(w, http.StatusPaymentRequired, request.Reference)
			return
		}
		key := r.Header.Get("Idempotency-Key")
		a.update(request.Reference, func(to *account) {
			if !a.keys[key] {
				a.keys[key] = true
				effect(to)
			}
		})
		respond(w, http.StatusOK, request.Reference)
	}
}

func (a *api) issueVoucher(w http.ResponseWriter, r *http.Request) {
	request, err := readRequest(r)
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	if request.Blocked {
		a.update(request.Reference, func(to *account) { to.declined = true })
		respond(w, http.StatusUnprocessableEntity, request.Reference)
		return
	}
	var hook func()
	a.update(request.Reference, func(to *account) {
		to.vouchers++
		hook = a.onVoucher
		a.onVoucher = nil
	})
	if hook != nil {
		hook()
	}
	respond(w, http.StatusOK, request.Reference)
}

// receiveOutcome ignores an outcome if it has seen a higher revision, as the reference requires.
func (a *api) receiveOutcome(_ http.ResponseWriter, r *http.Request) {
	var outcome struct {
		Reference string `json:"aggregateId"`
		EventKind string `json:"eventKind"`
		State     string `json:"state"`
		Revision  int64  `json:"revision"`
	}
	if err := json.NewDecoder(r.Body).Decode(&outcome); err != nil {
		panic(http.ErrAbortHandler)
	}
	a.update(outcome.Reference, func(to *account) {
		if outcome.EventKind != "cancel" && outcome.Revision >= a.revisions[outcome.Reference] {
			a.revisions[outcome.Reference] = outcome.Revision
			to.outcome = outcome.State
			to.completedEarly = to.completedEarly || outcome.State == "COMPLETED" && to.vouchers == 0
		}
	})
}

func (a *api) update(reference string, change func(*account)) {
	a.mu.Lock()
	defer a.mu.Unlock()
	updated := a.accounts[reference]
	change(&updated)
	updated.lastCall = time.Now()
	a.accounts[reference] = updated
}

// interruptNextVoucher calls f after the next voucher is issued and before the caller learns of it.
func (a *api) interruptNextVoucher(f func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.onVoucher = f
}

// ledger returns a copy of the accounts.
func (a *api) ledger() map[string]account {
	a.mu.Lock()
	defer a.mu.Unlock()
	return maps.Clone(a.accounts)
}
