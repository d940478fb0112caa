package main

import (
	"github.com/ebbline/ebb/cmd/internal/services"
	"github.com/ebbline/ebb/internal/heartbeat"
	"github.com/ebbline/ebb/internal/lifecycle"
	"github.com/ebbline/ebb/saga/service"
	"github.com/ebbline/ebb/sources"
)

type relayCmd struct {
	connFlags
	serverFlags
	slotFlag
	Source []string `help:"Stream only this source's table instead of all outboxes. Repeatable." placeholder:"NAME"`
}

func (c *relayCmd) Run(e *env) error {
	if err := c.resolveAddrs(true, false); err != nil {
		return err
	}
	w := c.withSlot(c.withPool(c.connFlags))
	w.app = "ebb-relay"
	env, err := w.serviceConfig(e.log).OpenEnv(e.ctx, 2)
	if err != nil {
		return err
	}
	defer env.Pool.Close()
	guard, err := services.ReadOnlyGuard(env)
	if err != nil {
		return err
	}
	defer guard.Close()
	var g lifecycle.Group
	ops := lifecycle.NewOps()
	service.AddIdentityCheck(&g, ops, guard)
	streams := services.RelayConfig{Env: env, Guard: guard, Sources: c.Source}
	streams.Follower = sources.NewFollower(env.Pool, sources.FollowInterval, env.Logger)
	if err := services.AddRelay(&g, ops, streams); err != nil {
		return err
	}
	if err := c.serveOps(e, &g, ops); err != nil {
		return err
	}
	return e.runService(heartbeat.Relay(c.Source), env, &g, ops)
}

func (relayCmd) Help() string {
	return `Streams Ebb's own outbox and the table of every registered source. A source that fails does not stop the others. Use
--source to stream one source with the relay while Debezium streams the others.

To switch from Debezium, stop its connectors and run "ebb recover --connect=" first.

Examples:

  ebb run relay
  ebb run relay --source booking`
}
