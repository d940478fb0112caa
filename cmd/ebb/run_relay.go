package main

import (
	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/process/lifecycle"
	"github.com/ebbline/ebb/internal/services"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/service"
)

// readerFlag tells a command that does not call Kafka Connect whether Debezium is in use.
type readerFlag struct {
	Connect string `help:"Kafka Connect URL. If set, Debezium streams every source that it can." env:"EBB_CONNECT_URL" placeholder:"URL" group:"Connection" holds:"base-url"`
}

func (f readerFlag) usesDebezium() bool { return f.Connect != "" }

type relayCmd struct {
	connFlags
	serverFlags
	slotFlag
	readerFlag
}

func (c *relayCmd) Run(e *env) error {
	if err := c.resolveAddrs(true); err != nil {
		return err
	}
	w := c.withSlot(c.withPool(c.connFlags))
	w.app = "ebb-relay"
	name := heartbeat.Relay
	if c.usesDebezium() {
		name = heartbeat.RelayBesideDebezium
	}
	svc := e.service(name, w, c.serverFlags)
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
	streams := services.RelayConfig{Env: env, Guard: guard, BesideDebezium: c.usesDebezium()}
	streams.Follower = sources.NewFollower(env.Pool, sources.FollowInterval, env.Logger)
	if err := services.AddRelay(g, ops, streams); err != nil {
		return err
	}
	return e.runService(svc.Name, env, g, ops)
}

func (relayCmd) Help() string {
	return `Streams Ebb's own outbox and the table of every registered source. A source that fails does not stop the others.

If a Kafka Connect URL is set, Debezium streams every source that it can. The relay then streams Ebb's own outbox and
the remaining sources, such as a table whose key is inside a JSON column.

You can run several relays. One reads each replication slot, and the others are ready to take over.

To switch from Debezium, stop its connectors and run "ebb recover --connect=" first.

Examples:

  ebb run relay
  ebb run relay --connect http://127.0.0.1:8083`
}
