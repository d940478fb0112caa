//go:build chaos

package chaos

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/ebbline/ebb/test/fakeapi"
)

// payment is when a customer completes a payment.
type payment int

const (
	paidAtOnce payment = iota
	paidLater          // before the first poll
	paidDuringAbort
	neverPaid
)

// checkoutAPI plays the stock and payment APIs of the checkouts, and receives their outcomes. It loses
// some requests and responses.
type checkoutAPI struct {
	seed     seed
	results  fakeapi.Results
	outcomes fakeapi.Outcomes // by event ID

	mu       sync.Mutex
	accounts map[int]*account
	broken   []string
}

// account is the ledger of one checkout.
type account struct {
	reserved, refunded int
	// payments holds the state of each payment: open, authorized, captured or canceled. Its ID is its index.
	payments []string
	calls    []string
}

func (a *checkoutAPI) serve(r fakeapi.Request) fakeapi.Response {
	if r.Path == "/outcomes" {
		o := fakeapi.DecodeJSON[fakeapi.Outcome](r)
		a.outcomes.Receive(o.EventID, o)
		return fakeapi.Response{}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	checkout, _ := strconv.Atoi(r.Aggregate)
	if a.accounts[checkout] == nil {
		a.accounts[checkout] = &account{}
	}
	of := a.accounts[checkout]
	of.calls = append(of.calls, r.Path)
	var handle fakeapi.Handler = func(fakeapi.Request) fakeapi.Response { return a.process(checkout, r.Path) }
	if r.Method != http.MethodGet {
		handle = a.results.Idempotent(handle)
	}
	switch a.seed.draw(12, "checkout", checkout, len(of.calls)) {
	case 0:
		return fakeapi.LoseRequest(r, handle)
	case 1:
		return fakeapi.LoseResponse(r, handle)
	}
	return handle(r)
}

// process applies a request to the ledger, and notes any rule that it breaks.
func (a *checkoutAPI) process(checkout int, path string) fakeapi.Response {
	of := a.accounts[checkout]
	forbid := func(broken bool, rule string) {
		if broken {
			a.broken = append(a.broken, fmt.Sprintf("checkout %d: %s, after %s", checkout, rule, strings.Join(of.calls, " ")))
		}
	}
	action, idText, _ := strings.Cut(path[1:], "/")
	id, _ := strconv.Atoi(idText)
	journey := journeyOf(checkout)
	switch action {
	case "reserve":
		forbid(of.reserved > 0, "two creates are live")
		of.reserved++
		return fakeapi.JSON(http.StatusOK, "{}")
	case "release":
		forbid(of.hasLivePayment(), "the stock was released while a payment was live")
		of.reserved--
		return fakeapi.JSON(http.StatusOK, "{}")
	case "authorize":
		forbid(of.hasLivePayment(), "two payments are live")
		id = len(of.payments)
		of.payments = append(of.payments, "open")
		of.change(id, "open", "authorized", journey.payment == paidAtOnce)
	case "poll":
		of.change(id, "open", "authorized", journey.payment == paidLater)
	case "abort":
		forbid(of.payments[id] == "captured", "a captured payment was aborted")
		of.change(id, "open", "authorized", journey.payment == paidDuringAbort)
		of.change(id, "open", "canceled", true)
	case "void":
		forbid(of.payments[id] == "captured", "a payment was refunded after the pivot")
		of.payments[id] = "canceled"
	case "capture":
		forbid(of.payments[id] != "authorized", "a payment was captured while "+of.payments[id])
		if journey.declined {
			return fakeapi.JSON(http.StatusPaymentRequired, "{}")
		}
		of.payments[id] = "captured"
	case "refund":
		forbid(of.payments[id] != "captured", "a payment was refunded while "+of.payments[id])
		of.refunded++
	}
	return fakeapi.JSON(http.StatusOK, fmt.Sprintf(`{"id":%d,"state":%q}`, id, of.payments[id]))
}

// change moves a payment from one state to another if the condition holds.
func (a *account) change(id int, from, to string, condition bool) {
	if condition && a.payments[id] == from {
		a.payments[id] = to
	}
}

func (a *account) hasLivePayment() bool {
	return slices.ContainsFunc(a.payments, func(state string) bool { return state != "canceled" })
}

// outcomeOf returns the latest outcome of an event, as in "COMPLETED, kept".
func (a *checkoutAPI) outcomeOf(event string) string {
	latest := a.outcomes.Latest(event)
	if latest.Kept {
		return latest.State + ", kept"
	}
	return latest.State
}

// ledgerOf returns what remains of a checkout, as in "1 reserved, 1 captured", and the calls for it.
func (a *checkoutAPI) ledgerOf(checkout int) (ledger string, calls []string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	of := a.accounts[checkout]
	if of == nil {
		return "", nil
	}
	counts := map[string]int{"reserved": of.reserved, "refunded": of.refunded}
	for _, state := range of.payments {
		counts[state]++
	}
	var parts []string
	for _, name := range []string{"reserved", "open", "authorized", "captured", "refunded"} {
		if counts[name] != 0 {
			parts = append(parts, fmt.Sprint(counts[name], " ", name))
		}
	}
	return strings.Join(parts, ", "), slices.Clone(of.calls)
}

func (a *checkoutAPI) brokenRules() []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.broken)
}
