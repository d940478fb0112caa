package host

import (
	"context"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/store/service"
)

// Program is a user's program with Go handlers.
type Program struct {
	Handlers *Handlers
	// Settings returns the program's settings, without a name for the service. If they lack an address, it waits for a
	// local `ebb up`, and reports that the program runs beside it.
	Settings func(ctx context.Context) (svc service.Service, besideUp bool, err error)
}

// ProgramOf returns the program that a *consumers.Client describes, or the error of an invalid registration. Package
// consumers sets it, so that Ebb's other packages can read a client without a method in the public API.
var ProgramOf func(client any) (Program, error)

// Serve serves only the program's handlers, until ctx is canceled or the service fails.
func (p Program) Serve(ctx context.Context, svc service.Service) error {
	svc.Name = heartbeat.Handlers(p.Handlers.Names())
	return Run(ctx, svc, Config{Handlers: p.Handlers, Worker: process.WorkerName(), Lookup: config.OSLookup()})
}
