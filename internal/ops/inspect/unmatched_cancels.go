package inspect

import (
	"context"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// unmatchedCancelsSQL selects each source's oldest unmatched cancel, and the aggregates that have one.
const unmatchedCancelsSQL = `SELECT cancel_source, min(id), min(created_at), array_agg(key ORDER BY id)
FROM ebb.dead_letters WHERE ` + sagastore.OpenUnmatchedCancelSQL + ` GROUP BY 1 ORDER BY 1`

// unmatchedCancels reports the canceled aggregates whose create event is unknown.
func unmatchedCancels(ctx context.Context, cfg StatusConfig, _ []Finding) ([]Finding, error) {
	rows, _ := cfg.Pool.Query(ctx, unmatchedCancelsSQL) // CollectRows returns the error
	causes, err := pgx.CollectRows(rows, scanUnmatchedCancels)
	if err != nil {
		return nil, fmt.Errorf("read unmatched cancels: %w", err)
	}
	return causes, nil
}

// scanUnmatchedCancels reads a row of unmatchedCancelsSQL.
func scanUnmatchedCancels(row pgx.CollectableRow) (Finding, error) {
	c := Finding{Code: CancelUnmatched, Impact: &Impact{Reason: sagastore.UnmatchedCancelReason}}
	var oldest int64
	var keys [][]byte
	if err := row.Scan(&c.Impact.Source, &oldest, &c.Since, &keys); err != nil {
		return Finding{}, err
	}
	count := len(keys)
	for _, key := range keys {
		c.Impact.members = append(c.Impact.members, member{key: sagastore.Key{Type: c.Impact.Source, ID: string(key)}})
	}
	// The aggregates may have no saga, so there is neither a page for the oldest nor a total.
	c.Impact.Aggregates = int64(count)
	c.Impact.UnknownAmounts = count
	names := nameAggregates(c.Impact.Source, keys[:min(count, maxNamedAggregates)], count)
	c.Since = c.Since.UTC()
	c.Headline = explain.UnmatchedCancelsHeadline(c.Impact.Source, count)
	c.Impact.Diagnosis = "Canceled: " + strings.Join(names, ", ")
	c.Message = fmt.Sprintf("%s %s since %s", c.Headline, c.Impact.Diagnosis, formatTime(&c.Since))
	c.Fix = DeadLetter{ID: oldest, Code: sagastore.DeadLetterUnmatchedCancel}.Advice()
	if count > 1 {
		c.Fix = c.Fix.AddNote("to list the others: " + suggest.ListDeadLetters().Code())
	}
	return c, nil
}
