package main

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"time"

	"github.com/ebbline/ebb/cmd/internal/dev"
	"github.com/ebbline/ebb/cmd/internal/infra"
	"github.com/ebbline/ebb/consumers/host"
	"github.com/ebbline/ebb/internal/console/signin"
	"github.com/ebbline/ebb/internal/ops/health"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/process/lifecycle"
	"github.com/ebbline/ebb/internal/process/runfile"
	"github.com/ebbline/ebb/internal/recovery/failover"
	"github.com/ebbline/ebb/internal/services"
	"github.com/ebbline/ebb/internal/store/dbidentity"
	"github.com/ebbline/ebb/internal/store/service"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/producer/sample/orderservice"
)

// upServices runs the services of `ebb up`, and starts them again after each recovery.
type upServices struct {
	*upCmd
	all     dev.Up
	conn    connFlags
	servers *infra.Servers
	// sample is nil without the sample order service.
	sample *orderservice.Config
	// started reports whether the services have run before.
	started bool
}

// serve runs all services on the running infrastructure until a signal arrives, the demo finishes,
// or a component fails.
func (c *upCmd) serve(e *env, servers *infra.Servers, listeners dev.Listeners, gate *signin.Gate) error {
	limitMemory(c.MemoryBudget)
	u := &upServices{upCmd: c, servers: servers, conn: c.withPool(embeddedConn(servers))}
	u.conn.slotName = servers.RunFile.Slot
	svc := e.service(heartbeat.Up, u.conn, serverFlags{hostsFlag: c.hostsFlag, poolFlag: c.poolFlag, Grace: c.Grace})
	svc.API = listeners.API
	env, err := svc.Env()
	if err != nil {
		return err
	}
	if c.runsSample(servers) {
		cfg, err := e.sampleConfig(sampleConn(servers))
		if err != nil {
			return err
		}
		u.sample = &cfg
	}
	var handlers *host.Handlers
	if u.sample != nil || sampleIsRegistered(servers) { // any other project may have its own handler of the same name
		handlers, err = dev.SampleHandlers(servers.RunFile.Simulator)
		if err != nil {
			return err
		}
	}
	svc.Handlers = handlers.Names()
	failovers, err := failover.New(services.FailoverConfig(svc.Config, c.isLossless()))
	if err != nil {
		return err
	}
	sourceDir, destinationDir := c.dirs(servers)
	u.all = dev.Up{
		AllConfig: services.AllConfig{
			Service: svc, Gate: gate, Handlers: handlers, Batch: c.Batch, MemoryBudget: c.MemoryBudget.bytes(),
			Keep: c.Keep, AuditInterval: c.AuditInterval, Failovers: failovers,
		},
		Servers: servers, Listeners: listeners,
		Sources: sourceDir, Destinations: destinationDir, Partitions: c.Partitions,
		Simulator: simulatorConfig(e, cmp.Or(c.Ledger, filepath.Join(c.Data, "simulator.ledger")), c.Quiet, c.Sync),
	}
	return u.all.Run(e.ctx, func(ctx context.Context) error {
		running := *e
		running.ctx = ctx
		return svc.Supervise(ctx, service.Task{
			Run:         func(g *lifecycle.Group, ops *lifecycle.Ops) error { return u.run(&running, g, ops) },
			Check:       func(ctx context.Context) error { return u.recover(ctx, env) },
			Ops:         listeners.Ops,
			WaitMetrics: health.StoppageCollector(env),
		})
	})
}

// run runs the services until they stop, and prepares for a recovery if they await one.
func (u *upServices) run(e *env, g *lifecycle.Group, ops *lifecycle.Ops) error {
	stopped := u.runSession(e, g, ops)
	if !service.AwaitsRecovery(stopped) {
		return stopped
	}
	if u.Demo > 0 { // its logs are not on the terminal
		fmt.Fprintln(e.stderr, "waiting:", stopped)
	}
	if err := u.servers.RunFile.Write(u.Data); err != nil { // `ebb recover` needs the addresses
		return err
	}
	return stopped
}

func (u *upServices) runSession(e *env, g *lifecycle.Group, ops *lifecycle.Ops) error {
	s, err := e.openSession(e.ctx, u.conn, 24)
	if err != nil {
		return err
	}
	defer s.Close()
	var registerSample dev.Extra
	if u.sample != nil {
		sample, err := orderservice.New(e.ctx, *u.sample, orderservice.Options{
			PoolSize: u.PoolSize, ConsoleURL: "/", SimulatorURL: u.servers.RunFile.Simulator, Authorize: authorizeSample,
			// The sample shares Ebb's server, and s.Pool does not connect to a restored one before its recovery.
			LastRestore: func(ctx context.Context) (time.Time, error) { return dbidentity.LastRestore(ctx, s.Pool) },
		})
		if err != nil {
			return err
		}
		defer sample.Close()
		registerSample = sample.Register
	}
	if err := u.all.Add(e.ctx, g, ops, s, registerSample); err != nil {
		return err
	}
	if err := u.announce(e); err != nil {
		return err
	}
	if !u.started || u.Exit { // after a recovery, only --exit still needs the demo
		u.addDemo(e, g, u.servers, s.Store.Views)
	}
	u.started = true
	if err := service.CheckSchema(e.ctx, s.DSN); err != nil {
		return err
	}
	err = u.all.Service.RunGroup(e.ctx, s.Env, g, ops)
	if !service.AwaitsRecovery(err) {
		printOpenSagas(e, s)
	}
	return err
}

// announce writes the run file and logs the addresses.
func (u *upServices) announce(e *env) error {
	addrs := u.servers.RunFile
	if err := addrs.Write(u.Data); err != nil {
		return err
	}
	links := []any{"console", addrs.HTTP}
	if u.sample != nil {
		links = append(links, "sample", samplePagesURL(u.servers))
	}
	e.log.Info("starting", append(links, "ops", addrs.Ops, "simulator", addrs.Simulator, "addresses", runfile.Path(u.Data))...)
	return nil
}

// recover recovers what needs no operator, and returns nil once the services can resume.
func (u *upServices) recover(ctx context.Context, env process.Env) error {
	check := func(ctx context.Context) error { return service.CheckIdentity(ctx, dbidentity.Config{Env: env}) }
	return services.RecoverAndCheck(u.all.Failovers, check)(ctx)
}

// printOpenSagas prints, at shutdown, the number of unfinished sagas that will resume on the next
// start.
func printOpenSagas(e *env, s *service.Session) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(e.ctx), shutdownTimeout)
	defer cancel()
	open, parked, err := s.Store.Views.Unfinished(ctx)
	if err != nil {
		e.log.Warn("failed to count open sagas", "error", err)
		return
	}
	sleeping, _, err := s.Store.Views.CountDelayed(ctx, 1)
	if err != nil {
		e.log.Warn("failed to count sleeping sagas", "error", err)
		return
	}
	fmt.Fprintln(e.stderr, shutdownLine(open, parked, sleeping))
}

func shutdownLine(open, parked, sleeping int64) string {
	next := ""
	if sleeping > 0 {
		next = ", and others wait for a delay"
	}
	if open+sleeping > 0 {
		next += "; they will resume on the next start"
	}
	return fmt.Sprintf("stopped: %d sagas open, %s%s", open, wording.NeedAction(parked), next)
}
