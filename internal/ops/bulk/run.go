package bulk

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/loop"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// chunkSize is the maximum number of steps per transaction.
const chunkSize = 128

// Config configures a Runner.
type Config struct {
	process.Env
	// PollInterval is the delay after a pass in which no operation made progress. Required.
	PollInterval time.Duration

	// Store is the saga store. Required.
	Store *sagastore.Store
}

// Runner executes bulk operations.
type Runner struct {
	cfg     Config
	actions map[Action]action
}

// action holds the behavior specific to one kind of operation.
type action struct {
	// send carries out released items. It is nil if releasing an item is enough.
	send func(context.Context, operation) error
	// record stores the first response and the outcome of each released item.
	record func(context.Context, operation) error
	// release releases the next items of the current batch, as many as one transaction and the rate
	// allow.
	release func(context.Context, operation) error
}

// New returns a runner.
func New(cfg Config) *Runner {
	r := &Runner{cfg: cfg, actions: map[Action]action{}}
	r.actions[Cancel] = action{send: r.sendCancels, record: r.recordCancelOutcomes, release: r.releaseCancels}
	r.actions[Resolve] = action{record: r.recordStepOutcomes, release: r.releaseResolutions}
	for name, transition := range transitions(cfg.Store) {
		release := func(ctx context.Context, o operation) error { return r.transitionSteps(ctx, o, transition) }
		r.actions[name] = action{record: r.recordStepOutcomes, release: release}
	}
	return r
}

// Run executes operations until ctx is canceled.
func (r *Runner) Run(ctx context.Context) error {
	passes := loop.Loop{
		Name:     "advance bulk operations",
		Interval: r.cfg.PollInterval,
		Timeout:  time.Hour, // a pass commits one chunk of each operation, however long the operation takes
		Logger:   r.cfg.Logger,
	}
	passes.Run(ctx, func(ctx context.Context) error {
		progressed, err := r.RunOnce(ctx)
		if err != nil {
			return err
		}
		if progressed {
			return loop.ErrAgain
		}
		return nil
	})
	return nil
}

// operation holds the columns of ebb.operations needed for scheduling.
type operation struct {
	id         int64
	action     Action
	target     string
	state      State
	revision   int64
	lane       string // of the latest batch
	batch      int
	unreleased int
	rate       int
	by         sagastore.Action
	due        bool // the rate limit allows a release now
	pending    bool // has pending items
}

// The rate delays a release by at most a second. A later release_at means that the clock was set
// back. A batch ends early if its lane has no more items.
const openSQL = `SELECT id, action, target, state, revision, lane, batch,
	CASE WHEN EXISTS (SELECT FROM ebb.operation_items WHERE operation = o.id AND state = 'PENDING' AND lane = o.lane)
		THEN unreleased ELSE 0 END,
	rate, who, reason,
	release_at <= statement_timestamp() OR release_at > (SELECT clock_timestamp()) + interval '2 seconds',
	EXISTS (SELECT FROM ebb.operation_items WHERE operation = o.id AND state = 'PENDING')
FROM ebb.operations o WHERE finished_at IS NULL AND action = ANY ($1) ORDER BY id`

// RunOnce advances every open operation once and reports whether any made progress.
func (r *Runner) RunOnce(ctx context.Context) (progressed bool, err error) {
	rows, _ := r.cfg.Pool.Query(ctx, openSQL, slices.Collect(maps.Keys(r.actions))) // CollectRows returns the error
	open, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (o operation, err error) {
		return o, row.Scan(&o.id, &o.action, &o.target, &o.state, &o.revision, &o.lane, &o.batch, &o.unreleased, &o.rate,
			&o.by.Who, &o.by.Reason, &o.due, &o.pending)
	})
	if err != nil {
		return false, err
	}
	var problems []error
	for _, o := range open {
		advanced, err := r.advance(ctx, o)
		if err != nil && !errors.Is(err, errConflict) {
			problems = append(problems, fmt.Errorf("operation %d: %w", o.id, err))
		}
		progressed = progressed || advanced
	}
	return progressed, errors.Join(problems...)
}

// stopAdvice ends the note of an operation that failures have stopped.
const stopAdvice = "fix the cause unless it affects only those items, then run the action again to continue with the others"

// errConflict means that another process or command modified the operation concurrently.
var errConflict = errors.New("operation was modified concurrently")

// advance makes an operation's next transition, if any.
func (r *Runner) advance(ctx context.Context, o operation) (progressed bool, err error) {
	act := r.actions[o.action]
	if act.send != nil {
		if err := act.send(ctx, o); err != nil {
			return false, err
		}
	}
	if err := act.record(ctx, o); err != nil {
		return false, err
	}
	if !o.pending {
		done, err := r.cfg.Pool.Exec(ctx, finishSQL, o.id)
		return done.RowsAffected() > 0, err
	}
	if o.state != Running || !o.due {
		return false, nil
	}
	down, err := awaitsStream(ctx, r.cfg.Pool, o.action)
	if err != nil {
		return false, err
	}
	if down {
		return false, nil
	}
	if o.unreleased == 0 {
		lanes, err := r.readLanes(ctx, o.id)
		if err != nil {
			return false, err
		}
		next := chooseBatch(lanes)
		switch {
		case next.failure != "":
			return true, r.stop(ctx, o, next.failure+"; "+stopAdvice)
		case next.items == 0:
			return false, nil
		}
		o.lane = next.lane
		o.batch = next.number
		o.unreleased = next.items
	}
	return true, act.release(ctx, o)
}

