package bulk

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// RecordResult is the outcome for one dead letter.
type RecordResult struct {
	ID                    int64
	Topic, Action, Result string // as in DeadLetterResult
	// Aggregate is zero unless the record is an unmatched cancel, or a retry can read it as an event.
	Aggregate sagastore.Key
	// Amount and Currency are those of a create event. Both are empty if the amount is unknown.
	Amount, Currency string
	// Code is empty if the dead letter is no longer open.
	Code sagastore.DeadLetterCode

	// pending holds the events of a source's record until they are retried.
	pending *sagastore.RetriedLetter
}

// DeadLetterResult counts dead letters with the same outcome.
type DeadLetterResult struct {
	Topic string `json:"topic"`
	// Action is "retry", "release" for the retry of a held event, "dismiss", or "skip" for those that stay dead letters.
	Action string `json:"action"`
	// Result names the recipients, or the reason for skipping.
	Result  string `json:"result"`
	Records int    `json:"records"`
}

// CountResults groups the records by topic and outcome.
func CountResults(records []RecordResult) []DeadLetterResult {
	var results []DeadLetterResult
	at := map[DeadLetterResult]int{} // index in results
	for _, record := range records {
		result := DeadLetterResult{Topic: record.Topic, Action: record.Action, Result: record.Result}
		if _, known := at[result]; !known {
			at[result] = len(results)
			results = append(results, result)
		}
		results[at[result]].Records++
	}
	return results
}

// CountSkipped returns the number of dead letters that the action did not apply to.
func CountSkipped(results []DeadLetterResult) (n int) {
	for _, r := range results {
		if r.Action == string(Skip) {
			n += r.Records
		}
	}
	return n
}

// SumRecords sums the amounts of dead letters by currency. Those with an unknown amount come last.
func SumRecords(ctx context.Context, db inspect.Database, records []RecordResult) ([]Total, error) {
	amounts := make([]string, len(records))
	currencies := make([]string, len(records))
	for i, record := range records {
		amounts[i] = record.Amount
		currencies[i] = record.Currency
	}
	// CollectRows returns the error.
	rows, _ := db.Query(ctx, `SELECT count(*), currency, coalesce(sum(nullif(amount, '')::numeric)::text, '')
FROM unnest($1::text[], $2::text[]) AS r (amount, currency) GROUP BY currency ORDER BY currency = '', currency`, amounts, currencies)
	totals, err := pgx.CollectRows(rows, pgx.RowToStructByPos[Total])
	if err != nil {
		return nil, fmt.Errorf("sum amounts: %w", err)
	}
	return totals, nil
}
