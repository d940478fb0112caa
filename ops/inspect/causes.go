package inspect

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/consumers/destinations"
	"github.com/ebbline/ebb/internal/heartbeat"
	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
)

// Kind classifies a Cause.
type Kind string

// Cause kinds. Those listed before Held are mutually exclusive for a destination.
const (
	Paused          Kind = "paused"           // an operator has paused the destination
	Misconfigured   Kind = "misconfigured"    // calls fail because of a bad file, variable or credential
	Failing         Kind = "failing"          // calls to the destination fail
	Blocked         Kind = "blocked"          // events cannot be decoded without the schema registry
	Unattended      Kind = "unattended"       // no process serves the destination
	Busy            Kind = "busy"             // calls are queued behind others
	Held            Kind = "held"             // compensation is on hold after too many failures
	InDoubt         Kind = "in_doubt"         // resends and lookups have not resolved some calls
	Decision        Kind = "decision"         // an operator must decide
	NotCanceled     Kind = "not_canceled"     // an operation skipped aggregates that changed after its preview
	Unreadable      Kind = "unreadable"       // records or outcomes were dead-lettered
	UnmatchedCancel Kind = "unmatched_cancel" // aggregates were canceled whose create event is unknown
)

// Cause is a reason why aggregates are waiting.
type Cause struct {
	Kind        Kind      `json:"kind"`
	Source      string    `json:"source,omitempty"`
	Destination string    `json:"destination,omitempty"`
	Since       time.Time `json:"since,omitzero"` // by the database's clock
	Aggregates  int64     `json:"aggregates"`
	// Approximate reports that too many steps are waiting to read their aggregates. Aggregates is then the number of
	// steps, and the amounts and Oldest are not set.
	Approximate bool `json:"approximate,omitempty"`
	// NextTry is when the first of the failed calls is due again. It is zero if that is unknown, and may have passed.
	NextTry time.Time `json:"nextTryAt,omitzero"`
	// Amounts holds the exact sum of the aggregates' totals by currency, whatever share of them the steps
	// move. UnknownAmounts counts the aggregates that it omits. Both are set only by ReadWork.
	Amounts        map[string]string `json:"amounts,omitempty"`
	UnknownAmounts int               `json:"unknownAmounts,omitempty"`
	// OldestAggregate is the aggregate type of Oldest.
	OldestAggregate string `json:"oldestSource,omitempty"`
	// Oldest is the longest-waiting aggregate. ReadWork sets it.
	Oldest string `json:"oldestAggregateId,omitempty"`
	// Reason is the technical detail of one of the steps. It may contain rule text.
	Reason string `json:"reason,omitempty"`
	// Diagnosis is Ebb's own account of a failure without a response. It has no rule text.
	Diagnosis string `json:"-"`
	// Headline says what happened, without the number of aggregates.
	Headline wording.Headline `json:"-"`
	// Filter selects the aggregates that the cause counts. It is zero if they have no saga.
	Filter Filter `json:"-"`
	// What is the headline, followed by how many aggregates are affected and since when.
	What string `json:"what"`
	// Next is the suggested command or change.
	Next string `json:"next"`
	// Alternative is the command to run if Next, which is safer, does not apply. It may be empty.
	Alternative string `json:"alternative,omitempty"`
	// Hold is set if Kind is Held.
	Hold      *Hold `json:"hold,omitempty"`
	direction string
	// Late reports whether the oldest aggregate has been due for longer than a running process
	// should take to claim it.
	Late bool `json:"late,omitempty"`
	// BulkRetry reports whether Next retries all of these aggregates.
	BulkRetry bool `json:"-"`

	delayed     bool    // outcomes wait for a retry of their webhook
	rateLimited bool    // the oldest failure is a 429
	example     saga.ID // of a group of steps
	// members holds the aggregates that Aggregates counts, each with its affected sagas. ReadWork sets it
	// unless the cause is Approximate.
	members []member
}

// Why returns the text of the headline.
func (c Cause) Why() string { return c.Headline.String() }

// Affected returns the number of aggregates with its noun, such as "5 bookings" or "~49,000 bookings".
func (c Cause) Affected() string {
	affected := Population{Tally: Tally{Number: c.Aggregates}, Sources: []string{c.Source}}
	if c.Approximate {
		affected.Precision = Estimated
	}
	return affected.String()
}

// isProblem reports whether the cause of a destination is more than a normal wait, which is brief or caused by load.
func (c Cause) isProblem() bool { return c.Late || c.Kind != Busy && c.Kind != Unattended }

// Database is a connection, a pool or a transaction.
type Database interface {
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
}

// awaitsEbb excludes the steps that wait for the destination to finish a pending request.
const awaitsEbb = "(response_kind NOT IN ('polled', 'awaited') OR next_attempt_at <= statement_timestamp())"

