//go:build chaos

package chaos

import (
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/test/fakeapi"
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
	// records holds the injected faults by aggregate ID. Other calls are in the destination's ledger.
	records fakeapi.Ledger

	mu       sync.Mutex
	numbers  map[string]int       // order number by aggregate ID, which varies between runs
	attempts map[string]int       // by direction and Idempotency-Key
	done     map[string]time.Time // processing time by Idempotency-Key
}

// call is a request and the attributes that determine its response.
type call struct {
	fakeapi.Request
	direction      string
	order, attempt int
}

func startAPI(t *testing.T, s seed, sim *harness.Sim) (*api, []string) {
	a := &api{seed: s, backend: sim.Handler(), numbers: map[string]int{}, attempts: map[string]int{}, done: map[string]time.Time{}}
	t.Cleanup(a.working.Wait)
	server := &fakeapi.API{Handler: a.serve}
	url := server.Start(t)
	var env []string
	for _, d := range []string{simulator.Inventory, simulator.FraudCheck, simulator.Shipping, simulator.Billing} {
		env = append(env, strings.ToUpper(d)+"_URL="+url)
	}
	return a, env
}

// receive parses the request and counts the attempt.
func (a *api) receive(r fakeapi.Request) *call {
	c := &call{Request: r, direction: "do"}
	if r.Header.Get("X-Undo-Destination") != "" {
		c.direction = "undo"
	}
	if _, key, ok := strings.Cut(r.Path, "/by-key/"); ok {
		c.direction = "lookup"
		c.Key = key
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if _, customer, ok := strings.Cut(r.Body, `"customerId":"customer-`); ok {
		var n int
		_, _ = fmt.Sscan(customer, &n)
		a.numbers[c.Aggregate] = n
	}
	a.attempts[c.direction+c.Key]++
	c.attempt = a.attempts[c.direction+c.Key]
	c.order = a.numbers[c.Aggregate]
	return c
}

func (a *api) draw(c *call, purpose string, n int) int {
	return a.seed.draw(n, purpose, c.order, c.Destination, c.direction, c.attempt)
}

// record logs how the gateway handled a call.
func (a *api) record(c *call, what string) {
	now := time.Now().UTC().Format("15:04:05.000")
	a.records.Add(c.Aggregate, fmt.Sprintf("%s %s %s %d: %s", now, c.Destination, c.direction, c.attempt, what))
}

func (a *api) serve(r fakeapi.Request) fakeapi.Response {
	c := a.receive(r)
	if c.direction == "lookup" {
		return a.lookup(c)
	}
	if a.limited(c) {
		a.record(c, "429")
		limit := fakeapi.JSON(http.StatusTooManyRequests, `{"code":"rate_limited"}`)
		limit.Header = http.Header{"Retry-After": {"1"}}
		return limit
	}
	chance := a.draw(c, "lie", 100)
	switch {
	case c.faultFreeAttempt():
	case chance < 7:
		a.record(c, "response lost")
		a.process(c)
		return fakeapi.Response{Lost: true}
	case chance < 10:
		a.record(c, "truncated response")
		done, _ := a.process(c)
		done.Header = http.Header{"Content-Length": {strconv.Itoa(len(done.Body))}}
		done.Body = done.Body[:len(done.Body)/2]
		return done
	case chance < 13:
		a.record(c, "request lost")
		return fakeapi.Response{Lost: true}
	case chance < 16:
		a.record(c, "HTML 200 after the effect")
		a.process(c)
		return page(http.StatusOK, "Welcome")
	case chance < 18:
		a.record(c, "HTML 200 without effect")
		return page(http.StatusOK, "Please log in")
	case chance < 21:
		a.record(c, "502 after the effect")
		a.process(c)
		return page(http.StatusBadGateway, "Bad gateway")
	case chance < 24:
		a.record(c, "503 without effect")
		return fakeapi.JSON(http.StatusServiceUnavailable, `{"code":"unavailable"}`)
	case chance < 27:
		a.record(c, "504 with delayed effect")
		a.processLate(c)
		return page(http.StatusGatewayTimeout, "Gateway timeout")
	case chance < 31 && c.Destination != simulator.Shipping: // a 202 requires a lookup
		a.record(c, "202 with delayed effect")
		a.processLate(c)
		return fakeapi.JSON(http.StatusAccepted, `{"status":"pending"}`)
	}
	return a.respond(c)
}

// limited reports whether the call is rate limited. One customer in 20 is limited more times per
// charge than a step's attempt limit.
func (a *api) limited(c *call) bool {
	return c.Destination == simulator.Billing && !c.faultFreeAttempt() && a.seed.draw(20, "limited", c.order) == 0
}

// respond processes the call and responds. For half of the orders, shipping and billing reject
// duplicates of a successful request, with responses that match no result rule.
func (a *api) respond(c *call) fakeapi.Response {
	done, replayed := a.process(c)
	repeated := replayed && done.Status < 300
	if repeated && (c.Destination == simulator.Shipping || c.Destination == simulator.Billing) && a.seed.draw(2,
		"rejects duplicates", c.order) == 0 {
		statuses := []int{400, 402, 404, 409, 410, 422}
		status := statuses[a.draw(c, "status", len(statuses))]
		a.record(c, fmt.Sprintf("duplicate rejected with %d", status))
		return fakeapi.JSON(status, `{"code":"duplicate_request"}`)
	}
	return done
}

// lookup serves the outcome of a call. Early attempts may get HTML pages or errors, and the
// response is "not found" until the index has caught up.
func (a *api) lookup(c *call) fakeapi.Response {
	chance := a.draw(c, "lie", 100)
	a.mu.Lock()
	lags := time.Since(a.done[c.Key]) < late
	a.mu.Unlock()
	switch {
	case lags:
		a.record(c, "404 despite the effect")
		return fakeapi.JSON(http.StatusNotFound, `{"code":"not_found"}`)
	case !c.faultFreeAttempt() && chance < 15:
		a.record(c, "HTML 404")
		return page(http.StatusNotFound, "Not found")
	case !c.faultFreeAttempt() && chance < 25:
		a.record(c, "503")
		return fakeapi.JSON(http.StatusServiceUnavailable, `{"code":"unavailable"}`)
	}
	done, _ := a.process(c)
	a.record(c, done.Body)
	return done
}

// process forwards the call to the destination, and reports whether that has replayed its response.
func (a *api) process(c *call) (response fakeapi.Response, replayed bool) {
	r := httptest.NewRequest(c.Method, c.Target, strings.NewReader(c.Body))
	r.Header = c.Header
	out := httptest.NewRecorder()
	a.backend.ServeHTTP(out, r)
	replayed = out.Header().Get("Idempotent-Replayed") != ""
	if c.direction != "lookup" && !replayed {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.done[c.Key] = time.Now()
	}
	return fakeapi.JSON(out.Code, out.Body.String()), replayed
}

func (a *api) processLate(c *call) {
	a.working.Add(1)
	time.AfterFunc(late*time.Duration(a.draw(c, "late", 100))/100, func() {
		defer a.working.Done()
		a.process(c)
	})
}

func page(status int, title string) fakeapi.Response {
	return fakeapi.Response{Status: status, ContentType: "text/html", Body: "<html><title>" + title + "</title></html>"}
}
