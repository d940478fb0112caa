package main

import (
	"context"
	"log/slog"
	"time"

	"github.com/ebbline/ebb/compensator"
	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/consumers/worker"
	"github.com/ebbline/ebb/internal/lifecycle"
	"github.com/ebbline/ebb/ops/bulk"
	"github.com/ebbline/ebb/ops/health"
	"github.com/ebbline/ebb/ops/recovery"
)

type compensatorCmd struct {
	where
	served
	publishing
}

func (compensatorCmd) Help() string {
	return `It makes the undo calls of all registered destinations, the last success first, and needs what the consumers have to reach them: the variables and
files that destination files name. While it does not run, orders go on, and those that failed wait to be undone.`
}

func (c *compensatorCmd) Run(e *env) error {
	if err := c.fill(true, true); err != nil {
		return err
	}
	return e.role(health.Compensator, c.on(c.where), c.served, 8, func(g *lifecycle.Group, ops *lifecycle.Ops, s *session) error {
		p := newProcess(g, s, worker.ProcessConfig{
			Worker: processName(), Grace: c.Grace, Metrics: worker.NewMetrics(ops.Registry), Logger: e.log,
		})
		return addCompensator(g, ops, s, p, config.OSLookup(), e.log)
	})
}

// addCompensator adds the compensator.
func addCompensator(g *lifecycle.Group, ops *lifecycle.Ops, s *session, p *worker.Process, from config.Lookup, log *slog.Logger) error {
	c, err := compensator.New(compensator.Config{
		Store: s.store, Process: p, Lookup: from, Decoder: s.codec, Brokers: s.kafka.brokers, KafkaOptions: s.kafka.options, Logger: log,
	})
	if err != nil {
		return err
	}
	ops.Check("undo calls", func(context.Context) error { return c.Err() })
	ops.Check("destination settings", callable(s.store, from, ""))
	g.Add("lag tracking", s.ready(trackLag(ops, s.pool, s.kafka)))
	g.Add("compensator", s.ready(c.Run))
	g.Add("ends of topics", s.ready(func(ctx context.Context) error {
		return recovery.KeepEnds(ctx, s.store, s.kafka.brokers, s.kafka.options, log)
	}))
	g.Add("bulk operations", s.ready(bulk.New(bulk.Config{Pool: s.pool, Store: s.store, Logger: log, Every: time.Second}).Run))
	return nil
}
