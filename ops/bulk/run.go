package bulk

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/logonce"
	"github.com/ebbline/ebb/internal/sleep"
	"github.com/ebbline/ebb/saga/sagastore"
)

// chunkSize bounds how many steps one transaction moves.
const chunkSize = 128

// Config of a Runner.
type Config struct {
	// Pool is a pool of connections to the database that holds schema ebb. Required.
	Pool *pgxpool.Pool
	// Logger for what an operator should know. Required.
	Logger *slog.Logger
	// Every is how long to wait where no operation can go on. Required.
	Every time.Duration

	// Store makes the runner carry out all actions but cancels.
	Store *sagastore.Store
	// Cancel makes it carry out cancels. It cancels an order, or says why that is refused; after an error it is called again. A repeated call has no
	// further effect.
	Cancel func(ctx context.Context, order string, by sagastore.Action) (refusal string, err error)
}

// Runner carries out operations.
type Runner struct {
	cfg     Config
	actions map[Action]action
}

// action is what differs between kinds of operations.
type action struct {
	// observe stores the first answers to released items, and how they have ended.
	observe func(context.Context, operation) error
	// release releases the next items of the current batch, as many as one transaction and the rate allow.
	release func(context.Context, operation) error
}

// New returns a runner.
func New(cfg Config) *Runner {
	r := &Runner{cfg, map[Action]action{}}
	if cfg.Store != nil {
		for name, move := range moves(cfg.Store) {
			r.actions[name] = action{r.observeSteps, r.releaseSteps(move)}
		}
	}
	if cfg.Cancel != nil {
		r.actions[Cancel] = action{r.observeCancels, r.releaseCancels}
	}
	return r
}

// Run carries out operations until ctx ends.
func (r *Runner) Run(ctx context.Context) error {
	var failing logonce.Failure
	for ctx.Err() == nil {
		moved, err := r.round(ctx)
		failing.Observe(ctx, r.cfg.Logger, err, "bulk operations do not go on")
		if err != nil || !moved {
			sleep.For(ctx, r.cfg.Every)
		}
	}
	return nil
}

// operation is the part of a row of ebb.operations that decides what follows.
type operation struct {
	id         int64
	action     Action
	state      State
	revision   int64
	batch      int
	unreleased int
	rate       int
	by         sagastore.Action
	due        bool // its rate lets it release something now
	pending    bool // it has pending items
}

// The rate delays a release by at most a second. A later release_at means that the clock was set back.
const openSQL = `SELECT id, action, state, revision, batch, unreleased, rate, who, reason,
	release_at <= statement_timestamp() OR release_at > (SELECT clock_timestamp()) + interval '2 seconds',
	EXISTS (SELECT FROM ebb.operation_items WHERE operation = o.id AND state = 'PENDING')
FROM ebb.operations o WHERE ended_at IS NULL AND action = ANY ($1) ORDER BY id`

// round takes every open operation one step further, and reports whether any has moved.
func (r *Runner) round(ctx context.Context) (moved bool, err error) {
	rows, err := r.cfg.Pool.Query(ctx, openSQL, slices.Collect(maps.Keys(r.actions)))
	if err != nil {
		return false, err
	}
	open, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (o operation, err error) {
		return o, row.Scan(&o.id, &o.action, &o.state, &o.revision, &o.batch, &o.unreleased, &o.rate, &o.by.Who, &o.by.Reason, &o.due, &o.pending)
	})
	if err != nil {
		return false, err
	}
	var problems []error
	for _, o := range open {
		went, err := r.advance(ctx, o)
		if err != nil && !errors.Is(err, errOvertaken) {
			problems = append(problems, fmt.Errorf("operation %d: %w", o.id, err))
		}
		moved = moved || went
	}
	return moved, errors.Join(problems...)
}

// errOvertaken means that another process or a command has changed the operation meanwhile.
var errOvertaken = errors.New("the operation was changed meanwhile")

