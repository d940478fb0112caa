package main

import (
	"errors"
	"fmt"
	"io"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/cmd/internal/services"
	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/debezium/failover"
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
	connectFlags
	takeoverFlags
	slotFlag
	Source []string `help:"Stream only this source's table instead of all outboxes. Repeatable." placeholder:"NAME"`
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

// takeoverFlags holds the flags for switching between the connector and the relay.
type takeoverFlags struct {
	Takeover bool `help:"Stop the Debezium connector and stream from its slot, preserving event IDs. Use --hand-back to switch back." xor:"takeover"`
	HandBack bool `help:"Resume the connector from the slot's position and exit. Stop the relay first." xor:"takeover"`
}

func (relayCmd) Help() string {
	return `Streams Ebb's own outbox and the table of every registered source. A source that fails does not stop the others. Use
--source to stream one source with the relay while Debezium streams the others.

Use --takeover to fail over to the relay when the connector or Kafka Connect is down. No events are lost, and
unconfirmed events are resent with the same IDs. Stop the relay before running --hand-back. Both operations are safe to
interrupt and rerun, and apply to every connector unless you pass --source.

Examples:

  ebb run relay
  ebb run relay --source booking
  ebb run relay --takeover --connect http://127.0.0.1:8083
  ebb run relay --hand-back --connect http://127.0.0.1:8083`
}

// takeOver stops the connectors and prepares the relay to start at the positions of their slots.
func (c *relayCmd) takeOver(e *env, kafka service.Kafka) error {
	own := c.relayConfig(c.Slot, kafka)
	others, err := c.eachConnector(e, own, func(client *connector.Client, name string, cfg relay.Config) error {
		return failover.ToRelay(e.ctx, client, name, cfg, e.log)
	})
	if others != nil {
		e.log.ErrorContext(e.ctx, "failed to take over from the connector of a source", "error", others)
	}
	return err
}

// handBack resumes the connectors at the positions of their slots, where the relay stopped.
func (c *relayCmd) handBack(e *env) error {
	own := c.relayConfig(c.Slot, service.Kafka{})
	return errors.Join(c.eachConnector(e, own, func(client *connector.Client, name string, cfg relay.Config) error {
		if cfg.Source != nil {
			if err := connector.CheckSource(cfg.Source); err != nil {
				return err
			}
		}
		if err := failover.ToConnector(e.ctx, client, name, cfg.DSN, cfg.Slot); err != nil {
			return err
		}
		return printOne(e, connectorChange{name, "hand back"}, func(w io.Writer, m connectorChange) {
			fmt.Fprintf(w, "connector %s resumed\n", m.Name)
		})
	}))
}

// eachConnector calls f for the connector of each stream that the relay covers. own configures the
// stream of Ebb's database. Without --source, it skips sources that Debezium does not stream, and
// returns the errors of the remaining ones in others.
func (c *relayCmd) eachConnector(
	e *env, own relay.Config, f func(client *connector.Client, name string, cfg relay.Config) error,
) (others, err error) {
	client, err := c.client()
	if err != nil {
		return nil, err
	}
	set, err := e.registeredSources(c.connFlags)
	if err != nil {
		return nil, err
	}
	forSource := func(name string, spec *sources.Spec) error {
		if _, err := client.Config(e.ctx, name); err != nil {
			return err
		}
		cfg, err := own.ForSource(spec)
		if err != nil {
			return err
		}
		return f(client, name, cfg)
	}
	for _, source := range c.Source {
		name, nameErr := c.connectorOf(c.Namespace, source, c.Slot)
		if err = errors.Join(err, nameErr); nameErr == nil {
			err = errors.Join(err, forSource(name, set.Get(source).Spec))
		}
	}
	if len(c.Source) > 0 {
		return nil, err
	}
	if err := f(client, c.mainConnector(c.Namespace), own); err != nil {
		return nil, err
	}
	for _, v := range set.Active() {
		if !v.HasStream() {
			continue
		}
		err := forSource(v.Stream(c.Slot).Connector, v.Spec)
		if err != nil && !cmderr.Is[*connector.NotFoundError](err) && !cmderr.Is[*connector.NeedsRelayError](err) {
			others = errors.Join(others, fmt.Errorf("source %s: %w", v.Aggregate, err))
		}
	}
	return others, nil
}
