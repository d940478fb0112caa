package bulk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/ops/resolve"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// State is the state of an operation.
type State string

// Operation states.
const (
	Running  State = "RUNNING"
	Paused   State = "PAUSED"   // releases no items until resumed
	Stopped  State = "STOPPED"  // releases no more items
	Finished State = "FINISHED" // all items have finished
)

// Operation is a bulk operation with its item counts by state.
type Operation struct {
	ID        int64  `json:"id"`
	Action    string `json:"action"`
	Selection string `json:"selection"`
	State     State  `json:"state"`
	// Note explains why the operation was paused or stopped.
	Note string `json:"note,omitempty"`
	Who  string `json:"who"`
	// Reason is the operator's reason for starting the operation.
	Reason    string     `json:"reason"`
	CreatedAt time.Time  `json:"createdAt"`
	EndedAt   *time.Time `json:"endedAt,omitempty"`
	Items     int        `json:"items"`
	Pending   int        `json:"pending"`
	Released  int        `json:"released"`
	Succeeded int        `json:"succeeded"`
	Failed    int        `json:"failed"`
	Skipped   int        `json:"skipped"`
	// StoppedByFailures reports whether the runner stopped the operation, rather than an operator.
	StoppedByFailures bool `json:"-"`
	// Resolution is what a Resolve operation does to each step. It is zero for an answer sheet.
	Resolution resolve.Request `json:"-"`
}

// Verb returns the word for what the operation does, such as "retry" or "skip".
func (o Operation) Verb() string {
	if Action(o.Action) != Resolve {
		return o.Action
	}
	return cmp.Or(o.Resolution.Verb(), "record")
}

// LeftToOperator returns the number of failed items that are cancels. Such a cancel is recorded, and
// continues when an operator acts on its aggregate.
func (o Operation) LeftToOperator() int {
	if Action(o.Action) != Cancel {
		return 0
	}
	return o.Failed
}

// Title returns the state of the operation in words, such as "Finished with failures".
func (o Operation) Title() string {
	switch {
	case o.State == Running:
		return "Running"
	case o.State == Paused:
		return "Paused"
	case o.StoppedByFailures:
		return "Stopped by failures"
	case o.State == Stopped:
		return "Stopped"
	case o.LeftToOperator() > 0:
		return "Finished, with steps left to you"
	case o.Failed > 0:
		return "Finished with failures"
	}
	return "Finished"
}

var itemTitles = map[string]string{
	"PENDING":   "Not started",
	"RELEASED":  "In progress",
	"SUCCEEDED": "Succeeded",
	"FAILED":    "Failed",
	"SKIPPED":   "Skipped",
}

// ItemTitle returns the State of one of the operation's items in words, such as "Not started".
func (o Operation) ItemTitle(state string) string {
	if state == "FAILED" && Action(o.Action) == Cancel {
		return "Left to you"
	}
	return itemTitles[state]
}

// Item is one step of an operation.
type Item struct {
	Number      int    `json:"-"` // position in the release order, from 1
	Saga        string `json:"sagaId"`
	Aggregate   string `json:"source"`      // type
	AggregateID string `json:"aggregateId"` // ID
	Destination string `json:"destination"`
	Direction   string `json:"direction"`
	State       string `json:"state"`
	Response    string `json:"response,omitempty"`
	Reason      string `json:"reason,omitempty"`
}

// Errors returned by operation commands.
var (
	ErrNoOperation = errors.New("no such operation")
	// ErrEmptyPlan is returned for an attempt to execute a plan without items.
	ErrEmptyPlan = errors.New("nothing to do")
	// ErrInvalid is returned for a request that is invalid in any state.
	ErrInvalid = errors.New("invalid request")
	// ErrStale is returned for a plan that was previewed with an older version of a destination.
	ErrStale = errors.New("the destination has changed since the preview; preview the action again")
	// ErrChanged is returned for an action that would no longer do what its preview showed. An
	// operation skips such an item.
	ErrChanged = errors.New("it has changed since the preview; preview the action again")
	// ErrNoPlan is returned for an unknown or expired plan ID.
	ErrNoPlan = errors.New("plan not found or expired; preview the action again")
	// ErrBlocked is returned by Plan.Blocked.
	ErrBlocked = errors.New("action not allowed")
	// ErrState is returned when the operation's state does not allow the command.
	ErrState = errors.New("not allowed in this state")
)

