// Package failover switches a replication slot between the Debezium connector and the relay. Both
// directions are safe to interrupt and repeat.
package failover

import (
	"context"
	"errors"
	"log/slog"

	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/debezium/relay"
	"github.com/ebbline/ebb/internal/failpoint"
)

// ToRelay stops the named connector and prepares the relay to start at the slot's position.
func ToRelay(ctx context.Context, client *connector.Client, name string, cfg relay.Config, log *slog.Logger) error {
	ctx, cancel := context.WithTimeout(ctx, connector.TransitionTimeout)
	defer cancel()
	if err := connector.TakeOver(ctx, client, name); err != nil {
		return err
	}
	log.Info("connector stopped for takeover", "connector", name)
	if err := failpoint.Hit("takeover.stopped"); err != nil {
		return err
	}
	if err := connector.AwaitSlotFree(ctx, cfg.DSN, cfg.Slot); err != nil {
		return err
	}
	// The connector advanced the slot, so everything before that position is already in Kafka. Any
	// other preflight rejection is still an error.
	err := relay.Preflight(ctx, cfg)
	var rejected *relay.RejectedError
	if errors.As(err, &rejected) && (rejected.Rejection == relay.SlotAhead || rejected.Rejection == relay.SlotUnknown) {
		err = relay.Accept(ctx, cfg)
	}
	if err != nil {
		return err
	}
	return failpoint.Hit("takeover.accepted")
}

// SlotInUseError indicates that the relay is still streaming.
type SlotInUseError struct{ slot string }

func (e *SlotInUseError) Error() string {
	return "slot " + e.slot + " is in use: stop the relay first, or check whether the connector is already running"
}

// ToConnector resumes the named connector at the slot's position. It returns a [SlotInUseError]
// if the relay is still running.
func ToConnector(ctx context.Context, client *connector.Client, name, dsn, slot string) error {
	ctx, cancel := context.WithTimeout(ctx, connector.TransitionTimeout)
	defer cancel()
	status, err := client.Status(ctx, name)
	if err != nil {
		return err
	}
	if status.Connector.State == connector.Stopped {
		busy, err := connector.SlotActive(ctx, dsn, slot)
		if err != nil {
			return err
		}
		if busy {
			return &SlotInUseError{slot}
		}
	}
	return connector.HandBack(ctx, client, name)
}
