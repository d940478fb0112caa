package services

import (
	"context"

	"github.com/ebbline/ebb/internal/lifecycle"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/recovery/failover"
	"github.com/ebbline/ebb/store/service"
)

// RecoverAndCheck wraps the check of a waiting service, so that it first recovers Ebb's database if
// that has failed over.
func RecoverAndCheck(r *failover.Recoverer, check func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		if err := check(ctx); !service.AwaitsRecovery(err) {
			return err
		}
		if err := r.RecoverDatabase(ctx); err != nil {
			return err
		}
		return check(ctx)
	}
}

// addFailovers adds the recovery of the sources that have failed over.
func addFailovers(g *lifecycle.Group, env process.Env, r *failover.Recoverer) {
	g.Add("failovers", func(ctx context.Context) error { return r.WatchSources(ctx, env.Pool) })
}
