package main

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/cmd/internal/dial"
	"github.com/ebbline/ebb/cmd/internal/services"
	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/debezium/monitor"
	"github.com/ebbline/ebb/internal/heartbeat"
	"github.com/ebbline/ebb/internal/lifecycle"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/kafka/auth"
	"github.com/ebbline/ebb/ops/health"
	"github.com/ebbline/ebb/saga/dbidentity"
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
	kafka, err := e.checkKafka(c.connFlags)
	if err != nil {
		return err
	}
	lowerGCPercent()
	w := c.withPool(c.connFlags)
	cfg, err := w.serviceConfig(e.log).PoolConfig(4)
	if err != nil {
		return err
	}
	dbidentity.GuardNamespace(cfg, c.Namespace)
	pool, err := pgxpool.NewWithConfig(e.ctx, cfg)
	if err != nil {
		return err
	}
	defer pool.Close()
	if err := pingRejected(e.ctx, pool); err != nil {
		return err
	}
	store, err := sagastore.Open(sagastore.Config{
		Env: process.Env{Pool: pool, Namespace: c.Namespace, Logger: e.log}, Encoder: dial.NoEncoder{},
	})
	if err != nil {
		return err
	}
	var g lifecycle.Group
	ops := lifecycle.NewOps()
	ops.Check("postgres", func(ctx context.Context) error { return auth.ExplainPostgres(pool.Ping(ctx)) })
	services.AddMonitor(&g, ops, store, pool, kafka, c.slot(c.connFlags), e.log)
	watcher := &health.SourceWatcher{
		Pool: pool, Sources: store.SourceFollower(), Namespace: c.Namespace, Slot: c.slot(c.connFlags), Ops: ops, Logger: e.log,
	}
	services.AddSourceWatcher(&g, watcher, &kafka)
	g.Add("lag tracking", services.TrackLag(ops, pool, kafka))
	if err := services.AddCanary(&g, ops, pool, kafka, e.log); err != nil {
		return err
	}
	if c.Connect != "" {
		client, err := c.client()
		if err != nil {
			return err
		}
		w := monitor.NewConnector(monitor.ConnectorConfig{
			Client: client, Pool: pool, Name: c.mainConnector(c.Namespace), Slot: c.slot(c.connFlags),
			Rules: connector.Rules{FrozenAfter: c.Frozen}, Registerer: ops.Registry, Logger: e.log,
		})
		ops.Check(heartbeat.CheckConnector, func(context.Context) error { return w.Healthy() })
		g.Add("connector", w.Run)
		g.Add("source connectors", func(ctx context.Context) error {
			return monitor.WatchSources(ctx, monitor.SourcesConfig{
				Client: client, Load: store.Sources, Rules: connector.Rules{FrozenAfter: c.Frozen}, Ops: ops, Logger: e.log,
				Main: c.relayConfig(c.slot(c.connFlags), kafka),
			})
		})
	}
	if err := services.AddRetention(&g, store, kafka, c.retentionConfig(pool, c.slot(c.connFlags), e.log), e.log); err != nil {
		return err
	}
	if err := services.AddTraces(&g, c.serviceConfig(e.log), pool, kafka); err != nil {
		return err
	}
	if err := c.serveOps(e, &g, ops); err != nil {
		return err
	}
	return e.runService(heartbeat.Monitor, c.DSN, &g, ops)
}

// pingRejected returns an error only if the database is rejected. The monitor reports other failures.
func pingRejected(ctx context.Context, pool *pgxpool.Pool) error {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	if rejected, ok := errors.AsType[*dbidentity.RejectedError](pool.Ping(ctx)); ok {
		return rejected
	}
	return nil
}
