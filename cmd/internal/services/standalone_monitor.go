package services

import (
	"context"
	"time"

	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/debezium/monitor"
	"github.com/ebbline/ebb/internal/lifecycle"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/kafka/auth"
	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/ops/retention"
	"github.com/ebbline/ebb/recovery/failover"
	"github.com/ebbline/ebb/store/sagastore"
	"github.com/ebbline/ebb/store/service"
)

// MonitorConfig configures the monitor as a service of its own.
type MonitorConfig struct {
	process.Env
	Store *sagastore.Store
	// Conn locates the schema registry.
	Conn service.Config
	// Keep is the retention period.
	Keep time.Duration

	// Connect is the client for Kafka Connect. If it is nil, connectors are not watched.
	Connect *connector.Client
	// Connector names the connector of Ebb's own stream.
	Connector string
	Rules     connector.Rules
	// CDCRole is the role that streams the outboxes in Ebb's database, or "" to leave it unchecked.
	CDCRole string

	// AuditInterval is the pause between two turns of the delivery audit.
	AuditInterval time.Duration
	// Failovers recovers the sources that have failed over.
	Failovers *failover.Recoverer
}

// AddStandaloneMonitor adds everything that `ebb run monitor` does.
func AddStandaloneMonitor(g *lifecycle.Group, ops *lifecycle.Ops, cfg MonitorConfig) error {
	env := cfg.Env
	store := cfg.Store
	ops.Check("postgres", func(ctx context.Context) error { return auth.ExplainPostgres(env.Pool.Ping(ctx)) })
	checks, err := HealthConfig(inspect.StatusConfig{Env: env, Store: store}, cfg.Conn)
	if err != nil {
		return err
	}
	checks.Connect = cfg.Connect
	checks.Connector = cfg.Connector
	checks.CDCRole = cfg.CDCRole
	checks.Lossless = new(cfg.Failovers.Lossless())
	if err := AddHealthChecks(g, ops, checks); err != nil {
		return err
	}
	if cfg.Connect != nil {
		addConnectorWatchers(g, ops, cfg)
	}
	addFailovers(g, env, cfg.Failovers)
	if err := addAudit(g, ops, env, store, cfg.Conn, cfg.AuditInterval); err != nil {
		return err
	}
	if err := AddRetention(g, env, store, retention.Config{Env: env, Keep: cfg.Keep}); err != nil {
		return err
	}
	return AddTraces(g, env, cfg.Conn)
}

func addConnectorWatchers(g *lifecycle.Group, ops *lifecycle.Ops, cfg MonitorConfig) {
	own := monitor.NewConnector(monitor.ConnectorConfig{
		Env: cfg.Env, Client: cfg.Connect, Name: cfg.Connector, Rules: cfg.Rules, Registerer: ops.Registry,
	})
	g.Add("connector", own.Run)
	g.Add("source connectors", func(ctx context.Context) error {
		return monitor.WatchSources(ctx, monitor.SourcesConfig{
			Env: cfg.Env, Client: cfg.Connect, Load: cfg.Store.Sources, Rules: cfg.Rules, Registerer: ops.Registry,
		})
	})
}
