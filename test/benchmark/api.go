package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync"
	"time"

	"github.com/ebbline/ebb/internal/parse/timetext"
	"github.com/ebbline/ebb/test/fakeapi"
)

// apiEnv is the environment variable that makes this program run as the API process. Its value is the
// IP address to listen on.
const apiEnv = "EBB_BENCHMARK_API"

// apiLatencyEnv is the environment variable with the API's response time.
const apiLatencyEnv = "EBB_BENCHMARK_API_LATENCY"

const defaultAPILatency = 5 * time.Millisecond

// ledger counts the API's calls and effects, as recorded by the API or in a program's tables.
type ledger struct {
	Calls    int `json:"calls"`    // requests served, except lookups
	Charged  int `json:"charged"`  // orders accepted by billing, the last step
	Rejected int `json:"rejected"` // orders rejected by a destination
	Undone   int `json:"undone"`   // reservations and shipments undone

	// Unanswered counts the calls in a program's tables that got no response.
	Unanswered int `json:"-"`
}

// matches reports whether a program's ledger agrees with the API's. The effects must be equal. The API may have missed
// an unanswered call, such as one that timed out on its way there.
func (l ledger) matches(api ledger) bool {
	missed := l.Calls - api.Calls
	if missed < 0 || missed > l.Unanswered {
		return false
	}
	return l.Charged == api.Charged && l.Rejected == api.Rejected && l.Undone == api.Undone
}

// apiProcess is a separate process that serves the APIs of all destinations.
type apiProcess struct {
	url   string
	cmd   *exec.Cmd
	stdin io.Closer
}

func startAPI(ip string, latency time.Duration) (*apiProcess, error) {
	exe, err := os.Executable()
	if err != nil {
		return nil, err
	}
	cmd := exec.Command(exe)
	cmd.Env = append(os.Environ(), apiEnv+"="+ip, apiLatencyEnv+"="+latency.String())
	cmd.Stderr = os.Stderr
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start the API: %w", err)
	}
	a := &apiProcess{cmd: cmd, stdin: stdin}
	line, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		a.stop()
		return nil, fmt.Errorf("the API did not print its address: %w", err)
	}
	a.url = strings.TrimSpace(line)
	return a, nil
}

func (a *apiProcess) stop() {
	_ = a.stdin.Close()
	_ = a.cmd.Wait()
}

func (a *apiProcess) ledger(ctx context.Context) (l ledger, err error) {
	err = requestJSON(ctx, http.MethodGet, a.url+"/ledger", &l)
	return l, err
}

// takeFirstCalls returns the time of each customer's first request, and makes the API forget those times.
func (a *apiProcess) takeFirstCalls(ctx context.Context) (calls map[string]time.Time, err error) {
	err = requestJSON(ctx, http.MethodDelete, a.url+"/first-calls", &calls)
	return calls, err
}

