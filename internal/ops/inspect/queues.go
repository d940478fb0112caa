package inspect

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// readQueues returns the queue of each destination, sorted by name. It takes two queries, and a few more for each
// destination that has a hold or an outage.
func readQueues(ctx context.Context, db Database, words explain.Vocabulary) ([]*explain.Queue, error) {
	rows, _ := db.Query(ctx, destinationsSQL) // CollectRows returns the error
	queues, err := pgx.CollectRows(rows, scanDestination)
	if err != nil {
		return nil, fmt.Errorf("read pauses and holds: %w", err)
	}
	counts, err := countWaitingSteps(ctx, db)
	if err != nil {
		return nil, err
	}
	for _, q := range queues {
		for _, count := range counts[q.Name] {
			count.addTo(q)
		}
		if err := addHeldSteps(ctx, db, words, q); err != nil {
			return nil, fmt.Errorf("read the held steps of %s: %w", q.Name, err)
		}
		q.Outage, err = readWorstOutage(ctx, db, words, q, counts[q.Name])
		if err != nil {
			return nil, fmt.Errorf("read the failing calls of %s: %w", q.Name, err)
		}
	}
	return queues, nil
}

// destinationsSQL selects each destination with its pause and its hold. Those are JSON objects or null.
const destinationsSQL = `SELECT n.name, n.aggregate, n.spec, n.removed, statement_timestamp(),
	(SELECT to_json(p) FROM (SELECT paused_at AS since, until, who, reason FROM ebb.paused_destinations WHERE name = n.name) p),
	(SELECT to_json(h) FROM (SELECT changed_at AS since, reason, version, failing_since AS "failingSince"
		FROM ebb.compensation_holds WHERE destination = n.name AND active) h)
FROM (SELECT DISTINCT ON (name) name, spec, aggregate, removed FROM ebb.destinations ORDER BY name, version DESC) n ORDER BY n.name`

func scanDestination(row pgx.CollectableRow) (*explain.Queue, error) {
	q := &explain.Queue{}
	err := row.Scan(&q.Name, &q.Source, &q.File, &q.Removed, &q.Now, &q.Pause, &q.Hold)
	return q, err
}

// waitingSteps is a table of the steps t that wait for their destination, and when each is due. It has one branch per
// partial index. It omits the delay queue, whose steps have had no attempt.
const waitingSteps = `(
	SELECT *, next_attempt_at AS due FROM ebb.steps WHERE ` + sagastore.RegularQueueSQL + ` AND ` + awaitsEbb + `
	UNION ALL SELECT *, lease_until FROM ebb.steps WHERE state = 'CALLING'
	UNION ALL SELECT *, created_at FROM ebb.steps WHERE state = 'EXPECTED'
) t`

// Conditions on a waiting step.
const (
	// inOutage omits an attempt that Ebb's own shutdown has interrupted.
	inOutage = "(outage AND failure_code <> '" + string(saga.ReasonInterrupted) + "')"
	// isUnreadable means that Ebb cannot read the step's data. The success of other steps does not end that. For
	// example, once the encryption key has been replaced, new orders succeed and only the older ones fail.
	isUnreadable = "(failure_code IN ('" + string(saga.ReasonNoEncryptionKey) + "', '" + string(saga.ReasonUnreadableEvent) + "'))"
)

// stepCountsSQL sums up the waiting steps in one pass, because a backlog may be long. A million delayed steps may be due,
// so it reads only their index. $1 is the heartbeat timeout.
const stepCountsSQL = `SELECT counts.*, EXISTS (SELECT FROM ebb.workers
	WHERE worker_group = counts.direction || ' ' || counts.destination AND seen_at > statement_timestamp() - $1::interval) AS attended
FROM (
	SELECT destination, direction, state, ` + inOutage + ` AS outage, ` + isUnreadable + ` AS unreadable,
		failure_status = 429 AS limited, ` + undoNotFoundSQL + ` AS notfound, ` + hasFailed + ` AS failed,
		count(*) AS steps, min(` + sagastore.QueuedAtSQL + `) AS queued, min(due) AS due,
		min(coalesce(first_attempt_at, created_at)) AS began, max(updated_at) AS updated
	FROM ` + waitingSteps + ` GROUP BY 1, 2, 3, 4, 5, 6, 7, 8
	UNION ALL
	SELECT destination, 'do', 'READY', false AS outage, false AS unreadable, false AS limited, false AS notfound, false AS failed,
		steps, due AS queued, due, due AS began, due AS updated
	FROM (
		SELECT destination, count(*) AS steps, min(next_attempt_at) AS due FROM ebb.steps
		WHERE ` + sagastore.AllDueAfterDelaySQL + ` GROUP BY destination
	) AS delayed
) AS counts ORDER BY direction`

