package main

import (
	"context"
	"errors"
	"time"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/cmd/internal/dial"
	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/internal/kafka/auth"
	"github.com/ebbline/ebb/internal/ops/health"
	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/process/lifecycle"
	"github.com/ebbline/ebb/internal/recovery/failover"
	"github.com/ebbline/ebb/internal/services"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/store/service"
)

// auditFlag configures the delivery audit.
type auditFlag struct {
	AuditInterval time.Duration `help:"Pause between two comparisons of an outbox table's new rows with Kafka. Each row is compared again after 120 intervals, so a shorter interval can miss the rows of a long transaction." default:"30s" env:"EBB_AUDIT_INTERVAL" placeholder:"DURATION"`
}

func (f auditFlag) checkAuditInterval() error {
	if f.AuditInterval <= 0 {
		return cmderr.Usage(errors.New("--audit-interval must be positive"))
	}
	return nil
}

// failoverFlag declares what a failover of Ebb's database can lose.
type failoverFlag struct {
	Failover string `help:"Whether a failover of Ebb's database can lose commits: lossy or lossless. Declare lossless only with strictly synchronous replication; no step is then in doubt after a failover." enum:"lossy,lossless" default:"lossy" env:"EBB_FAILOVER" placeholder:"KIND"`
}

func (f failoverFlag) isLossless() bool { return f.Failover == "lossless" }

type monitorCmd struct {
	connFlags
	serverFlags
	retentionFlags
	connectorFlags
	slotFlag
	cdcRoleFlag
	auditFlag
	failoverFlag
	Frozen time.Duration `help:"Restart a connector if its slot has unread WAL and does not advance for this long. Must exceed the longest transaction." default:"2m" name:"frozen-after"`
}

func (monitorCmd) Help() string {
	return `Runs the checks of "ebb status" every few seconds, and exports their findings and each destination's backlog as
metrics. It publishes the results of the checks that need its access, such as those of a source's database or Kafka
Connect, for "ebb status" and the console. It audits each outbox for rows that are missing from Kafka.

If the Kafka Connect URL is set, it restarts a connector task with backoff if it fails or stalls with unread WAL. After
the third failure with the same error at the same position, restarts stop. It stops a connector whose stream has a gap
that new events must not overtake. It also retries a connector that "ebb apply" has failed to create or change. If you
pass --set to that command, pass the same options to this one.

After a failover of Ebb's database or a source's, it runs "ebb recover" and resumes the stream, unless the recovery
needs a decision. It therefore needs that command's privileges.

It also deletes expired data every hour, like "ebb admin retention", so its database role must own the tables. If
OTEL_EXPORTER_OTLP_ENDPOINT is set, it exports traces of finished sagas to that collector. One instance is enough.
"ebb run all" and "ebb up" need no separate monitor.

Examples:

  ebb run monitor --ops 127.0.0.1:8088
  ebb run monitor --connect http://127.0.0.1:8083`
}

func (c *monitorCmd) Run(e *env) error {
	if err := c.checkAuditInterval(); err != nil {
		return err
	}
	if err := c.resolveAddrs(true); err != nil {
		return err
	}
	limitMemory(0)
	w := c.withSlot(c.withPool(c.connFlags))
	svc := e.service(heartbeat.Monitor, w, c.serverFlags)
	env, err := svc.CheckedEnv(e.ctx)
	if err != nil {
		return err
	}
	cfg := services.MonitorConfig{
		Conn: svc.Config, Keep: c.Keep, CDCRole: c.CDCRole, AuditInterval: c.AuditInterval,
		Rules: connector.Rules{FrozenAfter: c.Frozen},
	}
	cfg.Connect, cfg.Connectors, err = c.resolve(c.Namespace, c.slot(c.connFlags))
	if err != nil {
		return err
	}
	recoveries := services.FailoverConfig(svc.Config, c.isLossless())
	recoveries.Connect = cfg.Connect
	cfg.Failovers, err = failover.New(recoveries)
	if err != nil {
		return err
	}
	return svc.Supervise(e.ctx, service.Task{
		Run:         func(g *lifecycle.Group, ops *lifecycle.Ops) error { return runMonitor(e, cfg, g, ops) },
		Check:       services.RecoverAndCheck(cfg.Failovers, services.IdentityCheck(env)),
		WaitMetrics: health.StoppageCollector(env),
	})
}

func runMonitor(e *env, cfg services.MonitorConfig, g *lifecycle.Group, ops *lifecycle.Ops) error {
	env, err := cfg.Conn.OpenEnv(e.ctx, 4)
	if err != nil {
		return err
	}
	defer env.Pool.Close()
	if err := cfg.Conn.CheckRegistry(e.ctx, env.Pool); err != nil {
		return err
	}
	cfg.Env = env
	cfg.Store, err = sagastore.Open(sagastore.Config{Env: env, Encoder: dial.NoEncoder{}})
	if err != nil {
		return err
	}
	// The guard does not restrict the pool, so that the monitor also works while Kafka is down.
	guard, err := services.ReadOnlyGuard(env)
	if err != nil {
		return err
	}
	defer guard.Close()
	if err := guard.Start(e.ctx); err != nil {
		return err
	}
	service.AddIdentityCheck(g, ops, guard)
	cfg.Guard = guard
	ops.Check("postgres", func(ctx context.Context) error { return auth.ExplainPostgres(env.Pool.Ping(ctx)) })
	if err := services.AddMonitor(g, ops, cfg); err != nil {
		return err
	}
	return e.runService(heartbeat.Monitor, env, g, ops)
}
