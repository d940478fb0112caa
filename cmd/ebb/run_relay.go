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
	svc := e.service(heartbeat.Relay(c.Source), w, c.serverFlags)
	env, err := svc.CheckedEnv(e.ctx)
	if err != nil {
		return err
	}
	return svc.Supervise(e.ctx, service.Task{
		Run:   func(g *lifecycle.Group, ops *lifecycle.Ops) error { return c.stream(e, svc, g, ops) },
		Check: services.IdentityCheck(env),
	})
}

func (c *relayCmd) stream(e *env, svc service.Service, g *lifecycle.Group, ops *lifecycle.Ops) error {
	env, err := svc.OpenEnv(e.ctx, 2)
	if err != nil {
		return err
	}
	defer env.Pool.Close()
	guard, err := services.ReadOnlyGuard(env)
	if err != nil {
		return err
	}
	defer guard.Close()
	service.AddIdentityCheck(g, ops, guard)
	streams := services.RelayConfig{Env: env, Guard: guard, Sources: c.Source}
	streams.Follower = sources.NewFollower(env.Pool, sources.FollowInterval, env.Logger)
	if err := services.AddRelay(g, ops, streams); err != nil {
		return err
	}
	return e.runService(svc.Name, env, g, ops)
}

func (relayCmd) Help() string {
	return `Streams Ebb's own outbox and the table of every registered source. A source that fails does not stop the others. Use
--source to stream one source with the relay while Debezium streams the others.

To switch from Debezium, stop its connectors and run "ebb recover --connect=" first.

Examples:

  ebb run relay
  ebb run relay --source booking`
}
