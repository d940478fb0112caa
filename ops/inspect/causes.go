package inspect

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/consumers/config"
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
	Paused        Kind = "paused"        // an operator has paused the destination
	Misconfigured Kind = "misconfigured" // calls fail because of a bad file, variable or credential
	Failing       Kind = "failing"       // calls to the destination fail
	Blocked       Kind = "blocked"       // events cannot be decoded without the schema registry
	Unattended    Kind = "unattended"    // no process serves the destination
	Busy          Kind = "busy"          // calls are queued behind others
	Held          Kind = "held"          // compensation is on hold after too many failures
	Rejecting     Kind = "rejecting"     // all recent aggregates were rejected
	InDoubt       Kind = "in_doubt"      // resends and lookups have not resolved some calls
	Decision      Kind = "decision"      // an operator must decide
	NotCanceled   Kind = "not_canceled"  // an operation skipped aggregates that changed after its preview
	Unreadable    Kind = "unreadable"    // records or outcomes were dead-lettered
)

// Cause is a reason why aggregates are waiting.
type Cause struct {
	Kind        Kind      `json:"kind"`
	Destination string    `json:"destination,omitempty"`
	Since       time.Time `json:"since,omitzero"` // by the database's clock
	Aggregates  int64     `json:"aggregates"`
	// Amounts holds exact totals by currency, and UnknownAmounts counts the aggregates that they
	// omit. Both are set only by ReadWork.
	Amounts        map[string]string `json:"amounts,omitempty"`
	UnknownAmounts int               `json:"unknownAmounts,omitempty"`
	// OldestAggregate is the aggregate type of Oldest.
	OldestAggregate string `json:"oldestSource,omitempty"`
	// Oldest is the longest-waiting aggregate, and Reason explains why steps are parked. Both are
	// filled in by ReadWork.
	Oldest string `json:"oldestAggregateId,omitempty"`
	Reason string `json:"reason,omitempty"`
	// Headline says what happened, without the number of aggregates.
	Headline wording.Headline `json:"-"`
	// Filter selects the aggregates that the cause counts. It is zero if they have no saga.
	Filter Filter `json:"-"`
	// What states in one sentence how many aggregates are waiting, why, and since when.
	What string `json:"what"`
	// Next is the suggested command or change.
	Next      string `json:"next"`
	direction string
	// Late reports whether the oldest aggregate has been due for longer than a running process
	// should take to claim it.
	Late bool `json:"late,omitempty"`
	// BulkRetry reports whether Next retries all of these aggregates.
	BulkRetry bool `json:"-"`

	delayed    bool    // outcomes wait for a retry of their webhook
	why        string  // set by describe
	oldestSaga saga.ID // the saga of Oldest

	rateLimited bool // the oldest failure is a 429
}

// Why returns What without the count.
func (c Cause) Why() string { return cmp.Or(c.why, c.What) }

// describe sets What to the explanation followed by the number of aggregates.
func (c *Cause) describe(why, count string) {
	c.why = why
	c.What = why + "; " + count
}

// Database is a connection, a pool or a transaction.
type Database interface {
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
}

// awaitsEbb excludes the steps that wait for the destination to finish a pending request.
const awaitsEbb = "(response_kind NOT IN ('polled', 'awaited') OR next_attempt_at <= statement_timestamp())"

