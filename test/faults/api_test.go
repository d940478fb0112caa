package faults

import (
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ebbline/ebb/test/fakeapi"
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

// api serves the destinations and the service's outcome webhook.
type api struct {
	fakeapi.API
	url string
	// ignoresKeys makes every endpoint ignore idempotency keys, as the one for vouchers always does.
	ignoresKeys atomic.Bool

	// entries holds the effects by booking reference, and notes such as "call" and "card declined".
	entries  fakeapi.Ledger
	results  fakeapi.Results
	outcomes fakeapi.Outcomes
}

func startAPI(t testing.TB) *api {
	a := &api{outcomes: fakeapi.Outcomes{AcceptRepeats: true}}
	a.Handler = fakeapi.Routes{
		"POST /charges":          func(r fakeapi.Request) fakeapi.Response { return a.applyOnce(r, referenceOf(r), "charge") },
		"POST /charges/*/refund": func(r fakeapi.Request) fakeapi.Response { return a.applyOnce(r, r.Segment(1), "refund") },
		"POST /emails":           func(r fakeapi.Request) fakeapi.Response { return a.applyOnce(r, referenceOf(r), "email") },
		"POST /vouchers":         a.issueVoucher,
		"POST /vouchers/*/void":  func(r fakeapi.Request) fakeapi.Response { return a.applyOnce(r, r.Segment(1), "void") },
		"POST /outcomes":         a.receiveOutcome,
	}.Serve
	a.url = a.Start(t)
	return a
}

type apiRequest struct {
	Reference string `json:"reference"`
	Blocked   bool   `json:"blocked"`
}

func referenceOf(r fakeapi.Request) string { return fakeapi.DecodeJSON[apiRequest](r).Reference }

// successBody is the response to every successful call for a booking.
func successBody(reference string) []byte { return fmt.Appendf(nil, `{"id": %q}`, reference) }

func responseFor(status int, reference string) fakeapi.Response {
	return fakeapi.JSON(status, string(successBody(reference)))
}

func (a *api) applyOnce(r fakeapi.Request, reference, effect string) fakeapi.Response {
	if a.entries.Count(reference, "card declined") > 0 {
		return responseFor(http.StatusPaymentRequired, reference)
	}
	if a.ignoresKeys.Load() {
		r.Key = ""
	}
	a.entries.Add(reference, "call")
	return a.results.Once(r.Key, func() fakeapi.Response {
		a.entries.Add(reference, effect)
		return responseFor(http.StatusOK, reference)
	})
}

func (a *api) issueVoucher(r fakeapi.Request) fakeapi.Response {
	request := fakeapi.DecodeJSON[apiRequest](r)
	if request.Blocked {
		a.entries.Add(request.Reference, "voucher declined")
		return responseFor(http.StatusUnprocessableEntity, request.Reference)
	}
	a.entries.Add(request.Reference, "voucher")
	return responseFor(http.StatusOK, request.Reference)
}

func (a *api) receiveOutcome(r fakeapi.Request) fakeapi.Response {
	o := fakeapi.DecodeJSON[fakeapi.Outcome](r)
	a.entries.Add(o.AggregateID, "call")
	if o.EventKind == "cancel" {
		return fakeapi.Response{}
	}
	accepted := a.outcomes.Receive(o.AggregateID, o)
	if accepted && o.State == "COMPLETED" && a.entries.Count(o.AggregateID, "voucher") == 0 {
		a.entries.Add(o.AggregateID, "completed early")
	}
	return fakeapi.Response{}
}

// interruptNextVoucher calls f after the next voucher is issued and before the caller learns of it.
func (a *api) interruptNextVoucher(f func()) {
	var interrupted atomic.Bool
	a.Inject("", "POST /vouchers", func(r fakeapi.Request, issue fakeapi.Handler) fakeapi.Response {
		response := issue(r)
		if response.Status != http.StatusOK {
			return response
		}
		isFirst := interrupted.CompareAndSwap(false, true)
		if isFirst {
			f()
		}
		return response
	})
}

// ledger returns the accounts by booking reference.
func (a *api) ledger() map[string]account {
	accounts := map[string]account{}
	for reference := range a.entries.Accounts() {
		count := func(effect string) int { return a.entries.Count(reference, effect) }
		accounts[reference] = account{
			outcome: a.outcomes.Latest(reference).State,
			charges: count("charge"), refunds: count("refund"), vouchers: count("voucher"), emails: count("email"),
			declined: count("voucher declined") > 0, cardDeclined: count("card declined") > 0, completedEarly: count("completed early") > 0,
			lastCall: a.entries.Updated(reference),
		}
	}
	return accounts
}
