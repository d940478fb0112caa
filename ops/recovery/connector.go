package recovery

import (
	"context"
	"errors"
	"fmt"

	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/ops/republish"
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

// FindConnector reads the state and position of a connector. It returns a [*NoConnectorError] if
// the connector does not exist.
func FindConnector(ctx context.Context, client *connector.Client, name string) (*Connector, error) {
	return FindSourceConnector(ctx, client, name, "")
}

// FindSourceConnector is like [FindConnector] for the connector of a source.
func FindSourceConnector(ctx context.Context, client *connector.Client, name, source string) (*Connector, error) {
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
	return &Connector{Name: name, State: status.OverallState(), client: client, lsn: lsn}, nil
}

// Offset returns the WAL position up to which the connector had published when it was found, or 0.
func (c *Connector) Offset() uint64 {
	if c == nil {
		return 0
	}
	return c.lsn
}

// find returns what the change stream has lost, taking the connector's offsets into account.
func (c *Connector) find(ctx context.Context, stream republish.Config) (republish.Loss, error) {
	stream.ConnectorLSN = c.Offset()
	return republish.Find(ctx, stream)
}

// restore republishes the events that never reached Kafka.
func (c *Connector) restore(ctx context.Context, stream republish.Config, loss *republish.Loss) error {
	return c.Restore(ctx, stream.DSN, stream.Slot, func() error { return republish.Run(ctx, stream, loss) })
}

// Restore calls repair while the connector is stopped and its slot in the database at dsn is free,
// and then deletes the connector's offsets. The connector stays stopped, because only the operator
// knows whether it or the relay should stream next.
func (c *Connector) Restore(ctx context.Context, dsn, slot string, repair func() error) error {
	if c == nil {
		return repair()
	}
	stopping, cancel := context.WithTimeout(ctx, connector.TransitionTimeout)
	defer cancel()
	if err := connector.StopAndWait(stopping, c.client, c.Name); err != nil {
		return err
	}
	c.State = connector.Stopped
	if err := connector.AwaitSlotFree(stopping, dsn, slot); err != nil {
		return err
	}
	if err := repair(); err != nil {
		return err
	}
	deleting, cancel := context.WithTimeout(ctx, connector.TransitionTimeout)
	defer cancel()
	if err := connector.ResetOffsets(deleting, c.client, c.Name); err != nil {
		return err
	}
	c.OffsetsDeleted = true
	return nil
}
