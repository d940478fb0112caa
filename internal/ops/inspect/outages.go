package inspect

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// lane is one direction of a destination's queue.
type lane struct {
	queue     *explain.Queue
	direction string
	// succeeded and otherSucceeded are the times of the latest success in this direction and the other one, or zero.
	succeeded, otherSucceeded time.Time
}

// latestSuccessSQL selects the time of the latest success at a destination n. To use an index, add a constant direction.
const latestSuccessSQL = "SELECT max(recorded_at) FROM ebb.calls WHERE destination = n.name AND outcome = 'SUCCEEDED' AND settled"

const latestSuccessesSQL = `SELECT (` + latestSuccessSQL + ` AND direction = 'do'), (` + latestSuccessSQL + ` AND direction = 'undo')
FROM (SELECT $1::text AS name) n`

func readLanes(ctx context.Context, db Database, q *explain.Queue) ([]lane, error) {
	rows, _ := db.Query(ctx, latestSuccessesSQL, q.Name) // CollectExactlyOneRow returns the error
	latest, err := pgx.CollectExactlyOneRow(rows, pgx.RowToStructByPos[struct{ Do, Undo pgtype.Timestamptz }])
	if err != nil {
		return nil, err
	}
	return []lane{
		{queue: q, direction: saga.Do.String(), succeeded: latest.Do.Time, otherSucceeded: latest.Undo.Time},
		{queue: q, direction: saga.Undo.String(), succeeded: latest.Undo.Time, otherSucceeded: latest.Do.Time},
	}, nil
}

// readWorstOutage returns the most urgent outage among the directions of q, or nil.
func readWorstOutage(ctx context.Context, db Database, words explain.Vocabulary, q *explain.Queue, counts []stepCount,
) (*explain.Outage, error) {
	if !slices.ContainsFunc(counts, func(c stepCount) bool { return c.Outage }) {
		return nil, nil
	}
	lanes, err := readLanes(ctx, db, q)
	if err != nil {
		return nil, err
	}
	var outages []*explain.Outage
	for _, l := range lanes {
		o, err := l.readOutage(ctx, db, words, counts)
		if err != nil {
			return nil, err
		}
		if o != nil {
			outages = append(outages, o)
		}
	}
	if len(outages) == 0 {
		return nil, nil
	}
	worst := slices.MinFunc(outages, func(x, y *explain.Outage) int { return cmp.Or(urgencyRank(x)-urgencyRank(y), x.Since.Compare(y.Since)) })
	if len(outages) > 1 {
		worst.OtherDirectionWorks = false
	}
	return worst, nil
}

// urgencyRank is lowest for an outage that cannot end without an operator.
func urgencyRank(o *explain.Outage) int {
	switch {
	case o.NeedsOperator():
		return 0
	case !o.Throttled:
		return 1
	}
	return 2
}

