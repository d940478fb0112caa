package services

import (
	"context"
	"log/slog"
	"os"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/consumers/destinations"
	"github.com/ebbline/ebb/debezium/monitor"
	"github.com/ebbline/ebb/internal/lifecycle"
	"github.com/ebbline/ebb/internal/loop"
	"github.com/ebbline/ebb/internal/sleep"
	"github.com/ebbline/ebb/internal/tracecontext"
	"github.com/ebbline/ebb/kafka/topics"
	"github.com/ebbline/ebb/ops/health"
	"github.com/ebbline/ebb/ops/retention"
	"github.com/ebbline/ebb/ops/traces"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/saga/service"
	"github.com/ebbline/ebb/schemas"
)

// AddMonitor adds the replication slot and destination backlog monitors and registers their
// metrics.
func AddMonitor(
	g *lifecycle.Group, ops *lifecycle.Ops, store *sagastore.Store, pool *pgxpool.Pool, kafka service.Kafka, slot string, log *slog.Logger,
) {
	w := monitor.New(monitor.Config{Pool: pool, Slot: slot, Registerer: ops.Registry, Logger: log})
	ops.Registry.MustRegister(destinations.Backlog{Store: store, Brokers: kafka.Brokers, KafkaOptions: kafka.Options})
	ops.Check("slot", func(context.Context) error { return w.Healthy() })
	g.Add("slot", w.Run)
}

// AddCanary adds the canary, which checks that events travel from the outbox to Kafka.
func AddCanary(g *lifecycle.Group, ops *lifecycle.Ops, pool *pgxpool.Pool, kafka service.Kafka, log *slog.Logger) error {
	canary, err := monitor.NewCanary(monitor.CanaryConfig{
		Pool: pool, Table: sagastore.Outbox, Brokers: kafka.Brokers, KafkaOptions: kafka.Options, Namespace: kafka.Namespace,
		Registerer: ops.Registry, Logger: log,
	})
	if err != nil {
		return err
	}
	ops.Check("canary", func(context.Context) error { return canary.Healthy() })
	topic := topics.Spec{
		Name: kafka.Namespace.Topic(monitor.CanaryAggregate), Partitions: 1,
		Configs: map[string]string{"retention.ms": "86400000", "cleanup.policy": "delete"},
	}
	g.Add("canary", func(ctx context.Context) error {
		var failure loop.Failure
		for {
			_, err := topics.Ensure(ctx, kafka.Brokers, []topics.Spec{topic}, kafka.Options...)
			failure.Observe(ctx, log, err, "failed to create canary topic", "topic", topic.Name)
			if err == nil {
				return canary.Run(ctx)
			}
			if !sleep.For(ctx, 5*time.Second) {
				return nil
			}
		}
	})
	return nil
}

// TrackLag returns an actor that records consumer lag for `ebb status`. A tracker that fails makes
// the service not ready, because stalls would go unreported.
func TrackLag(ops *lifecycle.Ops, pool *pgxpool.Pool, kafka service.Kafka) func(ctx context.Context) error {
	tracker := &health.LagTracker{Pool: pool, Namespace: kafka.Namespace}
	ops.Check("lag tracking", func(context.Context) error { return tracker.Err() })
	return func(ctx context.Context) (err error) {
		if tracker.Kafka, err = kafka.Client(); err != nil {
			return err
		}
		defer tracker.Kafka.Close()
		return tracker.Run(ctx)
	}
}

// AddRetention adds an hourly task that creates partitions for the upcoming days and deletes
// expired data.
func AddRetention(g *lifecycle.Group, store *sagastore.Store, kafka service.Kafka, cfg retention.Config, log *slog.Logger) (err error) {
	cfg.Namespace = kafka.Namespace
	if cfg.Kafka, err = kafka.Client(); err != nil {
		return err
	}
	cleaner, err := retention.New(cfg)
	if err != nil {
		cfg.Kafka.Close()
		return cmderr.Usage(err)
	}
	g.Add("retention", func(ctx context.Context) error {
		defer cfg.Kafka.Close()
		every(ctx, time.Hour, func() {
			if err := store.Maintain(ctx); err != nil && ctx.Err() == nil {
				log.WarnContext(ctx, "failed to create upcoming partitions", "error", err)
			}
			if _, err := cleaner.Run(ctx); err != nil && ctx.Err() == nil {
				log.WarnContext(ctx, "failed to delete expired data", "error", err)
			}
		})
		return nil
	})
	return nil
}

// TracingEnabled reports whether traces are exported.
func TracingEnabled() bool { return tracecontext.Collector(os.Getenv) != "" }

// AddTraces adds a trace exporter for finished sagas if a collector is configured.
func AddTraces(g *lifecycle.Group, conn service.Config, pool *pgxpool.Pool, kafka service.Kafka) error {
	collector, err := traces.NewCollector(os.Getenv)
	if err != nil {
		return cmderr.Usage(err)
	}
	if collector == nil {
		return nil
	}
	registry, err := conn.RegistryClient()
	if err != nil {
		return err
	}
	env := conn.Env(kafka)
	env.Pool = pool
	g.Add("traces", func(ctx context.Context) error {
		defer registry.Close()
		return traces.Run(ctx, traces.Config{Env: env, Collector: collector, Decoder: schemas.NewCodec(registry)})
	})
	return nil
}

// every calls f immediately and then at interval d until ctx is canceled.
func every(ctx context.Context, d time.Duration, f func()) {
	tick := time.NewTicker(d)
	defer tick.Stop()
	for {
		f()
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}
