package bulk

import (
	"context"
	"fmt"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// DeadLetterResolver retries or dismisses dead letters, once for all consumers of their topics. Unlike
// an operation, their retry needs no runner or canary batch, because only events that are new to the
// saga store cause calls, and those are processed like any other event.
type DeadLetterResolver struct {
	process.Env
	Store *sagastore.Store
	// Decoder decodes record values.
	Decoder inbox.Decoder
	// Progress, if set, is called before each dead letter that Preview or Execute processes, with
	// the number processed so far.
	Progress func(done, total int)
}

// DeadLetterPlan describes what RetryDeadLetters or Dismiss would do.
type DeadLetterPlan struct {
	Header
	Results []DeadLetterResult `json:"results"`
	// Records lists what Results counts.
	Records []RecordResult `json:"-"`
}

// Target returns the settings that a plan depends on. Under another version of its source, a record
// could decode to an event other than the previewed one, and other destinations could receive it.
func (r DeadLetterResolver) Target(ctx context.Context, action Action) (string, error) {
	if action == Dismiss {
		return "", nil
	}
	set, err := r.Store.Definitions.Sources(ctx)
	if err != nil {
		return "", err
	}
	versions, err := r.Store.Definitions.Versions(ctx)
	return fmt.Sprintf("configuration revision %d", len(set)+len(versions)), err
}

// Preview plans RetryDeadLetters or Dismiss and saves the plan for Execute, unless there is nothing to do.
// It may return ErrInvalid or an error of inspect.DeadLetterIDs.
func (r DeadLetterResolver) Preview(ctx context.Context, action Action, l inspect.DeadLetterFilter) (DeadLetterPlan, error) {
	target, err := r.Target(ctx, action)
	plan := DeadLetterPlan{Header: Header{Action: action, target: target}}
	if err != nil {
		return plan, err
	}
	if period := (inspect.Filter{Since: l.Since, Until: l.Until}).Describe(); period != "" {
		plan.Selection = "dead letters stored" + period
	}
	verb, known := map[Action]string{RetryDeadLetters: "Retry", Dismiss: "Dismiss"}[action]
	if !known {
		return plan, fmt.Errorf("%w: %q does not apply to dead letters", ErrInvalid, action)
	}
	ids, err := inspect.DeadLetterIDs(ctx, r.Pool, l)
	if err != nil {
		return plan, err
	}
	plan.Records, err = r.applyAll(ctx, deadLetterJob{action: action, how: intentOf(l), dryRun: true}, ids)
	plan.Results = CountResults(plan.Records)
	if err != nil {
		return plan, err
	}
	ids = plannedIDs(plan.Records)
	plan.Items = len(ids)
	plan.Summary = verb + " " + wording.Quantity(len(ids), "dead letter")
	if len(ids) == 0 {
		return plan, nil
	}
	if err := plan.save(ctx, r.Pool, ids); err != nil {
		return plan, err
	}
	return plan, saveRecords(ctx, r.Pool, plan, l)
}

// plannedIDs returns the IDs of the records that are not skipped. Those of an aggregate are adjacent and keep their order.
func plannedIDs(records []RecordResult) (ids []int64) {
	byAggregate := map[sagastore.Key][]int64{}
	for _, record := range records {
		if record.Action != string(Skip) {
			byAggregate[record.Aggregate] = append(byAggregate[record.Aggregate], record.ID)
		}
	}
	for _, record := range records {
		ids = append(ids, byAggregate[record.Aggregate]...)
		delete(byAggregate, record.Aggregate)
	}
	return ids
}

// Execute retries or dismisses the dead letters of a saved plan. It skips those that are no longer
// open, so it is safe to repeat after a crash, or concurrently. Once it has finished, a repeat only returns
// the same results. Its errors are those of Start.
func (r DeadLetterResolver) Execute(ctx context.Context, action Action, plan string, by sagastore.Action) ([]RecordResult, error) {
	saved, err := loadRecords(ctx, r.Pool, plan)
	if err != nil {
		return nil, err
	}
	if saved.reportedAt != nil && saved.action == action {
		return saved.executed(), nil
	}
	target, err := r.Target(ctx, action)
	if err != nil {
		return nil, err
	}
	_, ids, err := loadFor[int64](ctx, r.Pool, plan, action, target)
	if err != nil {
		return nil, err
	}
	results, err := r.applyAll(ctx, deadLetterJob{action: action, how: byID, by: by}, ids)
	if err != nil {
		return results, err
	}
	return results, saved.finish(ctx, r.Pool, plan, results)
}