func requestJSON(ctx context.Context, method, url string, response any) error {
	req, err := http.NewRequestWithContext(ctx, method, url, nil)
	if err != nil {
		return err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	return json.NewDecoder(resp.Body).Decode(response)
}

// serveAPI prints its address and serves until standard input is closed, which also happens when
// the parent exits.
func serveAPI(ctx context.Context) error {
	latency, err := timetext.ParseDuration(os.Getenv(apiLatencyEnv))
	if err != nil {
		return err
	}
	var lc net.ListenConfig
	ln, err := lc.Listen(ctx, "tcp", net.JoinHostPort(os.Getenv(apiEnv), "0"))
	if err != nil {
		return err
	}
	fmt.Println("http://" + ln.Addr().String())
	srv := &http.Server{Handler: newAPI(latency), ReadHeaderTimeout: 10 * time.Second}
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		_ = srv.Close()
	}()
	if err := srv.Serve(ln); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// api responds as the shipped destination files expect, and returns the same response for a
// repeated Idempotency-Key. It rejects an order at the destination named by the suffix of the
// customer name.
type api struct {
	fakeapi.API
	results fakeapi.Results
	latency time.Duration

	// The API only counts effects, because a list of them would grow during a measurement.
	mu         sync.Mutex
	totals     ledger
	firstCalls map[string]time.Time // by customer
}

func newAPI(latency time.Duration) *api {
	a := &api{latency: latency, firstCalls: map[string]time.Time{}}
	a.Handler = a.serve
	return a
}

// lookupResponse has the IDs that the undo of any destination reads.
const lookupResponse = `{"status":"done","reservationId":"R-%[1]s","shipmentId":"S-%[1]s","transaction":{"id":"T-%[1]s"}}`

var responses = map[string]struct{ destination, body, rejection string }{
	"/api/inventory/reserve": {"inventory", `{"status":"reserved","reservationId":"R-%s"}`, "out_of_stock"},
	"/api/fraud/check":       {"fraudCheck", `{"riskScore":12,"checkId":"F-%s"}`, "fraud_declined"},
	"/api/domestic-shipping": {"shipping", `{"status":"confirmed","shipmentId":"S-%s"}`, "address_undeliverable"},
	"/api/billing":           {"billing", `{"status":"success","transaction":{"id":"T-%s"}}`, "card_declined"},
}

func (a *api) serve(r fakeapi.Request) fakeapi.Response {
	a.mu.Lock()
	defer a.mu.Unlock()
	switch r.Path {
	case "/ledger":
		return fakeapi.EncodeJSON(a.totals)
	case "/first-calls":
		defer clear(a.firstCalls)
		return fakeapi.EncodeJSON(a.firstCalls)
	}
	if _, key, found := strings.Cut(r.Path, "/by-key/"); found {
		return a.lookUp(key) // not counted, because Ebb does not store every lookup
	}
	a.noteArrival(r.Body, r.At)
	_, forward := responses[r.Path]
	undo := strings.HasSuffix(r.Path, "/release") || strings.HasSuffix(r.Path, "/cancel")
	if r.Key == "" || !forward && !undo {
		return fakeapi.Response{Status: http.StatusBadRequest, Body: "unknown operation or missing Idempotency-Key"}
	}
	a.totals.Calls++
	response := a.results.Once(r.Key, func() fakeapi.Response { return a.apply(r) })
	response.Latency = a.latency
	return response
}

// apply counts the effect of the first request with a key.
func (a *api) apply(r fakeapi.Request) fakeapi.Response {
	response, forward := responses[r.Path]
	switch {
	case !forward:
		a.totals.Undone++
		return fakeapi.JSON(http.StatusOK, `{"status":"undone"}`)
	case strings.Contains(r.Body, "-reject-"+response.destination+`"`):
		a.totals.Rejected++
		return fakeapi.JSON(http.StatusUnprocessableEntity, fmt.Sprintf(`{"code":%q}`, response.rejection))
	case response.destination == "billing":
		a.totals.Charged++
	}
	order, _, _ := strings.Cut(r.Key, ":")
	return fakeapi.JSON(http.StatusOK, fmt.Sprintf(response.body, order))
}

// lookUp tells what has become of a key. Ebb asks when a lease expires, as it may on an overloaded machine.
func (a *api) lookUp(key string) fakeapi.Response {
	first, found := a.results.Lookup(key)
	switch {
	case !found:
		return fakeapi.JSON(http.StatusNotFound, `{"code":"not_found"}`)
	case first.Status != http.StatusOK:
		return fakeapi.JSON(http.StatusOK, `{"status":"rejected"}`)
	}
	order, _, _ := strings.Cut(key, ":")
	return fakeapi.JSON(http.StatusOK, fmt.Sprintf(lookupResponse, order))
}

// noteArrival stores the time of a request if it is the first that names its customer.
func (a *api) noteArrival(body string, at time.Time) {
	_, rest, found := strings.Cut(body, `"customerId":"`)
	customer, _, _ := strings.Cut(rest, `"`)
	if _, called := a.firstCalls[customer]; found && !called {
		a.firstCalls[strings.Clone(customer)] = at // a substring would keep the whole body in memory
	}
}
