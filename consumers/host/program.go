package host

import (
	"context"
	"fmt"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/store/service"
)

// Program is a user's program with Go handlers.
type Program struct {
	Handlers *Handlers
	// Service holds the program's settings. It has no name.
	Service service.Service
	// Discover waits for a local `ebb up`, and fills the missing addresses from it.
	Discover func(ctx context.Context, addresses *service.Config) error
}

// Package consumers sets these functions, so that Ebb's other packages can read a *consumers.Client without a method in
// the public API.
var (
	// HandlersOf returns the handlers of a client, or the error of an invalid registration.
	HandlersOf func(client any) (*Handlers, error)
	// ProgramOf is like HandlersOf, and also reads the client's settings.
	ProgramOf func(client any) (Program, error)
)

// Serve serves only the program's handlers, until ctx is canceled or the service fails.
func (p Program) Serve(ctx context.Context) error {
	svc := p.Service
	if svc.DSN == "" || len(svc.Brokers) == 0 {
		if err := p.Discover(ctx, &svc.Config); err != nil {
			return fmt.Errorf("consumers: %w", err)
		}
	}
	svc.Name = heartbeat.Handlers(p.Handlers.Names())
	return Run(ctx, svc, Config{Handlers: p.Handlers, Worker: process.WorkerName(), Lookup: config.OSLookup()})
}
