package bulk

import (
	"context"
	"errors"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/process/failpoint"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// transition is the transition that an operation applies to its steps.
type transition func(
	ctx context.Context, steps []sagastore.SelectedStep, releaseLimit int, by sagastore.Action, then sagastore.BeforeCommitFunc,
) error

func transitions(store *sagastore.Store) map[Action]transition {
	retry := func(ctx context.Context, steps []sagastore.SelectedStep, limit int, by sagastore.Action, then sagastore.BeforeCommitFunc) error {
		return store.Operator.RetryAll(ctx, steps, endpoint.NewReviser(endpoint.StoreOf(store)), limit, by, then)
	}
	return map[Action]transition{Retry: retry, Replay: store.Operator.JoinAll, Resend: store.Operator.ResendAll, Redo: store.Operator.RedoAll}
}

func reclassifiedReason(outcome saga.Outcome) string {
	switch outcome {
	case saga.OutcomeRejected:
		return "the stored response is a rejection, which can start compensation"
	case saga.OutcomeUnmatched:
		return "the stored response lacks masked or truncated data, so the step is looked up or stays blocked"
	}
	return "the stored response is classified as " + wording.ForCode(outcome.String())
}

// collectSteps reads steps and their numbers.
func collectSteps(rows pgx.Rows) (steps []sagastore.SelectedStep, numbers []int32, err error) {
	var t sagastore.SelectedStep
	var number int32
	var dir string
	_, err = pgx.ForEachRow(rows, []any{&number, (*[16]byte)(&t.Saga), &t.Dest, &dir, &t.Epoch}, func() error {
		t.Dir, err = saga.ParseDirection(dir)
		steps = append(steps, t)
		numbers = append(numbers, number)
		return err
	})
	return steps, numbers, err
}

// scheduledReason is the reason of an item that has succeeded without a call. Pacing compares stored reasons with it.
const scheduledReason = "it is scheduled, and waits for a delay"

const (
	// stepOutcomesSQL records the first response and the step outcome of each released item. An empty
	// lookup and a call interrupted by a worker's death (which has no duration) do not count as
	// responses, because another call follows. A step being redone stays SUCCEEDED until its undo u
	// succeeds. A resend has done its part once its step awaits confirmation, with one of the codes $3. So has any
	// replay once it asks for an approval, with one of the codes $5.
	// With $4, a rejection is a success: a resolution only lets a call proceed, and a declined card is an ordinary result.
	// An item has also succeeded once its step is scheduled, because a delay can last for years.
	stepOutcomesSQL = `UPDATE ebb.operation_items i SET response = x.response, state = x.state, reason = x.reason, blocked = x.blocked
FROM (
	SELECT i.number, coalesce(nullif(i.response, ''), c.response, '') AS response,
		CASE WHEN t.reason_code = ANY ($5::text[]) OR u.reason_code = ANY ($5::text[]) THEN 'SUCCEEDED'
			WHEN u.state = 'PARKED' THEN 'FAILED' WHEN u.state = 'SKIPPED' THEN 'SKIPPED' WHEN u.state IS NOT NULL THEN 'RELEASED'
			WHEN t.state = 'SUCCEEDED' OR t.state = 'PARKED' AND t.reason_code = ANY ($3::text[]) AND t.doubt IN ('success', 'resend')
				THEN 'SUCCEEDED'
			WHEN $4 AND t.state = 'REJECTED' OR d.scheduled THEN 'SUCCEEDED'
			WHEN t.state IN ('PARKED', 'REJECTED') THEN 'FAILED'
			WHEN t.state IN ('SKIPPED', 'ABANDONED') OR t.state IS NULL THEN 'SKIPPED' ELSE 'RELEASED' END AS state,
		CASE WHEN u.state IN ('PARKED', 'SKIPPED') THEN u.reason WHEN t.state IN ('PARKED', 'REJECTED') THEN t.reason
			WHEN t.state IN ('SKIPPED', 'ABANDONED') THEN t.resolution
			WHEN d.scheduled THEN '` + scheduledReason + `'
			WHEN t.state IS NULL THEN 'its history has been deleted' ELSE '' END AS reason,
		coalesce(d.scheduled OR t.state = 'WAITING' OR t.state = 'RESOLVING' AND t.response_kind = 'awaited', false) AS blocked
	FROM ebb.operation_items i
	LEFT JOIN ebb.steps t ON t.saga_id = i.saga_id AND t.destination = i.destination AND t.direction = i.direction
	LEFT JOIN ebb.steps u ON $2 AND u.saga_id = i.saga_id AND u.destination = i.destination AND u.direction = 'undo' AND t.epoch = i.epoch
	LEFT JOIN LATERAL (
		SELECT outcome || CASE WHEN status > 0 THEN ' ' || status ELSE '' END AS response FROM ebb.calls
		WHERE saga_id = i.saga_id AND destination = i.destination AND direction = i.direction
			AND epoch > i.epoch AND outcome <> 'NOT_FOUND' AND duration_us > 0
		ORDER BY epoch LIMIT 1
	) AS c ON true
	LEFT JOIN LATERAL ( -- the step or its whole saga is asleep, and the time is still ahead
		SELECT true AS scheduled FROM ebb.sagas o, LATERAL (SELECT * FROM ebb.steps WHERE saga_id = o.id OFFSET 0) AS w
		WHERE t.delayed AND CASE t.state
				WHEN 'READY' THEN t.asleep AND t.not_before > statement_timestamp()
				WHEN 'WAITING' THEN (SELECT asleep FROM ebb.sagas WHERE id = t.saga_id) END
			AND (o.aggregate_type, o.aggregate_id) = (i.aggregate_type, i.aggregate_id)
			AND w.asleep AND w.not_before > statement_timestamp()
		LIMIT 1
	) AS d ON true
	WHERE i.operation = $1 AND i.state = 'RELEASED'
) AS x
WHERE i.operation = $1 AND i.number = x.number AND i.state = 'RELEASED'
	AND (i.response, i.state, i.blocked) IS DISTINCT FROM (x.response, x.state, x.blocked)`

	releaseSQL = `UPDATE ebb.operation_items i SET state = x.state, reason = x.reason, answer = NULL,
	batch = CASE x.state WHEN 'SKIPPED' THEN 0 ELSE $2 END
FROM unnest($3::int[], $4::text[], $5::text[]) AS x (number, state, reason) WHERE i.operation = $1 AND i.number = x.number`

	changedSQL = `SELECT number FROM unnest($2::int[], $3::text[]) AS x (number, fingerprint) JOIN ebb.operation_items i USING (number)
WHERE i.operation = $1 AND i.fingerprint <> x.fingerprint`

	skipChangedSQL = `UPDATE ebb.operation_items SET state = 'SKIPPED', changed = true, reason = $3, answer = NULL
WHERE operation = $1 AND number = ANY ($2) AND state = 'PENDING'`
)

func (r *Runner) recordStepOutcomes(ctx context.Context, o operation) error {
	var unsafe, questions []saga.ReasonCode
	if o.action == Resend || o.action == Retry { // a retry continues a resend that has asked a question
		unsafe = saga.UnsafeResendCodes
	}
	if o.action.replays() {
		questions = saga.ApprovalCodes()
	}
	_, err := r.cfg.Pool.Exec(ctx, stepOutcomesSQL, o.id, o.action == Redo, unsafe, o.action == Resolve, questions)
	return err
}

func (r *Runner) transitionSteps(ctx context.Context, o operation, transition transition) error {
	const sql = `SELECT number, saga_id, destination, direction, epoch FROM ebb.operation_items
WHERE operation = $1 AND state = 'PENDING' AND lane = $3 ORDER BY number LIMIT $2`
	rows, _ := r.cfg.Pool.Query(ctx, sql, o.id, chunkSize, o.lane) // collectSteps returns the error
	steps, numbers, err := collectSteps(rows)
	if err != nil {
		return err
	}
	if len(steps) == 0 { // another runner was faster
		return nil
	}
	if err := failpoint.Hit("bulk.release.before"); err != nil {
		return err
	}
	var changed []int32
	err = transition(ctx, steps, o.releaseLimit(), o.by, func(ctx context.Context, tx pgx.Tx, results []sagastore.Released) error {
		var err error
		changed, err = o.changedItems(ctx, tx, numbers, results)
		if err != nil {
			return err
		}
		if len(changed) > 0 {
			return errItemChanged
		}
		return o.recordResults(ctx, tx, numbers, results)
	})
	if errors.Is(err, errItemChanged) { // the next pass releases the others
		_, err = r.cfg.Pool.Exec(ctx, skipChangedSQL, o.id, changed, ErrChanged.Error())
		return err
	}
	if err != nil {
		return err
	}
	return failpoint.Hit("bulk.release.after")
}

// errItemChanged rolls back a release that includes a changed item.
var errItemChanged = errors.New("an item has changed")

// changedItems returns the numbers of the items whose impact differs from the previewed one.
func (o operation) changedItems(ctx context.Context, tx pgx.Tx, numbers []int32, results []sagastore.Released) ([]int32, error) {
	var applied []int32
	var fingerprints []string
	for i, result := range results {
		if result.Err == nil {
			applied = append(applied, numbers[i])
			fingerprints = append(fingerprints, result.Impact.Fingerprint)
		}
	}
	rows, _ := tx.Query(ctx, changedSQL, o.id, applied, fingerprints) // CollectRows returns the error
	return pgx.CollectRows(rows, pgx.RowTo[int32])
}

// recordResults stores the items' states after their transition.
func (o operation) recordResults(ctx context.Context, tx pgx.Tx, numbers []int32, results []sagastore.Released) error {
	released := 0
	states := make([]string, len(results))
	reasons := make([]string, len(results))
	for i, result := range results {
		states[i], reasons[i] = o.action.stateAfter(result)
		if result.Err == nil {
			released++
		}
	}
	if err := o.recordRelease(ctx, tx, released); err != nil {
		return err
	}
	_, err := tx.Exec(ctx, releaseSQL, o.id, o.batch, numbers[:len(results)], states, reasons)
	return err
}

// stateAfter returns an item's state and reason after its transition. It is RELEASED only if there
// is something to observe.
func (a Action) stateAfter(result sagastore.Released) (state, reason string) {
	final := []saga.Outcome{saga.OutcomeSucceeded, saga.OutcomeRejected, saga.OutcomePending}
	resent := slices.ContainsFunc(result.Impact.Work, func(w saga.Work) bool {
		return w.Saga == result.Saga && w.Dest == result.Dest && w.Dir == result.Dir && w.Manual == ""
	})
	switch {
	case result.Err != nil:
		return "SKIPPED", result.Err.Error()
	case a == Resolve && !resent:
		return "SUCCEEDED", ""
	case slices.Contains(final, result.Reclassified) && result.State != saga.Parked: // one that is parked again is observed as failed
		return "SUCCEEDED", reclassifiedReason(result.Reclassified)
	}
	return "RELEASED", ""
}
