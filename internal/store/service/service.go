package service

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/kafka/auth"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/process/lifecycle"
	"github.com/ebbline/ebb/internal/process/loop"
	"github.com/ebbline/ebb/internal/process/migrate"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/store/dbidentity"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// Service is a long-running process.
type Service struct {
	Config
	// Name identifies the service in `ebb status`. It is empty if the service sends no heartbeats.
	Name string
	// Handlers is [heartbeat.Reporter.Handlers].
	Handlers []string
	// Ops is the listen address for health checks and metrics.
	Ops string
	// API is the listener for clients, if there is one. It answers 503 while the service awaits a
	// recovery.
	API net.Listener
	// Docs, if not nil, serves the paths of API under /docs/ while the service awaits a recovery.
	Docs http.Handler
	// Hosts lists additional host names that the HTTP servers accept.
	Hosts []string
	// Grace is how long in-flight work may continue after shutdown starts. Zero selects the
	// defaults of worker.ProcessConfig and lifecycle.Serve.
	Grace time.Duration
	// Problems optionally returns failures to report that do not affect readiness.
	Problems func() []string
	// OnReady, if set, is called when `ebb status` first reports the service as ready, and again
	// after each recovery.
	OnReady func()
}

// Setup adds a service's own actors and readiness checks.
type Setup func(g *lifecycle.Group, ops *lifecycle.Ops, s *Session) error

// Run verifies the database, and runs the service until ctx is canceled or an actor fails. After a
// recovery, it calls setup again with a new session. See [Service.Supervise].
func (v Service) Run(ctx context.Context, conns int32, setup Setup) error {
	env, err := v.CheckedEnv(ctx)
	if err != nil {
		return err
	}
	return v.Supervise(ctx, v.SessionTask(ctx, env, conns, setup))
}

// SessionTask returns the task that [Service.Run] supervises. env is the result of [Config.CheckedEnv].
func (v Service) SessionTask(ctx context.Context, env process.Env, conns int32, setup Setup) Task {
	return Task{
		Run:   func(g *lifecycle.Group, ops *lifecycle.Ops) error { return v.runSession(ctx, conns, setup, g, ops) },
		Check: func(ctx context.Context) error { return CheckIdentity(ctx, dbidentity.Config{Env: env}) },
	}
}

func (v Service) runSession(ctx context.Context, conns int32, setup Setup, g *lifecycle.Group, ops *lifecycle.Ops) error {
	s, err := Open(ctx, v.Config, conns)
	if err != nil {
		return err
	}
	defer s.Close()
	s.Service = v.Name
	if err := s.preflight(ctx); err != nil {
		return err
	}
	if err := v.CheckRegistry(ctx, s.Pool); err != nil {
		return err
	}
	if err := s.Admit(ctx); err != nil {
		return err
	}
	AddIdentityCheck(g, ops, s.Guard)
	ops.Check("postgres", s.Writable)
	ops.Check("schemas", s.Encoder.current)
	g.Add("schemas", s.Encoder.run)
	if err := setup(g, ops, s); err != nil {
		return err
	}
	g.Add("wake-ups", func(ctx context.Context) error {
		s.Store.Workers.Listen(ctx)
		return nil
	})
	return v.RunGroup(ctx, s.Env, g, ops)
}

// Listen opens a listener that is closed when ctx is canceled. name is the flag that sets its
// address.
func (v Service) Listen(ctx context.Context, name, addr string) (net.Listener, error) {
	ln, err := lifecycle.Listen(ctx, addr, "--"+name)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = ln.Close() })
	v.Logger.InfoContext(ctx, "listening", name, "http://"+ln.Addr().String())
	return ln, nil
}

// Serve adds an HTTP server to the group. The listener stays open when the group stops.
func (v Service) Serve(g *lifecycle.Group, name string, ln net.Listener, h http.Handler) {
	g.Add(name, func(ctx context.Context) error { return lifecycle.ServeAndKeep(ctx, ln, h, v.Grace, v.Hosts...) })
}

// RunGroup runs the group and publishes its heartbeat and readiness for `ebb status`. Failing retry
// loops are published too. They do not affect /readyz, because the service can still serve
// requests. The group fails if the database stops supporting this release.
func (v Service) RunGroup(ctx context.Context, env process.Env, g *lifecycle.Group, ops *lifecycle.Ops) error {
	failures := func() []string {
		all := slices.Concat(ops.Failures(), ops.Loops.Failures())
		if v.Problems != nil {
			all = append(all, v.Problems()...)
		}
		return all
	}
	reporter := &heartbeat.Reporter{
		Env: env, Service: v.Name, Handlers: v.Handlers, Failures: failures, Report: ops.Report, Changed: ops.Changed(),
	}
	reporter.Ready = func() {
		v.Logger.InfoContext(ctx, "ready")
		if v.OnReady != nil {
			v.OnReady()
		}
	}
	g.Add("health", reporter.Run)
	if env.Pool != nil {
		g.Add("release", func(ctx context.Context) error { return watchRelease(ctx, env) })
	}
	return g.Run(loop.WithHealth(ctx, &ops.Loops))
}

const preflightTimeout = 3 * time.Second

// preflight fails if the database rejects the connection or is unsafe to use.
func (s *Session) preflight(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, preflightTimeout)
	defer cancel()
	err := auth.ExplainPostgres(s.Pool.Ping(ctx))
	if _, rejected := errors.AsType[*auth.RejectedError](err); rejected {
		return err
	}
	if unsupported, ok := errors.AsType[*sagastore.ReleaseError](err); ok {
		return unsupported
	}
	return CheckDatabase(ctx, s.Pool, []string{cdc.OwnOutbox})
}

// CheckDatabase verifies that the tables exist, that they fit this release and that commits are
// durable. An unreachable database is not an error, because services wait for it.
func CheckDatabase(ctx context.Context, db pgsession.Database, tables []string) error {
	missing, err := pgsession.MissingTables(ctx, db, tables)
	if len(missing) > 0 {
		return fmt.Errorf("tables are missing: %s; run `ebb admin migrate`", strings.Join(missing, ", "))
	}
	if err != nil {
		return nil
	}
	if err := schemaMismatch(ctx, db); err != nil {
		return err
	}
	var commit string
	if db.QueryRow(ctx, "SELECT current_setting('synchronous_commit')").Scan(&commit) == nil && commit == "off" {
		return errors.New("synchronous_commit is off: a server crash could lose the record of a call; run " +
			"ALTER SYSTEM SET synchronous_commit = 'on'; SELECT pg_reload_conf(); also check role and database settings")
	}
	return nil
}

// CheckSchema returns an error if the schema does not fit this release. It is for a service without
// a [Session]. An unreachable database is not an error, because services wait for it.
func CheckSchema(ctx context.Context, dsn string) error {
	ctx, cancel := context.WithTimeout(ctx, preflightTimeout)
	defer cancel()
	conn, err := pgsession.Connect(ctx, dsn, "ebb-preflight")
	if err != nil {
		return nil
	}
	defer conn.Close(ctx)
	return schemaMismatch(ctx, conn)
}

func schemaMismatch(ctx context.Context, db pgsession.Database) error {
	if unsupported, ok := errors.AsType[*sagastore.ReleaseError](sagastore.CheckRelease(ctx, db)); ok {
		return unsupported
	}
	if err := sagastore.Schema(names.Default).Check(ctx, db); migrate.IsMismatch(err) {
		return err
	}
	return nil
}
