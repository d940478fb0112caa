package main

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/ebbline/ebb/consumers/worker"
	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/internal/lifecycle"
	"github.com/ebbline/ebb/kafka/auth"
	"github.com/ebbline/ebb/ops/doctor"
)

// grace bounds the work after a stop, except requests and calls in flight, which have their own setting.
const grace = 10 * time.Second

// served holds the settings of the HTTP servers of a role.
type served struct {
	Ops string `help:"Address of health, readiness and metrics, for operators." default:"127.0.0.1:0" env:"EBB_OPS" placeholder:"HOST:PORT"`
	hostsFlag
	Grace time.Duration `help:"How long requests and calls in flight may go on after the stop." default:"10s" env:"EBB_GRACE"`
}

// hostsFlag lists the host names that a server accepts.
type hostsFlag struct {
	Hosts []string `help:"Names by which clients know this server, such as orders.example.com. IP addresses, names without a dot, and the domains internal and svc need none." env:"EBB_HOSTS" placeholder:"NAME"`
}

// serve adds the role's HTTP server for operators to the group.
func (v served) serve(e *env, g *lifecycle.Group, ops *lifecycle.Ops) error {
	return v.listen(e, g, "ops", v.Ops, ops.Handler())
}

// listen adds an HTTP server to the group. Its name is that of the flag with its address.
func (v served) listen(e *env, g *lifecycle.Group, name, addr string, h http.Handler) error {
	ln, err := lifecycle.Listen(e.ctx, addr, "--"+name)
	if err != nil {
		return err
	}
	e.log.Info("listening", name, "http://"+ln.Addr().String())
	g.Add(name, func(ctx context.Context) error { return lifecycle.Serve(ctx, ln, h, v.Grace, v.Hosts...) })
	return nil
}

// frugal collects garbage twice as often as by default, unless GOGC is set: there are many processes of one role each,
// with a small live heap, and half of their memory was garbage.
func frugal() {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(50)
	}
}

// role runs one role with its own session.
func (e *env) role(name string, w where, v served, conns int32, add func(g *lifecycle.Group, ops *lifecycle.Ops, s *session) error) error {
	if err := w.fill(true, true); err != nil {
		return err
	}
	frugal()
	if _, err := e.checkKafka(w); err != nil {
		return err
	}
	s, err := e.begin(e.ctx, w, conns)
	if err != nil {
		return err
	}
	defer s.close()
	if err := e.startable(s); err != nil {
		return err
	}
	if err := s.admit(e.ctx); err != nil {
		return err
	}
	var g lifecycle.Group
	ops := lifecycle.NewOps()
	addIdentityCheck(&g, ops, s.guard)
	ops.Check("postgres", s.writable)
	ops.Check("schema registry", s.schemas.current)
	g.Add("schemas", s.schemas.actor)
	if err := add(&g, ops, s); err != nil {
		return err
	}
	if err := v.serve(e, &g, ops); err != nil {
		return err
	}
	g.Add("wake-ups", func(ctx context.Context) error {
		s.store.Listen(ctx)
		return nil
	})
	return e.runService(name, w.DSN, &g, ops)
}

// startable returns an error if the role would do harm on the database, could not work on it, or is refused by it. An
// unreachable database is not an error: the role waits for it.
func (e *env) startable(s *session) error {
	ctx, cancel := context.WithTimeout(e.ctx, 3*time.Second)
	defer cancel()
	if err := s.ping(ctx); isAny[*auth.RefusedError](err) {
		return err
	}
	return doctor.Startup(ctx, s.pool, cdc.DefaultTables())
}

// newProcess returns what the destinations of this process share. It ends with the session.
func newProcess(g *lifecycle.Group, s *session, cfg worker.ProcessConfig) *worker.Process {
	cfg.Store = s.store
	p := worker.NewProcess(cfg)
	g.Add("results", func(ctx context.Context) error {
		s.atEnd = append(s.atEnd, p.Start(ctx))
		<-ctx.Done()
		return nil
	})
	return p
}

// processName returns the name of this process in claims.
func processName() string {
	host, _ := os.Hostname()
	return fmt.Sprintf("%s/%d", host, os.Getpid())
}

// onceTrue returns a check that calls check until it succeeds, and then always succeeds.
func onceTrue(check func(ctx context.Context) error) func(ctx context.Context) error {
	var passed atomic.Bool
	return func(ctx context.Context) error {
		if passed.Load() {
			return nil
		}
		err := check(ctx)
		passed.Store(err == nil)
		return err
	}
}

// every calls f at once and then at every interval until ctx ends.
func every(ctx context.Context, d time.Duration, f func()) {
	tick := time.NewTicker(d)
	defer tick.Stop()
	for {
		f()
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}
