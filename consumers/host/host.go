// Package host assembles the consumer service. [Run] is the entry point of both `ebb run consumer`
// and programs that serve only Go handlers. A process that runs all services calls [Add].
//
// This package is not a supported API, and can change in any release.
package host

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"strings"
	"time"

	"github.com/ebbline/ebb/consumers/worker"
	"github.com/ebbline/ebb/internal/destinations"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/destinations/gocall"
	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/process/lifecycle"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/store/service"
)

// Config holds the consumer settings that are not in destination files.
type Config struct {
	// Only restricts the process to one destination. Empty means all.
	Only string
	// Handlers are the Go handlers to serve. It may be nil.
	Handlers *Handlers
	// ServeHTTP says that the process serves the HTTP destinations, as well as any handlers.
	ServeHTTP bool
	// Batch is the maximum batch size per transaction. Zero selects the default.
	Batch int
	// MemoryBudget is worker.ProcessConfig.MemoryBudget. Zero selects the default.
	MemoryBudget int64
	// Worker identifies this process in claims.
	Worker string
	Lookup config.Lookup
	// Grace is service.Service.Grace. [Run] sets it.
	Grace time.Duration
}

// Run runs the consumer service until ctx is canceled or the service fails.
func Run(ctx context.Context, svc service.Service, cfg Config) error {
	cfg.Grace = svc.Grace
	return svc.Run(ctx, 8, func(g *lifecycle.Group, ops *lifecycle.Ops, s *service.Session) error {
		p := NewProcess(g, s, worker.ProcessConfig{
			Worker: cfg.Worker, Batch: cfg.Batch, Grace: svc.Grace, Metrics: worker.NewMetrics(ops.Metrics), MemoryBudget: cfg.MemoryBudget,
		})
		return Add(g, ops, s, p, cfg)
	})
}

// Add adds the consumers to an existing service. It fails if a handler's call from an earlier session still runs.
func Add(g *lifecycle.Group, ops *lifecycle.Ops, s *service.Session, p *worker.Process, cfg Config) error {
	h := &host{Config: cfg, session: s, process: p, ops: ops}
	runner := destinations.New(destinations.Config{Env: s.Env, Versions: s.Store.Definitions, Only: cfg.Only, Run: h.consume})
	ops.Check(destinations.ReadinessCheck, func(context.Context) error { return runner.Err() })
	if cfg.Handlers != nil {
		if err := h.addHandlers(g); err != nil {
			return err
		}
	}
	if cfg.ServeHTTP {
		ops.Check("destination settings", ResolveCheck(s.Store.Definitions, cfg.Lookup, cfg.Only))
	}
	g.Add("consumers", s.Ready(runner.Run))
	return nil
}

type host struct {
	Config
	session *service.Session
	process *worker.Process
	ops     *lifecycle.Ops

	locks    *gocall.Locks
	stopping context.Context // canceled when shutdown starts
}

// consume runs one version of a destination until ctx is canceled.
func (h *host) consume(ctx context.Context, d destinations.Destination) error {
	handler, err := h.handlerFor(ctx, d)
	if err != nil {
		return err
	}
	if handler == nil && d.File.Handler && d.Removed && h.ServeHTTP {
		return h.readWithoutHandler(ctx, d.File)
	}
	if handler == nil && (d.File.Handler || !h.ServeHTTP) { // another process serves it
		<-ctx.Done()
		return nil
	}
	s := h.session
	if err := checkEncryptionKey(ctx, s); err != nil {
		return err
	}
	ep, err := endpoint.New(endpoint.Config{
		Live: d.File, Store: endpoint.StoreOf(s.Store), Handler: handler, Lookup: h.Lookup, Logger: h.session.Logger,
	})
	if err != nil {
		return err
	}
	defer ep.Close()
	warnUnresolved(h.session.Logger, d.File, h.Lookup)
	c, err := worker.NewConsumer(worker.ConsumerConfig{
		Process: h.process, Destination: worker.DestinationOf(ep, d.Version), Decoder: s.Codec,
	})
	if err != nil {
		return err
	}
	h.ops.Check(heartbeat.CheckRecords(d.File.Name), func(context.Context) error { return c.IngestError() })
	if handler == nil {
		return c.Run(ctx)
	}
	var g lifecycle.Group
	g.Add("do", c.Run)
	g.Add("undo", func(ctx context.Context) error { return h.process.Undo(ctx, worker.DestinationOf(ep, d.Version)) })
	return g.Run(ctx)
}

