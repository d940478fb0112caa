package inspect

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/consumers/destinations"
	"github.com/ebbline/ebb/internal/heartbeat"
	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/store/sagastore"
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

// latestSuccessSQL selects the time of the latest success at a destination n. To use an index, add a constant direction.
const latestSuccessSQL = "SELECT max(recorded_at) FROM ebb.calls WHERE destination = n.name AND outcome = 'SUCCEEDED' AND settled"

// causesSQL returns a row for each destination that is paused, has a compensation hold or has
// waiting steps. $1 is how long a step may be due before it is late, $2 is the heartbeat timeout,
// and $3 is systemicThreshold. A long backlog is summed in one pass, and read again only to find one step.
const causesSQL = `WITH waiting AS NOT MATERIALIZED ( -- one branch per partial index
	SELECT *, next_attempt_at AS due FROM ebb.steps WHERE state IN ('READY', 'RESOLVING') AND ` + awaitsEbb + `
	UNION ALL SELECT *, lease_until FROM ebb.steps WHERE state = 'CALLING'
	UNION ALL SELECT *, created_at FROM ebb.steps WHERE state = 'EXPECTED'
), queues AS MATERIALIZED (
	SELECT destination, direction, state, outage, failure_status = 429 AS limited, ` + hasFailed + ` AS failed,
		count(*) AS steps, min(created_at) AS since,
		min(due) AS due, min(coalesce(first_attempt_at, created_at)) AS began, max(updated_at) AS updated
	FROM waiting GROUP BY 1, 2, 3, 4, 5, 6
), outages AS MATERIALIZED (
	SELECT destination, direction, min(began) AS began, max(updated) AS failure, bool_and(limited) AS limited
	FROM queues WHERE outage GROUP BY 1, 2
)
SELECT n.name, n.spec AS file, n.aggregate, statement_timestamp() AS now,
	p.paused_at AS paused, coalesce(p.who, '') AS paused_by, p.until AS paused_until, coalesce(p.reason, '') AS pause_reason,
	h.changed_at AS held, coalesce(h.reason, '') AS hold_reason, coalesce(h.version, 0) AS hold_version,
	h.failing_since AS hold_failing_since,
	coalesce(held.steps, 0) AS held_aggregates, coalesce(held.failure_code, '') AS held_failure_code,
	coalesce(held.failure_status, 0) AS held_failure_status, coalesce(held.failure_name, '') AS held_failure_name,
	coalesce(held.spec_version, 0) AS held_version, coalesce(held.latest_version, 0) AS latest_held_version,
	w.steps AS aggregates, w.calling, w.since, w.late, w.backlogged, w.failing_long, w.idle AS unattended, w.due,
	failed.since AS failing, coalesce(failed.reason, '') AS reason, coalesce(failed.reason_code, '') AS code,
	coalesce(failed.failure_code, '') AS failure_code, coalesce(failed.failure_status, 0) AS failure_status,
	coalesce(failed.failure_name, '') AS failure_name, coalesce(failed.spec_version, 0) AS version,
	coalesce(failed.outcome = 'MISCONFIGURED', false) AS is_misconfigured, coalesce(failed.throttled, false) AS throttled,
	CASE WHEN failed.is_alone THEN failed.direction ELSE '' END AS only_direction,
	(SELECT coalesce(sum(steps), 0)::bigint FROM queues WHERE destination = n.name AND direction = failed.direction) AS direction_steps
FROM (SELECT DISTINCT ON (name) name, spec, aggregate FROM ebb.destinations ORDER BY name, version DESC) n
LEFT JOIN ebb.paused_destinations p ON p.name = n.name
LEFT JOIN ebb.compensation_holds h ON h.destination = n.name AND h.active
LEFT JOIN LATERAL ( -- the most common failure
	SELECT (sum(count(*)) OVER ())::bigint AS steps, failure_code, failure_status, failure_name, min(spec_version) AS spec_version,
		max(max(spec_version)) OVER () AS latest_version
	FROM ebb.steps t WHERE h.active AND t.destination = n.name AND ` + heldStep + ` GROUP BY 2, 3, 4 ORDER BY count(*) DESC, 3, 4 LIMIT 1
) held ON true
CROSS JOIN LATERAL (
	SELECT coalesce(sum(steps), 0)::bigint AS steps, coalesce(sum(steps) FILTER (WHERE state = 'CALLING'), 0)::bigint AS calling,
		min(since) AS since, min(due) FILTER (WHERE state IN ('READY', 'RESOLVING')) AS due,
		coalesce(min(due) < statement_timestamp() - $1::interval, false) AS late,
		coalesce(min(due) FILTER (WHERE NOT failed) < statement_timestamp() - $1::interval, false) AS backlogged,
		coalesce(min(began) FILTER (WHERE failed) <= statement_timestamp() - $1::interval, false) AS failing_long,
		coalesce(min(direction) FILTER (WHERE NOT EXISTS (
			SELECT FROM ebb.workers WHERE worker_group = direction || ' ' || n.name
				AND seen_at > statement_timestamp() - $2::interval)), '') AS idle
	FROM queues WHERE destination = n.name
) w
LEFT JOIN LATERAL (
	SELECT (` + latestSuccessSQL + ` AND direction = 'do') AS done, (` + latestSuccessSQL + ` AND direction = 'undo') AS undone
	WHERE n.name IN (SELECT destination FROM outages) OFFSET 0
) latest ON true
LEFT JOIN LATERAL ( -- the step that has been failing for the longest time, unless its direction has succeeded since the latest failure
	SELECT greatest(o.began, success.own) AS since, t.*, c.outcome,
		count(*) OVER () = 1 AND success.other > greatest(o.began, success.own) AS is_alone,
		o.limited AND NOT EXISTS (
			SELECT FROM waiting WHERE destination = n.name AND direction = o.direction AND outage
				AND (success.own IS NULL OR success.own < statement_timestamp() - $1::interval OR created_at > success.own)
			OFFSET $3::int - 1) AS throttled
	FROM outages o
	JOIN LATERAL (VALUES ('do', latest.done, latest.undone), ('undo', latest.undone, latest.done)) success (direction, own, other)
		ON success.direction = o.direction
	CROSS JOIN LATERAL (
		SELECT * FROM waiting WHERE o.failure > coalesce(success.own, '-infinity')
			AND destination = n.name AND direction = o.direction AND outage AND coalesce(first_attempt_at, created_at) = o.began LIMIT 1
	) t
	LEFT JOIN LATERAL (SELECT outcome FROM ` + callsOfStep + ` ORDER BY epoch DESC, recorded_at DESC LIMIT 1) c ON true
	WHERE o.destination = n.name
	ORDER BY c.outcome IS DISTINCT FROM 'MISCONFIGURED', throttled, o.began, o.direction LIMIT 1 -- the most urgent
) failed ON true
WHERE p.name IS NOT NULL OR h.active OR w.steps > 0 ORDER BY n.name`

