package service

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/loop"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// guardRelease makes a pool refuse a database that does not support this release. The check at
// startup is not enough, because a service also starts while its database is unreachable.
func guardRelease(cfg *pgxpool.Config) {
	before := cfg.AfterConnect
	cfg.AfterConnect = func(ctx context.Context, conn *pgx.Conn) error {
		if before != nil {
			if err := before(ctx, conn); err != nil {
				return err
			}
		}
		return sagastore.CheckRelease(ctx, conn)
	}
}

// watchRelease returns a [*sagastore.ReleaseError] once the database no longer supports this release,
// or nil when ctx is canceled. It stops a Go handler that has kept running through two upgrades.
func watchRelease(ctx context.Context, env process.Env) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var refusal error
	checks := loop.Loop{Name: "check the release", Interval: 5 * time.Second, Timeout: time.Minute, WaitFirst: true, Logger: env.Logger}
	checks.Run(ctx, func(ctx context.Context) error {
		err := sagastore.CheckRelease(ctx, env.Pool)
		if unsupported, ok := errors.AsType[*sagastore.ReleaseError](err); ok {
			refusal = unsupported
			stop()
		}
		return nil // the readiness checks report an unreachable database
	})
	return refusal
}