// advance takes an operation one step further.
func (r *Runner) advance(ctx context.Context, o operation) (moved bool, err error) {
	if err := r.actions[o.action].observe(ctx, o); err != nil {
		return false, err
	}
	if !o.pending {
		done, err := r.cfg.Pool.Exec(ctx, finishSQL, o.id)
		return done.RowsAffected() > 0, err
	}
	if o.state != Running || !o.due {
		return false, nil
	}
	if o.unreleased == 0 {
		var a answers
		var example string
		if err := r.cfg.Pool.QueryRow(ctx, answersSQL, o.id, o.batch).Scan(&a.succeeded, &a.failed, &a.awaited, &example); err != nil {
			return false, err
		}
		batch, items, stop := next(o.batch, a)
		switch {
		case stop:
			return true, r.stop(ctx, o, fmt.Sprintf("it does not help: the latest %d tries failed, such as %s", a.failed, example))
		case items == 0:
			return false, nil
		}
		o.batch, o.unreleased = batch, items
	}
	return true, r.actions[o.action].release(ctx, o)
}

const (
	finishSQL = `UPDATE ebb.operations SET ended_at = clock_timestamp(), revision = revision + 1, state = CASE state WHEN 'STOPPED' THEN state ELSE 'FINISHED' END
WHERE id = $1 AND ended_at IS NULL AND NOT EXISTS (SELECT FROM ebb.operation_items WHERE operation = $1 AND state IN ('PENDING', 'RELEASED'))`

	// answersSQL returns the answers to a batch, and one that is no success. What the destination has accepted and not done yet counts as a
	// success, and what was skipped as nothing.
	answersSQL = `SELECT count(*) FILTER (WHERE succeeded), count(*) FILTER (WHERE failed), count(*) FILTER (WHERE awaited),
	coalesce((array_agg(text ORDER BY number DESC) FILTER (WHERE failed))[1], '')
FROM (
	SELECT number, text, succeeded, NOT succeeded AND (answered AND state = 'RELEASED' OR state = 'FAILED') AS failed,
		NOT answered AND state = 'RELEASED' AND NOT waits AS awaited
	FROM (
		SELECT i.number, i.state, i.answer NOT IN ('', 'ACCEPTED') AS answered, i.state = 'SUCCEEDED' OR i.answer ~ '^(SUCCEEDED|PENDING)' AS succeeded,
			coalesce(t.state = 'WAITING', false) AS waits,
			concat_ws(': ', nullif(i.destination, ''), nullif(i.answer, ''), coalesce(nullif(t.reason, ''), nullif(i.reason, ''))) AS text
		FROM ebb.operation_items i LEFT JOIN ebb.steps t ON t.saga_id = i.saga_id AND t.destination = i.destination AND t.direction = i.direction
		WHERE i.operation = $1 AND i.batch = $2 AND i.batch > 0
	) AS b
) AS b`

	// The revision is that of the row from which the release was decided.
	releasedSQL = `UPDATE ebb.operations SET revision = revision + 1, batch = $3, unreleased = $4,
	release_at = clock_timestamp() + CASE WHEN rate > 0 THEN make_interval(secs => $5::float8 / rate) ELSE interval '0' END
WHERE id = $1 AND revision = $2`
)

// released stores that the operation has released items, unless another process or a command has changed it meanwhile.
func (o operation) released(ctx context.Context, tx pgx.Tx, items int) error {
	done, err := tx.Exec(ctx, releasedSQL, o.id, o.revision, o.batch, o.unreleased-items, items)
	if err == nil && done.RowsAffected() == 0 {
		return errOvertaken
	}
	return err
}

// atMost returns how many items may be released at once.
func (o operation) atMost() int {
	if o.rate > 0 {
		return min(o.unreleased, chunkSize, o.rate)
	}
	return min(o.unreleased, chunkSize)
}

// stop stops an operation that does not help.
func (r *Runner) stop(ctx context.Context, o operation, why string) error {
	err := pgx.BeginFunc(ctx, r.cfg.Pool, func(tx pgx.Tx) error {
		var same bool
		if err := tx.QueryRow(ctx, "SELECT revision = $2 FROM ebb.operations WHERE id = $1 FOR UPDATE", o.id, o.revision).Scan(&same); err != nil {
			return err
		}
		if !same {
			return errOvertaken
		}
		return enter(ctx, tx, o.id, Stopped, why)
	})
	if err == nil {
		r.cfg.Logger.WarnContext(ctx, "bulk operation stopped", "operation", o.id, "reason", why)
	}
	return err
}