// readWithoutHandler stores the events of a removed Go destination until ctx is canceled. Its program may be gone for
// good, or may never have started. Each call that it owes thus becomes a step, which an operator can see and skip.
//
// Ignoring those records would not do, because an event that only this destination receives has no
// step until its group reads it.
func (h *host) readWithoutHandler(ctx context.Context, file *config.Spec) error {
	if err := checkEncryptionKey(ctx, h.session); err != nil {
		return err
	}
	destination := worker.Destination{Name: file.Name, Aggregate: file.Aggregate, Limits: file.Limits}
	c, err := worker.NewConsumer(worker.ConsumerConfig{Process: h.process, Destination: destination, Decoder: h.session.Codec, ReadOnly: true})
	if err != nil {
		return err
	}
	h.ops.Check(heartbeat.CheckRecords(file.Name), func(context.Context) error { return c.IngestError() })
	return c.Run(ctx)
}

// NewProcess returns the worker.Process shared by all destinations in this process. It stops when
// the session is closed.
func NewProcess(g *lifecycle.Group, s *service.Session, cfg worker.ProcessConfig) *worker.Process {
	cfg.Env = s.Env
	cfg.Store = s.Store
	p := worker.NewProcess(cfg)
	announcer := s.Guard.NewAnnouncer(s.Store)
	announcer.Service = s.Service
	s.OnClose(announcer.Close) // after the process has stopped, and before the guard lets a recovery begin
	g.Add("announcements", s.Guard.WhenVerified(announcer.Run))
	g.Add("results", func(ctx context.Context) error {
		s.OnClose(p.Start(ctx))
		<-ctx.Done()
		return nil
	})
	return p
}

// checkEncryptionKey returns an error if any destination redacts fields and this process has no
// encryption key, because each consumer stores events for all destinations.
func checkEncryptionKey(ctx context.Context, s *service.Session) error {
	if !s.Keyring.IsZero() {
		return nil
	}
	versions, err := s.Store.Definitions.Versions(ctx)
	if err != nil {
		return err
	}
	return config.CheckEncrypted(destinations.ActiveSpecs(versions))
}

// ResolveCheck returns a check that fails while a destination's file has an unresolved reference.
// Until it resolves, the destination cannot be called and its steps wait.
func ResolveCheck(definitions *sagastore.Definitions, from config.Lookup, only string) func(ctx context.Context) error {
	return func(ctx context.Context) error {
		versions, err := definitions.Versions(ctx)
		for _, file := range destinations.ActiveSpecs(versions) {
			if _, missing := file.Resolve(from); missing != nil && destinations.Serves(sagastore.Latest(versions), only, file.Name) {
				err = errors.Join(err, missing)
			}
		}
		return err
	}
}

// warnUnresolved warns about an unresolved reference in a destination file at startup, before it
// blocks any steps. References are still resolved on every call.
func warnUnresolved(log *slog.Logger, file *config.Spec, from config.Lookup) {
	var missing *config.ResolveError
	if _, err := file.Resolve(from); !errors.As(err, &missing) {
		return
	}
	next := "create the file; no restart is required"
	if strings.HasPrefix(missing.Reference, "${env:") {
		next = "set the variable and restart this process, or use ${file:secrets/destinations/NAME}, which is read on every call"
	}
	log.Warn("calls to destination "+missing.Destination+" are blocked: "+cmp.Or(missing.Reference, missing.Field)+" "+missing.Reason,
		"file", file.File, "key", missing.Field, "next", next)
}
