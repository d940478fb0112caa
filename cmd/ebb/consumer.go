package main

import (
	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/consumers/host"
	"github.com/ebbline/ebb/internal/heartbeat"
)

type consumerCmd struct {
	where
	served
	publishing
	Destination  string `help:"Only this destination, to scale it by itself." env:"EBB_DESTINATION" placeholder:"NAME"`
	Destinations string `help:"Folder of destination files. What changes there is taken in while this runs." default:"${destinations}" type:"path" env:"EBB_DESTINATIONS"`
	Batch        int    `help:"Most claims or results of one transaction." default:"256"`

	recordFlags
}

func (consumerCmd) Help() string {
	return `Every destination has a consumer group of its own. To add one, save its file in the folder: it begins with the next order. A file with an error is
logged, and the last good version stays in use. To end one, remove its file: what was begun is finished, or undone.

Examples:

  ebb consumer
  ebb consumer --destination billing`
}

func (c *consumerCmd) Run(e *env) error {
	if err := c.fill(true, true); err != nil {
		return err
	}
	frugal()
	return host.Run(e.ctx, e.service(heartbeat.Consumer(c.Destination), c.on(c.where), c.served), host.Config{
		Dir: c.Destinations, Only: c.Destination, Batch: c.Batch, Worker: host.ProcessName(), Lookup: config.OSLookup(), Envelope: c.envelope(),
	})
}
