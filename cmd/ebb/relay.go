package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/debezium/relay"
	"github.com/ebbline/ebb/internal/failpoint"
	"github.com/ebbline/ebb/internal/lifecycle"
	"github.com/ebbline/ebb/saga/dbidentity"
	"github.com/ebbline/ebb/saga/service"
)

type relayCmd struct {
	where
	served
	connectAddress
	takeover
	slotFlag
}

func (c *relayCmd) Run(e *env) error {
	if err := c.fill(true, false); err != nil {
		return err
	}
	c.Slot = c.slot(c.where)
	if c.HandBack {
		return c.handBack(e)
	}
	at, err := e.checkKafka(c.where)
	if err != nil {
		return err
	}
	if c.Takeover {
		if err := c.takeOver(e, at); err != nil {
			return err
		}
	}
	var g lifecycle.Group
	ops := lifecycle.NewOps()
	guard, err := relayGuard(c.where, at, e.log)
	if err != nil {
		return err
	}
	defer guard.Close()
	service.AddIdentityCheck(&g, ops, guard)
	if err := addRelay(&g, ops, c.DSN, c.Slot, at, guard, e.log); err != nil {
		return err
	}
	if err := c.serve(e, &g, ops); err != nil {
		return err
	}
	return e.runService("relay", c.DSN, &g, ops)
}

// addRelay adds the relay to g and registers its metrics and readiness check.
func addRelay(g *lifecycle.Group, ops *lifecycle.Ops, dsn, slot string, at service.Kafka, guard *dbidentity.Checker, log *slog.Logger) error {
	latency := prometheus.NewHistogram(prometheus.HistogramOpts{Name: "ebb_commit_to_kafka_seconds",
		Help: "From the commit of an event to its record in Kafka.", Buckets: prometheus.ExponentialBuckets(0.001, 2, 15)})
	r, err := relay.New(relay.Config{
		DSN: dsn, Slot: slot, Brokers: at.Brokers, KafkaOptions: at.Options, Logger: log,
		Admit: guard.Verify, OnRecord: func(d time.Duration) { latency.Observe(d.Seconds()) },
	})
	if err != nil {
		return err
	}
	ops.Registry.MustRegister(latency)
	ops.Check("relay", func(context.Context) error { return r.Healthy() })
	g.Add("relay", r.Run)
	return nil
}

// takeover holds the flags for switching between the connector and the relay.
type takeover struct {
	Takeover bool `help:"Stop the Debezium connector and stream from its slot, preserving event IDs. Use --hand-back to switch back." xor:"takeover"`
	HandBack bool `help:"Resume the connector from the slot's position and exit. Stop the relay first." xor:"takeover"`
}

func (relayCmd) Help() string {
	return `Use --takeover to fail over to the relay when the connector or Kafka Connect is down. No events are lost, and
unconfirmed events are resent with the same IDs. Stop the relay before running --hand-back. Both operations are safe to
interrupt and rerun.

Examples:

  ebb relay
  ebb relay --takeover --connect http://127.0.0.1:8083
  ebb relay --hand-back --connect http://127.0.0.1:8083`
}

// takeOver stops the connector and prepares the relay to start at the slot's position.
func (c *relayCmd) takeOver(e *env, at service.Kafka) error {
	client, err := c.client()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(e.ctx, connector.TransitionTimeout)
	defer cancel()
	if err := connector.TakeOver(ctx, client, c.Name); err != nil {
		return err
	}
	e.log.Info("relay: the connector is stopped", "connector", c.Name)
	if err := failpoint.Hit("takeover.stopped"); err != nil {
		return err
	}
	if err := connector.AwaitSlotFree(ctx, c.DSN, c.Slot); err != nil {
		return err
	}
	// The connector advanced the slot, so everything before that position is already in Kafka. Any
	// other preflight rejection is still an error.
	cfg := relay.Config{DSN: c.DSN, Slot: c.Slot, Brokers: at.Brokers, KafkaOptions: at.Options}
	err = relay.Preflight(ctx, cfg)
	var rejected *relay.RejectedError
	if errors.As(err, &rejected) && (rejected.Rejection == relay.SlotAhead || rejected.Rejection == relay.SlotUnknown) {
		err = relay.Accept(ctx, cfg)
	}
	if err != nil {
		return err
	}
	return failpoint.Hit("takeover.accepted")
}

// streamingError indicates that the relay is still streaming.
type streamingError struct{ slot string }

func (e *streamingError) Error() string {
	return "slot " + e.slot + " is in use: stop the relay first, or the connector runs already"
}

// handBack resumes the connector at the slot's position, where the relay stopped.
func (c *relayCmd) handBack(e *env) error {
	client, err := c.client()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(e.ctx, connector.TransitionTimeout)
	defer cancel()
	status, err := client.Status(ctx, c.Name)
	if err != nil {
		return err
	}
	if status.Connector.State == connector.Stopped {
		busy, err := connector.SlotActive(ctx, c.DSN, c.Slot)
		if err != nil {
			return err
		}
		if busy {
			return &streamingError{c.Slot}
		}
	}
	if err := connector.HandBack(ctx, client, c.Name); err != nil {
		return err
	}
	return one(e, connectorChange{c.Name, "hand back"}, func(w io.Writer, m connectorChange) { fmt.Fprintf(w, "connector %s streams again\n", m.Name) })
}
