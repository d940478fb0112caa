package recovery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/internal/failpoint"
	"github.com/ebbline/ebb/internal/heartbeat"
	"github.com/ebbline/ebb/internal/sleep"
	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/recovery/republish"
)

// Connector is the Debezium connector, whose offsets refer to a slot that may have been lost. A nil
// *Connector means that no connector is in use.
type Connector struct {
	Name  string          `json:"name"`
	State connector.State `json:"state"`
	// OffsetsDeleted reports whether the connector's offsets were deleted, so that it starts from the
	// slot's position.
	OffsetsDeleted bool `json:"offsetsDeleted"`

	client *connector.Client
	lsn    uint64
	paused bool // an operator has halted it, so the recovery does not resume it
}

// NoConnectorError means that Kafka Connect has no connector with the name.
type NoConnectorError struct {
	Name string
	// Source is empty for the main connector.
	Source string
}

func (e *NoConnectorError) Error() string {
	return fmt.Sprintf("connector %s does not exist in Kafka Connect; nothing was changed. Create it with "+
		"%s and run %s again, or pass --connect= if you use the relay",
		e.Name, suggest.StopConnector(e.Source).Code(), suggest.Recover(e.Source).Code())
}

// FindConnector reads the state and position of the connector of a source, or of Ebb's own stream if source
// is "". It returns a [*NoConnectorError] if the connector does not exist.
func FindConnector(ctx context.Context, client *connector.Client, name, source string) (*Connector, error) {
	status, err := client.Status(ctx, name)
	if _, ok := errors.AsType[*connector.NotFoundError](err); ok {
		// A running connector would recreate the slot and topics, and publish ahead of the lost
		// events.
		return nil, &NoConnectorError{name, source}
	}
	if err != nil {
		return nil, fmt.Errorf(
			"%w; nothing was changed. Run %s again when the connector is available, or pass --connect= if you use the relay",
			err, suggest.Recover(source).Code())
	}
	lsn, err := client.Position(ctx, name)
	if err != nil {
		return nil, err
	}
	paused := status.Connector.State == connector.Paused
	return &Connector{Name: name, State: status.OverallState(), client: client, lsn: lsn, paused: paused}, nil
}

// Offset returns the WAL position up to which the connector had published when it was found, or 0.
func (c *Connector) Offset() uint64 {
	if c == nil {
		return 0
	}
	return c.lsn
}

// reset stops the connector and deletes its offsets, with which it would skip rows after a restore.
func (c *Connector) reset(ctx context.Context) error {
	if c == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, connector.TransitionTimeout)
	defer cancel()
	if err := connector.ResetOffsets(ctx, c.client, c.Name); err != nil {
		return err
	}
	c.State = connector.Stopped
	c.OffsetsDeleted = true
	c.lsn = 0
	return nil
}

// resetIfBehind resets a stopped connector whose slot the relay has read since, because Debezium would
// fail to start from its offsets.
func (c *Connector) resetIfBehind(ctx context.Context, slot cdc.Slot) error {
	if c == nil || c.State != connector.Stopped || c.lsn == 0 || c.lsn >= slot.Confirmed {
		return nil
	}
	c.paused = true // nothing was repaired, so the operator decides who reads the slot
	return c.reset(ctx)
}

// resume starts a connector that reset has stopped, unless an operator had paused it or the relay streams
// its source instead. If the source has moved to a new address, it returns a [republish.PendingError], because the
// connector would read from the previous one.
func (c *Connector) resume(ctx context.Context, cfg Config, source string, moved bool) error {
	if c == nil || !c.OffsetsDeleted || c.paused || c.State != connector.Stopped {
		return nil
	}
	if err := failpoint.Hit("recover.connector"); err != nil {
		return err
	}
	instances, err := heartbeat.Instances(ctx, cfg.Pool)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(instances, func(in heartbeat.Instance) bool { return !in.Silent && heartbeat.Streams(in.Service, false) }) {
		return nil
	}
	if moved {
		return republish.PendingError(fmt.Sprintf("connector %s stays stopped, because it may still have the previous address; "+
			"run %s, and then %s", c.Name, suggest.Apply().Code(), suggest.RestartConnector(source).Code()))
	}
	ctx, cancel := context.WithTimeout(ctx, connector.TransitionTimeout)
	defer cancel()
	// The gaps are closed, so no later recovery would resume the connector.
	for {
		_, err := connector.RestartOrResume(ctx, c.client, c.Name)
		if err == nil {
			c.State = connector.Running
			return nil
		}
		if !sleep.For(ctx, time.Second) {
			return fmt.Errorf("resume connector %s: %w; run %s", c.Name, err, suggest.RestartConnector(source).Code())
		}
	}
}
