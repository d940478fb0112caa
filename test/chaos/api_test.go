package chaos

import (
	"bytes"
	"context"
	"fmt"
	"hash/fnv"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ebbline/ebb/embedded/simulator"
	"github.com/ebbline/ebb/test/harness"
)

// seed determines all random choices.
type seed uint64

// draw returns a number in [0, n) that depends only on the seed and purpose, not on earlier draws.
func (s seed) draw(n int, purpose ...any) int {
	h := fnv.New64a()
	_, _ = fmt.Fprintln(h, purpose...)
	return rand.New(rand.NewPCG(uint64(s), h.Sum64())).IntN(n)
}

// faultFreeAttempt is the attempt from which faults are no longer injected, so that the order can
// finish.
const faultFreeAttempt = 7

func (c *call) faultFreeAttempt() bool { return c.attempt >= faultFreeAttempt }

// late is the maximum delay in processing a request, and in making the effect visible to lookups.
// The destination files use a longer consistency delay.
const late = time.Second

// api is a fault-injecting gateway in front of the simulated destinations, which behave correctly
// and keep the ledger. The fault for a call depends on the seed, order, destination and attempt
// number.
type api struct {
	seed    seed
	backend http.Handler
	working sync.WaitGroup // requests with delayed processing

	mu       sync.Mutex
	numbers  map[string]int       // order number by aggregate ID, which varies between runs
	attempts map[string]int       // by direction and Idempotency-Key
	done     map[string]time.Time // processing time by Idempotency-Key
	records  map[string][]string  // injected faults by aggregate ID
}

// call is a request and the attributes that determine its response.
type call struct {
	*http.Request
	body                                   []byte
	aggregate, destination, direction, key string
	order, attempt                         int
}

func startAPI(t *testing.T, s seed, sim *harness.Sim) (*api, []string) {
	a := &api{
		seed: s, backend: sim.Handler(), numbers: map[string]int{}, attempts: map[string]int{},
		done: map[string]time.Time{}, records: map[string][]string{},
	}
	server := httptest.NewServer(a)
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
		a.working.Wait()
	})
	var env []string
	for _, d := range []string{simulator.Inventory, simulator.FraudCheck, simulator.Shipping, simulator.Billing} {
		env = append(env, strings.ToUpper(d)+"_URL="+server.URL)
	}
	return a, env
}

// receive parses the request and counts the attempt.
func (a *api) receive(r *http.Request) *call {
	body, _ := io.ReadAll(r.Body)
	c := &call{
		Request: r, body: body, aggregate: r.Header.Get("X-Aggregate-Id"), destination: r.Header.Get("X-Destination"),
		key: r.Header.Get("Idempotency-Key"),
	}
	c.direction = "do"
	if r.Header.Get("X-Undo-Destination") != "" {
		c.direction = "undo"
	}
	if _, key, ok := strings.Cut(r.URL.Path, "/by-key/"); ok {
		c.direction = "lookup"
		c.key = key
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if _, customer, ok := strings.Cut(string(body), `"customerId":"customer-`); ok {
		var n int
		_, _ = fmt.Sscan(customer, &n)
		a.numbers[c.aggregate] = n
	}
	a.attempts[c.direction+c.key]++
	c.attempt = a.attempts[c.direction+c.key]
	c.order = a.numbers[c.aggregate]
	return c
}

func (a *api) draw(c *call, purpose string, n int) int {
	return a.seed.draw(n, purpose, c.order, c.destination, c.direction, c.attempt)
}

// record logs how the gateway handled a call.
func (a *api) record(c *call, what string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.records[c.aggregate] = append(a.records[c.aggregate],
		fmt.Sprintf("%s %s %s %d: %s", time.Now().UTC().Format("15:04:05.000"), c.destination, c.direction, c.attempt, what))
}

// recordOf returns the gateway's log for an order. Calls that were passed through unchanged are in
// the destination's ledger.
func (a *api) recordOf(aggregate string) []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.records[aggregate]
}

