package main

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/lifecycle"
	"github.com/ebbline/ebb/internal/logonce"
	"github.com/ebbline/ebb/ops/health"
)

// runService runs a service's group and publishes its heartbeat and readiness for `ebb status`.
// Failing retry loops and an unusable users file are published too. They do not affect /readyz,
// because the service can still serve requests.
func (e *env) runService(name, dsn string, g *lifecycle.Group, ops *lifecycle.Ops) error {
	var retries logonce.Registry
	failures := func() []string {
		all := slices.Concat(ops.Failures(), retries.Failures())
		if e.gate != nil && e.gate.Stale() {
			all = append(all, "the users file is missing or invalid, so the previous users still have access")
		}
		return all
	}
	reporter := &health.Reporter{DSN: dsn, Service: name, Failures: failures, Changed: ops.Changed(), Logger: e.log}
	g.Add("health", reporter.Run)
	return g.Run(logonce.WithRegistry(e.ctx, &retries))
}

// trackLag returns an actor that records consumer lag for `ebb status`. A tracker that fails makes
// the service not ready, because stalls would go unreported.
func trackLag(ops *lifecycle.Ops, pool *pgxpool.Pool, at kafka) func(ctx context.Context) error {
	tracker := &health.LagTracker{Pool: pool}
	ops.Check("lag tracking", func(context.Context) error { return tracker.Err() })
	return func(ctx context.Context) (err error) {
		if tracker.Kafka, err = at.asking(); err != nil {
			return err
		}
		defer tracker.Kafka.Close()
		return tracker.Run(ctx)
	}
}

// verifyIdentity returns a read-only check of whether services would accept the database.
func verifyIdentity(w where, at kafka) func(ctx context.Context) error {
	return func(ctx context.Context) error {
		guard, err := relayGuard(w, at, nil)
		if err != nil {
			return err
		}
		defer guard.Close()
		return guard.Verify(ctx)
	}
}
