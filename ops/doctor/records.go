package doctor

import (
	"context"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/saga"
)

// checkRecords reports dead letters, cancels that had no effect, and parked steps whose events
// cannot be read.
func (d *Doctor) checkRecords(ctx context.Context) ([]Finding, error) {
	groups, err := inspect.DeadLetterGroups(ctx, d.conn, inspect.DeadLetterFilter{})
	if err != nil {
		return nil, err
	}
	var out []Finding
	for _, g := range groups {
		out = append(out, Finding{ID: "records.dead", Level: Warn, What: fmt.Sprintf("%d dead letters from %s: %s", g.Count, g.Topic, g.Reason),
			Fix: "fix the cause, then run " + suggest.RetryDeadLetters(g.Topic).Code() + "; list them with `ebb dlq list`"})
	}
	cancels, err := d.checkCancels(ctx)
	out = append(out, cancels...)
	if err != nil {
		return out, err
	}
	rows, err := d.conn.Query(ctx, `SELECT destination, reason_code = $2, count(*), min(reason) FROM ebb.steps
WHERE state = 'PARKED' AND reason_code IN ($1, $2) GROUP BY 1, 2 ORDER BY 1, 2`, saga.ReasonUnreadableEvent, saga.ReasonEventTooLarge)
	if err != nil {
		return out, err
	}
	var destination, reason string
	var steps int
	var tooLarge bool
	_, err = pgx.ForEachRow(rows, []any{&destination, &tooLarge, &steps, &reason}, func() error {
		fix := "fix the cause, then run " + suggest.RetryAll(destination, "failed to decode event").Code()
		if tooLarge {
			fix = "run ebb status for the command that skips the event"
		}
		out = append(out, Finding{ID: "records.unread", Level: Warn,
			What: fmt.Sprintf("%d steps are parked at %s: %s", steps, destination, reason), Fix: fix})
		return nil
	})
	return out, err
}

// A recent cancel may have overtaken its create event. An aggregate type whose create events have no
// destination has no create sagas.
const unmatchedCancelsSQL = `SELECT aggregate_type, count(*), (array_agg(aggregate_id ORDER BY created_at DESC))[:5]
FROM ebb.cancel_markers m WHERE created_at < statement_timestamp() - interval '10 minutes'
	AND NOT EXISTS (SELECT FROM ebb.sagas s WHERE (s.aggregate_type, s.aggregate_id) = (m.aggregate_type, m.aggregate_id)
		AND (s.kind = 'create' OR NOT EXISTS (SELECT FROM ebb.events WHERE aggregate_type = m.aggregate_type AND is_create)))
GROUP BY 1 ORDER BY 1`

// checkCancels reports cancels of aggregates that retention has deleted or that predate their source.
func (d *Doctor) checkCancels(ctx context.Context) (out []Finding, err error) {
	rows, _ := d.conn.Query(ctx, unmatchedCancelsSQL) // ForEachRow returns the error
	var aggregate string
	var n int
	var latest []string
	_, err = pgx.ForEachRow(rows, []any{&aggregate, &n, &latest}, func() error {
		out = append(out, Finding{ID: "records.cancel", Level: Warn,
			What: fmt.Sprintf("%d cancels of %s found no create event to undo, because it has expired or predates the source; latest IDs: %s",
				n, aggregate, strings.Join(latest, ", ")),
			Fix: "undo any effects at the destinations manually; to keep aggregates longer, set `retention` in the source file"})
		return nil
	})
	return out, err
}