// readOutage returns nil if no call of the lane has failed since its latest success, and no step is unreadable.
func (l lane) readOutage(ctx context.Context, db Database, words explain.Vocabulary, counts []stepCount) (*explain.Outage, error) {
	counts = slices.DeleteFunc(slices.Clone(counts), func(c stepCount) bool { return c.Direction != l.direction })
	failing := slices.ContainsFunc(counts, func(c stepCount) bool { return c.Outage && c.Updated.After(l.succeeded) })
	unreadable := slices.ContainsFunc(counts, func(c stepCount) bool { return c.Outage && c.Unreadable })
	if !failing && !unreadable {
		return nil, nil
	}
	o, err := l.readOldestFailure(ctx, db, words)
	if errors.Is(err, pgx.ErrNoRows) { // the steps have finished since they were counted
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if !unreadable && l.succeeded.After(o.Since) {
		o.Since = l.succeeded
	}
	if o.IsHandlerRetry() || o.RetryRequested && o.Failure.Status >= http.StatusInternalServerError {
		isUp, err := l.worksForNewerCalls(ctx, db)
		if err != nil {
			return nil, err
		}
		if isUp { // stepGroups reports each with its order
			return nil, nil
		}
	}
	o.OtherDirectionWorks = l.otherSucceeded.After(o.Since)
	for _, c := range counts {
		o.Steps += c.Steps
	}

	// A 429, or a 404 for an undo, may be about a single order. Only the number of failing steps tells.
	allLimited := !slices.ContainsFunc(counts, func(c stepCount) bool { return c.Outage && !c.Limited })
	allNotFound := !slices.ContainsFunc(counts, func(c stepCount) bool { return c.Outage && !c.NotFound })
	if !allLimited && !allNotFound {
		return o, nil
	}
	areFew, err := l.hasFewFailures(ctx, db)
	if err != nil {
		return nil, err
	}
	if areFew && allNotFound { // stepGroups reports each with its order
		return nil, nil
	}
	o.Throttled = areFew
	return o, nil
}

// failingSteps is the table and the condition for the steps t that an outage delays, at destination $1 in direction $2.
const failingSteps = waitingSteps + " WHERE destination = $1 AND direction = $2 AND " + inOutage

// oldestFailureSQL selects the step that has been failing for the longest time, and the outcome of its latest call.
// It prefers an unreadable step, which the API's recovery would not help. A 429 comes last, so that it cannot
// hide that the other calls fail.
const oldestFailureSQL = `SELECT began, reason_code, reason, failure_code, failure_status, failure_name, spec_version,
	coalesce((SELECT outcome FROM ` + callsOfStep + ` ORDER BY epoch DESC, recorded_at DESC LIMIT 1), '')
FROM (SELECT coalesce(first_attempt_at, created_at) AS began, * FROM ` + failingSteps + `
	ORDER BY ` + isUnreadable + ` DESC, failure_status = 429, began LIMIT 1) t`

func (l lane) readOldestFailure(ctx context.Context, db Database, words explain.Vocabulary) (*explain.Outage, error) {
	rows, _ := db.Query(ctx, oldestFailureSQL, l.queue.Name, l.direction) // CollectOneRow returns the error
	return pgx.CollectOneRow(rows, func(row pgx.CollectableRow) (*explain.Outage, error) {
		o := &explain.Outage{Direction: l.direction}
		var version int
		var outcome string
		err := row.Scan(&o.Since, &o.Code, &o.Reason, &o.Failure.Code, &o.Failure.Status, &o.Failure.Name, &version, &outcome)
		o.Misconfigured = outcome == saga.OutcomeMisconfigured.String()
		o.RetryRequested = outcome == saga.OutcomeRetry.String()
		o.Failure = words.Mask(o.Failure, l.queue.Name, version)
		return o, err
	})
}

// fewFailuresSQL reports whether fewer than $4 failing steps were queued after $3.
const fewFailuresSQL = "SELECT NOT EXISTS (SELECT FROM " + failingSteps + " AND " + sagastore.QueuedAtSQL + " > $3 OFFSET $4::int - 1)"

// hasFewFailures reports whether fewer than systemicThreshold steps are failing. If a call has succeeded recently, the
// steps from before it do not count.
func (l lane) hasFewFailures(ctx context.Context, db Database) (bool, error) {
	var after time.Time
	if l.queue.Now.Sub(l.succeeded) <= lateThreshold {
		after = l.succeeded
	}
	rows, _ := db.Query(ctx, fewFailuresSQL, l.queue.Name, l.direction, after, systemicThreshold) // CollectOneRow returns the error
	return pgx.CollectOneRow(rows, pgx.RowTo[bool])
}

// noNewFailureSQL reports whether every failing step had its first attempt before $3.
const noNewFailureSQL = "SELECT NOT EXISTS (SELECT FROM " + failingSteps + " AND coalesce(first_attempt_at, created_at) >= $3)"

// worksForNewerCalls reports whether a call has succeeded recently, and after each failing step had its first attempt.
// A step that is asked to retry has no attempts to use up, so it is marked as in an outage even if it fails by itself.
func (l lane) worksForNewerCalls(ctx context.Context, db Database) (bool, error) {
	if l.queue.Now.Sub(l.succeeded) > lateThreshold {
		return false, nil
	}
	rows, _ := db.Query(ctx, noNewFailureSQL, l.queue.Name, l.direction, l.succeeded) // CollectOneRow returns the error
	return pgx.CollectOneRow(rows, pgx.RowTo[bool])
}
