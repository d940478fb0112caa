package dev

import (
	"github.com/ebbline/ebb/consumers"
	"github.com/ebbline/ebb/consumers/host"
	"github.com/ebbline/ebb/consumers/inventory"
)

// SampleHandlers returns the sample's Go handler, so that the sample needs no second program.
func SampleHandlers(simulatorURL string) (*host.Handlers, error) {
	baseURL, _ := simulatorLookup(simulatorURL).Env(inventory.URLVariable) // the handler reports a missing one
	client := consumers.NewClient(consumers.Config{})
	consumers.Add(client, "inventory", inventory.NewHandler(baseURL))
	handlers, err := host.HandlersOf(client)
	if err != nil {
		return nil, err
	}
	handlers.MayBeUnused = true
	return handlers, nil
}