// ServeHTTP implements http.Handler.
func (a *api) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c := a.receive(r)
	if c.direction == "lookup" {
		a.lookup(w, c)
		return
	}
	if a.limited(c) {
		a.record(c, "429")
		w.Header().Set("Retry-After", "1")
		response(w, http.StatusTooManyRequests, "application/json", `{"code":"rate_limited"}`)
		return
	}
	chance := a.draw(c, "lie", 100)
	switch {
	case c.faultFreeAttempt():
		a.respond(w, c)
	case chance < 7:
		a.record(c, "response lost")
		a.process(c)
		panic(http.ErrAbortHandler)
	case chance < 10:
		a.record(c, "truncated response")
		done := a.process(c)
		w.Header().Set("Content-Length", strconv.Itoa(done.Body.Len()))
		response(w, done.Code, "application/json", done.Body.String()[:done.Body.Len()/2])
		panic(http.ErrAbortHandler)
	case chance < 13:
		a.record(c, "request lost")
		panic(http.ErrAbortHandler)
	case chance < 16:
		a.record(c, "HTML 200 after the effect")
		a.process(c)
		response(w, http.StatusOK, "text/html", "<html><title>Welcome</title></html>")
	case chance < 18:
		a.record(c, "HTML 200 without effect")
		response(w, http.StatusOK, "text/html", "<html><title>Please log in</title></html>")
	case chance < 21:
		a.record(c, "502 after the effect")
		a.process(c)
		response(w, http.StatusBadGateway, "text/html", "<html><title>Bad gateway</title></html>")
	case chance < 24:
		a.record(c, "503 without effect")
		response(w, http.StatusServiceUnavailable, "application/json", `{"code":"unavailable"}`)
	case chance < 27:
		a.record(c, "504 with delayed effect")
		a.processLate(c)
		response(w, http.StatusGatewayTimeout, "text/html", "<html><title>Gateway timeout</title></html>")
	case chance < 31 && c.destination != simulator.Shipping: // a 202 requires a lookup
		a.record(c, "202 with delayed effect")
		a.processLate(c)
		response(w, http.StatusAccepted, "application/json", `{"status":"pending"}`)
	default:
		a.respond(w, c)
	}
}

// limited reports whether the call is rate limited. One customer in 20 is limited more times per
// charge than a step's attempt limit.
func (a *api) limited(c *call) bool {
	return c.destination == simulator.Billing && !c.faultFreeAttempt() && a.seed.draw(20, "limited", c.order) == 0
}

// respond processes the call and responds. For half of the orders, shipping and billing reject
// duplicates of a successful request, with responses that match no result rule.
func (a *api) respond(w http.ResponseWriter, c *call) {
	done := a.process(c)
	repeated := done.Header().Get("Idempotent-Replayed") != "" && done.Code < 300
	if repeated && (c.destination == simulator.Shipping || c.destination == simulator.Billing) && a.seed.draw(2,
		"rejects duplicates", c.order) == 0 {
		statuses := []int{400, 402, 404, 409, 410, 422}
		status := statuses[a.draw(c, "status", len(statuses))]
		a.record(c, fmt.Sprintf("duplicate rejected with %d", status))
		response(w, status, "application/json", `{"code":"duplicate_request"}`)
		return
	}
	response(w, done.Code, "application/json", done.Body.String())
}

// lookup serves the outcome of a call. Early attempts may get HTML pages or errors, and the
// response is "not found" until the index has caught up.
func (a *api) lookup(w http.ResponseWriter, c *call) {
	chance := a.draw(c, "lie", 100)
	a.mu.Lock()
	lags := time.Since(a.done[c.key]) < late
	a.mu.Unlock()
	switch {
	case lags:
		a.record(c, "404 despite the effect")
		response(w, http.StatusNotFound, "application/json", `{"code":"not_found"}`)
	case !c.faultFreeAttempt() && chance < 15:
		a.record(c, "HTML 404")
		response(w, http.StatusNotFound, "text/html", "<html><title>Not found</title></html>")
	case !c.faultFreeAttempt() && chance < 25:
		a.record(c, "503")
		response(w, http.StatusServiceUnavailable, "application/json", `{"code":"unavailable"}`)
	default:
		done := a.process(c)
		a.record(c, done.Body.String())
		response(w, done.Code, "application/json", done.Body.String())
	}
}

// process forwards the call to the destination.
func (a *api) process(c *call) *httptest.ResponseRecorder {
	r := c.Clone(context.Background())
	r.Body = io.NopCloser(bytes.NewReader(c.body))
	out := httptest.NewRecorder()
	a.backend.ServeHTTP(out, r)
	if c.direction != "lookup" && out.Header().Get("Idempotent-Replayed") == "" {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.done[c.key] = time.Now()
	}
	return out
}

func (a *api) processLate(c *call) {
	a.working.Add(1)
	time.AfterFunc(late*time.Duration(a.draw(c, "late", 100))/100, func() {
		defer a.working.Done()
		a.process(c)
	})
}

func response(w http.ResponseWriter, status int, contentType, body string) {
	w.Header().Set("Content-Type", contentType)
	w.WriteHeader(status)
	_, _ = io.WriteString(w, body) // the client may have disconnected
}
