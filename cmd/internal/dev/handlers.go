package dev

import (
	"github.com/ebbline/ebb/consumers"
	"github.com/ebbline/ebb/consumers/inventory"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/gocall"
)

// bundledHandlers returns the sample's Go handler, so that the sample needs no second program. Without
// the sample it returns none, because a project may have its own handler of the same name.
func (u *Up) bundledHandlers(addresses config.Lookup) (map[string]gocall.Handler, error) {
	if !u.Sample {
		return nil, nil
	}
	baseURL, _ := addresses.Env(inventory.URLVariable) // the handler reports a missing one
	client := consumers.NewClient(consumers.Config{})
	consumers.Add(client, "inventory", inventory.NewHandler(baseURL))
	return gocall.Registered(client)
}
