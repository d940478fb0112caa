package bulk

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// A Fate is what has become of a dead letter that an operator has selected.
type Fate string

// Fates.
const (
	FateDelivered Fate = "delivered" // passed on to its recipients, who may still reject it
	FateDismissed Fate = "dismissed"
	FateClosed    Fate = "closed"  // erased, or matched with its create event
	FateDelayed   Fate = "delayed" // an outcome that its webhook has yet to accept
	FateSkipped   Fate = "skipped" // the preview left it out, so it is still a dead letter
	FateFailed    Fate = "failed"  // the action did not apply to it, so it is still a dead letter
)

// ReportedRecord is a dead letter in a DeadLetterReport.
type ReportedRecord struct {
	ID        int64
	Aggregate sagastore.Key // as in RecordResult
	Fate      Fate
	// Detail names the recipients, or says why the record is still a dead letter. It may be empty.
	Detail string
	// Deleted reports that the dead letter can no longer be shown.
	Deleted bool
}

// DeadLetterReport is the result of an executed plan, including the records that its preview skipped.
type DeadLetterReport struct {
	Plan    string
	At      time.Time
	Records []ReportedRecord
}

// deadLetterState is the present state of a dead letter.
type deadLetterState struct {
	resolution, reason string
	delayed            bool
}

// ReportDeadLetters returns what has become of the dead letters of a plan. It returns ErrNoPlan unless the plan has been executed.
func ReportDeadLetters(ctx context.Context, pool *pgxpool.Pool, plan string) (DeadLetterReport, error) {
	saved, err := loadRecords(ctx, pool, plan)
	if err != nil {
		return DeadLetterReport{}, err
	}
	if saved.reportedAt == nil {
		return DeadLetterReport{}, ErrNoPlan
	}
	states, err := readDeadLetterStates(ctx, pool, saved.records)
	if err != nil {
		return DeadLetterReport{}, err
	}
	report := DeadLetterReport{Plan: plan, At: *saved.reportedAt}
	for _, record := range saved.records {
		state, exists := states[record.ID]
		report.Records = append(report.Records, reportRecord(record, state, exists))
	}
	return report, nil
}

// RecentDeadLetterReport returns the report of the latest plan with the filter that was executed within the
// last hour. It returns ErrNoPlan if there is none.
func RecentDeadLetterReport(ctx context.Context, pool *pgxpool.Pool, f inspect.DeadLetterFilter) (DeadLetterReport, error) {
	var plan string
	err := pool.QueryRow(ctx, `SELECT id::text FROM ebb.plans
WHERE filter_digest = $1 AND reported_at >= statement_timestamp() - $2::interval ORDER BY reported_at DESC LIMIT 1`,
		digestOf(f), planTTL).Scan(&plan)
	if errors.Is(err, pgx.ErrNoRows) {
		return DeadLetterReport{}, ErrNoPlan
	}
	if err != nil {
		return DeadLetterReport{}, fmt.Errorf("find the latest result: %w", err)
	}
	return ReportDeadLetters(ctx, pool, plan)
}

func readDeadLetterStates(ctx context.Context, pool *pgxpool.Pool, records []savedRecord) (map[int64]deadLetterState, error) {
	ids := make([]int64, len(records))
	for i, record := range records {
		ids[i] = record.ID
	}
	const sql = "SELECT id, resolution, reason, webhook <> '' FROM " + sagastore.DeadLettersSQL + " WHERE id = ANY ($1)"
	rows, _ := pool.Query(ctx, sql, ids) // ForEachRow returns the error
	states := map[int64]deadLetterState{}
	var id int64
	var state deadLetterState
	_, err := pgx.ForEachRow(rows, []any{&id, &state.resolution, &state.reason, &state.delayed}, func() error {
		states[id] = state
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read dead letters: %w", err)
	}
	return states, nil
}

// reportRecord lets the present state decide, because a webhook or another operator may have acted on the record since.
func reportRecord(record savedRecord, state deadLetterState, exists bool) ReportedRecord {
	out := ReportedRecord{ID: record.ID, Aggregate: record.previewed().Aggregate, Deleted: !exists}
	retried := record.Action != string(Skip) && record.Action != string(Dismiss)
	switch {
	case state.resolution == "retried", !exists && retried: // a delayed outcome is deleted when it is delivered
		out.Fate = FateDelivered
		if retried {
			out.Detail = record.describeDelivery()
		}
	case state.resolution == "dismissed", !exists && record.Action == string(Dismiss):
		out.Fate = FateDismissed
	case state.resolution != "", !exists:
		out.Fate = FateClosed
		out.Detail = state.resolution
	case record.Action == string(Skip):
		out.Fate = FateSkipped
		out.Detail = record.Result
	case record.Refusal != "":
		out.Fate = FateFailed
		out.Detail = record.Refusal
	case state.delayed:
		out.Fate = FateDelayed
		out.Detail = state.reason
	default:
		out.Fate = FateFailed
		out.Detail = state.reason
	}
	return out
}

func (r savedRecord) describeDelivery() string {
	if r.Action == actionRelease {
		return "the held event is released"
	}
	return "recipients: " + r.Result
}