const operationsSQL = `SELECT o.id, o.action, o.selection, o.state, o.note, o.who, o.reason, o.created_at, o.finished_at AS ended_at,
	i.items, i.pending, i.released, i.succeeded, i.failed, i.skipped, o.gave_up AS stopped_by_failures,
	CASE o.action WHEN 'resolve' THEN o.target ELSE '{}' END::json AS resolution
FROM ebb.operations o CROSS JOIN LATERAL (
	SELECT count(*) AS items, count(*) FILTER (WHERE state = 'PENDING') AS pending, count(*) FILTER (WHERE state = 'RELEASED') AS released,
		count(*) FILTER (WHERE state = 'SUCCEEDED') AS succeeded, count(*) FILTER (WHERE state = 'FAILED') AS failed,
		count(*) FILTER (WHERE state = 'SKIPPED') AS skipped
	FROM ebb.operation_items WHERE operation = o.id
) AS i `

// List returns up to limit operations, latest first. after is the last ID of the previous page, or zero.
func List(ctx context.Context, pool *pgxpool.Pool, after int64, limit int) ([]Operation, error) {
	return queryOperations(ctx, pool, operationsSQL+"WHERE $1::bigint = 0 OR o.id < $1 ORDER BY o.id DESC LIMIT $2", after, limit)
}

// Get returns an operation, or ErrNoOperation.
func Get(ctx context.Context, pool *pgxpool.Pool, id int64) (Operation, error) {
	list, err := queryOperations(ctx, pool, operationsSQL+"WHERE o.id = $1", id)
	switch {
	case err != nil:
		return Operation{}, err
	case len(list) == 0:
		return Operation{}, fmt.Errorf("%w: %d", ErrNoOperation, id)
	}
	return list[0], nil
}

func queryOperations(ctx context.Context, pool *pgxpool.Pool, sql string, args ...any) ([]Operation, error) {
	rows, _ := pool.Query(ctx, sql, args...) // CollectRows returns the error
	list, err := pgx.CollectRows(rows, pgx.RowToStructByName[Operation])
	if err != nil {
		return nil, fmt.Errorf("read operations: %w", err)
	}
	return list, nil
}

// Progress is an operation with its wait reason and a sample of its items.
type Progress struct {
	Operation
	// WaitingFor describes what is blocking the next release, or else the end of the operation.
	WaitingFor string `json:"waits,omitempty"`
	// Changed counts the skipped items that had changed since the preview.
	Changed int `json:"changed,omitempty"`
	// Examples are items that failed or were skipped, at most 20 of each.
	Examples []Item `json:"examples,omitempty"`
}

// maxExamples limits the examples of each state.
const maxExamples = 20

// GetProgress returns an operation with its progress, or ErrNoOperation.
func GetProgress(ctx context.Context, pool *pgxpool.Pool, store *sagastore.Store, id int64) (p Progress, err error) {
	p.Operation, err = Get(ctx, pool, id)
	if err != nil {
		return p, err
	}
	for _, state := range []string{"FAILED", "SKIPPED"} {
		found, err := Items(ctx, pool, id, state, 0, maxExamples)
		if err != nil {
			return p, err
		}
		p.Examples = append(p.Examples, found...)
	}
	err = pool.QueryRow(ctx, "SELECT count(*) FROM ebb.operation_items WHERE operation = $1 AND state = 'SKIPPED' AND changed",
		id).Scan(&p.Changed)
	if err != nil {
		return p, fmt.Errorf("count changed items of operation %d: %w", id, err)
	}
	if p.State == Running && p.Pending > 0 {
		down, err := awaitsStream(ctx, pool, Action(p.Action))
		if err != nil {
			return p, err
		}
		if down {
			p.WaitingFor = "for the change stream: start the relay"
			return p, nil
		}
	}
	p.WaitingFor, err = waitReason(ctx, pool, store, id)
	return p, err
}

