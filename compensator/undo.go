package compensator

import (
	"context"

	"github.com/ebbline/ebb/consumers/worker"
	"github.com/ebbline/ebb/internal/destinations"
	"github.com/ebbline/ebb/internal/destinations/endpoint"
)

// undo makes the undo calls of a destination, even a removed one, until ctx is canceled. Package
// saga releases the steps one at a time, in reverse completion order.
func (c *Compensator) undo(ctx context.Context, d destinations.Destination) error {
	if d.File.Handler { // the process that serves the handler makes its undo calls
		<-ctx.Done()
		return nil
	}
	ep, err := endpoint.New(endpoint.Config{Live: d.File, Store: endpoint.StoreOf(c.cfg.Store), Lookup: c.cfg.Lookup, Logger: c.cfg.Logger})
	if err != nil {
		return err
	}
	defer ep.Close()
	if _, err := d.File.Resolve(c.cfg.Lookup); err != nil {
		c.cfg.Logger.WarnContext(ctx, "compensation blocked: invalid destination config", "destination", d.File.Name, "reason", err)
	}
	return c.cfg.Process.Undo(ctx, worker.DestinationOf(ep, d.Version))
}

// Err is a readiness check. It returns an error while this process cannot undo the steps of some
// destination.
func (c *Compensator) Err() error { return c.destinations.Err() }
