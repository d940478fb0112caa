package main

import (
	"fmt"
	"io"

	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/ops/recovery"
)

// connector returns the Debezium connector, or nil if no Kafka Connect address is set.
func (c *recoverCmd) connector(e *env) (*recovery.Connector, error) {
	if c.Connect == "" {
		return nil, nil
	}
	client, err := c.client()
	if err != nil {
		return nil, err
	}
	return recovery.FindConnector(e.ctx, client, c.Name)
}

func printRecovered(w io.Writer, r recovery.Result) {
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
	case !lost: // a prior recovery was killed just before exiting, or the relay is streaming
		fmt.Fprintf(w, "connector %s is stopped: `ebb relay --hand-back` lets it go on from the slot, if the relay is not to stream\n", c.Name)
	case c.Forgotten:
		fmt.Fprintf(w, "connector %s is stopped and has forgotten its offsets: `ebb connector restart` lets it go on from the slot, unless the relay streams\n", c.Name)
	default:
		fmt.Fprintf(w, "connector %s is %s: it will be stopped and forget its offsets\n", c.Name, c.State)
	}
}
