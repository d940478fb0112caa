package main

import (
	"context"
	"time"

	"github.com/ebbline/ebb/cmd/internal/dial"
	"github.com/ebbline/ebb/cmd/internal/services"
	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/debezium/monitor"
	"github.com/ebbline/ebb/internal/heartbeat"
	"github.com/ebbline/ebb/internal/lifecycle"
	"github.com/ebbline/ebb/kafka/auth"
	"github.com/ebbline/ebb/ops/health"
	"github.com/ebbline/ebb/saga/sagastore"
)

type monitorCmd struct {
	connFlags
	serverFlags
	retentionFlags
	connectFlags
	slotFlag
	Frozen time.Duration `help:"Restart the connector if its slot has unread WAL and does not advance for this long. Must exceed the longest transaction." default:"2m" name:"frozen-after"`
}

func (monitorCmd) Help() string {
	return `Reports on the following through metrics, readiness checks and logs:

  - The replication slot
  - Delivery of a canary event from the outbox to Kafka
  - Each registered destination's backlog, even if no consumer is running
  - The Debezium connectors, including those of sources, if the Kafka Connect URL is set

The monitor creates the canary topic, [NAMESPACE.]outbox.event.canary. It restarts a connector task with backoff if it fails
or stalls with unread WAL. After the third failure with the same error at the same position, restarts stop and /readyz
reports the required action. It stops the connector of a source whose database was restored or replaced.

It also deletes expired data every hour, like "ebb admin retention", so its database role must own the tables. If
OTEL_EXPORTER_OTLP_ENDPOINT is set, it exports traces of finished orders to that collector. Run a single instance. "ebb
up" does not need a separate monitor.

Examples:

  ebb run monitor --ops 127.0.0.1:8088
  ebb run monitor --connect http://127.0.0.1:8083`
}

func (c *monitorCmd) Run(e *env) error {
	if err := c.resolveAddrs(true, services.TracingEnabled()); err != nil {
		return err
	}
	lowerGCPercent()
	w := c.withSlot(c.withPool(c.connFlags))
	conn := w.serviceConfig(e.log)
	env, err := conn.OpenEnv(e.ctx, 4)
	if err != nil {
		return err
	}
	defer env.Pool.Close()
	store, err := sagastore.Open(sagastore.Config{Env: env, Encoder: dial.NoEncoder{}})
	if err != nil {
		return err
	}
	var g lifecycle.Group
	ops := lifecycle.NewOps()
	ops.Check("postgres", func(ctx context.Context) error { return auth.ExplainPostgres(env.Pool.Ping(ctx)) })
	services.AddMonitor(&g, ops, env, store)
	services.AddSourceWatcher(&g, &health.SourceWatcher{Env: env, Sources: store.SourceFollower(), WatchTopics: true, Ops: ops})
	g.Add("lag tracking", services.TrackLag(ops, env))
	if err := services.AddCanary(&g, ops, env); err != nil {
		return err
	}
	if c.Connect != "" {
		client, err := c.client()
		if err != nil {
			return err
		}
		w := monitor.NewConnector(monitor.ConnectorConfig{
			Env: env, Client: client, Name: c.mainConnector(c.Namespace), Rules: connector.Rules{FrozenAfter: c.Frozen}, Registerer: ops.Registry,
		})
		ops.Check(heartbeat.CheckConnector, func(context.Context) error { return w.Healthy() })
		g.Add("connector", w.Run)
		g.Add("source connectors", func(ctx context.Context) error {
			return monitor.WatchSources(ctx, monitor.SourcesConfig{
				Env: env, Client: client, Load: store.Sources, Rules: connector.Rules{FrozenAfter: c.Frozen}, Ops: ops,
			})
		})
	}
	if err := services.AddRetention(&g, env, store, c.retentionConfig(env)); err != nil {
		return err
	}
	if err := services.AddTraces(&g, env, conn); err != nil {
		return err
	}
	if err := c.serveOps(e, &g, ops); err != nil {
		return err
	}
	return e.runService(heartbeat.Monitor, env, &g, ops)
}
