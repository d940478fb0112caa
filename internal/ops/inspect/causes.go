package inspect

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/ops/explain"
)

// isProblem reports whether the cause of a destination is more than a normal wait, which is brief or caused by load.
func (f Finding) isProblem() bool {
	return f.Impact.Late || f.Code != DestinationBehind && f.Code != SagaUnattended
}

// Database is a connection, a pool or a transaction.
type Database interface {
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
}

// hasFailed is the condition that the latest attempt of an unfinished step has failed.
const hasFailed = "(outage OR failure_code <> '' OR failure_status <> 0)"

// awaitsEbb excludes the steps that wait for the destination to finish a pending request, unless its poll fails.
const awaitsEbb = "(response_kind NOT IN ('polled', 'awaited') OR next_attempt_at <= statement_timestamp() OR " +
	"response_kind = 'polled' AND " + hasFailed + ")"

// callsOfStep is the table and the condition for the calls c of a step t.
const callsOfStep = "ebb.calls c WHERE c.saga_id = t.saga_id AND c.destination = t.destination AND c.direction = t.direction"

const (
	// systemicThreshold is the number of consecutive sagas that must be rate limited, or not be found by their undos,
	// before the destination is a more likely cause than the individual aggregates.
	systemicThreshold = 5
	// maxMeasured is the number of steps that may wait for a destination before their aggregates are no longer
	// counted and totaled. That takes three lookups each, on every refresh of the Status page.
	maxMeasured = 2000
	// lateThreshold is how long a step may stay due. A process with spare capacity claims it
	// immediately.
	lateThreshold = 5 * time.Minute
	// heartbeatTimeout is how long after its last heartbeat a process counts as running.
	heartbeatTimeout = 15 * time.Second
)

// Causes reports why aggregates are waiting for each destination. It omits steps that wait for other steps
// of the same aggregate, and those that wait for an operator unless a compensation hold has parked them.
func Causes(ctx context.Context, db Database, versions Versions) ([]Finding, error) {
	words, err := loadVocabulary(ctx, versions)
	if err != nil {
		return nil, err
	}
	queues, err := readQueues(ctx, db, words)
	if err != nil {
		return nil, err
	}
	var causes []Finding
	for _, q := range queues {
		if q.Pause != nil || q.Steps > 0 {
			causes = append(causes, delayFinding(q))
		}
		if q.Hold != nil {
			causes = append(causes, holdFinding(q))
		}
	}
	return causes, nil
}

// stallCodes holds the code of each kind of stall.
var stallCodes = map[explain.StallKind]Code{
	explain.Behind:        DestinationBehind,
	explain.Paused:        DestinationPaused,
	explain.Misconfigured: DestinationMisconfigured,
	explain.Failing:       DestinationFailing,
	explain.Blocked:       DestinationBlocked,
	explain.Unattended:    SagaUnattended,
}

// delayFinding returns the cause for the steps that wait in a queue.
func delayFinding(q *explain.Queue) Finding {
	stall := q.Stall()
	c := Finding{Code: stallCodes[stall.Kind], Headline: stall.Headline, Fix: stall.Fix, Since: stall.Since}
	c.Impact = &Impact{
		Source: q.Source, Destination: q.Name, Aggregates: stall.Steps, Approximate: stall.Steps > maxMeasured, Late: q.Late,
		Filter: Filter{Source: q.Source, Destination: q.Name, Step: StepActive}, waiting: q.Steps, stall: &stall,
	}
	switch {
	case c.Code == SagaUnattended && q.IsRemovedWithoutHandler():
		c.Impact.Late = true // no other finding asks for the handler of a removed destination
	case c.Code == SagaUnattended, c.Code == DestinationPaused:
	case q.Outage != nil:
		c.Impact.Late = c.Impact.Late || c.Code == DestinationBehind && q.FailingLong
		c.Impact.outage = q.Outage
		c.Impact.Reason = q.Outage.Reason
		c.Impact.Diagnosis = explain.Diagnosis(q.Outage.Failure, q.Outage.Reason)
		c.Impact.NextTry = q.Due.UTC()
		c.Impact.Filter.Direction = stall.Direction
	case c.Code == DestinationBehind:
		c.Impact.Late = q.Backlogged // stepGroups reports the steps that have failed
	}
	c.describe()
	return c
}

// stallsOf returns the stalls among the results of [Causes].
func stallsOf(causes []Finding) []explain.Stall {
	var stalls []explain.Stall
	for _, c := range causes {
		if c.Impact.stall != nil {
			stalls = append(stalls, *c.Impact.stall)
		}
	}
	return stalls
}

func formatTime(t *time.Time) string { return t.UTC().Format("2006-01-02 15:04:05Z") }