// causesSQL returns a row for each destination that is paused, has a compensation hold or has
// waiting steps. $1 is how long a step may be due before it is late, $2 is the heartbeat timeout,
// and $3 is systemicThreshold. A long backlog is summed in one pass, and read again only to find one step.
const causesSQL = `WITH waiting AS NOT MATERIALIZED ( -- one branch per partial index
	SELECT *, next_attempt_at AS due FROM ebb.steps WHERE state IN ('READY', 'RESOLVING') AND ` + awaitsEbb + `
	UNION ALL SELECT *, lease_until FROM ebb.steps WHERE state = 'CALLING'
	UNION ALL SELECT *, created_at FROM ebb.steps WHERE state = 'EXPECTED'
), queues AS MATERIALIZED (
	SELECT destination, direction, state, outage, failure_status = 429 AS limited, count(*) AS steps, min(created_at) AS since,
		min(due) AS due, min(coalesce(first_attempt_at, created_at)) AS began, max(updated_at) AS updated
	FROM waiting GROUP BY 1, 2, 3, 4, 5
)
SELECT n.name, p.paused_at, coalesce(p.who, ''), p.until,
	coalesce(p.reason, ''), h.changed_at, coalesce(h.reason, ''), coalesce(h.version, 0), h.failing_since,
	coalesce(held.steps, 0), coalesce(held.failure_code, ''), coalesce(held.failure_status, 0), coalesce(held.failure_name, ''),
	coalesce(held.spec_version, 0), coalesce(held.latest_version, 0),
	w.steps, w.calling, w.since, w.late, w.idle, n.spec, n.aggregate,
	w.due, statement_timestamp(), coalesce(failed.failure_code, ''), coalesce(failed.failure_status, 0), coalesce(failed.failure_name, ''),
	coalesce(failed.spec_version, 0), failed.since, coalesce(failed.reason, ''), coalesce(failed.outcome = 'MISCONFIGURED', false),
	coalesce(failed.reason_code, ''), coalesce(failed.throttled, false),
	failed.since IS NOT NULL AND w.began < statement_timestamp() - $1::interval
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
		min(began) FILTER (WHERE outage) AS began, max(updated) FILTER (WHERE outage) AS failure,
		bool_and(limited) FILTER (WHERE outage) AS limited,
		coalesce(min(direction) FILTER (WHERE NOT EXISTS (
			SELECT FROM ebb.workers WHERE worker_group = direction || ' ' || n.name
				AND seen_at > statement_timestamp() - $2::interval)), '') AS idle
	FROM queues WHERE destination = n.name
) w
CROSS JOIN LATERAL (
	SELECT max(recorded_at) AS success FROM ebb.calls
	WHERE w.failure IS NOT NULL AND destination = n.name AND direction = 'do' AND outcome = 'SUCCEEDED' AND settled
) latest
LEFT JOIN LATERAL ( -- the step that has been failing for the longest time, unless a call has succeeded since the latest failure
	SELECT greatest(w.began, latest.success) AS since, t.*,
		(SELECT outcome FROM ebb.calls c WHERE c.saga_id = t.saga_id AND c.destination = t.destination AND c.direction = t.direction
			ORDER BY epoch DESC, recorded_at DESC LIMIT 1) AS outcome,
		w.limited AND NOT EXISTS (
			SELECT FROM waiting WHERE destination = n.name AND outage
				AND (latest.success IS NULL OR latest.success < statement_timestamp() - $1::interval OR created_at > latest.success)
			OFFSET $3::int - 1) AS throttled
	FROM waiting t WHERE w.failure > coalesce(latest.success, '-infinity')
		AND t.destination = n.name AND t.outage AND coalesce(t.first_attempt_at, t.created_at) = w.began LIMIT 1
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
func startHint(service string) string {
	return suggest.Start(service).String() + " # or " + suggest.Start(heartbeat.AllInOne).String() + "; " + suggest.WithCompose()
}

// waitRow is a row of causesSQL.
type waitRow struct {
	name                  string
	paused                *time.Time
	pausedBy, pauseReason string
	pausedUntil           *time.Time
	held                  *time.Time
	holdReason            string
	holdVersion           int // started the hold
	holdFailingSince      *time.Time
	heldAggregates        int64
	heldFailure           saga.Failure
	heldVersion           int // of the steps that have heldFailure
	latestHeldVersion     int
	aggregates            int64
	calling               int64
	since                 *time.Time
	late                  bool
	unattended            string // a direction that no process serves
	file                  []byte // latest destination file
	failing               *time.Time
	reason                string
	code                  saga.ReasonCode
	failure               saga.Failure
	version               int // of the step that has the failure
	due                   *time.Time
	now                   time.Time
	isMisconfigured       bool
	aggregate             string // the type that the destination subscribes to
	throttled             bool   // all failures are 429s, and few are for sagas that started after the last success
	failingLong           bool   // the oldest failure began more than lateThreshold ago
}

// Causes reports why aggregates are waiting for each destination. It omits steps that wait for other steps
// of the same aggregate, and those that wait for an operator unless a compensation hold has parked them.
func Causes(ctx context.Context, db Database, versions Versions) ([]Cause, error) {
	words, err := loadVocabulary(ctx, versions)
	if err != nil {
		return nil, err
	}
	rows, _ := db.Query(ctx, causesSQL, lateThreshold, heartbeatTimeout, systemicThreshold) // ForEachRow returns the error
	var out []Cause
	var w waitRow
	_, err = pgx.ForEachRow(rows, []any{
		&w.name, &w.paused, &w.pausedBy, &w.pausedUntil, &w.pauseReason, &w.held, &w.holdReason, &w.holdVersion, &w.holdFailingSince,
		&w.heldAggregates, &w.heldFailure.Code, &w.heldFailure.Status, &w.heldFailure.Name, &w.heldVersion, &w.latestHeldVersion,
		&w.aggregates, &w.calling, &w.since, &w.late, &w.unattended, &w.file, &w.aggregate, &w.due, &w.now,
		&w.failure.Code, &w.failure.Status, &w.failure.Name, &w.version, &w.failing, &w.reason, &w.isMisconfigured,
		&w.code, &w.throttled, &w.failingLong,
	}, func() error {
		w.heldFailure = words.mask(w.heldFailure, w.name, w.heldVersion)
		w.failure = words.mask(w.failure, w.name, w.version)
		if w.paused != nil || w.aggregates > 0 {
			out = append(out, w.cause())
		}
		if w.held != nil {
			out = append(out, w.hold())
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read wait causes: %w", err)
	}
	return out, nil
}

// cause returns the primary reason why the destination's steps are waiting. It counts all of them, whatever their
// errors, because they have one remedy and most have not been tried.
func (w *waitRow) cause() Cause {
	kind, since, next := w.classify()
	c := Cause{
		Kind: kind, Source: w.aggregate, Destination: w.name, Since: since.UTC(), Aggregates: w.aggregates, Late: w.late, Next: next,
		Headline: w.headline(kind), Filter: Filter{Source: w.aggregate, Destination: w.name, Step: StepActive},
		Approximate: w.aggregates > maxMeasured,
	}
	switch {
	case kind == Unattended:
		c.direction = w.unattended
	case kind != Paused && w.failing != nil:
		c.Late = c.Late || kind == Busy && w.failingLong
		c.rateLimited = w.failure.Status == http.StatusTooManyRequests
		c.Reason = w.reason
		c.Diagnosis = diagnosis(w.failure, w.reason)
		if w.due != nil {
			c.NextTry = w.due.UTC()
		}
	}
	c.describe()
	return c
}

// classify returns the kind of the primary reason, when it began and what to do about it.
func (w *waitRow) classify() (kind Kind, since *time.Time, next string) {
	switch {
	case w.paused != nil:
		return Paused, w.paused, suggest.ResumeDestination(w.name).String()
	case w.failing != nil && w.isMisconfigured:
		return Misconfigured, w.failing, w.suggestedFix()
	case w.failing != nil && w.code == saga.ReasonUnreadableEvent:
		return Blocked, w.failing, "start the schema registry, or register the schema; calls resume automatically"
	case w.failing != nil && !w.throttled:
		return Failing, w.failing, "wait for the destination to recover, or run " + suggest.PauseDestination(w.name).Code() + " to stop retrying"
	case w.unattended != "" && w.isHandler():
		return Unattended, w.since, startHandler
	case w.unattended == saga.Undo.String():
		return Unattended, w.since, startHint(heartbeat.Compensator)
	case w.unattended != "":
		return Unattended, w.since, startHint(heartbeat.Consumer(""))
	case w.failing != nil:
		return Busy, w.failing, "wait for the calls to be retried, or check the limits of the destination's API"
	}
	key, _ := w.limit()
	return Busy, w.since, "wait for the backlog to drain, or raise " + key + " in the destination file"
}

func (w *waitRow) isHandler() bool {
	return destinations.IsHandler(&sagastore.Version{Destination: sagastore.Destination{Source: w.file}})
}

// suggestedFix returns the suggested fix for a misconfigured destination.
func (w *waitRow) suggestedFix() string {
	switch w.code {
	case saga.ReasonUnauthorized:
		return "update the credential that `auth` references in the destination file; calls resume automatically"
	case saga.ReasonInvalidEnv:
		return suggest.SetVariable(w.failure.Name, "destinations.env")
	}
	return "fix the destination file or the value it references; calls resume automatically, but a changed undo parks until `ebb saga retry`"
}

func formatTime(t *time.Time) string { return t.UTC().Format("2006-01-02 15:04:05Z") }
