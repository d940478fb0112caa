package services

import (
	"context"
	"errors"
	"os"
	"time"

	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/debezium/monitor"
	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/ops/provision"
	"github.com/ebbline/ebb/internal/ops/retention"
	"github.com/ebbline/ebb/internal/ops/setup"
	"github.com/ebbline/ebb/internal/ops/traces"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/lifecycle"
	"github.com/ebbline/ebb/internal/process/loop"
	"github.com/ebbline/ebb/internal/recovery/audit"
	"github.com/ebbline/ebb/internal/recovery/failover"
	"github.com/ebbline/ebb/internal/store/dbidentity"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/store/service"
	"github.com/ebbline/ebb/schemas"
)

// MonitorConfig configures AddMonitor.
type MonitorConfig struct {
	process.Env
	Store *sagastore.Store
	// Conn locates the schema registry.
	Conn service.Config
	// Guard is the running checker of the process. The health checks ask it whether the database is admitted.
	// If one of its later checks fails, it makes the process unready.
	Guard *dbidentity.Checker
	// Keep is the retention period.
	Keep time.Duration

	// Connect is the client for Kafka Connect. If it is nil, connectors are not watched.
	Connect *connector.Client
	// Connectors configures the connectors that `ebb apply` has failed to apply, and that the monitor retries.
	Connectors connector.Settings
	Rules      connector.Rules
	// CDCRole is the role that streams the outboxes in Ebb's database, or "" to leave it unchecked.
	CDCRole string

	// AuditInterval is the pause between two turns of the delivery audit.
	AuditInterval time.Duration
	// Failovers recovers the sources that have failed over.
	Failovers *failover.Recoverer
}

// AddMonitor adds everything that `ebb run monitor` does.
func AddMonitor(g *lifecycle.Group, ops *lifecycle.Ops, cfg MonitorConfig) error {
	if err := addHealthChecks(g, ops, cfg); err != nil {
		return err
	}
	if cfg.Connect != nil {
		addConnectorWatchers(g, ops, cfg)
	}
	g.Add("failovers", func(ctx context.Context) error { return cfg.Failovers.WatchSources(ctx, cfg.Pool) })
	if err := addAudit(g, ops, cfg); err != nil {
		return err
	}
	if err := addRetention(g, cfg); err != nil {
		return err
	}
	return addTraces(g, cfg)
}

func addConnectorWatchers(g *lifecycle.Group, ops *lifecycle.Ops, cfg MonitorConfig) {
	g.Add("source connectors", func(ctx context.Context) error {
		return monitor.WatchSources(ctx, monitor.SourcesConfig{
			Env: cfg.Env, Client: cfg.Connect, Load: cfg.Store.Definitions.Sources, Rules: cfg.Rules, Registerer: ops.Metrics,
		})
	})
	g.Add("failed connectors", func(ctx context.Context) error {
		apply.RetryConnectors(ctx, provision.Config{Env: cfg.Env, Store: cfg.Store, Connect: cfg.Connect, Connectors: cfg.Connectors})
		return nil
	})
}

// addAudit adds the delivery audit of every stream, and exports its coverage as a metric.
func addAudit(g *lifecycle.Group, ops *lifecycle.Ops, cfg MonitorConfig) error {
	registry, err := cfg.Conn.RegistryClient(cfg.Pool)
	if err != nil {
		return err
	}
	auditor, err := audit.New(audit.Config{Env: cfg.Env, Decoder: schemas.NewCodec(registry)}, cfg.AuditInterval)
	if err != nil {
		return err
	}
	ops.Metrics.MustRegister(audit.Collector{DB: cfg.Pool})
	g.Add("audit", func(ctx context.Context) error {
		defer registry.Close()
		auditor.Run(ctx, cfg.Store.Definitions.SourceFollower())
		return nil
	})
	return nil
}

// addRetention adds an hourly task that creates partitions for the upcoming days and deletes
// expired data.
func addRetention(g *lifecycle.Group, cfg MonitorConfig) error {
	cleaner, err := retention.New(retention.Config{Env: cfg.Env, Keep: cfg.Keep})
	if err != nil {
		return service.Invalid(err)
	}
	hourly := loop.Loop{
		Name:     "apply retention",
		Interval: time.Hour,
		Timeout:  24 * time.Hour, // deletion is throttled, and a backlog may be large
		LogOnly:  true,
		Logger:   cfg.Logger,
	}
	g.Add("retention", func(ctx context.Context) error {
		hourly.Run(ctx, func(ctx context.Context) error {
			partitionErr := cfg.Store.Maintain(ctx)
			_, deleteErr := cleaner.Run(ctx)
			return errors.Join(partitionErr, deleteErr)
		})
		return nil
	})
	return nil
}

// addTraces adds a trace exporter for finished sagas if a collector is configured.
func addTraces(g *lifecycle.Group, cfg MonitorConfig) error {
	collector, err := traces.NewCollector(os.Getenv)
	if err != nil {
		return service.Invalid(err)
	}
	if collector == nil {
		return nil
	}
	registry, err := cfg.Conn.RegistryClient(cfg.Pool)
	if err != nil {
		return err
	}
	g.Add("traces", func(ctx context.Context) error {
		defer registry.Close()
		return traces.Run(ctx, traces.Config{Env: cfg.Env, Collector: collector, Decoder: schemas.NewCodec(registry)})
	})
	return nil
}

// FailoverConfig returns the configuration of automatic recoveries, without Kafka Connect.
func FailoverConfig(conn service.Config, lossless bool) failover.Config {
	partitions := setup.Partitions(conn.EmbeddedKafka)
	return failover.Config{Conn: conn, Topics: setup.OwnTopics(conn.Namespace, partitions, 0), Lossless: lossless}
}

// RecoverAndCheck wraps the check of a waiting service, so that it first recovers Ebb's database if
// that has failed over.
func RecoverAndCheck(r *failover.Recoverer, check func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		if err := check(ctx); !service.AwaitsRecovery(err) {
			return err
		}
		if err := r.RecoverDatabase(ctx); err != nil {
			return err
		}
		return check(ctx)
	}
}
