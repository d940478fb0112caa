package main

import (
	"fmt"
	"io"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/cmd/internal/services"
	"github.com/ebbline/ebb/debezium/failover"
	"github.com/ebbline/ebb/debezium/relay"
	"github.com/ebbline/ebb/internal/heartbeat"
	"github.com/ebbline/ebb/internal/lifecycle"
	"github.com/ebbline/ebb/internal/pgsession"
	"github.com/ebbline/ebb/saga/service"
)

type relayCmd struct {
	connFlags
	serverFlags
	connectFlags
	takeoverFlags
	slotFlag
	Source []string `help:"Stream only this source's table, and not Ebb's own database. Repeatable." placeholder:"NAME"`
}

func (c *relayCmd) Run(e *env) error {
	if err := c.resolveAddrs(true, false); err != nil {
		return err
	}
	c.Slot = c.slot(c.connFlags)
	if c.HandBack {
		return c.handBack(e)
	}
	kafka, err := e.checkKafka(c.connFlags)
	if err != nil {
		return err
	}
	if c.Takeover {
		if err := c.takeOver(e, kafka); err != nil {
			return err
		}
	}
	var g lifecycle.Group
	ops := lifecycle.NewOps()
	guard, err := services.ReadOnlyGuard(c.serviceConfig(e.log), kafka)
	if err != nil {
		return err
	}
	defer guard.Close()
	service.AddIdentityCheck(&g, ops, guard)
	poolConfig, err := pgsession.Pool(c.DSN, "ebb-relay", 2)
	if err != nil {
		return err
	}
	pool, err := pgxpool.NewWithConfig(e.ctx, poolConfig)
	if err != nil {
		return err
	}
	defer pool.Close()
	streams := services.RelayConfig{DSN: c.DSN, Slot: c.Slot, Pool: pool, Kafka: kafka, Guard: guard, Sources: c.Source}
	if err := services.AddRelay(&g, ops, streams, e.log); err != nil {
		return err
	}
	if err := c.serveOps(e, &g, ops); err != nil {
		return err
	}
	return e.runService(heartbeat.Relay(c.Source), c.DSN, &g, ops)
}

// takeoverFlags holds the flags for switching between the connector and the relay.
type takeoverFlags struct {
	Takeover bool `help:"Stop the Debezium connector and stream from its slot, preserving event IDs. Use --hand-back to switch back." xor:"takeover"`
	HandBack bool `help:"Resume the connector from the slot's position and exit. Stop the relay first." xor:"takeover"`
}

func (relayCmd) Help() string {
	return `Streams Ebb's own outbox and the table of every registered source. A source that fails does not stop the others. Use
--source where Debezium streams the rest.

Use --takeover to fail over to the relay when the connector or Kafka Connect is down. No events are lost, and
unconfirmed events are resent with the same IDs. Stop the relay before running --hand-back. Both operations are safe to
interrupt and rerun.

Examples:

  ebb relay
  ebb relay --source booking
  ebb relay --takeover --connect http://127.0.0.1:8083
  ebb relay --hand-back --connect http://127.0.0.1:8083`
}

// takeOver stops the connector and prepares the relay to start at the slot's position.
func (c *relayCmd) takeOver(e *env, kafka service.Kafka) error {
	client, err := c.client()
	if err != nil {
		return err
	}
	return failover.ToRelay(e.ctx, client, c.Name,
		relay.Config{DSN: c.DSN, Slot: c.Slot, Brokers: kafka.Brokers, KafkaOptions: kafka.Options}, e.log)
}

// handBack resumes the connector at the slot's position, where the relay stopped.
func (c *relayCmd) handBack(e *env) error {
	client, err := c.client()
	if err != nil {
		return err
	}
	if err := failover.ToConnector(e.ctx, client, c.Name, c.DSN, c.Slot); err != nil {
		return err
	}
	return printOne(e, connectorChange{c.Name, "hand back"}, func(w io.Writer, m connectorChange) {
		fmt.Fprintf(w, "connector %s resumed\n", m.Name)
	})
}
