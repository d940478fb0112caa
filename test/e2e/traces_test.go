package e2e

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// collector receives spans over OTLP and stores them by ID.
type collector struct {
	t     *testing.T
	url   string
	down  atomic.Bool
	tried atomic.Int64 // requests received while down

	mu      sync.Mutex
	spans   map[string]*tracepb.Span
	repeats int
}

func startCollector(t *testing.T) *collector {
	c := &collector{t: t, spans: map[string]*tracepb.Span{}}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil { // the sender was killed or gave up
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		if c.down.Load() {
			c.tried.Add(1)
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		var data tracepb.TracesData
		if err := proto.Unmarshal(body, &data); err != nil {
			t.Errorf("decode traces: %v", err)
		}
		if r.URL.Path != "/v1/traces" || r.Header.Get("X-Tenant") != "a b" {
			t.Errorf("unexpected request: %s %v", r.URL, r.Header)
		}
		c.keep(&data)
	}))
	t.Cleanup(server.Close)
	c.url = server.URL
	return c
}

func (c *collector) env() []string {
	return []string{"OTEL_EXPORTER_OTLP_ENDPOINT=" + c.url, "OTEL_EXPORTER_OTLP_HEADERS=X-Tenant=a%20b", "OTEL_SERVICE_NAME=shop"}
}

// keep stores spans. A resent span must be identical to the original.
func (c *collector) keep(data *tracepb.TracesData) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, from := range data.ResourceSpans {
		if service := from.Resource.Attributes[0]; service.Key != "service.name" || service.Value.GetStringValue() != "shop" {
			c.t.Errorf("the resource is %v", from.Resource)
		}
		for _, s := range from.ScopeSpans[0].Spans {
			id := string(s.TraceId) + string(s.SpanId)
			if before := c.spans[id]; before != nil {
				c.repeats++
				if !proto.Equal(before, s) {
					c.t.Errorf("span %x has changed from %v to %v", s.SpanId, before, s)
				}
			}
			c.spans[id] = s
		}
	}
}

// await waits for n spans with the given name and returns all spans.
func (c *collector) await(n int, name string) []*tracepb.Span {
	c.t.Helper()
	var out []*tracepb.Span
	testkit.Eventually(c.t, func() (bool, string) {
		c.mu.Lock()
		defer c.mu.Unlock()
		out = out[:0]
		found := 0
		for _, s := range c.spans {
			out = append(out, s)
			if s.Name == name {
				found++
			}
		}
		return found == n, fmt.Sprintf("%d spans %s of %d", found, name, n)
	})
	return out
}

// requireSpansMatchCalls checks that the spans match the calls that the destinations received, and
// that each call carried its step's span ID.
func requireSpansMatchCalls(t *testing.T, spans []*tracepb.Span, sim *harness.Sim) {
	t.Helper()
	calls, err := sim.Simulator.Calls(simulator.Filter{}) // including lookups
	require.NoError(t, err)
	attempts := map[string]int{} // by traceparent
	for _, s := range spans {
		if strings.HasPrefix(s.Name, "attempt ") {
			attempts[fmt.Sprintf("00-%x-%x-01", s.TraceId, s.ParentSpanId)]++
		}
	}
	seen := map[string]int{}
	lookedUp := map[string]bool{}
	for _, call := range calls {
		step := call.Header.Get("Traceparent")
		isLookup := call.Method == http.MethodGet
		if !isLookup || !lookedUp[step] { // one attempt may make several lookups
			seen[step]++
		}
		lookedUp[step] = isLookup
	}
	require.Equal(t, seen, attempts)
}

func TestTraces_RejectedOrderIsOneTrace(t *testing.T) {
	t.Parallel()
	for _, format := range []string{"avro", "json"} {
		t.Run(format, func(t *testing.T) { testRejectedOrderTrace(t, "EBB_EVENT_FORMAT="+format) })
	}
}

func testRejectedOrderTrace(t *testing.T, setting string) {
	t.Parallel()
	c := startCollector(t)
	sim := harness.StartSim(t)
	sim.Change(simulator.Settings{Rejections: map[string]simulator.Rate{simulator.Billing: 10_000}})
	env := append(c.env(), setting, "SAMPLE_DSN="+testkit.FreshDB(t))
	ebb := harness.Start(t, harness.Options{Sim: sim, DSN: testkit.FreshDB(t), Slot: testkit.Name(t, "slot"), Env: env})

	const trace, client = "0af7651916cd43dd8448eb211c80319c", "b7ad6b7169203331"
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, ebb.API()+"/api/orders",
		strings.NewReader(`{"customerId":"c","totalAmount":10.50,"currency":"USD","shippingType":"domestic"}`))
	require.NoError(t, err)
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Traceparent", "00-"+trace+"-"+client+"-01")
	resp, err := http.DefaultClient.Do(req)
	require.NoError(t, err)
	require.NoError(t, resp.Body.Close())
	require.Equal(t, http.StatusCreated, resp.StatusCode)

	spans := c.await(1, "SagaCompensated")
	ids := []string{client}
	var names []string
	for _, s := range spans {
		ids = append(ids, fmt.Sprintf("%x", s.SpanId))
		names = append(names, s.Name)
	}
	for _, s := range spans {
		require.Equal(t, trace, fmt.Sprintf("%x", s.TraceId))
		require.Contains(t, ids, fmt.Sprintf("%x", s.ParentSpanId), s.Name)
	}
	require.Subset(t, names, []string{"OrderCreated", "inventory do", "billing do", "inventory undo"})
	requireSpansMatchCalls(t, spans, sim)
}

func TestTraces_SurviveCrash(t *testing.T) {
	t.Parallel()
	const orders = 20
	c := startCollector(t)
	sim := harness.StartSim(t)
	sim.Change(simulator.Settings{Rates: map[string]simulator.Rate{"billing.charge": 3000}})
	c.down.Store(true)
	ebb := harness.Start(t, harness.Options{Sim: sim, Env: c.env(), Failpoints: "groupconsumer.after-handle.ebb-traces=kill"})
	client := ebb.Orders()
	first := client.Create("first", harness.Order{})
	for n := range orders - 1 {
		client.Create(harness.ClientKey("more", n), harness.Order{})
	}
	client.AwaitAllFinished(orders) // while the collector is down
	testkit.Eventually(t, func() (bool, string) { return c.tried.Load() > 1, "no spans are sent" })
	c.down.Store(false)
	ebb.WaitLine("failpoint groupconsumer.after-handle.ebb-traces: kill")
	ebb.Wait()
	ebb.Restart()

	spans := c.await(orders, "SagaCompleted")
	requireSpansMatchCalls(t, spans, sim)
	testkit.Eventually(t, func() (bool, string) {
		c.mu.Lock()
		defer c.mu.Unlock()
		return c.repeats > 0, "the spans before the crash were not resent"
	})

	// The replay's lookup is verified against the latest charge if it took the same route, as
	// odd-numbered orders do.
	client.AwaitOrder(client.Create("latest", harness.Order{}), "CONFIRMED")
	out, code := ebb.CLI("replay", "billing", first, "--mode", "resend", "--yes", "--reason", "billing lost it")
	require.Zero(t, code, out)
	requireSpansMatchCalls(t, c.await(orders+2, "SagaCompleted"), sim)

	client.Cancel("cancel", first)
	spans = c.await(1, "SagaCompensated")
	requireSpansMatchCalls(t, spans, sim)
}
