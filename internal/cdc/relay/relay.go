package relay

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/jackc/pglogrepl"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/process/sleep"
)

// Relay streams a replication slot to Kafka. Create one with New and start it with Run.
type Relay struct {
	cfg Config

	mu     sync.Mutex
	health health
}

// health is the state that Healthy and Progress report.
type health struct {
	streaming bool
	standby   bool      // another relay is reading the slot
	last      error     // why the stream is down
	rowErr    *RowError // row blocking the stream, or nil
	progress  Progress
	at        time.Time // when progress was last updated
}

// Progress describes the records in flight to Kafka.
type Progress struct {
	Records int           // number of unacknowledged records
	Oldest  time.Duration // age of the oldest unacknowledged transaction
}

// New validates cfg and returns a Relay. It does not connect.
func New(cfg Config) (*Relay, error) {
	cfg = cfg.withDefaults()
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	return &Relay{cfg: cfg, health: health{last: heartbeat.ErrStarting}}, nil
}

// Run streams until ctx is canceled or the stream is rejected (see [IsRejected]). On cancellation, it
// waits up to Config.Grace for acknowledgments, confirms them and returns nil. All other errors are
// retried indefinitely and reported by Healthy. Run may be called again after it returns.
func (r *Relay) Run(ctx context.Context) error {
	var wait time.Duration
	for {
		start := time.Now()
		err := r.runEngine(ctx, &wait)
		if ctx.Err() != nil && !IsRejected(err) {
			r.setDown(errors.New("stopped"))
			return nil
		}
		r.setDown(err)
		if IsRejected(err) {
			r.clearRowError()
			return err
		}
		r.retry(ctx, &wait, start, err)
	}
}

// Serve is like Run, but waits while the stream has a gap. Each attempt reloads the state topic, so
// the relay resumes once a recovery has closed the gap.
func (r *Relay) Serve(ctx context.Context) error {
	const shortest, longest = 500 * time.Millisecond, 5 * time.Second
	var logged string
	for wait := shortest; ctx.Err() == nil; sleep.For(ctx, wait) {
		start := time.Now()
		err := r.Run(ctx)
		if _, gap := errors.AsType[*cdc.GapError](err); !gap {
			return err
		}
		wait = min(2*wait, longest)
		if err.Error() != logged || time.Since(start) > time.Minute {
			logged = err.Error()
			wait = shortest
			r.cfg.Logger.ErrorContext(ctx, "relay: stream is stopped", "slot", r.cfg.Slot, "error", err)
		}
	}
	return nil
}

// runEngine creates the Kafka clients and streams, reconnecting to PostgreSQL as needed. It returns
// on the first publish failure, because that record and all later ones must be resent from the
// slot.
func (r *Relay) runEngine(ctx context.Context, wait *time.Duration) error {
	e, err := newEngine(ctx, r)
	if err != nil {
		return err
	}
	defer e.close()
	for {
		start := time.Now()
		err := e.stream(ctx)
		if failed := e.failure(); failed != nil {
			return failed
		}
		if ctx.Err() != nil || IsRejected(err) {
			return err
		}
		if isStandby(err) {
			r.setStandby(ctx)
			*wait = 0
			sleep.For(ctx, standbyInterval)
			continue
		}
		r.setDown(err)
		r.retry(ctx, wait, start, err)
	}
}

// retry logs why a stream failed and sleeps using exponential backoff with jitter. began is the
// stream's start time.
func (r *Relay) retry(ctx context.Context, wait *time.Duration, start time.Time, err error) {
	most := 5 * time.Second
	var rowErr *RowError
	switch {
	case errors.As(err, &rowErr):
		r.setRowError(ctx, rowErr)
		most = time.Minute // every attempt resends records
	default:
		r.cfg.Logger.WarnContext(ctx, "relay: stream closed, reconnecting", "slot", r.cfg.Slot, "error", err)
	}
	if time.Since(start) > most {
		*wait = 0
	}
	*wait = min(max(2**wait, 100*time.Millisecond), most)
	sleep.For(ctx, *wait/2+rand.N(*wait/2))
}

// Healthy returns nil if the relay is streaming, or on standby while another relay is. It returns an
// error if the stream is down, the server is unresponsive, or Kafka is not acknowledging records.
// Until the first attempt to stream has succeeded or failed, the error wraps [heartbeat.ErrStarting].
func (r *Relay) Healthy() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	h := r.health
	switch {
	case h.standby:
		return nil
	case h.rowErr != nil:
		return h.rowErr
	case !h.streaming:
		return fmt.Errorf("relay for slot %s is not streaming: %w", r.cfg.Slot, h.last)
	case h.progress.Oldest > stallAfter:
		return fmt.Errorf("relay for slot %s: Kafka has not acknowledged %d records, the oldest pending since %s; check that "+
			"their topics exist and the brokers are up", r.cfg.Slot, h.progress.Records, h.progress.Oldest.Round(time.Second))
	case time.Since(h.at) > stallAfter+2*r.cfg.StatusInterval:
		return fmt.Errorf("relay for slot %s has not reported progress since %s", r.cfg.Slot, h.at.UTC().Format(time.RFC3339))
	}
	return nil
}

func (r *Relay) setDown(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.health.streaming = false
	r.health.standby = false
	r.health.last = err
}

// setStandby records that another relay is reading the slot, and logs it once.
func (r *Relay) setStandby(ctx context.Context) {
	r.mu.Lock()
	known := r.health.standby
	r.health = health{standby: true}
	r.mu.Unlock()
	if !known {
		r.cfg.Logger.InfoContext(ctx, "relay: on standby, waiting for the slot", "slot", r.cfg.Slot)
	}
}

// setRowError records the row that is blocking the stream and logs it once.
func (r *Relay) setRowError(ctx context.Context, rowErr *RowError) {
	r.mu.Lock()
	known := r.health.rowErr != nil && r.health.rowErr.LSN == rowErr.LSN
	r.health.rowErr = rowErr
	r.mu.Unlock()
	if !known {
		r.cfg.Logger.ErrorContext(ctx, "relay: publishing is blocked", "slot", r.cfg.Slot, "error", rowErr)
	}
}

// clearRowError lets Healthy report a rejection instead of the row.
func (r *Relay) clearRowError() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.health.rowErr = nil
}

// setProgress records p. acked is the position up to which Kafka has acknowledged all records.
func (r *Relay) setProgress(p Progress, acked pglogrepl.LSN) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.health.streaming = true
	r.health.standby = false
	r.health.progress = p
	r.health.at = time.Now()
	if r.health.rowErr != nil && acked > r.health.rowErr.LSN {
		r.health.rowErr = nil
	}
}