// awaitsStream reports whether an action must wait because nothing is reading the
// replication slot. Calls for finished aggregates need no incoming event, so they could otherwise
// be made without any record in Kafka, and a restore would lose them unnoticed.
func awaitsStream(ctx context.Context, pool *pgxpool.Pool, a Action) (down bool, err error) {
	if !a.replays() {
		return false, nil
	}
	record, err := cdc.ReadRecord(ctx, pool, "")
	if err != nil {
		return false, err
	}
	if !record.Exists() {
		return false, nil
	}
	slot, err := cdc.ReadSlot(ctx, pool, record.Slot)
	if err != nil {
		return false, err
	}
	return !slot.Active(), nil
}

const (
	finishSQL = `UPDATE ebb.operations SET finished_at = clock_timestamp(), revision = revision + 1, state = CASE state
		WHEN 'STOPPED' THEN state ELSE 'FINISHED' END
WHERE id = $1 AND finished_at IS NULL AND NOT EXISTS (SELECT FROM ebb.operation_items
	WHERE operation = $1 AND state IN ('PENDING', 'RELEASED'))`

	// batchResultsSQL returns a batch's response counts and an example failure. A call that the
	// destination has accepted but not completed counts as a success. Skipped items are not
	// counted, and neither are blocked ones without a response.
	batchResultsSQL = `SELECT count(*) FILTER (WHERE succeeded AND NOT scheduled), count(*) FILTER (WHERE scheduled),
	count(*) FILTER (WHERE failed), count(*) FILTER (WHERE awaited),
	coalesce((array_agg(text ORDER BY number DESC) FILTER (WHERE failed))[1], '')
FROM (
	SELECT number, text, succeeded, scheduled, NOT succeeded AND (responded AND state = 'RELEASED' OR state = 'FAILED') AS failed,
		NOT responded AND state = 'RELEASED' AS awaited
	FROM (
		SELECT i.number, i.state, i.blocked, i.response NOT IN ('', 'ACCEPTED') AS responded, i.state = 'SUCCEEDED'
			OR i.response ~ '^(SUCCEEDED|PENDING)' AS succeeded, i.reason = '` + scheduledReason + `' AS scheduled,
			concat_ws(': ', nullif(i.destination, ''), nullif(i.response, ''), coalesce(nullif(t.reason, ''), nullif(i.reason, ''))) AS text
		FROM ebb.operation_items i LEFT JOIN ebb.steps t ON t.saga_id = i.saga_id AND t.destination = i.destination AND t.direction = i.direction
		WHERE i.operation = $1 AND i.batch = $2 AND i.batch > 0 AND i.lane = $3
	) AS b WHERE succeeded OR responded OR NOT blocked
) AS b`

	// $2 is the revision on which the release decision was based.
	releasedSQL = `UPDATE ebb.operations SET revision = revision + 1, batch = $3, unreleased = $4, lane = $6,
	release_at = clock_timestamp() + CASE WHEN rate > 0 THEN make_interval(secs => $5::float8 / rate) ELSE interval '0' END
WHERE id = $1 AND revision = $2`
)

// recordRelease records that the operation has released items. It returns errConflict if the
// operation was modified concurrently.
func (o operation) recordRelease(ctx context.Context, tx pgx.Tx, items int) error {
	done, err := tx.Exec(ctx, releasedSQL, o.id, o.revision, o.batch, o.unreleased-items, items, o.lane)
	if err == nil && done.RowsAffected() == 0 {
		return errConflict
	}
	return err
}

// releaseLimit returns the maximum number of items to release in one transaction.
func (o operation) releaseLimit() int {
	if o.rate > 0 {
		return min(o.unreleased, chunkSize, o.rate)
	}
	return min(o.unreleased, chunkSize)
}

// stop aborts an operation whose lanes have failed.
func (r *Runner) stop(ctx context.Context, o operation, reason string) error {
	err := pgx.BeginFunc(ctx, r.cfg.Pool, func(tx pgx.Tx) error {
		var same bool
		if err := tx.QueryRow(ctx, "SELECT revision = $2 FROM ebb.operations WHERE id = $1 FOR UPDATE",
			o.id, o.revision).Scan(&same); err != nil {
			return err
		}
		if !same {
			return errConflict
		}
		if _, err := tx.Exec(ctx, "UPDATE ebb.operations SET gave_up = true WHERE id = $1", o.id); err != nil {
			return err
		}
		return setState(ctx, tx, o.id, Stopped, reason)
	})
	if err == nil {
		r.cfg.Logger.WarnContext(ctx, "bulk operation stopped", "operation", o.id, "reason", reason)
	}
	return err
}
