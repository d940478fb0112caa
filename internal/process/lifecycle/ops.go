package lifecycle

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"

	"github.com/ebbline/ebb/internal/process/loop"
)

// Ops holds a service's metrics and readiness checks. Create it with NewOps.
type Ops struct {
	// Metrics holds the service's metrics.
	Metrics *prometheus.Registry
	// Loops holds the service's loops. One that is stuck fails /healthz. One that returns errors does
	// not, or an outage of the database would restart every process.
	Loops loop.Health

	mu     sync.Mutex
	checks map[string]func(ctx context.Context) error
	report json.RawMessage

	changed  chan struct{}
	ready    cached[map[string]string]
	gathered cached[[]*dto.MetricFamily]
}

// NewOps returns an Ops with Go runtime, process, readiness and loop metrics registered.
func NewOps() *Ops {
	o := &Ops{Metrics: prometheus.NewRegistry(), checks: map[string]func(context.Context) error{}, changed: make(chan struct{}, 1)}
	o.Metrics.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}), readiness{o})
	o.Metrics.MustRegister(&o.Loops)
	return o
}

// readiness reports the result of every check as a metric.
type readiness struct{ ops *Ops }

var readyDesc = prometheus.NewDesc("ebb_ready", "Whether the readiness check passes (1) or fails (0).", []string{"check"}, nil)

// Describe implements prometheus.Collector.
func (readiness) Describe(ch chan<- *prometheus.Desc) { ch <- readyDesc }

// Collect implements prometheus.Collector.
func (r readiness) Collect(ch chan<- prometheus.Metric) {
	checks, _ := r.ops.ready.get(r.ops.runChecks)
	for name, result := range checks {
		value := 0.0
		if result == ok {
			value = 1
		}
		ch <- prometheus.MustNewConstMetric(readyDesc, prometheus.GaugeValue, value, name)
	}
}

// Check adds a check that must pass for the service to be ready.
func (o *Ops) Check(name string, check func(ctx context.Context) error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.checks[name] = check
}

// Remove removes a check.
func (o *Ops) Remove(name string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.checks, name)
}

// Failures returns "name: error" for each failing check, sorted by name. It shares its results with
// /readyz.
func (o *Ops) Failures() (failures []string) {
	checks, _ := o.ready.get(o.runChecks)
	for _, name := range slices.Sorted(maps.Keys(checks)) {
		if checks[name] != ok {
			failures = append(failures, name+": "+checks[name])
		}
	}
	return failures
}

// Changed returns a channel that notifies one receiver when a run of the checks changes readiness.
func (o *Ops) Changed() <-chan struct{} { return o.changed }

// Handler serves /healthz for liveness, /readyz with the result of every check, and /metrics. It
// exposes errors and metrics, so it is meant for operators rather than API clients.
func (o *Ops) Handler() http.Handler {
	mux := http.NewServeMux()
	o.route(mux, func(checks map[string]string) any { return checks })
	mux.Handle("GET /metrics", promhttp.HandlerFor(prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		return o.gathered.get(o.Metrics.Gather)
	}), promhttp.HandlerOpts{Registry: o.Metrics}))
	return mux
}

// Status registers /healthz and /readyz on an API's mux. The responses omit check details.
func (o *Ops) Status(mux *http.ServeMux) {
	o.route(mux, func(checks map[string]string) any { return map[string]bool{"ready": allOK(checks)} })
}

func (o *Ops) route(mux *http.ServeMux, body func(checks map[string]string) any) {
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) {
		if stuck := o.Loops.Stuck(); len(stuck) > 0 {
			writeJSON(w, http.StatusServiceUnavailable, map[string]string{"status": strings.Join(stuck, "; ")})
			return
		}
		writeJSON(w, http.StatusOK, map[string]string{"status": ok})
	})
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, _ *http.Request) {
		checks, _ := o.ready.get(o.runChecks)
		status := http.StatusOK
		if !allOK(checks) {
			status = http.StatusServiceUnavailable
		}
		writeJSON(w, status, body(checks))
	})
}

const ok = "ok"

func allOK(checks map[string]string) bool {
	for _, result := range checks {
		if result != ok {
			return false
		}
	}
	return true
}

// runChecks runs the checks concurrently so that one timeout does not fail the others.
func (o *Ops) runChecks() (map[string]string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
	defer cancel()
	o.mu.Lock()
	checks := maps.Clone(o.checks)
	o.mu.Unlock()
	var (
		all sync.WaitGroup
		mu  sync.Mutex
		out = map[string]string{}
	)
	for name, check := range checks {
		all.Go(func() {
			err := check(ctx)
			mu.Lock()
			defer mu.Unlock()
			out[name] = ok
			if err != nil {
				out[name] = err.Error()
			}
		})
	}
	all.Wait()
	if allOK(out) != allOK(o.ready.value) { // the caller holds the cache's lock
		select {
		case o.changed <- struct{}{}:
		default:
		}
	}
	return out, nil
}

func writeJSON(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body)
}

// cacheTTL is how long check results and metrics are cached, since some query the database and
// Kafka.
const cacheTTL = time.Second

// cached holds a value that one request computes while concurrent requests wait.
type cached[T any] struct {
	mu    sync.Mutex
	at    time.Time
	value T
}

func (c *cached[T]) get(compute func() (T, error)) (T, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.at.IsZero() && time.Since(c.at) < cacheTTL {
		return c.value, nil
	}
	value, err := compute()
	if err == nil {
		c.value = value
		c.at = time.Now()
	}
	return value, err
}

// SetReport sets the document that the process's heartbeats carry. It does not affect readiness.
func (o *Ops) SetReport(report json.RawMessage) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.report = report
}

// Report returns the latest argument of SetReport, or nil.
func (o *Ops) Report() json.RawMessage {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.report
}
