package monitor

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ebbline/ebb/internal/loop"
	"github.com/ebbline/ebb/internal/process"
)

// Config configures a Monitor. All fields except Interval are required.
type Config struct {
	process.Env
	// Interval is the polling interval. Defaults to 10 seconds.
	Interval   time.Duration
	Registerer prometheus.Registerer
}

// Monitor monitors a single replication slot. Use New to create one.
type Monitor struct {
	cfg     Config
	tracker progressTracker

	lag, timeToLoss prometheus.Gauge

	mu       sync.Mutex
	problems []Problem
	err      error // error from the last query
}

// New returns a Monitor and registers its metrics. It does not connect.
func New(cfg Config) *Monitor {
	if cfg.Interval == 0 {
		cfg.Interval = 10 * time.Second
	}
	return &Monitor{
		cfg: cfg, err: errors.New("slot has not been checked yet"),
		lag: gauge(cfg.Registerer, "ebb_slot_lag_bytes", "Bytes of WAL that the replication slot's reader has not confirmed."),
		timeToLoss: gauge(cfg.Registerer, "ebb_slot_seconds_to_loss",
			"Estimated seconds until PostgreSQL invalidates the slot; +Inf if its lag is not growing."),
	}
}

func gauge(r prometheus.Registerer, name, help string) prometheus.Gauge {
	g := prometheus.NewGauge(prometheus.GaugeOpts{Name: name, Help: help})
	r.MustRegister(g)
	return g
}

// Run polls the slot until ctx is canceled.
func (w *Monitor) Run(ctx context.Context) error {
	polls := loop.Loop{
		Name: "read slot", Interval: w.cfg.Interval, Timeout: max(w.cfg.Interval, 5*time.Second), Logger: w.cfg.Logger.With("slot", w.cfg.Slot),
	}
	polls.Run(ctx, w.check)
	return nil
}

// Healthy returns an error if the slot cannot be queried or has a fatal problem.
func (w *Monitor) Healthy() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.err != nil {
		return w.err
	}
	for _, p := range w.problems {
		if p.Fatal {
			return errors.New(p.What + ": " + p.Fix)
		}
	}
	return nil
}

func (w *Monitor) check(ctx context.Context) error {
	s, err := Read(ctx, w.cfg.Pool, w.cfg.Slot)
	var problems []Problem
	if err == nil {
		p := w.tracker.observe(s, time.Now())
		w.measure(s, p)
		problems = FindProblems(s, p)
		if p.Idle < w.cfg.Interval/2 {
			// The reader may be starting or reconnecting, so report it as missing only if the slot
			// is still inactive at the next poll.
			problems = slices.DeleteFunc(problems, func(p Problem) bool { return p.ID == Inactive })
		}
	}
	w.report(ctx, problems, err)
	return err
}

// report stores the result of a poll and logs new and resolved problems.
func (w *Monitor) report(ctx context.Context, problems []Problem, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.err = err
	if err != nil {
		return
	}
	for _, p := range problems {
		if !has(w.problems, p.ID) {
			level := slog.LevelWarn
			if p.Fatal {
				level = slog.LevelError
			}
			w.cfg.Logger.Log(ctx, level, "monitor: "+p.What, "slot", w.cfg.Slot, "problem", p.ID, "fix", p.Fix)
		}
	}
	for _, p := range w.problems {
		if !has(problems, p.ID) {
			w.cfg.Logger.InfoContext(ctx, "monitor: problem resolved", "slot", w.cfg.Slot, "problem", p.ID)
		}
	}
	w.problems = problems
}

func has(list []Problem, id string) bool {
	return slices.ContainsFunc(list, func(p Problem) bool { return p.ID == id })
}

func (w *Monitor) measure(s Slot, p Progress) {
	w.lag.Set(float64(s.LagBytes()))
	w.timeToLoss.Set(math.Inf(1))
	if p.TimeToLoss > 0 {
		w.timeToLoss.Set(p.TimeToLoss.Seconds())
	}
}
