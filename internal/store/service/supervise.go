package service

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/process/lifecycle"
	"github.com/ebbline/ebb/internal/process/loop"
	"github.com/ebbline/ebb/internal/store/dbidentity"
)

// Task is the work of a service that must stop while its database awaits a recovery.
type Task struct {
	// Run opens the service's connections, adds its actors to g and its checks to ops, and runs g.
	// It must leave nothing behind, because a recovery invalidates all in-memory state.
	Run func(g *lifecycle.Group, ops *lifecycle.Ops) error
	// Check is polled while the service waits. It returns nil once Run may be called again. It may
	// run the recovery itself. A task that does not use Ebb's database needs none.
	Check func(ctx context.Context) error
	// WaitMetrics, if not nil, is exported while the service waits.
	WaitMetrics prometheus.Collector
	// Ops is the listener for health checks and metrics. If it is nil, Service.Ops is opened.
	Ops net.Listener
}

// AwaitsRecovery reports whether err means that a database cannot be used until it is recovered.
func AwaitsRecovery(err error) bool {
	rejected, ok := errors.AsType[*dbidentity.RejectedError](err)
	return ok && rejected.AwaitsRecovery()
}

// Supervise runs a task until ctx is canceled or the task fails. If the task stops because its
// database awaits a recovery, the process stays alive and unready, and then runs it again.
//
// Exiting would leave the restart to an orchestrator, whose backoff can delay it by minutes.
func (v Service) Supervise(ctx context.Context, task Task) error {
	if task.Ops == nil {
		ln, err := v.Listen(ctx, "ops", v.Ops)
		if err != nil {
			return err
		}
		defer ln.Close()
		task.Ops = ln
	}
	for {
		var g lifecycle.Group
		ops := lifecycle.NewOps()
		v.Serve(&g, "ops", task.Ops, ops.Handler())
		err := task.Run(&g, ops)
		if !AwaitsRecovery(err) {
			return err
		}
		v.Logger.ErrorContext(ctx, "stopped until the database is recovered", "error", err)
		if err := v.awaitRecovery(ctx, task, err); err != nil {
			return err
		}
		if ctx.Err() != nil {
			return nil
		}
		v.Logger.InfoContext(ctx, "resuming after the recovery")
	}
}

// awaitRecovery answers probes and sends heartbeats until task.Check succeeds or ctx is canceled.
func (v Service) awaitRecovery(ctx context.Context, task Task, rejection error) error {
	var reason atomic.Pointer[error]
	reason.Store(&rejection)
	var g lifecycle.Group
	ops := lifecycle.NewOps()
	ops.Check(identityCheck, func(context.Context) error { return *reason.Load() })
	if task.WaitMetrics != nil {
		ops.Metrics.MustRegister(task.WaitMetrics)
	}
	v.Serve(&g, "ops", task.Ops, ops.Handler())
	if v.API != nil {
		mux := http.NewServeMux()
		ops.Status(mux)
		mux.HandleFunc("/", respondUnavailable)
		if v.Docs != nil {
			mux.Handle("/docs/", v.Docs)
		}
		v.Serve(&g, "http", v.API, mux)
	}
	g.Add("recovery", func(ctx context.Context) error {
		ctx, resume := context.WithCancel(ctx)
		defer resume()
		checks := loop.Loop{Name: "resume", Interval: time.Second, Timeout: recoveryTimeout, WaitFirst: true, LogOnly: true, Logger: v.Logger}
		checks.Run(ctx, func(ctx context.Context) error {
			err := task.Check(ctx)
			if err != nil {
				reason.Store(&err)
				ops.Check(heartbeat.CheckResume, func(context.Context) error { return resumeFailure(err) })
				return err
			}
			resume()
			return nil
		})
		return nil
	})
	if v.Name == "" {
		return g.Run(ctx)
	}
	return v.RunGroup(ctx, process.Env{DSN: v.DSN, Logger: v.Logger}, &g, ops)
}

// resumeFailure returns the result of [heartbeat.CheckResume] after a failed attempt.
func resumeFailure(err error) error {
	if rejected, ok := errors.AsType[*dbidentity.RejectedError](err); ok && rejected.Code == dbidentity.InUse {
		return heartbeat.ErrInUse
	}
	return err
}

// recoveryTimeout limits Task.Check. A recovery reads as much of the topics as the database has
// lost, and each of its calls has a deadline of its own.
const recoveryTimeout = 6 * time.Hour

// respondUnavailable omits the reason, because the request is not authenticated.
func respondUnavailable(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Retry-After", "5")
	if strings.Contains(r.Header.Get("Accept"), "text/html") { // a browser
		http.Error(w, "Ebb is waiting for a database recovery, so nothing was changed. Run `ebb status` to see why.",
			http.StatusServiceUnavailable)
		return
	}
	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(http.StatusServiceUnavailable)
	_, _ = w.Write([]byte(`{"type":"urn:ebb:problem:database-not-admitted","title":"Waiting for a database recovery","status":503,` +
		`"detail":"nothing was changed, so retry the request; an operator can see the reason with ebb status"}` + "\n"))
}

// CheckIdentity returns nil if a checker with the given configuration would admit the database. It
// holds no lock after it returns.
func CheckIdentity(ctx context.Context, cfg dbidentity.Config) error {
	cfg.Logger = slog.New(slog.DiscardHandler) // the caller reports the result
	guard, err := dbidentity.New(cfg)
	if err != nil {
		return err
	}
	defer guard.Close()
	return guard.Verify(ctx)
}
