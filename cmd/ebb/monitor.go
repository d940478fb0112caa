package main

import (
	"context"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/consumers/destinations"
	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/debezium/monitor"
	"github.com/ebbline/ebb/internal/lifecycle"
	"github.com/ebbline/ebb/internal/logonce"
	"github.com/ebbline/ebb/internal/sleep"
	"github.com/ebbline/ebb/kafka/auth"
	"github.com/ebbline/ebb/kafka/topics"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/saga/service"
)

type monitorCmd struct {
	where
	served
	keeping
	connectAddress
	outboxFlags
	Frozen time.Duration `help:"Restart the connector if its slot has unread WAL and does not advance for this long. Must exceed the longest transaction." default:"2m" name:"frozen-after"`
}

func (monitorCmd) Help() string {
	return `Reports on the following through metrics, readiness checks and logs:

  - The replication slot
  - Delivery of a canary event from the outbox to Kafka
  - Each registered destination's backlog, even if no consumer is running
  - The Debezium connector, if the Kafka Connect URL is set

The monitor creates the canary topic, outbox.event.canary. It restarts a connector task with backoff if the task fails
or stalls with unread WAL. After the third failure with the same error at the same position, restarts stop and /readyz
reports the required action.

It also deletes expired data every hour, like "ebb retention", so its database role must own the tables. If
OTEL_EXPORTER_OTLP_ENDPOINT is set, it exports traces of finished orders to that collector. Run a single instance. "ebb
up" does not need a separate monitor.

Examples:

  ebb monitor --ops 127.0.0.1:8088
  ebb monitor --connect http://127.0.0.1:8083`
}

func (c *monitorCmd) Run(e *env) error {
	if err := c.fill(true, traced()); err != nil {
		return err
	}
	at, err := e.checkKafka(c.where)
	if err != nil {
		return err
	}
	frugal()
	cfg, err := c.connection(e.log).PoolConfig(4)
	if err != nil {
		return err
	}
	pool, err := pgxpool.NewWithConfig(e.ctx, cfg)
	if err != nil {
		return err
	}
	defer pool.Close()
	store, err := sagastore.Open(sagastore.Config{Pool: pool, Encoder: noEncoder{}, Logger: e.log})
	if err != nil {
		return err
	}
	var g lifecycle.Group
	ops := lifecycle.NewOps()
	ops.Check("postgres", func(ctx context.Context) error { return auth.ExplainPostgres(pool.Ping(ctx)) })
	addMonitor(&g, ops, store, pool, at, c.slot(c.where), e.log)
	g.Add("lag tracking", trackLag(ops, pool, at))
	if err := addCanary(&g, ops, pool, at, e.log); err != nil {
		return err
	}
	if c.Connect != "" {
		client, err := c.client()
		if err != nil {
			return err
		}
		w := monitor.NewConnector(monitor.ConnectorConfig{
			Client: client, Pool: pool, Name: c.Name, Slot: c.slot(c.where), Rules: connector.Rules{FrozenAfter: c.Frozen}, Registerer: ops.Registry, Logger: e.log,
		})
		ops.Check("connector", func(context.Context) error { return w.Healthy() })
		g.Add("connector", w.Run)
	}
	if err := addRetention(&g, store, c.config(pool, c.slot(c.where), e.log, c.Outbox...), e.log); err != nil {
		return err
	}
	if err := addTraces(e, &g, c.where, pool, at); err != nil {
		return err
	}
	if err := c.serve(e, &g, ops); err != nil {
		return err
	}
	return e.runService("monitor", c.DSN, &g, ops)
}

// addMonitor adds the replication slot and destination backlog monitors and registers their
// metrics.
func addMonitor(g *lifecycle.Group, ops *lifecycle.Ops, store *sagastore.Store, pool *pgxpool.Pool, at service.Kafka, slot string, log *slog.Logger) {
	w := monitor.New(monitor.Config{Pool: pool, Slot: slot, Registerer: ops.Registry, Logger: log})
	ops.Registry.MustRegister(destinations.Backlog{Store: store, Brokers: at.Brokers, KafkaOptions: at.Options})
	ops.Check("slot", func(context.Context) error { return w.Healthy() })
	g.Add("slot", w.Run)
}

func addCanary(g *lifecycle.Group, ops *lifecycle.Ops, pool *pgxpool.Pool, at service.Kafka, log *slog.Logger) error {
	canary, err := monitor.NewCanary(monitor.CanaryConfig{
		Pool: pool, Table: sagastore.Outbox, Brokers: at.Brokers, KafkaOptions: at.Options, Registerer: ops.Registry, Logger: log,
	})
	if err != nil {
		return err
	}
	ops.Check("canary", func(context.Context) error { return canary.Healthy() })
	topic := topics.Spec{Name: monitor.CanaryTopic, Partitions: 1, Configs: map[string]string{"retention.ms": "86400000", "cleanup.policy": "delete"}}
	g.Add("canary", func(ctx context.Context) error {
		var failure logonce.Failure
		for {
			_, err := topics.Ensure(ctx, at.Brokers, []topics.Spec{topic}, at.Options...)
			failure.Observe(ctx, log, err, "the canary's topic cannot be made", "topic", topic.Name)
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
