package main

import (
	"context"
	"fmt"
	"io"

	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/ops/recovery"
	"github.com/ebbline/ebb/ops/republish"
)

// recovered is what `ebb recover` has found and done.
type recovered struct {
	*recovery.Report
	Stream    *republish.Loss `json:"stream"`
	Connector *lostConnector  `json:"connector,omitempty"`
}

// lostConnector is Debezium's connector, whose offsets belong to a slot that may be lost. Nil: there is none.
type lostConnector struct {
	Name  string          `json:"name"`
	State connector.State `json:"state"`
	// Forgotten reports whether its offsets are deleted, so that it begins at the slot.
	Forgotten bool `json:"offsetsDeleted"`

	client    *connector.Client
	dsn, slot string
	lsn       uint64
}

// connector looks for such a connector before anything is changed.
func (c *recoverCmd) connector(e *env) (*lostConnector, error) {
	if c.Connect == "" {
		return nil, nil
	}
	client, err := c.client()
	if err != nil {
		return nil, err
	}
	status, err := client.Status(e.ctx, c.Name)
	if isAny[*connector.UnknownError](err) {
		// A running connector would recreate the slot and topics, and publish ahead of the lost events.
		return nil, &unknownError{fmt.Errorf("connector %s does not exist in Kafka Connect; nothing was changed: create it with "+
			"`ebb connector apply --stopped` and run `ebb recover` again, or pass --connect= if you use the relay", c.Name)}
	}
	if err != nil {
		return nil, fmt.Errorf("%w; nothing was changed: run `ebb recover` again when the connector is there, or with --connect= if only the relay streams", err)
	}
	lsn, err := client.Position(e.ctx, c.Name)
	if err != nil {
		return nil, err
	}
	return &lostConnector{Name: c.Name, State: status.Says(), client: client, dsn: c.DSN, slot: c.Slot, lsn: lsn}, nil
}

// find returns what the change stream has lost, taking the connector's offsets into account.
func (l *lostConnector) find(ctx context.Context, stream republish.Config) (republish.Loss, error) {
	if l != nil {
		stream.ConnectorLSN = l.lsn
	}
	return republish.Find(ctx, stream)
}

// restore publishes again what was lost on the way to Kafka. The connector is stopped before, which releases the slot, and forgets its
// offsets. Only an operator knows whether it or the relay is to stream then.
func (l *lostConnector) restore(ctx context.Context, stream republish.Config, loss *republish.Loss) error {
	if l == nil {
		return republish.Run(ctx, stream, loss)
	}
	stopping, cancel := context.WithTimeout(ctx, following)
	defer cancel()
	if err := connector.TakeOver(stopping, l.client, l.Name); err != nil {
		return err
	}
	l.State = connector.Stopped
	if err := awaitFree(stopping, l.dsn, l.slot); err != nil {
		return err
	}
	if err := republish.Run(ctx, stream, loss); err != nil {
		return err
	}
	forgetting, cancel := context.WithTimeout(ctx, following)
	defer cancel()
	if err := connector.Forget(forgetting, l.client, l.Name); err != nil {
		return err
	}
	l.Forgotten = true
	return nil
}

func printRecovered(w io.Writer, r recovered) {
	printRecovery(w, r.Report)
	for _, reason := range r.Stream.Reasons {
		fmt.Fprintf(w, "lost on the way to Kafka: %s\n", reason)
	}
	if len(r.Stream.Reasons) > 0 {
		since := "all of them"
		if !r.Stream.Since.IsZero() {
			since = "those since " + stamp(r.Stream.Since)
		}
		fmt.Fprintf(w, "events of the outboxes published again: %d, %s\n", r.Stream.Events, since)
	}
	lost := r.Reason != "" || len(r.Stream.Reasons) > 0
	switch c := r.Connector; {
	case c == nil, !lost && c.State != connector.Stopped:
	case !lost: // an earlier recovery may have been killed at its end, or the relay streams
		fmt.Fprintf(w, "connector %s is stopped: `ebb relay --hand-back` lets it go on from the slot, if the relay is not to stream\n", c.Name)
	case c.Forgotten:
		fmt.Fprintf(w, "connector %s is stopped and has forgotten its offsets: `ebb connector restart` lets it go on from the slot, unless the relay streams\n", c.Name)
	default:
		fmt.Fprintf(w, "connector %s is %s: it will be stopped and forget its offsets\n", c.Name, c.State)
	}
}
