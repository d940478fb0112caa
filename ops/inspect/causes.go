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
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
)

// Kind is the kind of a Cause.
type Kind string

// The kinds. A destination has at most one of those before Held.
const (
	Paused        Kind = "paused"        // an operator has paused the destination
	Misconfigured Kind = "misconfigured" // its calls fail because of its file, a variable or a credential
	Failing       Kind = "failing"       // its calls fail
	Unattended    Kind = "unattended"    // no process makes the calls
	Busy          Kind = "busy"          // it takes calls, and others are before these
	Held          Kind = "held"          // too many orders fail because of it: they are not compensated yet
	Refusing      Kind = "refusing"      // it has refused every order for a while
	Decision      Kind = "decision"      // a person has to decide
	Stream        Kind = "stream"        // events do not arrive, or are about to be lost
	Unreadable    Kind = "unreadable"    // records cannot be read, and are dead letters
	Service       Kind = "service"       // a process is dead, frozen or not ready
	Stalled       Kind = "stalled"       // a consumer group has unread records and makes no progress
	Recovery      Kind = "recovery"      // a recovery is needed or unfinished
	Unchecked     Kind = "unchecked"     // a check could not run
)

// Cause is why orders wait.
type Cause struct {
	Kind        Kind      `json:"kind"`
	Destination string    `json:"destination,omitempty"`
	Since       time.Time `json:"since,omitzero"` // by the database's clock
	Orders      int64     `json:"orders"`
	// Amounts sums up the orders of the order service by currency, digit for digit; only in a Status.
	Amounts map[string]string `json:"amounts,omitempty"`
	// Oldest is the order that has waited for the longest time, and Reason why steps are parked; only in a Status.
	Oldest string `json:"oldest,omitempty"`
	Reason string `json:"reason,omitempty"`
	// What says in one sentence since when orders wait, why, and how many.
	What string `json:"what"`
	// Next is the command or the change that helps.
	Next      string `json:"next"`
	direction string
	// Late reports whether the oldest order is due for longer than a running process needs to take it.
	Late bool `json:"late,omitempty"`
	// BulkRetry reports whether Next retries all of these orders.
	BulkRetry bool `json:"-"`

	why string // set by describe
}

// Why is What without the number of orders.
func (c Cause) Why() string { return cmp.Or(c.why, c.What) }

// describe sets What to the explanation followed by the number of orders.
func (c *Cause) describe(why, orders string) { c.why, c.What = why, why+"; "+orders }

// Database is a connection, a pool or a transaction.
type Database interface {
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
}

// causesSQL returns a row for each destination that is paused, holds compensations or has waiting steps. $1 is the time after which a due step
// is late, $2 the time after which a process without a heartbeat is gone.
const causesSQL = `WITH waiting AS MATERIALIZED ( -- one part for each partial index
	SELECT saga_id, destination, direction, state, created_at, updated_at, first_attempt_at, next_attempt_at AS due, outage, reason,
		reason_code, reason_arg
	FROM ebb.steps WHERE state IN ('READY', 'RESOLVING')
	UNION ALL
	SELECT saga_id, destination, direction, state, created_at, updated_at, first_attempt_at, lease_until, outage, reason, reason_code, reason_arg
	FROM ebb.steps WHERE state = 'CALLING'
	UNION ALL
	SELECT saga_id, destination, direction, state, created_at, updated_at, first_attempt_at, created_at, outage, reason, reason_code, reason_arg
	FROM ebb.steps WHERE state = 'EXPECTED'
)
SELECT n.name, p.paused_at, coalesce(p.who, '') || coalesce(to_char(p.until AT TIME ZONE 'UTC', '" until "YYYY-MM-DD HH24:MI:SS"Z"'), ''), coalesce(p.reason, ''), h.changed_at, coalesce(h.reason, ''),
	CASE WHEN h.active THEN (SELECT count(*) FROM ebb.sagas WHERE state = 'FAILING' AND cause = n.name AND on_hold) ELSE 0 END,
	w.steps, w.calling, w.since, w.late, w.idle, n.spec, failed.since, coalesce(failed.reason, ''), coalesce(failed.class = 'MISCONFIGURED', false),
	coalesce(failed.reason_code, ''), coalesce(failed.reason_arg, '')
FROM (SELECT DISTINCT ON (name) name, spec FROM ebb.destinations ORDER BY name, version DESC) n
LEFT JOIN ebb.paused_destinations p ON p.name = n.name
LEFT JOIN ebb.compensation_holds h ON h.destination = n.name AND h.active
CROSS JOIN LATERAL (
	SELECT count(*) AS steps, count(*) FILTER (WHERE state = 'CALLING') AS calling, min(created_at) AS since,
		coalesce(min(due) < statement_timestamp() - $1::interval, false) AS late,
		coalesce((array_agg(DISTINCT direction) FILTER (WHERE NOT EXISTS (
			SELECT FROM ebb.workers WHERE role = direction || ' ' || n.name AND seen_at > statement_timestamp() - $2::interval)))[1], '') AS idle
	FROM waiting WHERE destination = n.name
) w
LEFT JOIN LATERAL (
	SELECT greatest(f.began, f.success) AS since, f.reason, f.reason_code, f.reason_arg, f.class FROM (
		SELECT coalesce(t.first_attempt_at, t.created_at) AS began, t.reason, t.reason_code, t.reason_arg,
			(SELECT max(updated_at) FROM waiting WHERE destination = n.name AND outage) AS failure,
			(SELECT recorded_at FROM ebb.calls WHERE destination = n.name AND direction = 'do' AND class = 'SUCCEEDED' AND settled
				ORDER BY recorded_at DESC LIMIT 1) AS success,
			(SELECT class FROM ebb.calls c WHERE c.saga_id = t.saga_id AND c.destination = t.destination AND c.direction = t.direction
				ORDER BY epoch DESC, recorded_at DESC LIMIT 1) AS class
		FROM waiting t WHERE t.destination = n.name AND t.outage ORDER BY 1 LIMIT 1
	) f WHERE f.success IS NULL OR f.failure > f.success
) failed ON true
WHERE p.name IS NOT NULL OR h.active OR w.steps > 0 ORDER BY n.name`