const (
	// systemicThreshold is the number of consecutive sagas that must be rate limited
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

const startHandler = "start the program that registers the handler with `consumers.Add`"

// startHint returns the suggestion to start a service.
func startHint(service string) suggest.Fix {
	return suggest.Start(service).WithNote("or run " + suggest.Start(heartbeat.AllInOne).Code()).AddNote(suggest.WithCompose())
}

// waitRow is a row of causesSQL, whose columns are named after its exported fields.
type waitRow struct {
	Name                  string
	Paused                *time.Time
	PausedBy, PauseReason string
	PausedUntil           *time.Time
	Held                  *time.Time
	HoldReason            string
	HoldVersion           int // started the hold
	HoldFailingSince      *time.Time
	HeldAggregates        int64
	HeldFailureCode       saga.ReasonCode
	HeldFailureStatus     int
	HeldFailureName       string
	HeldVersion           int // of the steps that have heldFailure
	LatestHeldVersion     int
	Aggregates            int64
	Calling               int64
	Since                 *time.Time
	Late                  bool
	Backlogged            bool   // a step that has not failed is late
	Unattended            string // a direction that no process serves
	File                  []byte // latest destination file
	Failing               *time.Time
	Reason                string
	Code                  saga.ReasonCode
	FailureCode           saga.ReasonCode
	FailureStatus         int
	FailureName           string
	Version               int // of the step that has the failure
	Due                   *time.Time
	Now                   time.Time
	IsMisconfigured       bool
	Aggregate             string // the type that the destination subscribes to
	Throttled             bool   // all failures are 429s, and few are for sagas that started after the last success
	FailingLong           bool   // the oldest failure began more than lateThreshold ago
	OnlyDirection         string // the direction that fails, if the other one is known to work
	DirectionSteps        int64  // the steps that wait in the direction that fails

	// The failures above, with their names masked.
	failure, heldFailure saga.Failure
}

// Causes reports why aggregates are waiting for each destination. It omits steps that wait for other steps
// of the same aggregate, and those that wait for an operator unless a compensation hold has parked them.
func Causes(ctx context.Context, db Database, versions Versions) ([]Finding, error) {
	words, err := loadVocabulary(ctx, versions)
	if err != nil {
		return nil, err
	}
	rows, _ := db.Query(ctx, causesSQL, lateThreshold, heartbeatTimeout, systemicThreshold) // CollectRows returns the error
	waits, err := pgx.CollectRows(rows, pgx.RowToStructByName[waitRow])
	if err != nil {
		return nil, fmt.Errorf("read wait causes: %w", err)
	}
	var out []Finding
	for _, w := range waits {
		w.failure = words.mask(saga.Failure{Code: w.FailureCode, Status: w.FailureStatus, Name: w.FailureName}, w.Name, w.Version)
		held := saga.Failure{Code: w.HeldFailureCode, Status: w.HeldFailureStatus, Name: w.HeldFailureName}
		w.heldFailure = words.mask(held, w.Name, w.HeldVersion)
		if w.Paused != nil || w.Aggregates > 0 {
			out = append(out, w.cause())
		}
		if w.Held != nil {
			out = append(out, w.hold())
		}
	}
	return out, nil
}

// cause returns the primary reason why the destination's steps are waiting. It counts all of them, whatever their
// errors, because they have one remedy and most have not been tried. It omits only a direction that is known to work.
func (w *waitRow) cause() Finding {
	code, since, fix := w.classify()
	c := Finding{Code: code, Headline: w.headline(code), Fix: fix, Since: since.UTC()}
	c.Impact = &Impact{
		Source: w.Aggregate, Destination: w.Name, Aggregates: w.Aggregates, waiting: w.Aggregates, Late: w.Late,
		Filter: Filter{Source: w.Aggregate, Destination: w.Name, Step: StepActive},
	}
	switch {
	case code == SagaUnattended:
		c.Impact.direction = w.Unattended
	case code != DestinationPaused && w.Failing != nil:
		c.Impact.Late = c.Impact.Late || code == DestinationBehind && w.FailingLong
		c.Impact.failure = w.failure
		c.Impact.Reason = w.Reason
		c.Impact.Diagnosis = diagnosis(w.failure, w.Reason)
		if w.Due != nil {
			c.Impact.NextTry = w.Due.UTC()
		}
		if w.OnlyDirection != "" {
			c.Impact.direction = w.OnlyDirection
			c.Impact.Filter.Direction = w.OnlyDirection
			c.Impact.Aggregates = w.DirectionSteps
		}
	case code == DestinationBehind:
		c.Impact.Late = w.Backlogged // stepGroups reports the steps that have failed
	}
	c.Impact.Approximate = c.Impact.Aggregates > maxMeasured
	c.describe()
	return c
}

// classify returns the code of the primary reason, when it began and what to do about it.
func (w *waitRow) classify() (code Code, since *time.Time, fix suggest.Fix) {
	switch {
	case w.Paused != nil:
		resume := suggest.ResumeDestination(w.Name)
		return DestinationPaused, w.Paused, resume.WithChoice(resumeChoice(resume))
	case w.Failing != nil && w.IsMisconfigured:
		return DestinationMisconfigured, w.Failing, suggest.Fix{Note: w.suggestedFix()}
	case w.Failing != nil && w.Code == saga.ReasonUnreadableEvent:
		return DestinationBlocked, w.Failing, suggest.Fix{Note: "start the schema registry, or register the schema; calls resume automatically"}
	case w.Failing != nil && !w.Throttled:
		pause := suggest.PauseDestination(w.Name).Code()
		return DestinationFailing, w.Failing, suggest.Fix{Note: "wait for the destination to recover, or run " + pause + " to stop retrying"}
	case w.Unattended != "" && w.isHandler():
		return SagaUnattended, w.Since, suggest.Fix{Note: startHandler}
	case w.Unattended == saga.Undo.String():
		return SagaUnattended, w.Since, startHint(heartbeat.Compensator)
	case w.Unattended != "":
		return SagaUnattended, w.Since, startHint(heartbeat.Consumer(""))
	case w.Failing != nil:
		return DestinationBehind, w.Failing, suggest.Fix{Note: "wait for the calls to be retried, or check the limits of the destination's API"}
	case w.FailingLong: // failures hold slots and open the circuit breaker, so a higher limit may not help
		return DestinationBehind, w.Since, suggest.Fix{Note: "wait for the backlog to drain, and first fix the calls that keep failing"}
	}
	key, _ := w.limit()
	return DestinationBehind, w.Since, suggest.Fix{Note: "wait for the backlog to drain, or raise " + key + " in the destination file"}
}

func (w *waitRow) isHandler() bool {
	return destinations.IsHandler(&sagastore.Version{Destination: sagastore.Destination{Source: w.File}})
}

// suggestedFix returns the suggested fix for a misconfigured destination.
func (w *waitRow) suggestedFix() string {
	switch w.Code {
	case saga.ReasonUnauthorized:
		return "update the credential that `auth` references in the destination file; calls resume automatically"
	case saga.ReasonInvalidEnv:
		return suggest.SetVariable(w.failure.Name, "destinations.env")
	}
	return "fix the destination file or the value it references; calls resume automatically, but a changed undo waits for `ebb saga retry`"
}

func formatTime(t *time.Time) string { return t.UTC().Format("2006-01-02 15:04:05Z") }

// resumeChoice returns the choice whether to resume something that an operator has paused.
func resumeChoice(resume suggest.Command) suggest.Choice {
	return suggest.Ask("Is the reason for the pause gone?", resume.If("it is"), suggest.Answer{If: "it is not", Note: "leave it paused"})
}
