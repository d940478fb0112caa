package upgrade

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/ebbline/ebb/test/fakeapi"
)

// answer is how the API treats a call. The zero value carries it out at once.
type answer int

const (
	busy      answer = iota + 1 // 409 and no effect, until the order is unblocked
	broken                      // 500 and no effect, until the order is unblocked
	garbled                     // a response that matches no rule, and no effect, until the order is unblocked
	declined                    // a rejection, once
	lost                        // an effect but no response; lookups fail until the order is unblocked
	slow                        // an effect, whose response waits for answerSlowCalls
	pending                     // takes effect when the order is unblocked
	expiring                    // pending, and declined when the order is unblocked
	abortable                   // like expiring, but only if an abort has arrived
)

// answers maps the names of calls, such as "payment" or "refund", to their answers. The name
// "outcome" stands for the shop's webhook, and "poll" for the first poll after an abort.
type answers map[string]answer

// api serves every destination and the shop's outcome webhook. It never deduplicates a call.
type api struct {
	fakeapi.API
	url string

	ledger   fakeapi.Ledger   // the name of each call that took effect, by order
	results  fakeapi.Results  // what a poll or lookup finds, by resultKey
	received fakeapi.Outcomes // by order and event ID

	mu           sync.Mutex
	answers      map[string]answers       // by order, until it is unblocked
	aborted      map[string]bool          // by order
	doubtfulKeys map[string]string        // the idempotency key of an attempt that got a 500, by resultKey
	slowCalls    map[string]chan struct{} // closed to let the calls with a name respond
}

func startAPI(t testing.TB) *api {
	a := &api{
		received: fakeapi.Outcomes{AcceptRepeats: true}, answers: map[string]answers{}, aborted: map[string]bool{},
		doubtfulKeys: map[string]string{}, slowCalls: map[string]chan struct{}{},
	}
	routes := fakeapi.Routes{
		"POST /calls/*/*": a.serveCall, "GET /results/*/*": a.serveResult, "POST /aborts/*": a.serveAbort, "POST /outcomes": a.serveOutcome,
	}
	a.Handler = func(r fakeapi.Request) fakeapi.Response {
		a.mu.Lock()
		defer a.mu.Unlock()
		return routes.Serve(r)
	}
	a.url = a.Start(t)
	return a
}

func resultKey(order, call string) string { return order + " " + call }

func responseBody(order, status string) string {
	return fmt.Sprintf(`{"order": %q, "status": %q}`, order, status)
}

func response(code int, order, status string) fakeapi.Response {
	return fakeapi.JSON(code, responseBody(order, status))
}

// serveCall also adds an entry to the ledger for a call that a real API would have applied twice.
func (a *api) serveCall(r fakeapi.Request) fakeapi.Response {
	call := r.Segment(1)
	order := r.Segment(2)
	if earlier := a.doubtfulKeys[resultKey(order, call)]; earlier != "" && earlier != r.Key {
		a.ledger.Add(order, call+" resent with another key")
	}
	switch a.answers[order][call] {
	case busy:
		return response(http.StatusConflict, order, "busy")
	case broken:
		a.doubtfulKeys[resultKey(order, call)] = r.Key
		return response(http.StatusInternalServerError, order, "error")
	case garbled:
		return response(http.StatusTeapot, order, "garbled")
	case declined:
		delete(a.answers[order], call)
		return response(http.StatusPaymentRequired, order, "declined")
	case lost:
		a.apply(order, call)
		return fakeapi.Response{Lost: true}
	case pending, expiring, abortable:
		if a.isPending(order, call) {
			a.ledger.Add(order, call+" resent while pending")
		}
		return a.storeResult(order, call, "pending")
	case slow:
		delete(a.answers[order], call)
		done := a.apply(order, call)
		done.Hold = a.addSlowCall(call)
		return done
	}
	return a.apply(order, call)
}

func (a *api) apply(order, call string) fakeapi.Response {
	a.ledger.Add(order, call)
	return a.storeResult(order, call, "done")
}

func (a *api) storeResult(order, call, status string) fakeapi.Response {
	result := response(http.StatusOK, order, status)
	a.results.Store(resultKey(order, call), result)
	return result
}

func (a *api) isPending(order, call string) bool {
	result, _ := a.results.Lookup(resultKey(order, call))
	return result.Body == responseBody(order, "pending")
}

// addSlowCall returns a channel that the next answerSlowCalls with this name closes.
func (a *api) addSlowCall(call string) <-chan struct{} {
	if a.slowCalls[call] == nil {
		a.slowCalls[call] = make(chan struct{})
	}
	return a.slowCalls[call]
}

func (a *api) serveResult(r fakeapi.Request) fakeapi.Response {
	call := r.Segment(1)
	order := r.Segment(2)
	result, found := a.results.Lookup(resultKey(order, call))
	if !found || a.answers[order][call] == lost {
		return response(http.StatusInternalServerError, order, "error")
	}
	return result
}

func (a *api) serveAbort(r fakeapi.Request) fakeapi.Response {
	order := r.Segment(1)
	if a.answers[order]["poll"] == slow && !a.aborted[order] {
		a.Inject(order, "GET /results/*/*", fakeapi.HoldResponse(a.addSlowCall("poll")))
	}
	a.aborted[order] = true
	return fakeapi.Response{}
}

func (a *api) serveOutcome(r fakeapi.Request) fakeapi.Response {
	o := fakeapi.DecodeJSON[fakeapi.Outcome](r)
	if a.answers[o.AggregateID]["outcome"] == broken {
		return fakeapi.Response{Status: http.StatusInternalServerError}
	}
	a.received.Receive(o.AggregateID+" "+o.EventID, o)
	return fakeapi.Response{}
}

func (a *api) setAnswers(order string, script answers) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.answers[order] == nil {
		a.answers[order] = answers{}
	}
	maps.Copy(a.answers[order], script)
}

// unblock ends an order's pending calls, and lets its further calls succeed.
func (a *api) unblock(order string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for call, how := range a.answers[order] {
		switch {
		case !a.isPending(order, call):
		case how == expiring, how == abortable && a.aborted[order]:
			a.storeResult(order, call, "declined")
		default:
			a.apply(order, call)
		}
	}
	delete(a.answers, order)
}

// answerSlowCalls responds to the slow calls with the given names.
func (a *api) answerSlowCalls(calls []string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, call := range calls {
		if answered := a.slowCalls[call]; answered != nil {
			close(answered)
			delete(a.slowCalls, call)
		}
	}
}

// effects returns an order's ledger, such as "stock payment".
func (a *api) effects(order string) string { return strings.Join(a.ledger.Effects(order), " ") }

// outcomes returns the states that the webhook has received for some of an order's events, such as
// "COMPENSATED COMPLETED". It omits events without an outcome.
func (a *api) outcomes(order string, eventIDs []string) string {
	var states []string
	for _, id := range eventIDs {
		latest := a.received.Latest(order + " " + id)
		states = append(states, latest.State)
		if latest.RequiresAction {
			states = append(states, "(needs action)")
		}
	}
	return strings.Join(slices.DeleteFunc(states, func(s string) bool { return s == "" }), " ")
}