// refusingSQL returns the destinations that have refused the last orders, at least $1, and accepted none since. An old refusal says nothing about now.
const refusingSQL = `WITH accepted AS MATERIALIZED (
	SELECT name, greatest(statement_timestamp() - interval '1 hour',
		(SELECT max(recorded_at) FROM ebb.calls WHERE destination = name AND direction = 'do' AND class = 'SUCCEEDED' AND settled)) AS at
	FROM (SELECT DISTINCT name FROM ebb.destinations) d WHERE NOT EXISTS (SELECT FROM ebb.compensation_holds WHERE destination = name AND active)
)
SELECT name, refused.* FROM accepted CROSS JOIN LATERAL ( -- an index scan for each
	SELECT count(*), min(failing_since), (array_agg(reason ORDER BY failing_since DESC))[1] FROM ebb.sagas
	WHERE cause = name AND cause <> '' AND failing_since > at
) refused WHERE refused.count >= $1 ORDER BY name`

const (
	// suspicious is how many refusals in a row are more likely a fault than that many customers.
	suspicious = 5
	// late is how long a step may be due: a process that has time for it takes it at once.
	late = 5 * time.Minute
	// gone is how long a process may be without a heartbeat.
	gone = 15 * time.Second
)

// waiting is a row of causesSQL.
type waiting struct {
	name            string
	paused          *time.Time
	who, why        string // who has paused it, until when, and why
	held            *time.Time
	heldWhy         string
	heldOrders      int64
	orders          int64
	calling         int64
	since           *time.Time
	late            bool
	unattended      string // a direction in which no process makes the calls
	file            []byte // the newest
	failing         *time.Time
	reason          string
	code            saga.ReasonCode
	codeArg         string
	isMisconfigured bool
}

// Causes returns why orders wait for each destination, and which destinations refuse every order. It finds nothing that waits for other steps of the
// same order, or for a person.
func Causes(ctx context.Context, db Database) ([]Cause, error) {
	out, err := waits(ctx, db)
	if err != nil {
		return nil, err
	}
	refusing, err := refusals(ctx, db)
	return append(out, refusing...), err
}

