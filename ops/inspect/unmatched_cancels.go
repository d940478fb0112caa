package inspect

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/saga/sagastore"
)

// unmatchedCancelsSQL selects each source's oldest unmatched cancel, and the first $1 aggregates that have one.
const unmatchedCancelsSQL = `SELECT cancel_source, min(id), min(created_at), count(*), (array_agg(key ORDER BY id))[:$1]
FROM ebb.dead_letters WHERE ` + sagastore.OpenUnmatchedCancelSQL + ` GROUP BY 1 ORDER BY 1`

// unmatchedCancels reports the canceled aggregates whose create event is unknown. They may have no saga, so the
// causes do not count them in Aggregates.
func unmatchedCancels(ctx context.Context, cfg StatusConfig, _ []Cause) ([]Cause, error) {
	rows, _ := cfg.Pool.Query(ctx, unmatchedCancelsSQL, maxNamedAggregates) // CollectRows returns the error
	causes, err := pgx.CollectRows(rows, scanUnmatchedCancels)
	if err != nil {
		return nil, fmt.Errorf("read unmatched cancels: %w", err)
	}
	return causes, nil
}

// scanUnmatchedCancels reads a row of unmatchedCancelsSQL.
func scanUnmatchedCancels(row pgx.CollectableRow) (Cause, error) {
	c := Cause{Kind: UnmatchedCancel, Reason: sagastore.UnmatchedCancelReason}
	var oldest int64
	var count int
	var keys [][]byte
	if err := row.Scan(&c.Source, &oldest, &c.Since, &count, &keys); err != nil {
		return Cause{}, err
	}
	names := nameAggregates(c.Source, keys, count)
	c.Since = c.Since.UTC()
	c.Headline = unmatchedCancelsHeadline(c.Source, count)
	c.Diagnosis = "Canceled: " + strings.Join(names, ", ")
	c.What = fmt.Sprintf("%s %s since %s", c.Headline, c.Diagnosis, formatTime(&c.Since))
	c.Next = UnmatchedCancelAdvice(oldest, names[0])
	if count > 1 {
		c.Next += "; to list the others: " + suggest.ListDeadLetters().Code()
	}
	return c, nil
}

// UnmatchedCancelAdvice returns the suggested command for the dead letter of an unmatched cancel. ref is its
// aggregate as TYPE/ID.
func UnmatchedCancelAdvice(id int64, ref string) string {
	return suggest.DismissDeadLetter(id).String() + " # after checking " + ref + " at its destinations, and undoing what is still in effect"
}

// addUnmatchedCancel adds the open unmatched cancel of the explained aggregate, if it has one.
func (a *Explanation) addUnmatchedCancel(ctx context.Context, cfg StatusConfig) error {
	var id int64
	err := cfg.Pool.QueryRow(ctx, "SELECT id FROM ebb.dead_letters WHERE "+sagastore.OpenUnmatchedCancelSQL+
		" AND cancel_source = $1 AND digest = sha256($2)", a.Aggregate, []byte(a.AggregateID)).Scan(&id)
	if errors.Is(err, pgx.ErrNoRows) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("find unmatched cancel: %w", err)
	}
	a.UnmatchedCancel = id
	a.Notes = append(a.Notes, fmt.Sprintf("Its %s (dead letter %d)", sagastore.UnmatchedCancelReason, id))
	if a.Next == "" {
		a.Next = UnmatchedCancelAdvice(id, a.Ref())
	}
	return nil
}
