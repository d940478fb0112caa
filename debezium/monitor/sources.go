package monitor

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/loop"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/sources"
)

// SourcesConfig configures [WatchSources].
type SourcesConfig struct {
	process.Env
	Client *connector.Client
	// Load returns the registered sources.
	Load  func(context.Context) (sources.Set, error)
	Rules connector.Rules
	// Interval is the polling interval. Defaults to 5 seconds.
	Interval   time.Duration
	Registerer prometheus.Registerer
}

// WatchSources monitors the connector of each registered source until ctx is canceled. Each source is
// polled independently, so an unreachable database delays no other source.
func WatchSources(ctx context.Context, cfg SourcesConfig) error {
	if cfg.Interval == 0 {
		cfg.Interval = pollInterval
	}
	restarts := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "ebb_connector_restarts_total", Help: "Number of restarts of a source's Debezium connector performed by ebb run monitor.",
	}, []string{"source"})
	cfg.Registerer.MustRegister(restarts)
	running := map[string]*sourceWatch{}
	polls := loop.Loop{Name: "read sources", Interval: cfg.Interval, Timeout: 30 * time.Second, Logger: cfg.Logger}
	polls.Run(ctx, func(turn context.Context) error {
		set, err := cfg.Load(turn)
		if err != nil {
			return err
		}
		for name, w := range running {
			if set.Get(name).Number != w.source.Number {
				w.stop()
				delete(running, name)
			}
		}
		for _, v := range set.Active() {
			if running[v.Aggregate] == nil && v.HasStream() && !connector.NeedsRelay(v.Spec) {
				running[v.Aggregate] = watchSource(ctx, cfg, v, restarts.WithLabelValues(v.Aggregate))
			}
		}
		return nil
	})
	for _, w := range running {
		w.stop()
	}
	return nil
}

func watchSource(ctx context.Context, cfg SourcesConfig, v *sources.Version, restarts prometheus.Counter) *sourceWatch {
	cfg.Env = cfg.WithLogAttrs("source", v.Aggregate)
	cfg.Rules.Source = v.Aggregate
	w := &sourceWatch{
		cfg: cfg, source: v, name: v.Stream(cfg.Slot).Connector, stream: cdc.SourceStream(v.Spec, cfg.Slot),
		watchdog: connector.NewWatchdog(cfg.Rules), restarts: restarts, err: errors.New("connector has not been checked yet"),
	}
	ctx, cancel := context.WithCancel(ctx)
	var done sync.WaitGroup
	done.Go(func() {
		defer w.close()
		w.poll(ctx)
	})
	w.stop = func() {
		cancel()
		done.Wait()
	}
	return w
}

// open opens the pool. It resolves the DSN each time, because a file may have changed.
func (w *sourceWatch) open(ctx context.Context) error {
	dsn, err := w.source.Outbox.DSN(w.cfg.DSN)
	if err != nil {
		return err
	}
	if dsn == w.dsn {
		return nil
	}
	w.close()
	cfg, err := pgsession.Pool(dsn, "ebb-monitor", 1)
	if err != nil {
		return fmt.Errorf("outbox.database: %w", err)
	}
	w.pool, err = pgxpool.NewWithConfig(context.WithoutCancel(ctx), cfg)
	if err != nil {
		return err
	}
	w.dsn = dsn
	return nil
}

func (w *sourceWatch) close() {
	if w.dsn != "" {
		w.pool.Close()
	}
	w.dsn = ""
}