// waitReason explains what a released item waits for, preferring one that holds up the next release.
// It returns "" if there is no such item.
func waitReason(ctx context.Context, pool *pgxpool.Pool, store *sagastore.Store, operation int64) (string, error) {
	list, err := items(ctx, pool, itemsSQL+"ORDER BY i.response NOT IN ('', 'ACCEPTED'), i.blocked, i.number DESC LIMIT 1",
		operation, "RELEASED")
	if err != nil {
		return "", err
	}
	if len(list) == 0 {
		return "", nil
	}
	item := list[0]
	id, err := saga.ParseID(item.Saga)
	if err != nil {
		return "", err
	}
	v, err := store.Views.SagaOf(ctx, id)
	if errors.Is(err, sagastore.ErrNoSaga) { // retention has deleted it
		return "for " + item.Aggregate + " " + item.AggregateID, nil
	}
	if err != nil {
		return "", err
	}
	sagas := []sagastore.SagaView{v}
	if err := inspect.Explain(ctx, pool, store, sagas); err != nil {
		return "", err
	}
	waits := sagas[0].Waits
	for _, t := range sagas[0].Steps {
		if t.Waits != "" && t.Dest == item.Destination && t.Dir.String() == item.Direction {
			waits = t.Waits
		}
	}
	return strings.TrimSuffix("for "+item.Aggregate+" "+item.AggregateID+": "+waits, ": "), nil
}

const itemsSQL = `SELECT i.number, i.saga_id::text, i.aggregate_type, i.aggregate_id,
	i.destination, i.direction, i.state, i.response, i.reason
FROM ebb.operation_items i WHERE i.operation = $1 AND i.state = $2 `

// Items returns an operation's items in the given state, in release order. after is the number of the last
// item on the previous page, or zero.
func Items(ctx context.Context, pool *pgxpool.Pool, id int64, state string, after int64, limit int) ([]Item, error) {
	return items(ctx, pool, itemsSQL+"AND i.number > $3::bigint ORDER BY i.number LIMIT $4", id, state, after, limit)
}

func items(ctx context.Context, pool *pgxpool.Pool, sql string, id int64, args ...any) ([]Item, error) {
	rows, _ := pool.Query(ctx, sql, append([]any{id}, args...)...) // CollectRows returns the error
	list, err := pgx.CollectRows(rows, pgx.RowToStructByPos[Item])
	if err != nil {
		return nil, fmt.Errorf("read items of operation %d: %w", id, err)
	}
	return list, nil
}

// A Change is Pause, Resume, Stop or AcceptLoss.
type Change func(ctx context.Context, pool *pgxpool.Pool, id int64, by sagastore.Action) error

// Pause prevents an operation from releasing more items until Resume is called. Pause, Resume and
// Stop may return ErrNoOperation, ErrState or sagastore.ErrNoReason. They do nothing if they
// repeat the latest action on the operation, with the same operator and reason.
func Pause(ctx context.Context, pool *pgxpool.Pool, id int64, by sagastore.Action) error {
	return changeState(ctx, pool, id, Paused, by, Running)
}

// Resume continues a paused operation.
func Resume(ctx context.Context, pool *pgxpool.Pool, id int64, by sagastore.Action) error {
	return changeState(ctx, pool, id, Running, by, Paused)
}

// Stop aborts an operation. Released items continue, and the rest are skipped. The status reports the
// aggregates that a stopped cancel has left in effect.
func Stop(ctx context.Context, pool *pgxpool.Pool, id int64, by sagastore.Action) error {
	return changeState(ctx, pool, id, Stopped, by, Running, Paused)
}

