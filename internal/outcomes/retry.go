package outcomes

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/ebbline/ebb/internal/process/loop"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
)

const (
	// retryInterval is how often a webhook looks for delayed outcomes that are due.
	retryInterval = time.Second
	// leaseMargin is the amount by which the lease of a delayed outcome exceeds the call's timeout.
	leaseMargin = 10 * time.Second
)

// retryDelayed sends the source's delayed outcomes again until ctx is canceled.
func (w *webhook) retryDelayed(ctx context.Context, log *slog.Logger) {
	retries := loop.Loop{
		Name:     "retry outcomes",
		Interval: retryInterval,
		Timeout:  w.spec.Timeout + time.Minute, // the calls of a turn are concurrent
		LogOnly:  true,
		Logger:   log,
	}
	retries.Run(ctx, w.retryDue)
}

// retryDue makes one attempt for each of a few due outcomes. It returns [loop.ErrAgain] if any of
// them is no longer delayed.
func (w *webhook) retryDue(ctx context.Context) error {
	if w.throttled() != nil {
		return nil
	}
	due, err := w.cfg.Store.Outcomes.ClaimDelayedOutcomes(ctx, w.source.Aggregate, concurrency, w.spec.Timeout+leaseMargin)
	if err != nil {
		return err
	}
	var finished atomic.Bool
	var calls errgroup.Group
	for _, delayed := range due {
		calls.Go(func() error {
			a, err := w.resend(ctx, delayed)
			if err != nil {
				return err
			}
			// Storing the result during a shutdown avoids a duplicate after the restart.
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), storeTimeout)
			defer cancel()
			if err := w.cfg.Store.Outcomes.RecordDelayedOutcome(ctx, delayed.ID, a.letter); err != nil {
				return err
			}
			if a.failure == nil {
				finished.Store(true)
			}
			return nil
		})
	}
	if err := calls.Wait(); err != nil {
		return err
	}
	if finished.Load() {
		return loop.ErrAgain
	}
	return nil
}

// resend makes one attempt to deliver a delayed outcome.
func (w *webhook) resend(ctx context.Context, delayed sagastore.DelayedOutcome) (attempt, error) {
	r := &kgo.Record{Topic: delayed.Topic, Partition: delayed.Partition, Offset: delayed.Offset, Value: delayed.Value}
	r.Headers = delayed.Headers
	e, letter, err := w.decodeRecord(ctx, r)
	if err != nil {
		return attempt{}, err
	}
	if e == nil {
		return attempt{letter: letter}, nil
	}
	d, err := loadDetails(ctx, w.cfg.Pool, w.cfg.Store, []schemas.SagaEvent{*e})
	if err != nil {
		return attempt{}, err
	}
	return w.send(ctx, r, d.outcome(*e))
}
