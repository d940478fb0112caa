package services

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/ebbline/ebb/cmd/internal/infra"
	"github.com/ebbline/ebb/consumers/host"
	"github.com/ebbline/ebb/consumers/worker"
	"github.com/ebbline/ebb/internal/console/signin"
	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/ops/provision"
	"github.com/ebbline/ebb/internal/process/lifecycle"
	"github.com/ebbline/ebb/internal/recovery/failover"
	"github.com/ebbline/ebb/internal/store/service"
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
	Service      service.Service
	Servers      *infra.Servers
	Listeners    Listeners
	Gate         *signin.Gate
	Sample       bool  // whether to serve the sample's Go handler
	Batch        int   // maximum claims or results per transaction
	MemoryBudget int64 // see worker.ProcessConfig

	Sources, Destinations apply.Dir
	Failovers             *failover.Recoverer
	AuditInterval         time.Duration
	Partitions            int32            // of the sources' topics
	Keep                  time.Duration    // the retention period
	Simulator             simulator.Config // ignored if Listeners.Simulator is nil

	simulator *simulator.Simulator
}

// Run starts what outlives a recovery: the simulator, the profiler and the check of the embedded
// servers. It then calls supervise, which must run the services with [AllInOne.Add].
func (a *AllInOne) Run(ctx context.Context, supervise func(ctx context.Context) error) error {
	var g lifecycle.Group
	a.Servers.Watch(&g)
	if a.Listeners.Simulator != nil {
		var err error
		a.simulator, err = simulator.Open(a.Simulator)
		if err != nil {
			return err
		}
		defer a.simulator.Close()
		// The simulator outlives the services that call it, so that in-flight calls get a response.
		stopSimulator := background(ctx, a.Service.Logger, "simulator", func(ctx context.Context) error {
			return lifecycle.Serve(ctx, a.Listeners.Simulator, a.simulator.Handler(), time.Second, a.Service.Hosts...)
		})
		defer stopSimulator()
	}
	if a.Listeners.Pprof != nil {
		g.Add("pprof", func(ctx context.Context) error {
			return lifecycle.Serve(ctx, a.Listeners.Pprof, pprofHandler(), time.Second)
		})
	}
	var stopped error
	g.Add("services", func(ctx context.Context) error {
		context.AfterFunc(ctx, func() { // refuse new connections during the shutdown
			_ = a.Listeners.API.Close()
			_ = a.Listeners.Ops.Close()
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
func (a *AllInOne) Add(ctx context.Context, g *lifecycle.Group, ops *lifecycle.Ops, s *service.Session, extra Extra) error {
	if err := s.Admit(ctx); err != nil {
		return err
	}
	watcher, err := apply.NewWatcher(apply.Config{
		Config:  provision.Config{Env: s.Env, Store: s.Store, Decoder: s.Codec, Partitions: a.Partitions},
		Sources: a.Sources, Destinations: a.Destinations, Sample: BundledFiles(apply.DestinationDir),
	})
	if err != nil {
		return err
	}
	if err := watcher.ApplyFirst(ctx); err != nil { // events written before it would not be delivered
		return err
	}
	mux := http.NewServeMux()
	service.AddIdentityCheck(g, ops, s.Guard)
	ops.Check("postgres", s.Writable)
	AddWatcher(g, ops, s, watcher)
	if a.simulator != nil {
		ops.Check("simulator", func(context.Context) error { return a.simulator.Err() })
	}
	if extra != nil {
		if err := extra(g, ops, mux); err != nil {
			return err
		}
	}
	if err := a.addServices(g, ops, mux, s); err != nil {
		return err
	}
	a.Service.Serve(g, "http", a.Listeners.API, PublicHandler(a.Gate, ops, mux))
	return nil
}

func (a *AllInOne) addServices(g *lifecycle.Group, ops *lifecycle.Ops, mux *http.ServeMux, s *service.Session) error {
	addrs := a.Servers.RunFile
	if err := AddConsole(mux, s, a.Gate); err != nil {
		return err
	}
	streams := RelayConfig{Env: s.Env, Follower: s.Store.Registry.SourceFollower(), Guard: s.Guard}
	if err := AddRelay(g, ops, streams); err != nil {
		return err
	}
	monitoring := MonitorConfig{
		Env: s.Env, Store: s.Store, Conn: a.Service.Config, Keep: a.Keep, AuditInterval: a.AuditInterval, Failovers: a.Failovers,
		Guard: s.Guard,
	}
	if err := AddMonitor(g, ops, monitoring); err != nil {
		return err
	}
	p := host.NewProcess(g, s, worker.ProcessConfig{
		Worker: "up", Batch: a.Batch, MemoryBudget: a.MemoryBudget, Grace: a.Service.Grace, Metrics: worker.NewMetrics(ops.Registry),
	})
	addresses := simulatorLookup(addrs.Simulator)
	if err := AddCompensator(g, ops, s, p, addresses); err != nil {
		return err
	}
	handlers, err := a.bundledHandlers(addresses)
	if err != nil {
		return err
	}
	host.Add(g, ops, s, p, host.Config{Worker: "up", Lookup: addresses, Handlers: handlers, AllInOne: true})
	g.Add("wake-ups", func(ctx context.Context) error {
		s.Store.Workers.Listen(ctx)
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
