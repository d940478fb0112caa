package services

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/ebbline/ebb/cmd/internal/infra"
	"github.com/ebbline/ebb/console/signin"
	"github.com/ebbline/ebb/consumers/host"
	"github.com/ebbline/ebb/consumers/worker"
	"github.com/ebbline/ebb/embedded/simulator"
	"github.com/ebbline/ebb/internal/lifecycle"
	"github.com/ebbline/ebb/ops/apply"
	"github.com/ebbline/ebb/ops/provision"
	"github.com/ebbline/ebb/ops/retention"
	"github.com/ebbline/ebb/saga/service"
)

// Listeners holds the listeners of an [AllInOne]. Simulator and Pprof may be nil.
type Listeners struct{ API, Ops, Simulator, Pprof net.Listener }

// Close closes the open listeners.
func (l Listeners) Close() {
	for _, ln := range []net.Listener{l.API, l.Ops, l.Simulator, l.Pprof} {
		if ln != nil {
			_ = ln.Close()
		}
	}
}

// AllInOne runs every service in one process on the embedded servers.
type AllInOne struct {
	Conn         service.Config
	Servers      *infra.Servers
	Listeners    Listeners
	Gate         *signin.Gate
	Hosts        []string      // additional hostnames that the HTTP servers accept
	Grace        time.Duration // shutdown grace period
	Batch        int           // maximum claims or results per transaction
	MemoryBudget int64         // see worker.ProcessConfig

	Sources, Destinations apply.Dir
	Partitions            int32 // of the sources' topics
	Retention             retention.Config
	AuditInterval         time.Duration
	Simulator             simulator.Config // ignored if Listeners.Simulator is nil

	// Extra, if not nil, adds a service that is not part of Ebb. It starts after the files are applied.
	Extra func(*lifecycle.Group, *lifecycle.Ops, *http.ServeMux) error
}

// Run verifies the database, applies the files and assembles the services. It then calls
// run, which may add further actors and must run the group.
func (a AllInOne) Run(ctx context.Context, s *service.Session, run func(*lifecycle.Group, *lifecycle.Ops) error) error {
	if err := s.Admit(ctx); err != nil {
		return err
	}
	watcher := apply.NewWatcher(apply.Config{
		Config:  provision.Config{Env: s.Env, Store: s.Store, Partitions: a.Partitions},
		Sources: a.Sources, Destinations: a.Destinations, Prune: true,
	})
	if err := watcher.ApplyFirst(ctx); err != nil { // events written before it would not be delivered
		return err
	}
	var g lifecycle.Group
	ops := lifecycle.NewOps()
	mux := http.NewServeMux()
	service.AddIdentityCheck(&g, ops, s.Guard)
	ops.Check("postgres", s.Writable)
	AddWatcher(&g, ops, s, watcher)
	a.Servers.Watch(&g)
	if a.Listeners.Simulator != nil {
		sim, err := simulator.Open(a.Simulator)
		if err != nil {
			return err
		}
		defer sim.Close()
		ops.Check("simulator", func(context.Context) error { return sim.Err() })
		// The simulator outlives the services that call it, so that in-flight calls get a response.
		stopSimulator := background(ctx, a.Conn.Logger, "simulator", func(ctx context.Context) error {
			return lifecycle.Serve(ctx, a.Listeners.Simulator, sim.Handler(), time.Second, a.Hosts...)
		})
		defer stopSimulator()
	}
	if err := a.addServices(&g, ops, mux, s); err != nil {
		return err
	}
	if err := AddTraces(&g, s.Env, a.Conn); err != nil {
		return err
	}
	g.Add("http", func(ctx context.Context) error {
		return lifecycle.Serve(ctx, a.Listeners.API, PublicHandler(a.Gate, ops, mux), a.Grace, a.Hosts...)
	})
	g.Add("ops", func(ctx context.Context) error {
		return lifecycle.Serve(ctx, a.Listeners.Ops, ops.Handler(), a.Grace, a.Hosts...)
	})
	if a.Listeners.Pprof != nil {
		g.Add("pprof", func(ctx context.Context) error {
			return lifecycle.Serve(ctx, a.Listeners.Pprof, pprofHandler(), time.Second)
		})
	}
	return run(&g, ops)
}

func (a AllInOne) addServices(g *lifecycle.Group, ops *lifecycle.Ops, mux *http.ServeMux, s *service.Session) error {
	addrs := a.Servers.RunFile
	if a.Extra != nil {
		if err := a.Extra(g, ops, mux); err != nil {
			return err
		}
	}
	if err := AddConsole(mux, s, a.Gate); err != nil {
		return err
	}
	streams := RelayConfig{Env: s.Env, Follower: s.Store.SourceFollower(), Guard: s.Guard, WatchTopics: true}
	if err := AddRelay(g, ops, streams); err != nil {
		return err
	}
	AddMonitor(g, ops, s.Env, s.Store)
	if err := addAudit(g, ops, s.Env, s.Store, a.Conn, a.AuditInterval); err != nil {
		return err
	}
	if err := AddRetention(g, s.Env, s.Store, a.Retention); err != nil {
		return err
	}
	p := host.NewProcess(g, s, worker.ProcessConfig{
		Worker: "up", Batch: a.Batch, MemoryBudget: a.MemoryBudget, Grace: a.Grace, Metrics: worker.NewMetrics(ops.Registry),
	})
	addresses := simulatorLookup(addrs.Simulator)
	if err := AddCompensator(g, ops, s, p, addresses); err != nil {
		return err
	}
	host.Add(g, ops, s, p, host.Config{Worker: "up", Lookup: addresses})
	g.Add("wake-ups", func(ctx context.Context) error {
		s.Store.Listen(ctx)
		return nil
	})
	return nil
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
