package inspect

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// skippedCancelsSQL lists the skipped cancels of each operation.
const skippedCancelsSQL = `SELECT o.id, o.created_at, ` + sagastore.OperationEndedSQL + `, bool_and(i.changed),
	array_agg(i.aggregate_type ORDER BY i.number), array_agg(i.aggregate_id ORDER BY i.number), array_agg(i.saga_id ORDER BY i.number)
` + sagastore.SkippedCancelsSQL + ` GROUP BY o.id ORDER BY o.id`

// skippedCancels reports the aggregates that an operation did not cancel because they had changed, or because
// it was stopped. Unlike a step that stays parked, they look healthy.
func skippedCancels(ctx context.Context, cfg StatusConfig, _ []Finding) ([]Finding, error) {
	rows, _ := cfg.Pool.Query(ctx, skippedCancelsSQL) // CollectRows returns the error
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
	var ended, onlyChanged bool
	var types, ids []string
	var sagas []saga.ID
	if err := row.Scan(&operation, &c.Since, &ended, &onlyChanged, &types, &ids, &sagas); err != nil {
		return Finding{}, err
	}
	var members []member
	listed := map[sagastore.Key]bool{}
	for i, id := range ids {
		key := sagastore.Key{Type: types[i], ID: id}
		if listed[key] { // a second create that waits has an item of its own
			continue
		}
		listed[key] = true
		members = append(members, member{key: key, sagas: sagas[i : i+1]})
	}
	c.Impact.setMembers(members)
	c.Impact.Operation = operation
	c.Since = c.Since.UTC()
	c.Impact.Source = c.Impact.OldestSource
	aggregates := explain.Count(int(c.Impact.Aggregates), []string{c.Impact.OldestSource})
	giveUp := suggest.AcceptSkippedCancels(operation).If("none of them should")
	if !ended { // it may yet skip others
		giveUp = suggest.Answer{If: "none of them should", Note: "let the operation end, and then accept the loss"}
	}
	if !onlyChanged {
		c.Headline = explain.StoppedCancelHeadline(operation)
		c.Message = fmt.Sprintf("operation %d has stopped, and has not canceled %s", operation, aggregates)
		again := suggest.Answer{If: "they should", Note: "fix the cause of any failures, and then run the same cancel again"}
		c.Fix = suggest.ShowOperation(operation).WithChoice(suggest.Ask("Should the others still be canceled?", again, giveUp))
		return c, nil
	}
	c.Headline = explain.SkippedCancelsHeadline(operation)
	c.Message = fmt.Sprintf("operation %d did not cancel %s that changed after the preview", operation, aggregates)
	first := sagastore.Key{Type: c.Impact.OldestSource, ID: c.Impact.OldestID}
	c.Fix = suggest.ShowOperation(operation).WithChoice(suggest.Ask("Should "+suggest.Quote(first.String())+" still be canceled?",
		suggest.Cancel(first.String()).If("it should"), giveUp))
	return c, nil
}
