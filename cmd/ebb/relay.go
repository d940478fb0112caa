package main

import (
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/cmd/internal/services"
	"github.com/ebbline/ebb/debezium/relay"
	"github.com/ebbline/ebb/internal/heartbeat"
	"github.com/ebbline/ebb/internal/lifecycle"
	"github.com/ebbline/ebb/saga/dbidentity"
	"github.com/ebbline/ebb/saga/service"
	"github.com/ebbline/ebb/sources"
)

type relayCmd struct {
	connFlags
	serverFlags
	slotFlag
	Source []string `help:"Stream only this source's table instead of all outboxes. Repeatable." placeholder:"NAME"`
}

func (c *relayCmd) Run(e *env) error {
	if err := c.resolveAddrs(true, false); err != nil {
		return err
	}
	c.Slot = c.slot(c.connFlags)
	kafka, err := e.checkKafka(c.connFlags)
	if err != nil {
		return err
	}
	var g lifecycle.Group
	ops := lifecycle.NewOps()
	guard, err := services.ReadOnlyGuard(c.serviceConfig(e.log), kafka)
	if err != nil {
		return err
	}
	defer guard.Close()
	service.AddIdentityCheck(&g, ops, guard)
	w := c.withPool(c.connFlags)
	w.app = "ebb-relay"
	poolConfig, err := w.serviceConfig(e.log).PoolConfig(2)
	if err != nil {
		return err
	}
	dbidentity.GuardNamespace(poolConfig, c.Namespace)
	pool, err := pgxpool.NewWithConfig(e.ctx, poolConfig)
	if err != nil {
		return err
	}
	defer pool.Close()
	// Exit before the first heartbeat, which would list this process in another installation.
	if err := pingRejected(e.ctx, pool); err != nil {
		return err
	}
	streams := services.RelayConfig{DSN: c.DSN, Slot: c.Slot, Pool: pool, Kafka: kafka, Guard: guard, Sources: c.Source}
	streams.Follower = sources.NewFollower(pool, sources.FollowInterval, e.log)
	if err := services.AddRelay(&g, ops, streams, e.log); err != nil {
		return err
	}
	if err := c.serveOps(e, &g, ops); err != nil {
		return err
	}
	return e.runService(heartbeat.Relay(c.Source), c.DSN, &g, ops)
}

// relayConfig returns the configuration of the stream from Ebb's own database.
func (w *connFlags) relayConfig(slot string, kafka service.Kafka) relay.Config {
	return relay.Config{DSN: w.DSN, Namespace: w.Namespace, Slot: slot, Brokers: kafka.Brokers, KafkaOptions: kafka.Options}
}

func (relayCmd) Help() string {
	return `Streams Ebb's own outbox and the table of every registered source. A source that fails does not stop the others. Use
--source to stream one source with the relay while Debezium streams the others.

To switch from Debezium, stop its connectors and run "ebb recover --connect=" first.

Examples:

  ebb run relay
  ebb run relay --source booking`
}
