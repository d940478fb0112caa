package main

import (
	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/consumers/host"
	"github.com/ebbline/ebb/internal/heartbeat"
)

type consumerCmd struct {
	connFlags
	serverFlags
	schemaCacheFlag
	memoryFlag
	Destination  string `help:"Run only this destination's consumer, to scale it independently." env:"EBB_DESTINATION" placeholder:"NAME"`
	Destinations string `help:"Directory of destination files. Changes are reloaded automatically." default:"${destinations}" type:"path" env:"EBB_DESTINATIONS"`
	Batch        int    `help:"Maximum number of step claims or results per transaction." default:"256"`
}

func (consumerCmd) Help() string {
	return `Each destination has its own consumer group. To add a destination, save its file in the directory; it starts with the
next order. If a file is invalid, the error is logged and the last valid version remains in use. To remove a
destination, delete its file; work in progress is still completed or undone.

Examples:

  ebb run consumer
  ebb run consumer --destination billing`
}

func (c *consumerCmd) Run(e *env) error {
	if err := c.resolveAddrs(true, true); err != nil {
		return err
	}
	lowerGCPercent()
	return host.Run(e.ctx, e.service(heartbeat.Consumer(c.Destination), c.withSchemaFile(c.connFlags), c.serverFlags), host.Config{
		Dir: c.Destinations, Only: c.Destination, Batch: c.Batch, Worker: host.ProcessName(), Lookup: config.OSLookup(),
		MemoryBudget: c.MemoryBudget.bytes(),
	})
}
