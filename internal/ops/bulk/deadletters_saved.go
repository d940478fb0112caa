package bulk

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// savedRecord is an element of ebb.plans.records. An erasure deletes the plans that have its dead letters or its
// aggregate, and finds them by the JSON names.
type savedRecord struct {
	ID            int64  `json:"id"`
	AggregateType string `json:"aggregate_type,omitempty"`
	AggregateID   string `json:"aggregate_id,omitempty"`
	// Topic, Action and Result are as previewed; see DeadLetterResult.
	Topic  string `json:"topic"`
	Action string `json:"action"`
	Result string `json:"result,omitempty"`
	// Code is that of the dead letter. It tells a held event, which its aggregate waits for.
	Code sagastore.DeadLetterCode `json:"code,omitempty"`
	// Refusal is why the execution skipped a record that the preview did not.
	Refusal string `json:"refusal,omitempty"`
}

func newSavedRecords(results []RecordResult) []savedRecord {
	records := make([]savedRecord, len(results))
	for i, r := range results {
		records[i] = savedRecord{
			ID: r.ID, AggregateType: r.Aggregate.Type, AggregateID: r.Aggregate.ID, Topic: r.Topic, Action: r.Action,
			Result: withoutNUL(r.Result), Code: r.Code,
		}
	}
	return records
}

// previewed returns the record as its preview showed it.
func (r savedRecord) previewed() RecordResult {
	aggregate := sagastore.Key{Type: r.AggregateType, ID: r.AggregateID}
	return RecordResult{ID: r.ID, Topic: r.Topic, Action: r.Action, Result: r.Result, Aggregate: aggregate, Code: r.Code}
}

// savedRecords is what a plan for dead letters stores besides its items.
type savedRecords struct {
	action     Action
	records    []savedRecord
	reportedAt *time.Time // nil until the plan has been executed
}

// executed returns what the execution did to the plan's items.
func (s savedRecords) executed() (results []RecordResult) {
	for _, record := range s.records {
		if record.Action == string(Skip) {
			continue
		}
		result := record.previewed()
		if record.Refusal != "" {
			result.Action = string(Skip)
			result.Result = record.Refusal
		}
		results = append(results, result)
	}
	return results
}

// withoutNUL makes a text that quotes a record fit for jsonb.
func withoutNUL(text string) string { return strings.ReplaceAll(text, "\x00", "\uFFFD") }

func digestOf(f inspect.DeadLetterFilter) []byte {
	sum := sha256.Sum256(fmt.Appendf(nil, "%d %q %q %d %d", f.IDs, f.Topic, f.Cause, f.Since.Unix(), f.Until.Unix()))
	return sum[:]
}

// saveRecords adds the filter and the previewed records to a saved plan.
func saveRecords(ctx context.Context, pool *pgxpool.Pool, plan DeadLetterPlan, f inspect.DeadLetterFilter) error {
	records := newSavedRecords(plan.Records)
	_, err := pool.Exec(ctx, "UPDATE ebb.plans SET filter_digest = $2, records = $3 WHERE id = $1::text::uuid", plan.ID, digestOf(f), records)
	if err != nil {
		return fmt.Errorf("save the records of plan %s: %w", plan.ID, err)
	}
	return nil
}

// loadRecords returns the zero value if there is no such plan.
func loadRecords(ctx context.Context, pool *pgxpool.Pool, plan string) (s savedRecords, err error) {
	if uuid.Validate(plan) != nil {
		return s, nil //nolint:nilerr // no plan has such an ID
	}
	err = pool.QueryRow(ctx, "SELECT action, records, reported_at FROM ebb.plans WHERE id = $1", uuid.MustParse(plan)).
		Scan(&s.action, &s.records, &s.reportedAt)
	if err != nil && !errors.Is(err, pgx.ErrNoRows) {
		return s, fmt.Errorf("load the records of plan %s: %w", plan, err)
	}
	return s, nil
}

// finish marks a plan as executed, and notes why records were skipped. Of overlapping executions, the first to end is
// kept. Each skips the records that another has closed, but a report follows the dead letters' own state.
func (s savedRecords) finish(ctx context.Context, pool *pgxpool.Pool, plan string, results []RecordResult) error {
	refusals := map[int64]string{}
	for _, result := range results {
		if result.Action == string(Skip) {
			refusals[result.ID] = withoutNUL(result.Result)
		}
	}
	records := slices.Clone(s.records)
	if records == nil { // an earlier release has saved the plan
		records = newSavedRecords(results)
	}
	for i, record := range records {
		records[i].Refusal = refusals[record.ID]
	}
	_, err := pool.Exec(ctx, `UPDATE ebb.plans SET executed = true, reported_at = clock_timestamp(), records = $2
WHERE id = $1::text::uuid AND NOT executed`, plan, records)
	if err != nil {
		return fmt.Errorf("mark plan %s: %w", plan, err)
	}
	return nil
}
