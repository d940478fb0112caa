package main

import (
	"github.com/ebbline/ebb/consumers/host"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/services"
)

type consumerCmd struct {
	connFlags
	serverFlags
	memoryFlag
	batchFlag
	Destination string `help:"Run only this destination's consumer, to scale it independently." env:"EBB_DESTINATION" placeholder:"NAME"`
}

func (consumerCmd) Help() string {
	return `Runs the latest registered version of each destination, in a consumer group of its own. It reads no files: "ebb apply"
registers them, and the consumer picks up each change without a restart.

Examples:

  ebb run consumer
  ebb run consumer --destination billing`
}

func (c *consumerCmd) Run(e *env) error {
	if err := c.resolveAddrs(true); err != nil {
		return err
	}
	limitMemory(c.MemoryBudget)
	return host.Run(e.ctx, e.service(heartbeat.Consumer(c.Destination), c.connFlags, c.serverFlags), host.Config{
		Only: c.Destination, Batch: c.Batch, Worker: process.WorkerName(), Lookup: services.Lookup(),
		MemoryBudget: c.MemoryBudget.bytes(), ServeHTTP: true,
	})
}