// waits returns why orders wait for each destination.
func waits(ctx context.Context, db Database) ([]Cause, error) {
	rows, err := db.Query(ctx, causesSQL, late, gone)
	if err != nil {
		return nil, fmt.Errorf("read what orders wait for: %w", err)
	}
	var out []Cause
	var w waiting
	_, err = pgx.ForEachRow(rows, []any{&w.name, &w.paused, &w.who, &w.why, &w.held, &w.heldWhy, &w.heldOrders,
		&w.orders, &w.calling, &w.since, &w.late, &w.unattended, &w.file, &w.failing, &w.reason, &w.isMisconfigured,
		&w.code, &w.codeArg}, func() error {
		if w.paused != nil || w.orders > 0 {
			out = append(out, w.cause())
		}
		if w.held != nil {
			out = append(out, w.hold())
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read what orders wait for: %w", err)
	}
	return out, nil
}

// refusals returns the destinations that refuse every order.
func refusals(ctx context.Context, db Database) (out []Cause, err error) {
	rows, err := db.Query(ctx, refusingSQL, suspicious)
	if err != nil {
		return nil, fmt.Errorf("read who refuses orders: %w", err)
	}
	c := Cause{Kind: Refusing}
	_, err = pgx.ForEachRow(rows, []any{&c.Destination, &c.Orders, &c.Since, &c.Reason}, func() error {
		c.Since, c.Reason = c.Since.UTC(), strings.TrimPrefix(c.Reason, c.Destination+": ")
		why := fmt.Sprintf("%s has refused every order since %s: %s", c.Destination, stamp(&c.Since), c.Reason)
		c.describe(why, fmt.Sprintf("%d orders", c.Orders))
		c.Next = "if it should accept them, `ebb destination pause " + c.Destination + " --reason TEXT` lets new orders wait"
		out = append(out, c)
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read who refuses orders: %w", err)
	}
	return out, nil
}

// cause returns the one cause that explains why the destination's steps wait.
func (w *waiting) cause() Cause {
	c := Cause{Destination: w.name, Orders: w.orders, Late: w.late}
	says := func(kind Kind, since *time.Time, next, format string, args ...any) Cause {
		c.Kind, c.Since, c.Next = kind, since.UTC(), next
		c.describe(fmt.Sprintf(format, args...), OrdersWait(w.orders))
		return c
	}
	switch {
	case w.paused != nil:
		return says(Paused, w.paused, "ebb destination resume "+w.name+" --reason TEXT", "%s was paused at %s by %s: %s", w.name, stamp(w.paused), w.who, w.why)
	case w.failing != nil && w.isMisconfigured && w.code == saga.ReasonUnauthorized:
		return says(Misconfigured, w.failing, "correct the credential that `auth` in the destination's file refers to: it is read at each call, and the orders go on",
			"%s has refused Ebb's credentials since %s: %s", w.name, stamp(w.failing), w.reason)
	case w.failing != nil && w.isMisconfigured:
		return says(Misconfigured, w.failing, w.correction(), "%s has been misconfigured since %s: %s", w.name, stamp(w.failing), w.reason)
	case w.failing != nil && w.code == saga.ReasonUnreadableEvent:
		return says(Stream, w.failing, "start the schema registry, or register the schema there; they go on by themselves",
			"%s has not been called since %s: %s", w.name, stamp(w.failing), w.reason)
	case w.failing != nil:
		how := ": " + w.reason
		if w.code == saga.ReasonHTTPStatus || w.code == saga.ReasonUnauthorized {
			how = " with " + w.reason
		}
		return says(Failing, w.failing, "nothing, they go on once it answers; `ebb destination pause "+w.name+" --reason TEXT` stops the attempts",
			"%s has failed since %s%s", w.name, stamp(w.failing), how)
	case w.unattended != "" && destinations.IsHandler(&sagastore.Version{Destination: sagastore.Destination{Source: w.file}}):
		c.direction = w.unattended
		return says(Unattended, w.since, startHandler,
			"no process serves the Go handler %s, the oldest order has waited since %s", w.name, stamp(w.since))
	case w.unattended == "undo":
		c.direction = w.unattended
		return says(Unattended, w.since, "ebb compensator # or ebb up", "no process undoes anything at %s, the oldest order has waited since %s", w.name, stamp(w.since))
	case w.unattended != "":
		c.direction = w.unattended
		return says(Unattended, w.since, "ebb consumer # or ebb up", "no process calls %s, the oldest order has waited since %s", w.name, stamp(w.since))
	}
	busy, limit := "is busy", "`concurrency` and `rate_limit` in its file bound"
	file, err := config.Parse(w.name, w.file)
	switch {
	case err != nil: // the file is of another release
	case w.calling >= int64(file.Limits.Concurrency):
		busy, limit = fmt.Sprintf("has %d calls to answer and gets no more at once", w.calling), "`concurrency` in its file bounds"
	case file.Limits.RateEvery > 0:
		busy, limit = fmt.Sprintf("gets at most %.3g calls per second", 1/file.Limits.RateEvery.Seconds()), "`rate_limit` in its file bounds"
	}
	return says(Busy, w.since, "nothing, they go on by themselves; "+limit+" the calls", "%s %s, the oldest order has waited since %s", w.name, busy, stamp(w.since))
}

func (w *waiting) hold() Cause {
	c := Cause{
		Kind: Held, Destination: w.name, Since: w.held.UTC(), Orders: w.heldOrders,
		Next: "ebb destination compensate " + w.name + " --reason TEXT",
	}
	c.describe(fmt.Sprintf("compensation has been on hold since %s: %s", stamp(w.held), w.heldWhy), OrdersWait(w.heldOrders))
	return c
}

// correction returns how to correct what prevents a call.
func (w *waiting) correction() string {
	if w.code == saga.ReasonInvalidEnv {
		return "set " + w.codeArg + " and start `ebb consumer` and `ebb compensator`, or `ebb up`, again"
	}
	return "correct the destination's file or what it refers to: it is read at each call, and the orders go on"
}

// OrdersWait says how many orders wait.
func OrdersWait(n int64) string {
	switch n {
	case 0:
		return "no order waits"
	case 1:
		return "1 order waits"
	}
	return fmt.Sprintf("%d orders wait", n)
}

func stamp(t *time.Time) string { return t.UTC().Format("2006-01-02 15:04:05Z") }