// causesSQL returns a row for each destination that is paused, has a compensation hold or has
// waiting steps. $1 is how long a step may be due before it is late, $2 is the heartbeat timeout,
// and $3 is systemicThreshold.
const causesSQL = `WITH waiting AS MATERIALIZED ( -- one branch per partial index
	SELECT saga_id, destination, direction, state, created_at, updated_at, first_attempt_at, next_attempt_at AS due, outage, reason,
		reason_code, reason_arg
	FROM ebb.steps WHERE state IN ('READY', 'RESOLVING')
		AND ` + awaitsEbb + `
	UNION ALL
	SELECT saga_id, destination, direction, state, created_at, updated_at, first_attempt_at, lease_until,
		outage, reason, reason_code, reason_arg
	FROM ebb.steps WHERE state = 'CALLING'
	UNION ALL
	SELECT saga_id, destination, direction, state, created_at, updated_at, first_attempt_at, created_at,
		outage, reason, reason_code, reason_arg
	FROM ebb.steps WHERE state = 'EXPECTED'
)
SELECT n.name, p.paused_at, coalesce(p.who, '') || coalesce(to_char(p.until AT TIME ZONE 'UTC', '" until "YYYY-MM-DD HH24:MI:SS"Z"'), ''),
	coalesce(p.reason, ''), h.changed_at, coalesce(h.reason, ''),
	CASE WHEN h.active THEN (SELECT count(*) FROM (` + sagastore.HeldStepsSQL + ` AND destination = n.name) AS held) ELSE 0 END,
	w.steps, w.calling, w.since, w.late, w.idle, n.spec, n.aggregate,
	failed.since, coalesce(failed.reason, ''), coalesce(failed.outcome = 'MISCONFIGURED', false),
	coalesce(failed.reason_code, ''), coalesce(failed.reason_arg, ''), coalesce(failed.throttled, false),
	coalesce(failed.began < statement_timestamp() - $1::interval, false)
FROM (SELECT DISTINCT ON (name) name, spec, aggregate FROM ebb.destinations ORDER BY name, version DESC) n
LEFT JOIN ebb.paused_destinations p ON p.name = n.name
LEFT JOIN ebb.compensation_holds h ON h.destination = n.name AND h.active
CROSS JOIN LATERAL (
	SELECT count(*) AS steps, count(*) FILTER (WHERE state = 'CALLING') AS calling, min(created_at) AS since,
		coalesce(min(due) < statement_timestamp() - $1::interval, false) AS late,
		coalesce((array_agg(DISTINCT direction) FILTER (WHERE NOT EXISTS (
			SELECT FROM ebb.workers WHERE worker_group = direction || ' ' || n.name
				AND seen_at > statement_timestamp() - $2::interval)))[1], '') AS idle
	FROM waiting WHERE destination = n.name
) w
LEFT JOIN LATERAL (
	SELECT greatest(f.began, f.success) AS since, f.reason, f.reason_code, f.reason_arg, f.outcome, f.began, (
		SELECT bool_and(reason LIKE 'status 429%') AND count(*) FILTER (
			WHERE f.success IS NULL OR f.success < statement_timestamp() - $1::interval OR created_at > f.success) < $3
		FROM waiting WHERE destination = n.name AND outage
	) AS throttled FROM (
		SELECT coalesce(t.first_attempt_at, t.created_at) AS began, t.reason, t.reason_code, t.reason_arg,
			(SELECT max(updated_at) FROM waiting WHERE destination = n.name AND outage) AS failure,
			(SELECT recorded_at FROM ebb.calls WHERE destination = n.name AND direction = 'do' AND outcome = 'SUCCEEDED' AND settled
				ORDER BY recorded_at DESC LIMIT 1) AS success,
			(SELECT outcome FROM ebb.calls c WHERE c.saga_id = t.saga_id AND c.destination = t.destination AND c.direction = t.direction
				ORDER BY epoch DESC, recorded_at DESC LIMIT 1) AS outcome
		FROM waiting t WHERE t.destination = n.name AND t.outage ORDER BY 1 LIMIT 1
	) f WHERE f.success IS NULL OR f.failure > f.success
) failed ON true
WHERE p.name IS NOT NULL OR h.active OR w.steps > 0 ORDER BY n.name`

// rejectingSQL returns the destinations that have rejected at least $1 aggregates since they last
// accepted one. Rejections older than an hour are ignored as stale. So are those of calls that were
// sent before the accepted one, because lookups report rejections later than successes.
const rejectingSQL = `WITH accepted AS MATERIALIZED (
	SELECT name, aggregate, greatest(statement_timestamp() - interval '1 hour',
		(SELECT max(recorded_at) FROM ebb.calls WHERE destination = name AND direction = 'do' AND outcome = 'SUCCEEDED' AND settled)) AS at
	FROM (SELECT DISTINCT ON (name) name, aggregate FROM ebb.destinations ORDER BY name, version DESC) d
	WHERE NOT EXISTS (SELECT FROM ebb.compensation_holds WHERE destination = name AND active)
)
SELECT name, aggregate, rejected.* FROM accepted CROSS JOIN LATERAL ( -- one index scan per destination
	SELECT count(*), min(failing_since), (array_agg(reason ORDER BY failing_since DESC))[1] FROM ebb.sagas
	WHERE cause = name AND cause <> '' AND failing_since > at AND NOT EXISTS (
		SELECT FROM ebb.steps WHERE saga_id = sagas.id AND destination = name AND direction = 'do' AND first_sent_at <= at)
) rejected WHERE rejected.count >= $1 ORDER BY name`