// stepCount is a row of stepCountsSQL. It sums up the steps that agree in the fields before Steps.
type stepCount struct {
	Destination, Direction, State                 string
	Outage, Unreadable, Limited, NotFound, Failed bool

	Steps         int64
	Queued, Began time.Time  // the earliest
	Due           *time.Time // the earliest, or nil if no step is scheduled
	Updated       time.Time  // the latest
	Attended      bool       // a process serves the direction
}

// countWaitingSteps returns the counts by destination.
func countWaitingSteps(ctx context.Context, db Database) (map[string][]stepCount, error) {
	rows, _ := db.Query(ctx, stepCountsSQL, heartbeatTimeout) // CollectRows returns the error
	counts, err := pgx.CollectRows(rows, pgx.RowToStructByName[stepCount])
	if err != nil {
		return nil, fmt.Errorf("count waiting steps: %w", err)
	}
	byDestination := map[string][]stepCount{}
	for _, count := range counts {
		byDestination[count.Destination] = append(byDestination[count.Destination], count)
	}
	return byDestination, nil
}

func (c stepCount) addTo(q *explain.Queue) {
	q.Steps += c.Steps
	q.Since = earliest(q.Since, c.Queued)
	switch {
	case c.State == saga.Calling.String():
		q.Calling += c.Steps
	case c.State != saga.Expected.String() && c.Due != nil:
		q.Due = earliest(q.Due, *c.Due)
	}
	if c.Due != nil && q.Now.Sub(*c.Due) > lateThreshold {
		q.Late = true
		q.Backlogged = q.Backlogged || !c.Failed
	}
	if c.Failed && q.Now.Sub(c.Began) >= lateThreshold {
		q.FailingLong = true
	}
	if !c.Attended && q.Unattended == "" {
		q.Unattended = c.Direction
	}
}

// earliest returns the earlier of two times, or t if known is zero.
func earliest(known, t time.Time) time.Time {
	if known.IsZero() || t.Before(known) {
		return t
	}
	return known
}

// heldStepsSQL counts the held steps of destination $1 by failure, most common first. Where the name of a
// failure is a quoted message, it selects an example.
const heldStepsSQL = `SELECT count(*), failure_code, failure_status, max(failure_name), min(spec_version), max(spec_version)
FROM ebb.steps t WHERE t.destination = $1 AND ` + heldStep + ` GROUP BY 2, 3, ` + unquotedNameSQL + ` ORDER BY 1 DESC, 3, 4`

// addHeldSteps completes the hold of q, if it has one.
func addHeldSteps(ctx context.Context, db Database, words explain.Vocabulary, q *explain.Queue) error {
	if q.Hold == nil {
		return nil
	}
	var steps int64
	var failure saga.Failure
	var oldestVersion, latestVersion int
	rows, _ := db.Query(ctx, heldStepsSQL, q.Name) // ForEachRow returns the error
	_, err := pgx.ForEachRow(rows, []any{&steps, &failure.Code, &failure.Status, &failure.Name, &oldestVersion, &latestVersion}, func() error {
		if q.Hold.Steps == 0 {
			q.Hold.Failure = words.Mask(failure, q.Name, oldestVersion)
		}
		q.Hold.Steps += steps
		q.Hold.LatestVersion = max(q.Hold.LatestVersion, latestVersion)
		return nil
	})
	return err
}
