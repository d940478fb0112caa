package services

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ebbline/ebb/internal/lifecycle"
	"github.com/ebbline/ebb/internal/loop"
	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/ops/audit"
	"github.com/ebbline/ebb/schemas"
)

// addComparison adds a task that compares the recent outbox rows with Kafka at the configured
// interval. It exports the number of lost rows and fails the readiness check while comparisons fail.
func addComparison(g *lifecycle.Group, ops *lifecycle.Ops, cfg MonitorConfig) error {
	compare := audit.Config{Env: cfg.Env, SkipUnread: true}
	closeRegistry := func() {}
	if len(cfg.Conn.Registry) > 0 {
		registry, err := cfg.Conn.RegistryClient()
		if err != nil {
			return err
		}
		closeRegistry = registry.Close
		compare.Decoder = schemas.NewCodec(registry)
	}
	log := cfg.Logger
	missing := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "ebb_reconcile_missing", Help: "Number of committed outbox rows in the comparison window that are missing from Kafka.",
	})
	ops.Registry.MustRegister(missing)
	var failure atomic.Pointer[error] // error from the latest comparison
	failure.Store(new(error))
	ops.Check("comparison", func(context.Context) error { return *failure.Load() })
	comparisons := loop.Loop{
		Name:     "compare outboxes with Kafka",
		Interval: cfg.CompareEvery, Timeout: 24 * time.Hour, LogOnly: true, Logger: log,
	}
	g.Add("comparison", func(ctx context.Context) error {
		defer closeRegistry()
		comparisons.Run(ctx, func(ctx context.Context) error {
			report, err := audit.Run(ctx, compare, time.Now().Add(-cfg.CompareWindow))
			failure.Store(&err)
			if err != nil {
				return err
			}
			for _, s := range report.Skipped {
				log.WarnContext(ctx, "outbox was not compared with Kafka", "stream", s.Stream(), "reason", s.Reason)
			}
			n := report.Lost()
			missing.Set(float64(n))
			if n > 0 {
				log.ErrorContext(ctx, "outbox rows are missing from Kafka", "next", suggest.Recover("").DryRun().String(),
					"missing", n, "rows", report.Rows, "first", report.Missing[0].ID)
			}
			return nil
		})
		return nil
	})
	return nil
}
