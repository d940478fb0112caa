package doctor

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/saga"
)

// checkRecords reports dead letters, and parked steps whose events cannot be read.
func (d *Doctor) checkRecords(ctx context.Context) ([]Finding, error) {
	groups, err := inspect.DeadLetterGroups(ctx, d.conn, "")
	if err != nil {
		return nil, err
	}
	var out []Finding
	for _, g := range groups {
		out = append(out, Finding{ID: "records.dead", Level: Warn, What: fmt.Sprintf("%d dead letters from %s: %s", g.Count, g.Topic, g.Reason),
			Fix: "fix the cause, then run ebb redrive --topic " + g.Topic + " --reason TEXT; list them with ebb dlq"})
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
		fix := fmt.Sprintf(`fix the cause, then run ebb retry --destination %s --cause "failed to decode event" --reason TEXT`, destination)
		if tooLarge {
			fix = "run ebb status for the command that skips the event"
		}
		out = append(out, Finding{ID: "records.unread", Level: Warn,
			What: fmt.Sprintf("%d orders are parked at %s: %s", steps, destination, reason), Fix: fix})
		return nil
	})
	return out, err
}