// SkippedCancels returns the aggregates that a cancel has left in effect and that the status reports, each as SOURCE/ID.
// It returns ErrNoOperation, or ErrState unless the operation is a cancel that has ended.
func SkippedCancels(ctx context.Context, pool *pgxpool.Pool, id int64) ([]string, error) {
	o, err := Get(ctx, pool, id)
	if err != nil {
		return nil, err
	}
	if Action(o.Action) != Cancel || o.State == Running || o.State == Paused {
		return nil, fmt.Errorf("operation %d is not a cancel that has ended: %w", id, ErrState)
	}
	// An aggregate has a second item if a second create waits.
	const sql = "SELECT i.aggregate_type || '/' || i.aggregate_id " + sagastore.SkippedCancelsSQL +
		" AND o.id = $1 GROUP BY 1 ORDER BY min(i.number)"
	rows, _ := pool.Query(ctx, sql, id) // CollectRows returns the error
	skipped, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return nil, fmt.Errorf("read skipped cancels of operation %d: %w", id, err)
	}
	return skipped, nil
}

// AcceptLoss gives up on an operation's [SkippedCancels], so that the status omits them. It does nothing if
// that has been done. It may return that function's errors, ErrEmptyPlan or sagastore.ErrNoReason.
func AcceptLoss(ctx context.Context, pool *pgxpool.Pool, id int64, by sagastore.Action) error {
	skipped, err := SkippedCancels(ctx, pool, id)
	if err != nil {
		return err
	}
	return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		o := Operation{ID: id}
		if err := tx.QueryRow(ctx, "SELECT created_at FROM ebb.operations WHERE id = $1 FOR UPDATE", id).Scan(&o.CreatedAt); err != nil {
			return fmt.Errorf("operation %d: %w", id, err)
		}
		accepted, err := LossAcceptedAt(ctx, tx, o)
		switch {
		case err != nil:
			return err
		case !accepted.IsZero():
			return nil
		case len(skipped) == 0:
			return ErrEmptyPlan
		}
		return sagastore.AcceptLoss(ctx, tx, "operation", fmt.Sprint(id), by)
	})
}

// LossAcceptedAt returns when [AcceptLoss] was called for the operation, or the zero time.
func LossAcceptedAt(ctx context.Context, db pgsession.Database, o Operation) (time.Time, error) {
	at, err := sagastore.LossAcceptedAt(ctx, db, "operation", fmt.Sprint(o.ID))
	if err != nil {
		return time.Time{}, err
	}
	if !at.After(o.CreatedAt) { // after a restore, another operation may have had the ID
		return time.Time{}, nil
	}
	return at, nil
}

func changeState(ctx context.Context, pool *pgxpool.Pool, id int64, to State, by sagastore.Action, from ...State) error {
	if by.Who == "" || by.Reason == "" {
		return sagastore.ErrNoReason
	}
	return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		var current State
		err := tx.QueryRow(ctx, "SELECT state FROM ebb.operations WHERE id = $1 FOR UPDATE", id).Scan(&current)
		switch {
		case errors.Is(err, pgx.ErrNoRows):
			return fmt.Errorf("%w: %d", ErrNoOperation, id)
		case err != nil:
			return fmt.Errorf("operation %d: %w", id, err)
		}
		action := map[State]string{Paused: "pause", Running: "resume", Stopped: "stop"}[to] + " operation"
		target := fmt.Sprint("operation ", id)
		if slices.Contains(from, current) {
			if err := sagastore.RecordAction(ctx, tx, action, target, by); err != nil {
				return err
			}
			return setState(ctx, tx, id, to, by.Reason+" ("+by.Who+")")
		}
		isRepeat, err := sagastore.IsLatestAction(ctx, tx, action, target, by)
		if err != nil {
			return err
		}
		if isRepeat {
			return nil
		}
		return fmt.Errorf("operation %d is %s: %w", id, strings.ToLower(string(current)), ErrState)
	})
}

// setState transitions an operation to the given state. Entering Stopped skips all pending items.
func setState(ctx context.Context, tx pgx.Tx, id int64, to State, note string) error {
	_, err := tx.Exec(ctx, "UPDATE ebb.operations SET state = $2, note = $3, revision = revision + 1 WHERE id = $1", id, to, note)
	if err == nil && to == Stopped {
		_, err = tx.Exec(ctx,
			`UPDATE ebb.operation_items SET state = 'SKIPPED', reason = 'the operation was stopped', answer = NULL
WHERE operation = $1 AND state = 'PENDING'`, id)
	}
	if err != nil {
		return fmt.Errorf("operation %d: %w", id, err)
	}
	return nil
}
