package bulk

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
)

// deadLetterJob is one preview or execution of RetryDeadLetters or Dismiss.
type deadLetterJob struct {
	action Action
	how    intent
	dryRun bool
	by     sagastore.Action // zero in a dry run
}

// recordAction returns the Action of a RecordResult to which the job applies.
func (j deadLetterJob) recordAction() string {
	if j.action == RetryDeadLetters {
		return "retry"
	}
	return string(j.action)
}

// applyAll applies the action to the dead letters in order, and then to the held events among them.
func (r DeadLetterResolver) applyAll(ctx context.Context, job deadLetterJob, ids []int64) (out []RecordResult, err error) {
	aggregates, others, err := r.selectHeld(ctx, ids, job.how)
	if err != nil {
		return nil, err
	}
	out, err = r.applyRecords(ctx, job, others, len(ids))
	if err != nil {
		return out, err
	}
	for _, a := range aggregates {
		r.reportProgress(len(out), len(ids))
		results, err := r.applyHeld(ctx, job, a)
		if err != nil {
			return out, err
		}
		out = append(out, results...)
	}
	return out, nil
}

// applyRecords applies the action to dead letters that are not held. It retries adjacent records of an aggregate in one
// transaction, so that no worker can send a create before the cancel that follows it is applied.
func (r DeadLetterResolver) applyRecords(ctx context.Context, job deadLetterJob, ids []int64, total int) (out []RecordResult, err error) {
	first := 0 // of the results whose events have yet to be retried
	for i, id := range ids {
		r.reportProgress(i, total)
		result, err := r.apply(ctx, job, id)
		err = result.skipFor(err)
		if err != nil {
			return out, err
		}
		out = append(out, result)
		if result.Action == string(Skip) || result.Aggregate == out[first].Aggregate {
			continue
		}
		if err := r.retryTogether(ctx, job, out[first:i]); err != nil {
			return out, err
		}
		first = i
	}
	return out, r.retryTogether(ctx, job, out[first:])
}

// retryTogether retries the events of some results, unless the job is a dry run. If that is refused, it marks them as skipped.
func (r DeadLetterResolver) retryTogether(ctx context.Context, job deadLetterJob, results []RecordResult) error {
	var letters []sagastore.RetriedLetter
	for i, result := range results {
		if result.pending != nil {
			letters = append(letters, *result.pending)
		}
		results[i].pending = nil // a large retry would otherwise keep all payloads in memory
	}
	if job.dryRun || len(letters) == 0 {
		return nil
	}
	refusal := r.Store.DeadLetters.Retry(ctx, job.by, letters...)
	for i := range results {
		if err := results[i].skipFor(refusal); err != nil {
			return err
		}
	}
	return nil
}

func (r DeadLetterResolver) reportProgress(done, total int) {
	if r.Progress != nil {
		r.Progress(done, total)
	}
}

func (r DeadLetterResolver) apply(ctx context.Context, job deadLetterJob, id int64) (RecordResult, error) {
	action := job.action
	record, err := r.record(ctx, id)
	result := RecordResult{ID: id, Topic: record.Topic, Action: job.recordAction(), Code: record.code}
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		return result, sagastore.ErrDeadLetterClosed
	case err != nil:
		return result, err
	case record.cancelSource != "":
		result.Aggregate = sagastore.Key{Type: record.cancelSource, ID: string(record.Key)}
		result.Result, err = r.dismissUnmatchedCancel(ctx, action, id, job.dryRun, job.by)
	case action == RetryDeadLetters && record.Topic == r.Namespace.Topic(schemas.AggregateSaga):
		result.Result, err = r.retryOutcome(ctx, id, record, job.dryRun, job.by)
	case action == RetryDeadLetters:
		err = r.prepareEvents(ctx, &result, record, job.how)
	case !job.dryRun:
		err = r.Store.DeadLetters.CloseDeadLetter(ctx, id, "dismissed", job.by)
	}
	return result, err
}

// dismissUnmatchedCancel refuses any action but Dismiss. The cancel has been applied, and applying it again would not
// supply its create.
func (r DeadLetterResolver) dismissUnmatchedCancel(
	ctx context.Context, action Action, id int64, dryRun bool, by sagastore.Action,
) (string, error) {
	const result = "closes a cancel without a known create event; Ebb undoes nothing more"
	switch {
	case action != Dismiss:
		return "", skipError("a retry cannot undo a create event that Ebb does not have; undo it at the destinations, then dismiss the cancel")
	case dryRun:
		return result, nil
	}
	return result, r.Store.DeadLetters.CloseDeadLetter(ctx, id, "dismissed", by)
}
