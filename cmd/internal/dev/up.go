package dev

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/ebbline/ebb/cmd/internal/infra"
	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/ops/provision"
	"github.com/ebbline/ebb/internal/process/lifecycle"
	"github.com/ebbline/ebb/internal/services"
	"github.com/ebbline/ebb/internal/store/service"
)

// Listeners holds the listeners of an [Up]. Simulator and Pprof may be nil.
type Listeners struct{ API, Ops, Simulator, Pprof net.Listener }

// Close closes the open listeners.
func (l Listeners) Close() {
	for _, ln := range []net.Listener{l.API, l.Ops, l.Simulator, l.Pprof} {
		if ln != nil {
			_ = ln.Close()
		}
	}
}

// Up runs the services of [services.AddAll] on the embedded servers, together with the watcher and the simulator.
type Up struct {
	// AllConfig needs no Worker or Lookup.
	services.AllConfig
	Servers   *infra.Servers
	Listeners Listeners

	Sources, Destinations apply.Dir
	Partitions            int32            // of the sources' topics
	Simulator             simulator.Config // ignored if Listeners.Simulator is nil

	simulator *simulator.Simulator
}

// Run starts what outlives a recovery: the simulator, the profiler and the check of the embedded
// servers. It then calls supervise, which must run the services with [Up.Add].
func (u *Up) Run(ctx context.Context, supervise func(ctx context.Context) error) error {
	var g lifecycle.Group
	u.Servers.Watch(&g)
	if u.Listeners.Simulator != nil {
		var err error
		u.simulator, err = simulator.Open(u.Simulator)
		if err != nil {
			return err
		}
		defer u.simulator.Close()
		// The simulator outlives the services that call it, so that in-flight calls get a response.
		stopSimulator := background(ctx, u.Service.Logger, "simulator", func(ctx context.Context) error {
			return lifecycle.Serve(ctx, u.Listeners.Simulator, u.simulator.Handler(), time.Second, u.Service.Hosts...)
		})
		defer stopSimulator()
	}
	if u.Listeners.Pprof != nil {
		g.Add("pprof", func(ctx context.Context) error {
			return lifecycle.Serve(ctx, u.Listeners.Pprof, pprofHandler(), time.Second)
		})
	}
	var stopped error
	g.Add("services", func(ctx context.Context) error {
		context.AfterFunc(ctx, func() { // refuse new connections during the shutdown
			_ = u.Listeners.API.Close()
			_ = u.Listeners.Ops.Close()
		})
		stopped = supervise(ctx)
		return nil
	})
	if err := g.Run(ctx); err != nil {
		return err
	}
	return stopped
}

// Extra adds a service that is not part of Ebb to the group, the checks and the routes.
type Extra = func(*lifecycle.Group, *lifecycle.Ops, *http.ServeMux) error

// Add verifies the database, applies the files and adds the services to g. extra may be nil.
func (u *Up) Add(ctx context.Context, g *lifecycle.Group, ops *lifecycle.Ops, s *service.Session, extra Extra) error {
	if err := s.Admit(ctx); err != nil {
		return err
	}
	watcher, err := apply.NewWatcher(apply.Config{
		Config:  provision.Config{Env: s.Env, Store: s.Store, Decoder: s.Codec, Partitions: u.Partitions},
		Sources: u.Sources, Destinations: u.Destinations, MayLackFile: IsBundled,
	})
	if err != nil {
		return err
	}
	if err := watcher.ApplyFirst(ctx); err != nil { // rows written before it would need an operator's decision
		return err
	}
	mux := http.NewServeMux()
	service.AddIdentityCheck(g, ops, s.Guard)
	ops.Check("postgres", s.Writable)
	AddWatcher(g, ops, s, watcher)
	if u.simulator != nil {
		ops.Check("simulator", func(context.Context) error { return u.simulator.Err() })
	}
	if extra != nil {
		if err := extra(g, ops, mux); err != nil {
			return err
		}
	}
	g.Add("wake-ups", func(ctx context.Context) error {
		s.Store.Workers.Listen(ctx)
		return nil
	})

	cfg := u.AllConfig
	cfg.Worker = "up" // a lock on the data directory rules out a second replica
	cfg.Lookup = simulatorLookup(u.Servers.RunFile.Simulator)
	return services.AddAll(g, ops, mux, s, cfg)
}

// background calls run in a goroutine outside the group. The returned function cancels it and waits
// for it to exit.
func background(ctx context.Context, log *slog.Logger, name string, run func(ctx context.Context) error) (stop func()) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := run(ctx); err != nil && ctx.Err() == nil {
			log.Error("component failed", "component", name, "error", err)
		}
	}()
	return func() {
		cancel()
		<-done
	}
}
