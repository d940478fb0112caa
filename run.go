package ebb

import (
	"context"
	"errors"
	"os"

	"github.com/ebbline/ebb/consumers"
	"github.com/ebbline/ebb/consumers/host"
	"github.com/ebbline/ebb/internal/services"
)

// Run runs the services of `ebb run all` and the handlers of client, until ctx is canceled. It then waits for running
// calls and returns nil. Any number of replicas can run at once.
//
// If the client has no addresses, Run waits for a local `ebb up`. That runs the services, so Run serves only the handlers.
//
// Run waits out outages of PostgreSQL and Kafka, and the recovery after a failover or restore. A panic in a handler's
// method leaves that call in doubt, and stops nothing. Run returns an error if a setting is invalid, credentials are
// rejected, or the database needs `ebb admin migrate`. It also does so if a handler's call has outlasted a recovery.
// Exit the process after an error.
func Run(ctx context.Context, client *consumers.Client) error {
	program, err := host.ProgramOf(client)
	if err != nil {
		return err
	}
	if dir := os.Getenv(host.CheckVariable); dir != "" {
		return services.CheckFiles(ctx, dir, program.Handlers, program.Service.Config)
	}
	err = serve(ctx, program)
	if errors.Is(err, ctx.Err()) { // canceled during startup
		return nil
	}
	return err
}

func serve(ctx context.Context, program host.Program) error {
	hasDSN := program.Service.DSN != ""
	hasBrokers := len(program.Service.Brokers) > 0
	switch {
	case !hasDSN && !hasBrokers:
		return program.Serve(ctx)
	case !hasDSN:
		return errors.New("ebb: EBB_DSN is not set; to run beside `ebb up`, unset EBB_BROKERS too")
	case !hasBrokers:
		return errors.New("ebb: EBB_BROKERS is not set; to run beside `ebb up`, unset EBB_DSN too")
	}
	cfg, err := readSettings(program.Service)
	if err != nil {
		return err
	}
	cfg.Handlers = program.Handlers
	return services.RunAll(ctx, cfg)
}
