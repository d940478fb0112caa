package services

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ebbline/ebb/internal/lifecycle"
	"github.com/ebbline/ebb/internal/loop"
	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/ops/reconcile"
)

// Reconciler returns an actor that calls compare at the given interval. It exports the number of
// lost rows and fails the readiness check while comparisons fail.
func Reconciler(
	ops *lifecycle.Ops, interval time.Duration, compare func(context.Context) (*reconcile.Report, error), log *slog.Logger,
) func(context.Context) error {
	missing := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "ebb_reconcile_missing", Help: "Number of committed outbox rows in the comparison window that are missing from Kafka.",
	})
	ops.Registry.MustRegister(missing)
	var failure atomic.Pointer[error] // error from the latest comparison
	failure.Store(new(error))
	ops.Check("comparison", func(context.Context) error { return *failure.Load() })
	comparisons := loop.Loop{Name: "compare outboxes with Kafka", Interval: interval, Timeout: 24 * time.Hour, LogOnly: true, Logger: log}
	return func(ctx context.Context) error {
		comparisons.Run(ctx, func(ctx context.Context) error {
			report, err := compare(ctx)
			failure.Store(&err)
			if err != nil {
				return err
			}
			for _, s := range report.Skipped {
				log.WarnContext(ctx, "source was not compared with Kafka", "source", s.Source, "reason", s.Reason)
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
	}
}
