package loop

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

const (
	// persistentAfter is how long attempts must keep failing before they are listed.
	persistentAfter = 5 * time.Second
	// abandonedAfter is how long a failure stays listed without another attempt.
	abandonedAfter = 2 * time.Minute
	// stuckAfter is how long a turn may ignore its deadline before its loop counts as stuck.
	stuckAfter = 30 * time.Second
)

// Health collects the persistent failures of a service, so that a retry loop cannot fail without
// affecting the service's health. As a [prometheus.Collector], it exports the time of each running
// loop's last turn. The zero value is ready to use.
type Health struct {
	failing sync.Map // *Failure to *attempt
	running sync.Map // set of *progress
}

// progress is the state of a running loop.
type progress struct {
	name     string
	lastTurn atomic.Int64 // Unix milliseconds
	// deadline is nil between turns. It has a monotonic reading, so that setting the clock has no effect.
	deadline atomic.Pointer[time.Time]
}

// attempt is the latest failed attempt of an operation.
type attempt struct {
	message string
	at      time.Time
	stopped func() error // returns non-nil once the retry loop has exited
}

type healthKey struct{}

// WithHealth returns a context under which Loop.Run and Failure.Observe report to h.
func WithHealth(ctx context.Context, h *Health) context.Context {
	return context.WithValue(ctx, healthKey{}, h)
}

// Stuck returns one message for each loop whose turn has long passed its deadline, sorted. Only a
// restart of the process helps such a loop.
func (h *Health) Stuck() (messages []string) {
	for key := range h.running.Range {
		p, _ := key.(*progress)
		if deadline := p.deadline.Load(); deadline != nil && time.Since(*deadline) > stuckAfter {
			messages = append(messages, "stuck trying to "+p.name+": restart the process")
		}
	}
	slices.Sort(messages)
	return slices.Compact(messages)
}

// Failures returns one message for each distinct persistent failure and each stuck loop, sorted.
func (h *Health) Failures() []string {
	messages := h.Stuck()
	for key, value := range h.failing.Range {
		if a, ok := value.(*attempt); ok && a.stopped() == nil && time.Since(a.at) < abandonedAfter {
			messages = append(messages, a.message)
		} else {
			h.failing.CompareAndDelete(key, value)
		}
	}
	slices.Sort(messages)
	return slices.Compact(messages)
}

// report updates the context's health, if any.
func (s *Failure) report(ctx context.Context, err error, msg string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	h, ok := ctx.Value(healthKey{}).(*Health)
	switch {
	case !ok || s.since.IsZero():
	case err == nil:
		h.failing.Delete(s)
	case time.Since(s.since) >= persistentAfter:
		h.failing.Store(s, &attempt{fmt.Sprintf("%s: %v", msg, err), time.Now(), ctx.Err})
	}
}

// track lists a loop in the context's health, if any, until untrack is called. The last turn
// starts at the current time, so that a loop that hangs in its first turn shows too.
func track(ctx context.Context, name string) (p *progress, untrack func()) {
	p = &progress{name: name}
	p.lastTurn.Store(time.Now().UnixMilli())
	h, ok := ctx.Value(healthKey{}).(*Health)
	if !ok {
		return p, func() {}
	}
	h.running.Store(p, nil)
	return p, func() { h.running.Delete(p) }
}

var lastTurnDesc = prometheus.NewDesc("ebb_loop_last_turn_timestamp_seconds",
	"Unix time at which a background loop last finished a turn, successfully or not.", []string{"loop"}, nil)

// Describe implements prometheus.Collector.
func (*Health) Describe(ch chan<- *prometheus.Desc) { ch <- lastTurnDesc }

// Collect implements prometheus.Collector. Of the loops that share a name, such as those of several
// sources, it reports the one that has waited longest.
func (h *Health) Collect(ch chan<- prometheus.Metric) {
	oldest := map[string]int64{}
	for key := range h.running.Range {
		p, _ := key.(*progress)
		at := p.lastTurn.Load()
		if other, ok := oldest[p.name]; !ok || at < other {
			oldest[p.name] = at
		}
	}
	for name, at := range oldest {
		ch <- prometheus.MustNewConstMetric(lastTurnDesc, prometheus.GaugeValue, float64(at)/1000, name)
	}
}
