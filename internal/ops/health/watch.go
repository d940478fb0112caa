package health

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/process/loop"
)

// The catalog runs more often while there are errors, so that a fix shows soon.
const (
	healthyInterval = 10 * time.Second
	failingInterval = 3 * time.Second
	roundTimeout    = time.Minute
)

// Watcher runs the catalog periodically for the monitor. It logs the findings, exports them as
// metrics, and records the consumer lag from which any process can tell a stall.
type Watcher struct {
	checker *Checker
	lags    lagTracker
	publish func(json.RawMessage)
	// seen counts the consecutive rounds in which each problem was found.
	seen map[problem]int

	mu       sync.Mutex
	checked  bool
	findings []inspect.Finding
	unread   map[string]int64 // by destination
}

// problem identifies findings across rounds, and is the set of labels of their metric.
type problem struct {
	code     inspect.Code
	subject  string
	severity inspect.Severity
}

func problemOf(f inspect.Finding) problem { return problem{f.Code, f.Subject, f.Severity} }

// NewWatcher returns a Watcher. After each round it calls publish with the report that the process's
// heartbeat must carry.
func NewWatcher(cfg Config, publish func(json.RawMessage)) *Watcher {
	checker := NewChecker(cfg)
	checker.slots = &slotHistory{}
	checker.readWork = inspect.ReadBlockedWork
	return &Watcher{checker: checker, lags: lagTracker{Env: cfg.Env}, publish: publish}
}

// Run runs the catalog until ctx is canceled, and returns nil.
func (w *Watcher) Run(ctx context.Context) error {
	rounds := loop.Loop{Name: "run health checks", Timeout: roundTimeout, Logger: w.checker.cfg.Logger}
	rounds.Run(ctx, func(ctx context.Context) error {
		findings, err := w.RunOnce(ctx)
		rounds.Interval = healthyInterval
		if Count(findings, inspect.Error) > 0 {
			rounds.Interval = failingInterval
		}
		return err
	})
	return nil
}

// RunOnce runs one round and returns its findings. It must not be called concurrently.
func (w *Watcher) RunOnce(ctx context.Context) ([]inspect.Finding, error) {
	r := w.checker.run(ctx)
	if errors.Is(ctx.Err(), context.Canceled) {
		return nil, ctx.Err()
	}
	findings := r.status().Findings
	w.logChanges(ctx, findings)
	report, err := json.Marshal(slices.DeleteFunc(slices.Clone(r.results), func(got result) bool { return !got.monitored }))
	if err != nil {
		return findings, err
	}
	w.publish(report)
	unread, err := w.recordLag(ctx, r)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.checked = true
	w.findings = findings
	w.unread = unread
	return findings, err
}

// recordLag stores the round's lag, and returns the unread records of each destination.
func (w *Watcher) recordLag(ctx context.Context, r *round) (map[string]int64, error) {
	if r.failure != nil {
		return nil, nil
	}
	snapshot, err := r.lag()
	if err != nil {
		return nil, nil // a finding reports it
	}
	unread := map[string]int64{}
	if work, err := r.work(); err == nil {
		for _, d := range work.Destinations {
			unread[d.Name] = 0
		}
	}
	for _, l := range snapshot.Lags {
		if l.Destination != "" {
			unread[l.Destination] += l.End - l.Next
		}
	}
	return unread, w.lags.record(ctx, snapshot)
}

// Ready returns an error until the first round has finished.
func (w *Watcher) Ready(context.Context) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.checked {
		return heartbeat.ErrStarting
	}
	return nil
}

// roundsBeforeLog keeps the problems of services that are still starting out of the log.
const roundsBeforeLog = 3

// logChanges logs each lasting problem once, and its end.
func (w *Watcher) logChanges(ctx context.Context, findings []inspect.Finding) {
	log := w.checker.cfg.Logger
	seen := map[problem]int{}
	for _, f := range findings {
		seen[problemOf(f)] = w.seen[problemOf(f)] + 1
		if seen[problemOf(f)] == roundsBeforeLog {
			log.Log(ctx, slog.LevelWarn, "problem found", "code", f.Code, "subject", f.Subject, "problem", f.Message, "fix", f.Fix.String())
		}
	}
	for p, rounds := range w.seen {
		if seen[p] == 0 && rounds >= roundsBeforeLog {
			log.InfoContext(ctx, "problem resolved", "code", p.code, "subject", p.subject)
		}
	}
	w.seen = seen
}

var (
	findingsDesc = prometheus.NewDesc("ebb_findings",
		"Number of problems that ebb status reports.", []string{"code", "subject", "severity"}, nil)
	unreadDesc = prometheus.NewDesc("ebb_unread_records",
		"Number of records that the destination's consumer has not read.", []string{"destination"}, nil)
	slotLagDesc = prometheus.NewDesc("ebb_slot_lag_bytes",
		"Bytes of WAL that the reader of a replication slot has not confirmed.", []string{"subject"}, nil)
	slotLossDesc = prometheus.NewDesc("ebb_slot_seconds_to_loss",
		"Estimated seconds until PostgreSQL invalidates a slot; +Inf if its lag is not growing.", []string{"subject"}, nil)
)

// Describe implements prometheus.Collector.
func (*Watcher) Describe(ch chan<- *prometheus.Desc) {
	for _, desc := range []*prometheus.Desc{findingsDesc, unreadDesc, slotLagDesc, slotLossDesc} {
		ch <- desc
	}
}

// Collect implements prometheus.Collector. It reports the latest round.
func (w *Watcher) Collect(ch chan<- prometheus.Metric) {
	gauge := func(desc *prometheus.Desc, value float64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, value, labels...)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	counts := map[problem]float64{}
	for _, f := range w.findings {
		counts[problemOf(f)]++
	}
	for p, n := range counts {
		gauge(findingsDesc, n, string(p.code), p.subject, string(p.severity))
	}
	for destination, n := range w.unread {
		gauge(unreadDesc, float64(n), destination)
	}
	for subject, latest := range w.checker.slots.recent(time.Now()) {
		gauge(slotLagDesc, float64(latest.lag), subject)
		seconds := math.Inf(1)
		if latest.timeToLoss > 0 {
			seconds = latest.timeToLoss.Seconds()
		}
		gauge(slotLossDesc, seconds, subject)
	}
}
