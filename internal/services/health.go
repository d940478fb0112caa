package services

import (
	"context"
	"log/slog"
	"time"

	"github.com/ebbline/ebb/internal/destinations"
	"github.com/ebbline/ebb/internal/ops/health"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/ops/setup"
	"github.com/ebbline/ebb/internal/process/lifecycle"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/store/service"
)

// HealthConfig returns the configuration of the checks that conn has the addresses for, except those
// of Kafka Connect.
func HealthConfig(status inspect.StatusConfig, conn service.Config) (cfg health.Config, err error) {
	cfg.StatusConfig = status
	cfg.Identity = IdentityCheck(status.Env)
	cfg.Topics = func(set sources.Set) map[string]time.Duration { return setup.Retentions(status.Namespace, set) }
	if len(conn.Registry) > 0 {
		cfg.Registry, err = conn.RegistryConfig()
		cfg.Registry.Logger = slog.New(slog.DiscardHandler) // the check reports the result
	}
	return cfg, err
}

// addHealthChecks runs the catalog of checks periodically, with a Kafka client of its own. It exports
// the findings and the destinations' backlogs as metrics.
func addHealthChecks(g *lifecycle.Group, ops *lifecycle.Ops, cfg MonitorConfig) error {
	client, err := cfg.Kafka.NewMetadataClient()
	if err != nil {
		return err
	}
	checks, err := HealthConfig(inspect.StatusConfig{Env: cfg.Env, Store: cfg.Store, KafkaClient: client}, cfg.Conn)
	if err != nil {
		client.Close()
		return err
	}
	checks.Connect = cfg.Connect
	checks.CDCRole = cfg.CDCRole
	checks.Lossless = new(cfg.Failovers.Lossless())
	checks.Identity = func(context.Context) error { return cfg.Guard.Verified() }
	watcher := health.NewWatcher(checks, ops.SetReport)
	ops.Metrics.MustRegister(watcher, destinations.Backlog{Store: cfg.Store})
	g.Add("unread records", func(ctx context.Context) error { return inbox.WatchLosses(ctx, cfg.Env, cfg.Store) })
	ops.Check("first checks", watcher.Ready)
	g.Add("health checks", func(ctx context.Context) error {
		defer client.Close()
		return watcher.Run(ctx)
	})
	return nil
}
