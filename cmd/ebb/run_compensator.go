package main

import (
	"github.com/ebbline/ebb/consumers/host"
	"github.com/ebbline/ebb/consumers/worker"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/process/lifecycle"
	"github.com/ebbline/ebb/internal/services"
	"github.com/ebbline/ebb/internal/store/service"
)

type compensatorCmd struct {
	connFlags
	serverFlags
	memoryFlag
}

func (compensatorCmd) Help() string {
	return `Sends undo calls to all registered destinations, in reverse order of step completion. Like the consumers, it needs the
environment variables and files that the destination files reference. While it is down, events are still delivered and
failed sagas wait for compensation.`
}

func (c *compensatorCmd) Run(e *env) error {
	if err := c.resolveAddrs(true); err != nil {
		return err
	}
	limitMemory(c.MemoryBudget)
	svc := e.service(heartbeat.Compensator, c.connFlags, c.serverFlags)
	return svc.Run(e.ctx, 8, func(g *lifecycle.Group, ops *lifecycle.Ops, s *service.Session) error {
		p := host.NewProcess(g, s, worker.ProcessConfig{
			Worker: process.WorkerName(), Grace: c.Grace, Metrics: worker.NewMetrics(ops.Metrics),
			MemoryBudget: c.MemoryBudget.bytes(),
		})
		return services.AddCompensator(g, ops, s, p, services.Lookup())
	})
}
