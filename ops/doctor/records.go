package doctor

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/saga"
)

// records reports dead letters, and parked steps whose events cannot be read.
func (d *Doctor) records(ctx context.Context) ([]Finding, error) {
	groups, err := inspect.DeadLetterGroups(ctx, d.conn, "")
	if err != nil {
		return nil, err
	}
	var out []Finding
	for _, g := range groups {
		out = append(out, Finding{ID: "records.dead", Level: Warn, What: fmt.Sprintf("%d dead letters of %s: %s", g.Count, g.Topic, g.Reason),
			Fix: "correct the cause, then ebb redrive --topic " + g.Topic + " --reason TEXT; ebb dlq lists them"})
	}
	rows, err := d.conn.Query(ctx, `SELECT destination, count(*), min(reason) FROM ebb.steps
WHERE state = 'PARKED' AND reason_code = $1 GROUP BY destination ORDER BY destination`, saga.ReasonUnreadableEvent)
	if err != nil {
		return out, err
	}
	var destination, reason string
	var steps int
	_, err = pgx.ForEachRow(rows, []any{&destination, &steps, &reason}, func() error {
		out = append(out, Finding{ID: "records.unread", Level: Warn, What: fmt.Sprintf("%d orders wait for %s: %s", steps, destination, reason),
			Fix: fmt.Sprintf(`correct the cause, then ebb retry --destination %s --cause "cannot be read" --reason TEXT`, destination)})
		return nil
	})
	return out, err
}
