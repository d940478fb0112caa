package main

import (
	"errors"
	"net/http"
	"os"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/internal/ops/health"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/process/lifecycle"
	"github.com/ebbline/ebb/internal/recovery/failover"
	"github.com/ebbline/ebb/internal/services"
	"github.com/ebbline/ebb/internal/store/service"
)

// allPoolSize leaves room for the connections outside the pool, so that a replica with two sources uses at most 30.
const allPoolSize = 12

type allCmd struct {
	connFlags
	serverFlags
	consoleFlags
	schemaCacheFlag
	memoryFlag
	batchFlag
	retentionFlags
	slotFlag
	auditFlag
	failoverFlag
}

func (allCmd) Help() string {
	return `Runs the consumers, compensator, relay, monitor and console in one process, for production. Any number of replicas
can run at once, and beside the separate services.

It neither migrates nor reads your project's files, so each deployment first runs "ebb admin migrate" and "ebb apply".
Its database role must own Ebb's tables, and it needs every variable and secret file that your files refer to. Its relay
streams every source, so it cannot be used with Debezium.

See docs/guides/one-process.md.

Example:

  ebb run all --http 0.0.0.0:8080 --users users.yaml`
}

func (c *allCmd) Run(e *env) error {
	if err := rejectSeparateServiceSettings(); err != nil {
		return cmderr.Usage(err)
	}
	if err := c.checkAuditInterval(); err != nil {
		return err
	}
	if err := c.resolveAddrs(true, true); err != nil {
		return err
	}
	gate, err := c.newGate(e, c.HTTP)
	if err != nil {
		return err
	}
	c.printURLWhenReady(e)
	limitMemory(c.MemoryBudget)
	conn := c.withSlot(c.withSchemaFile(c.connFlags))
	svc := e.service(heartbeat.All, conn, c.serverFlags)
	env, err := svc.CheckedEnv(e.ctx)
	if err != nil {
		return err
	}
	failovers, err := failover.New(c.failoverConfig(conn, svc.Config))
	if err != nil {
		return err
	}
	svc.API, err = svc.Listen(e.ctx, "http", c.HTTP)
	if err != nil {
		return err
	}
	defer svc.API.Close()

	cfg := services.AllConfig{
		Service: svc, Gate: gate,
		Worker: process.WorkerName(), Batch: c.Batch, MemoryBudget: c.MemoryBudget.bytes(), Lookup: services.Lookup(),
		Keep: c.Keep, AuditInterval: c.AuditInterval, Failovers: failovers,
	}
	setup := func(g *lifecycle.Group, ops *lifecycle.Ops, s *service.Session) error {
		return services.AddAll(g, ops, http.NewServeMux(), s, cfg)
	}
	task := svc.SessionTask(e.ctx, env, allPoolSize, setup)
	task.Check = services.RecoverAndCheck(failovers, task.Check)
	task.WaitMetrics = health.StoppageCollector(env)
	return svc.Supervise(e.ctx, task)
}

// rejectSeparateServiceSettings returns an error if the environment has a setting that only the separate services can honor.
func rejectSeparateServiceSettings() error {
	if os.Getenv("EBB_CONNECT_URL") != "" {
		return errors.New("`ebb run all` streams with the relay, and does not support EBB_CONNECT_URL; unset it, or run the separate " +
			"services; if Debezium already streams your sources, first switch to the relay, as docs/guides/managed-services.md describes")
	}
	if os.Getenv("EBB_DESTINATION") != "" {
		return errors.New("`ebb run all` calls every destination, and does not support EBB_DESTINATION; unset it, or use `ebb run consumer`")
	}
	return nil
}
