package sagastore

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/saga"
)

// A rejectionRun is the sequence of aggregates that one version of a destination has failed since it
// last succeeded, or since the destination's last hold. It alone decides when a hold starts, and does
// not depend on the order rate.
//
// Results do not arrive in the order of their requests. If a provider reports its declines an hour
// after its successes, they arrive in a row although nothing is wrong. A rejection therefore belongs
// to the run only if its request was also sent after the successful ones.
//
// Conversely, a provider may decline at once and take days to succeed. So a request that it accepts as
// pending ends a run of immediate rejections. It does not end a run of requests that failed after they
// were pending, because those were accepted too.
//
// The run is read from the sagas and calls. A stored counter would need an update at every success.
type rejectionRun struct {
	// aggregates and customers include the rejection that is being recorded. An aggregate without a
	// known customer counts as a customer of its own.
	aggregates, customers int
	// since is when the first saga of the run failed.
	since time.Time
	// proven reports whether the version, or a later one, has ever succeeded.
	proven bool
}

// exceeds reports whether the run is too long to be explained by ordinary declines.
func (r rejectionRun) exceeds(policy saga.HoldPolicy) bool {
	if !r.proven {
		return r.aggregates > policy.UnprovenCount()
	}
	// The second condition protects a service whose orders all have the same customer, such as "guest".
	return r.customers > policy.Count || r.aggregates > 3*policy.Count
}

// describe returns the reason for a hold that the run starts, as a sentence without a period.
func (r rejectionRun) describe(dest string, version int) string {
	if !r.proven {
		return fmt.Sprintf("Version %d of %s failed %d times in a row, before any success", version, dest, r.aggregates)
	}
	return fmt.Sprintf("Version %d of %s used to succeed, but failed %d times in a row", version, dest, r.aggregates)
}

// rejectionRunSQL reads a rejectionRun. Each table is read through an index, from the latest row back to
// the latest success, and for no more than @max_rows rows. The check for a nonempty cause is required
// to use the partial index, and OFFSET forces one lookup per row.
const rejectionRunSQL = `WITH succeeded AS MATERIALIZED (
	SELECT max(recorded_at) AS recorded, greatest(max(first_sent_at), @succeeded::timestamptz) AS sent FROM (
		SELECT c.recorded_at, t.first_sent_at FROM ebb.calls c, LATERAL (` + stepOfCallSQL + `) t
		WHERE c.destination = @destination AND c.direction = 'do' AND c.outcome = 'SUCCEEDED' AND c.settled
			AND c.recorded_at >= (SELECT applied_at FROM ebb.destinations WHERE name = @destination AND version = @version)
		ORDER BY c.recorded_at DESC LIMIT 16) AS latest
), start AS MATERIALIZED (
	SELECT greatest('-infinity', recorded, (SELECT changed_at FROM ebb.compensation_holds WHERE destination = @destination)) AS at
	FROM succeeded
), accepted AS MATERIALIZED (
	SELECT greatest(max(t.first_sent_at), @accepted::timestamptz) AS sent FROM (
		SELECT saga_id, destination, direction, outcome FROM ebb.calls
		WHERE destination = @destination AND NOT (outcome = 'SUCCEEDED' AND settled) AND outcome <> 'SKIPPED'
			AND recorded_at > (SELECT at FROM start)
		ORDER BY recorded_at DESC LIMIT @max_rows) c, LATERAL (` + stepOfCallSQL + `) t
	WHERE c.direction = 'do' AND c.outcome = 'PENDING'
), failed AS (
	(SELECT id, failing_since FROM ebb.sagas WHERE cause = @destination AND cause <> '' AND failing_since > (SELECT at FROM start)
		ORDER BY failing_since DESC LIMIT @max_rows)
	UNION ALL SELECT unnest(@unwritten::uuid[]), @now::timestamptz
)
SELECT count(DISTINCT e.aggregate), count(DISTINCT coalesce('customer ' || e.customer, e.aggregate)),
	coalesce(min(f.failing_since), @now), (SELECT recorded IS NOT NULL OR sent IS NOT NULL FROM succeeded)
FROM failed f,
	LATERAL (SELECT spec_version, coalesce(first_sent_at, 'infinity') AS sent FROM ebb.steps
		WHERE (saga_id, destination, direction) = (f.id, @destination, 'do') OFFSET 0) t,
	LATERAL (SELECT aggregate_type || '/' || aggregate_id AS aggregate, nullif(customer, '') AS customer FROM ebb.events
		WHERE id = f.id OFFSET 0) e
WHERE t.spec_version = @version AND t.sent > (SELECT coalesce(sent, '-infinity') FROM succeeded)
	AND (t.sent > (SELECT coalesce(sent, '-infinity') FROM accepted) OR EXISTS (
		SELECT FROM ebb.calls WHERE (saga_id, destination, direction) = (f.id, @destination, 'do') AND outcome = 'PENDING' OFFSET 0))`

// stepOfCallSQL selects the step of a call c, unless it has an earlier version than @version. What the
// previous version is still finishing says nothing about the new one.
const stepOfCallSQL = `SELECT first_sent_at FROM ebb.steps
	WHERE (saga_id, destination, direction) = (c.saga_id, c.destination, 'do') AND spec_version >= @version OFFSET 0`

// readRejectionRun returns the run that ends with the failure of step t.
func (u *unitOfWork) readRejectionRun(ctx context.Context, t *saga.Step, policy saga.HoldPolicy) (rejectionRun, error) {
	unwritten := u.collectUnwritten(t)
	args := pgx.NamedArgs{
		"destination": t.Dest, "version": t.SpecVersion, "now": u.env.Now.Time(),
		"unwritten": uuidsOf(unwritten.failed), "succeeded": timeOrNil(unwritten.succeeded), "accepted": timeOrNil(unwritten.accepted),
		"max_rows": 3*policy.Count + 250, // leaves room for the rows that do not belong to the run
	}
	var r rejectionRun
	err := u.tx.QueryRow(ctx, rejectionRunSQL, args).Scan(&r.aggregates, &r.customers, &r.since, &r.proven)
	return r, err
}

// unwrittenResults holds the results at one destination that a transaction has yet to write.
// [rejectionRunSQL] cannot find them in the tables, so it takes them as arguments.
type unwrittenResults struct {
	// failed lists the sagas that the destination has failed.
	failed []saga.ID
	// succeeded is the latest time at which a successful request was first sent, or zero.
	succeeded saga.Instant
	// accepted is the same for a request that is pending.
	accepted saga.Instant
}

// collectUnwritten returns the transaction's results at the destination of a failing step, including
// that failure. It leaves out the results of the destination's earlier versions.
func (u *unitOfWork) collectUnwritten(failing *saga.Step) unwrittenResults {
	var results unwrittenResults
	for _, l := range u.aggs {
		for _, s := range l.agg.Sagas {
			step := s.Step(failing.Dest, saga.Do)
			if step == nil || step.SpecVersion < failing.SpecVersion {
				continue
			}
			stored, _ := l.snapshot(s.ID)
			justFailed := stored.head.Cause == "" && s.Cause == step.Dest
			_, justSucceeded := u.settled[responseKey{s.ID, step.Dest, step.Since}]
			switch {
			case step == failing || justFailed:
				results.failed = append(results.failed, s.ID)
			case justSucceeded:
				results.succeeded = max(results.succeeded, step.FirstSent)
			case step.Pending():
				results.accepted = max(results.accepted, step.FirstSent)
			}
		}
	}
	return results
}
