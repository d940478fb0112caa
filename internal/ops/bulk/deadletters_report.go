package bulk

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// An attachment is a row of ebb.plans that belongs to a plan for dead letters. Its action is one of these, its target is the
// plan's ID, its selection identifies the plan's filter, and its items are an attachmentItems.
const (
	previewAttachment = "dead-letter-preview" // saved with the plan
	resultAttachment  = "dead-letter-result"  // saved when the plan has been executed, and kept until retention deletes it
)

type attachmentItems struct {
	// Action is that of the plan, once it has been executed.
	Action Action `json:"action,omitempty"`
	// LeftOut has the records that the preview skipped, and Executed those of the plan.
	LeftOut  []RecordResult `json:"leftOut"`
	Executed []RecordResult `json:"executed"`
}

type attachment struct {
	attachmentItems
	selection string
	at        time.Time
}

// attachmentID derives an attachment's ID from its plan's, so that a plan has only one of each kind.
func attachmentID(plan, kind string) (uuid.UUID, error) {
	id, err := uuid.Parse(plan)
	if err != nil {
		return id, ErrNoPlan
	}
	return uuid.NewSHA1(id, []byte(kind)), nil
}

func (a attachment) save(ctx context.Context, pool *pgxpool.Pool, plan, kind string) error {
	id, err := attachmentID(plan, kind)
	if err != nil {
		return err
	}
	items, err := json.Marshal([]attachmentItems{a.attachmentItems}) // the column always holds an array
	if err != nil {
		return err
	}
	_, err = pool.Exec(ctx, `INSERT INTO ebb.plans (id, action, target, selection, summary, rate, items)
VALUES ($1, $2, $3, $4, '', 0, $5::text::json) ON CONFLICT DO NOTHING`, id, kind, plan, a.selection, string(items))
	if err != nil {
		return fmt.Errorf("save %s: %w", kind, err)
	}
	return nil
}

// loadAttachment returns ErrNoPlan if the plan has no attachment of the kind.
func loadAttachment(ctx context.Context, pool *pgxpool.Pool, plan, kind string) (a attachment, err error) {
	id, err := attachmentID(plan, kind)
	if err != nil {
		return a, err
	}
	var items []attachmentItems
	err = pool.QueryRow(ctx, "SELECT selection, created_at, items FROM ebb.plans WHERE id = $1", id).Scan(&a.selection, &a.at, &items)
	if errors.Is(err, pgx.ErrNoRows) {
		return a, ErrNoPlan
	}
	if err != nil {
		return a, fmt.Errorf("load %s: %w", kind, err)
	}
	a.attachmentItems = items[0]
	return a, nil
}

// selectionOf identifies a filter. It is a hash, because the filter's text may quote a payload.
func selectionOf(f inspect.DeadLetterFilter) string {
	return uuid.NewSHA1(uuid.Nil, fmt.Appendf(nil, "%d %q %q %d %d", f.IDs, f.Topic, f.Cause, f.Since.Unix(), f.Until.Unix())).String()
}

// savePreview remembers the filter of a saved plan and the records that it leaves out, for its report.
func savePreview(ctx context.Context, pool *pgxpool.Pool, plan DeadLetterPlan, f inspect.DeadLetterFilter) error {
	preview := attachment{selection: selectionOf(f)}
	preview.LeftOut = slices.DeleteFunc(slices.Clone(plan.Records), func(r RecordResult) bool { return r.Action != string(Skip) })
	return preview.save(ctx, pool, plan.ID, previewAttachment)
}

// saveResult records that a plan has been executed. If two executions overlap, the first to end is kept.
func saveResult(ctx context.Context, pool *pgxpool.Pool, plan string, action Action, executed []RecordResult) error {
	result, err := loadAttachment(ctx, pool, plan, previewAttachment)
	if err != nil && !errors.Is(err, ErrNoPlan) { // an earlier release saves none
		return err
	}
	result.Action = action
	result.Executed = executed
	return result.save(ctx, pool, plan, resultAttachment)
}

// A Fate is what has become of a dead letter that an operator has selected.
type Fate string

// Fates.
const (
	FateDelivered Fate = "delivered" // passed on to its recipients, who may still reject it
	FateDismissed Fate = "dismissed"
	FateClosed    Fate = "closed"  // erased, or matched with its create event
	FateDelayed   Fate = "delayed" // an outcome that its webhook has yet to accept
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
	result, err := loadAttachment(ctx, pool, plan, resultAttachment)
	if err != nil {
		return DeadLetterReport{}, err
	}
	records := slices.Concat(result.Executed, result.LeftOut)
	states, err := readDeadLetterStates(ctx, pool, records)
	if err != nil {
		return DeadLetterReport{}, err
	}
	report := DeadLetterReport{Plan: plan, At: result.at}
	for _, record := range records {
		state, exists := states[record.ID]
		report.Records = append(report.Records, reportRecord(record, state, exists))
	}
	return report, nil
}

// RecentDeadLetterReport returns the report of the latest plan with the filter that was executed within the
// last hour. It returns ErrNoPlan if there is none.
func RecentDeadLetterReport(ctx context.Context, pool *pgxpool.Pool, f inspect.DeadLetterFilter) (DeadLetterReport, error) {
	var plan string
	err := pool.QueryRow(ctx, `SELECT target FROM ebb.plans
WHERE action = $1 AND selection = $2 AND created_at >= statement_timestamp() - $3::interval ORDER BY created_at DESC LIMIT 1`,
		resultAttachment, selectionOf(f), planTTL).Scan(&plan)
	if errors.Is(err, pgx.ErrNoRows) {
		return DeadLetterReport{}, ErrNoPlan
	}
	if err != nil {
		return DeadLetterReport{}, fmt.Errorf("find the latest result: %w", err)
	}
	return ReportDeadLetters(ctx, pool, plan)
}

func readDeadLetterStates(ctx context.Context, pool *pgxpool.Pool, records []RecordResult) (map[int64]deadLetterState, error) {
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
func reportRecord(record RecordResult, state deadLetterState, exists bool) ReportedRecord {
	out := ReportedRecord{ID: record.ID, Aggregate: record.Aggregate, Deleted: !exists}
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
		out.Fate = FateFailed
		out.Detail = record.Result
	case state.delayed:
		out.Fate = FateDelayed
		out.Detail = state.reason
	default:
		out.Fate = FateFailed
		out.Detail = state.reason
	}
	return out
}

func (r RecordResult) describeDelivery() string {
	if r.Action == actionRelease {
		return "the held event is released"
	}
	return "recipients: " + r.Result
}
