package services

import (
	"context"
	"time"

	"github.com/ebbline/ebb/compensator"
	"github.com/ebbline/ebb/consumers/host"
	"github.com/ebbline/ebb/consumers/worker"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/outcomes"
	"github.com/ebbline/ebb/internal/process/lifecycle"
	"github.com/ebbline/ebb/internal/recovery"
	"github.com/ebbline/ebb/internal/store/service"
)

// AddCompensator adds the compensator and its background tasks to g.
func AddCompensator(g *lifecycle.Group, ops *lifecycle.Ops, s *service.Session, p *worker.Process, lookup config.Lookup) error {
	c, err := compensator.New(compensator.Config{Env: s.Env, Store: s.Store, Process: p, Lookup: lookup, Decoder: s.Codec})
	if err != nil {
		return err
	}
	ops.Check("undo calls", func(context.Context) error { return c.Err() })
	ops.Check("cancels", func(context.Context) error { return c.SourcesErr() })
	ops.Check("destination settings", host.ResolveCheck(s.Store.Definitions, lookup, ""))
	webhooks := outcomes.NewRunner(outcomes.Config{Env: s.Env, Store: s.Store, Decoder: s.Codec, Lookup: lookup, Registerer: ops.Metrics})
	ops.Check("outcome webhooks", func(context.Context) error { return webhooks.Err() })
	g.Add("outcome webhooks", s.Ready(webhooks.Run))
	g.Add("compensator", s.Ready(c.Run))
	g.Add("end offsets", s.Ready(func(ctx context.Context) error {
		return recovery.TrackEndOffsets(ctx, s.Env, s.Store)
	}))
	g.Add("bulk operations", s.Ready(bulk.New(bulk.Config{Env: s.Env, Store: s.Store, PollInterval: time.Second}).Run))
	return nil
}