const (
	// systemicThreshold is the number of consecutive sagas that must be rejected or rate limited
	// before the destination is a more likely cause than the individual aggregates.
	systemicThreshold = 5
	// lateThreshold is how long a step may stay due. A process with spare capacity claims it
	// immediately.
	lateThreshold = 5 * time.Minute
	// heartbeatTimeout is how long after its last heartbeat a process counts as running.
	heartbeatTimeout = 15 * time.Second
)

const startHandler = "start the program that registers the handler with `consumers.Add`"

// startHint returns the suggestion to start a service.
func startHint(service string) string {
	return suggest.Start(service).String() + " # or " + suggest.Start(heartbeat.AllInOne).String()
}

// backlogRow is a row of causesSQL.
type backlogRow struct {
	name                  string
	paused                *time.Time
	pausedBy, pauseReason string // pausedBy includes the end of the pause, if any
	held                  *time.Time
	holdReason            string
	heldAggregates        int64
	aggregates            int64
	calling               int64
	since                 *time.Time
	late                  bool
	unattended            string // a direction that no process serves
	file                  []byte // latest destination file
	failing               *time.Time
	reason                string
	code                  saga.ReasonCode
	codeArg               string
	isMisconfigured       bool
	aggregate             string // the type that the destination subscribes to
	throttled             bool   // all failures are 429s, and few are for sagas that started after the last success
	failingLong           bool   // the oldest failure began more than lateThreshold ago
}

// Causes reports why aggregates are waiting for each destination, and which destinations are
// rejecting every aggregate. It omits steps that wait for an operator or for other steps of the
// same aggregate.
func Causes(ctx context.Context, db Database) ([]Cause, error) {
	out, err := waitCauses(ctx, db)
	if err != nil {
		return nil, err
	}
	rejecting, err := rejections(ctx, db)
	return append(out, rejecting...), err
}

