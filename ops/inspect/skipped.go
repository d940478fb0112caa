package inspect

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/store/sagastore"
)

// skippedCancelPeriod is how long after the end of its operation a skipped cancel is reported. The
// operator may decide against canceling, which leaves no record.
const skippedCancelPeriod = 24 * time.Hour

// skippedCancelsSQL lists each operation's changed aggregates that are still in effect and that no
// later operation has taken over. The change may be a new create event.
const skippedCancelsSQL = `SELECT o.id, o.created_at,
	array_agg(i.aggregate_type ORDER BY i.number), array_agg(i.aggregate_id ORDER BY i.number), array_agg(i.saga_id ORDER BY i.number)
FROM ebb.operations o
JOIN ebb.operation_items i ON i.operation = o.id AND i.state = 'SKIPPED' AND i.changed
WHERE o.action = 'cancel' AND coalesce(o.finished_at, 'infinity') > statement_timestamp() - $1::interval AND EXISTS (
	SELECT FROM ebb.sagas s WHERE s.aggregate_type = i.aggregate_type AND s.aggregate_id = i.aggregate_id AND s.kind = 'create'
		AND s.state IN ('RUNNING', 'COMPLETED') AND s.pending_decision = '' AND s.created_at < coalesce(o.finished_at, 'infinity')
		AND NOT EXISTS (SELECT FROM ebb.operation_items later WHERE later.saga_id = s.id AND later.destination = ''
			AND later.operation > o.id AND (later.state <> 'SKIPPED' OR later.response <> '')))
GROUP BY o.id ORDER BY o.id`

// skippedCancels reports the aggregates that an operation did not cancel because they had changed.
// Unlike a step that stays parked, they look healthy.
func skippedCancels(ctx context.Context, cfg StatusConfig, _ []Finding) ([]Finding, error) {
	rows, _ := cfg.Pool.Query(ctx, skippedCancelsSQL, skippedCancelPeriod) // CollectRows returns the error
	causes, err := pgx.CollectRows(rows, scanSkippedCancels)
	if err != nil {
		return nil, fmt.Errorf("read skipped cancels: %w", err)
	}
	for i := range causes {
		if err := causes[i].Impact.setAmounts(ctx, cfg.Pool); err != nil {
			return nil, err
		}
	}
	return causes, nil
}

// scanSkippedCancels reads a row of skippedCancelsSQL.
func scanSkippedCancels(row pgx.CollectableRow) (Finding, error) {
	c := Finding{Code: CancelSkipped, Impact: &Impact{}}
	var operation int64
	var types, ids []string
	var sagas []saga.ID
	if err := row.Scan(&operation, &c.Since, &types, &ids, &sagas); err != nil {
		return Finding{}, err
	}
	members := make([]member, len(ids))
	for i, id := range ids {
		members[i] = member{key: sagastore.Key{Type: types[i], ID: id}, sagas: sagas[i : i+1]}
	}
	c.Impact.setMembers(members)
	c.Since = c.Since.UTC()
	c.Impact.Source = c.Impact.OldestSource
	c.Headline = skippedCancelsHeadline(operation)
	c.Message = fmt.Sprintf("operation %d did not cancel %s that changed after the preview", operation,
		Count(int(c.Impact.Aggregates), []string{c.Impact.OldestSource}))
	first := sagastore.Key{Type: c.Impact.OldestSource, ID: c.Impact.OldestID}
	c.Fix = suggest.ShowOperation(operation).WithChoice(suggest.Ask("Should "+suggest.Quote(first.String())+" still be canceled?",
		suggest.Cancel(first.String()).If("it should"), suggest.Answer{If: "it should not", Note: "leave it as it is"}))
	return c, nil
}
