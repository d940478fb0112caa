package main

import (
	"os"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/consumers/host"
	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/services"
)

type allCmd struct {
	connFlags
	serverFlags
	consoleFlags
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

A program with Go handlers runs the same services by calling ebb.Run. See docs/guides/one-process.md.

Example:

  ebb run all --http 0.0.0.0:8080 --users users.yaml`
}

func (c *allCmd) Run(e *env) error {
	if err := services.RejectSeparateSettings("`ebb run all`"); err != nil {
		return cmderr.Usage(err)
	}
	if err := c.checkAuditInterval(); err != nil {
		return err
	}
	if err := c.resolveAddrs(true); err != nil {
		return err
	}
	if dir := os.Getenv(host.CheckVariable); dir != "" {
		return services.CheckFiles(e.ctx, dir, &host.Handlers{}, c.serviceConfig(e))
	}
	gate, err := c.newGate(e, c.HTTP)
	if err != nil {
		return err
	}
	c.printURLWhenReady(e)
	limitMemory(c.MemoryBudget)
	conn := c.withSlot(c.connFlags)
	all := services.AllConfig{
		Service: e.service(heartbeat.All, conn, c.serverFlags), Gate: gate,
		Batch: c.Batch, MemoryBudget: c.MemoryBudget.bytes(), Keep: c.Keep, AuditInterval: c.AuditInterval,
	}
	return services.RunAll(e.ctx, services.RunConfig{AllConfig: all, HTTP: c.HTTP, Lossless: c.isLossless()})
}