// waitCauses returns the reasons why aggregates are waiting for each destination.
func waitCauses(ctx context.Context, db Database) ([]Cause, error) {
	rows, err := db.Query(ctx, causesSQL, lateThreshold, heartbeatTimeout, systemicThreshold)
	if err != nil {
		return nil, fmt.Errorf("read wait causes: %w", err)
	}
	var out []Cause
	var w backlogRow
	_, err = pgx.ForEachRow(rows, []any{&w.name, &w.paused, &w.pausedBy, &w.pauseReason, &w.held, &w.holdReason, &w.heldAggregates,
		&w.aggregates, &w.calling, &w.since, &w.late, &w.unattended, &w.file, &w.aggregate, &w.failing, &w.reason, &w.isMisconfigured,
		&w.code, &w.codeArg, &w.throttled, &w.failingLong}, func() error {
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

// rejections returns the destinations that are rejecting every aggregate.
func rejections(ctx context.Context, db Database) (out []Cause, err error) {
	rows, err := db.Query(ctx, rejectingSQL, systemicThreshold)
	if err != nil {
		return nil, fmt.Errorf("read rejecting destinations: %w", err)
	}
	c := Cause{Kind: Rejecting}
	var aggregate string
	_, err = pgx.ForEachRow(rows, []any{&c.Destination, &aggregate, &c.Aggregates, &c.Since, &c.Reason}, func() error {
		noun := Noun([]string{aggregate})
		c.Since = c.Since.UTC()
		c.Reason = strings.TrimPrefix(c.Reason, c.Destination+": ")
		why := fmt.Sprintf("%s has rejected every %s since %s: %s", c.Destination, noun, formatTime(&c.Since), c.Reason)
		c.describe(why, fmt.Sprintf("%d %ss", c.Aggregates, noun))
		c.Next = "if this is unexpected, run " + suggest.PauseDestination(c.Destination).Code() + " to queue new " + noun + "s"
		out = append(out, c)
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read rejecting destinations: %w", err)
	}
	return out, nil
}

// cause returns the primary reason why the destination's steps are waiting.
func (w *backlogRow) cause() Cause {
	c := Cause{Destination: w.name, Aggregates: w.aggregates, Late: w.late}
	c.rateLimited = strings.HasPrefix(w.reason, "status 429")
	oldest := fmt.Sprintf("the oldest %s has been waiting since", Noun([]string{w.aggregate}))
	newCause := func(kind Kind, since *time.Time, next, format string, args ...any) Cause {
		c.Kind = kind
		c.Since = since.UTC()
		c.Next = next
		c.describe(fmt.Sprintf(format, args...), countWaiting(w.aggregates, w.aggregate))
		return c
	}
	switch {
	case w.paused != nil:
		return newCause(Paused, w.paused, suggest.ResumeDestination(w.name).String(), "%s was paused at %s by %s: %s",
			w.name, formatTime(w.paused), w.pausedBy, w.pauseReason)
	case w.failing != nil && w.isMisconfigured && w.code == saga.ReasonUnauthorized:
		return newCause(Misconfigured, w.failing,
			"update the credential that `auth` references in the destination file; calls resume automatically",
			"%s has rejected Ebb's credentials since %s: %s", w.name, formatTime(w.failing), w.reason)
	case w.failing != nil && w.isMisconfigured:
		return newCause(Misconfigured, w.failing, w.suggestedFix(), "%s has been misconfigured since %s: %s",
			w.name, formatTime(w.failing), w.reason)
	case w.failing != nil && w.code == saga.ReasonUnreadableEvent:
		return newCause(Blocked, w.failing, "start the schema registry, or register the schema; calls resume automatically",
			"%s has been blocked since %s: %s", w.name, formatTime(w.failing), w.reason)
	case w.failing != nil && !w.throttled:
		how := ": " + w.reason
		if w.code == saga.ReasonHTTPStatus || w.code == saga.ReasonUnauthorized {
			how = " with " + w.reason
		}
		return newCause(Failing, w.failing,
			"wait for the destination to recover, or run "+suggest.PauseDestination(w.name).Code()+" to stop retrying",
			"%s has been failing since %s%s", w.name, formatTime(w.failing), how)
	case w.unattended != "" && destinations.IsHandler(&sagastore.Version{Destination: sagastore.Destination{Source: w.file}}):
		c.direction = w.unattended
		return newCause(Unattended, w.since, startHandler,
			"no process serves the Go handler %s; %s %s", w.name, oldest, formatTime(w.since))
	case w.unattended == "undo":
		c.direction = w.unattended
		return newCause(Unattended, w.since, startHint(heartbeat.Compensator),
			"no compensator is running for %s; %s %s", w.name, oldest, formatTime(w.since))
	case w.unattended != "":
		c.direction = w.unattended
		return newCause(Unattended, w.since, startHint(heartbeat.Consumer("")),
			"no consumer is running for %s; %s %s", w.name, oldest, formatTime(w.since))
	case w.failing != nil:
		c.Late = c.Late || w.failingLong
		return newCause(Busy, w.failing, "wait for the calls to be retried, or check the limits of the destination's API",
			"%s has been rate limiting some calls since %s with %s", w.name, formatTime(w.failing), w.reason)
	}
	busy := "is busy"
	limit := "`concurrency` or `rate_limit`"
	file, err := config.Parse(w.name, w.file)
	switch {
	case err != nil: // the file is from a different release
	case w.calling >= int64(file.Limits.Concurrency):
		busy = fmt.Sprintf("is at its concurrency limit (%d in flight)", w.calling)
		limit = "`concurrency`"
	case file.Limits.RateInterval > 0:
		busy = fmt.Sprintf("is limited to %.3g calls per second", 1/file.Limits.RateInterval.Seconds())
		limit = "`rate_limit`"
	}
	return newCause(Busy, w.since, "wait for the backlog to drain, or raise "+limit+" in the destination file",
		"%s %s; %s %s", w.name, busy, oldest, formatTime(w.since))
}

func (w *backlogRow) hold() Cause {
	c := Cause{
		Kind: Held, Destination: w.name, Since: w.held.UTC(), Aggregates: w.heldAggregates,
		Next: suggest.CompensateHeld(w.name).String(),
	}
	if w.heldAggregates > 0 {
		c.Next = suggest.RetryHeld(w.name).String() + afterFixHint + "; if the rejections are valid: " + c.Next
	}
	c.describe(fmt.Sprintf("compensation has been on hold since %s: %s", formatTime(w.held), w.holdReason),
		countWaiting(w.heldAggregates, w.aggregate))
	return c
}

// suggestedFix returns the suggested fix for a misconfigured destination.
func (w *backlogRow) suggestedFix() string {
	if w.code == saga.ReasonInvalidEnv {
		return "set " + w.codeArg + " and restart `ebb run consumer` and `ebb run compensator`, or `ebb up`"
	}
	return "fix the destination file or the value it references; calls resume automatically, but a changed undo parks until `ebb saga retry`"
}

// countWaiting formats a number of waiting aggregates of the given types.
func countWaiting(n int64, types ...string) string {
	if n == 0 {
		return "no " + Nouns(types) + " waiting"
	}
	return Count(int(n), types) + " waiting"
}

func formatTime(t *time.Time) string { return t.UTC().Format("2006-01-02 15:04:05Z") }
