package failover

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/cdc/relay"
	"github.com/ebbline/ebb/internal/process/loop"
	"github.com/ebbline/ebb/internal/recovery"
	"github.com/ebbline/ebb/internal/sources"
)

const (
	pollInterval = 2 * time.Second
	// maxRetryInterval bounds the backoff after a failed recovery, each of which reads the table.
	maxRetryInterval = time.Minute
	// sourceTimeout limits a turn. Each call of a recovery has a deadline of its own.
	sourceTimeout = 6 * time.Hour
)

// WatchSources recovers the sources whose database has failed over. It runs until ctx is canceled, and
// then returns nil. pool is that of the caller's service.
func (r *Recoverer) WatchSources(ctx context.Context, pool *pgxpool.Pool) error {
	polls := loop.Loop{Name: "recover from failovers", Interval: pollInterval, Timeout: sourceTimeout, Logger: r.env.Logger}
	polls.Run(ctx, func(ctx context.Context) error {
		err := r.recoverSources(ctx, pool)
		if err != nil {
			polls.Interval = min(2*polls.Interval, maxRetryInterval)
			return err
		}
		polls.Interval = pollInterval
		return nil
	})
	return nil
}

// recoverSources looks only at the sources with a stored gap, so that it connects to no source's
// database while all is well.
func (r *Recoverer) recoverSources(ctx context.Context, pool *pgxpool.Pool) error {
	gaps, err := cdc.OpenGaps(ctx, pool)
	if err != nil {
		return err
	}
	if !gaps.Has(cdc.Moved) {
		return nil
	}
	set, err := sources.Load(ctx, pool)
	if err != nil {
		return err
	}
	var errs []error
	for _, v := range set.Active() {
		if !v.HasStream() || !gaps.Of(v.Aggregate).Has(cdc.Moved) {
			continue
		}
		if err := r.recoverSource(ctx, pool, v); err != nil {
			errs = append(errs, fmt.Errorf("source %s: %w", v.Aggregate, err))
		}
	}
	return errors.Join(errs...)
}

// recoverSource applies its plan unseen, because a recovery that finds a loss stops before it sends
// anything.
func (r *Recoverer) recoverSource(ctx context.Context, pool *pgxpool.Pool, v *sources.Version) error {
	a, err := r.checkStream(ctx, pool, v.Spec)
	if err != nil {
		return err
	}
	key := attempt{source: v.Aggregate, version: v.Number, server: a.Server}
	if !a.Server.Succeeds(a.Record.Server) || a.MayBeCopy() || r.undecided[key] != nil {
		return nil
	}
	unlock, err := recovery.TryLock(ctx, r.env.DSN, v.Aggregate, recovery.Monitor)
	if errors.Is(err, recovery.ErrLocked) {
		return nil
	}
	if err != nil {
		return err
	}
	defer unlock()
	var out *recovery.StreamResult
	err = r.withRecovery(ctx, func(cfg recovery.Config) (err error) {
		out, err = r.runSource(ctx, cfg, v.Spec)
		return err
	})
	if err != nil {
		return err
	}
	if out.OnlyHeld() { // the source has resumed, and status reports the held events
		return nil
	}
	if needsDecision(out.Err()) || out.LostCount > 0 {
		r.undecided[key] = out.Err()
		r.env.Logger.ErrorContext(ctx, "the failover of a source needs an operator", "source", v.Aggregate, "error", out.Err())
		return nil
	}
	return out.Err()
}

func (r *Recoverer) runSource(ctx context.Context, cfg recovery.Config, spec *sources.Spec) (*recovery.StreamResult, error) {
	if spec.Outbox.Lossless() || spec.Outbox.Database == "" && r.cfg.Lossless {
		stream, err := relay.Config{Env: cfg.Env}.ForSource(spec)
		if err != nil {
			return nil, err
		}
		cfg.Stream.NothingLost, err = declarationApplies(ctx, stream)
		if err != nil {
			return nil, err
		}
	}
	cfg.Logger.InfoContext(ctx, "recovering a source after a failover", "source", spec.Aggregate, "lossless", cfg.Stream.NothingLost)
	run, err := recovery.Open(ctx, cfg)
	if err != nil {
		return nil, err
	}
	defer run.Close()
	plan, err := run.PlanSource(ctx, spec.Aggregate)
	if err != nil {
		return nil, err
	}
	return plan.Apply(ctx, monitorDecisions("failover"))
}

func (r *Recoverer) checkStream(ctx context.Context, pool *pgxpool.Pool, spec *sources.Spec) (cdc.Assessment, error) {
	conn, err := spec.Outbox.Connect(ctx, r.env.DSN, "ebb-recover")
	if err != nil {
		return cdc.Assessment{}, err
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }()
	return cdc.Check(ctx, pool, conn, cdc.SourceStream(spec, r.env.Slot), nil)
}
