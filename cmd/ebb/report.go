package main

import (
	"context"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/lifecycle"
	"github.com/ebbline/ebb/ops/health"
	"github.com/ebbline/ebb/saga/service"
)

// trackLag returns an actor that records consumer lag for `ebb status`. A tracker that fails makes
// the service not ready, because stalls would go unreported.
func trackLag(ops *lifecycle.Ops, pool *pgxpool.Pool, at service.Kafka) func(ctx context.Context) error {
	tracker := &health.LagTracker{Pool: pool}
	ops.Check("lag tracking", func(context.Context) error { return tracker.Err() })
	return func(ctx context.Context) (err error) {
		if tracker.Kafka, err = at.Client(); err != nil {
			return err
		}
		defer tracker.Kafka.Close()
		return tracker.Run(ctx)
	}
}

// verifyIdentity returns a read-only check of whether services would accept the database.
func verifyIdentity(w where, at service.Kafka) func(ctx context.Context) error {
	return func(ctx context.Context) error {
		guard, err := relayGuard(w, at, nil)
		if err != nil {
			return err
		}
		defer guard.Close()
		return guard.Verify(ctx)
	}
}
