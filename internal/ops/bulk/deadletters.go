package bulk

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/kafka/topicread"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
	"github.com/ebbline/ebb/schemas"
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

// DeadLetterResult counts dead letters with the same outcome.
type DeadLetterResult struct {
	Topic string `json:"topic"`
	// Action is "retry", "release" for the retry of a held event, "dismiss", or "skip" for those that stay dead letters.
	Action string `json:"action"`
	// Result names the recipients, or the reason for skipping.
	Result  string `json:"result"`
	Records int    `json:"records"`
}

const deadLetterSQL = `SELECT topic, partition, record_offset, key, headers, value, record_time, topic_id, webhook <> '',
		cancel_source, ` + sagastore.DeadLetterCodeSQL + ` FROM ebb.dead_letters WHERE id = $1 AND resolution = ''`

// CountSkipped returns the number of dead letters that the action did not apply to.
func CountSkipped(results []DeadLetterResult) (n int) {
	for _, r := range results {
		if r.Action == string(Skip) {
			n += r.Records
		}
	}
	return n
}

// DeadLetterPlan describes what RetryDeadLetters or Dismiss would do.
type DeadLetterPlan struct {
	Header
	Results []DeadLetterResult `json:"results"`
	// Records lists what Results counts.
	Records []RecordResult `json:"-"`
}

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

// Target returns the settings that a plan depends on. Under another version of its source, a record
// could decode to an event other than the previewed one, and other destinations could receive it.
func (r DeadLetterResolver) Target(ctx context.Context, action Action) (string, error) {
	if action == Dismiss {
		return "", nil
	}
	set, err := r.Store.Registry.Sources(ctx)
	if err != nil {
		return "", err
	}
	versions, err := r.Store.Registry.Versions(ctx)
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

// skipFor marks the record as skipped if err only means that it stays a dead letter. It returns any other error.
func (r *RecordResult) skipFor(err error) error {
	reason, skipped := skipReasonOf(err)
	if skipped {
		r.Action = string(Skip)
		r.Result = reason
	} else if err != nil {
		return fmt.Errorf("dead letter %d: %w", r.ID, err)
	}
	return nil
}

func (r DeadLetterResolver) reportProgress(done, total int) {
	if r.Progress != nil {
		r.Progress(done, total)
	}
}

// skipReasonOf reports whether err only means that a record stays a dead letter, and why.
func skipReasonOf(err error) (reason string, skipped bool) {
	if skip, ok := errors.AsType[skipError](err); ok {
		return string(skip), true
	}
	for _, refusal := range []error{sagastore.ErrNotComparable, sagastore.ErrHeldChanged, sagastore.ErrPastRetention} {
		if errors.Is(err, refusal) {
			return refusal.Error(), true
		}
	}
	if errors.Is(err, saga.ErrReplayOutOfOrder) {
		return err.Error(), true
	}
	if errors.Is(err, sagastore.ErrDeadLetterClosed) {
		return "already retried or dismissed", true
	}
	return "", false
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

type storedRecord struct {
	*kgo.Record
	topicID      [16]byte
	delayed      bool   // a webhook retries it
	cancelSource string // see inspect.DeadLetter.CancelSource
	code         sagastore.DeadLetterCode
}

// record returns the record of a dead letter as it was read from Kafka.
func (r DeadLetterResolver) record(ctx context.Context, id int64) (storedRecord, error) {
	out := storedRecord{Record: &kgo.Record{}}
	var column []byte
	var at pgtype.Timestamptz
	if err := r.Pool.QueryRow(ctx, deadLetterSQL, id).Scan(&out.Topic, &out.Partition,
		&out.Offset, &out.Key, &column, &out.Value, &at, &out.topicID, &out.delayed, &out.cancelSource, &out.code); err != nil {
		return out, err
	}
	out.Timestamp = at.Time
	headers, err := sagastore.DecodeHeaders(column)
	out.Headers = headers
	return out, err
}

// skipError is the reason why a record stays a dead letter.
type skipError string

func (s skipError) Error() string { return string(s) }

// prepareEvents reads a source's record, and adds its events, aggregate and recipients to result.
func (r DeadLetterResolver) prepareEvents(ctx context.Context, result *RecordResult, record storedRecord, how intent) error {
	set, err := r.Store.Registry.Sources(ctx)
	if err != nil {
		return err
	}
	events, err := r.events(ctx, set, record)
	if err != nil {
		return err
	}
	result.setEvent(set, events[0])
	var recipients []string
	for _, e := range events {
		to, err := r.preview(ctx, set, record.Record, e)
		if err != nil {
			return err
		}
		if to == "" {
			continue
		}
		old, err := r.hasUnreportedPriorRow(ctx, record, e)
		if err != nil {
			return err
		}
		if old && how != byID {
			return skipError(priorRowWarning + "; dismiss it if the old row was inserted again, or retry it by its ID if it is new")
		}
		if old {
			to += " (" + priorRowWarning + ")"
		}
		recipients = append(recipients, to)
	}
	if len(recipients) == 0 {
		return skipError("no destination subscribes to event type " + events[0].Type)
	}
	result.Result = strings.Join(recipients, "; ")
	result.pending = &sagastore.RetriedLetter{ID: result.ID, Position: inbox.PositionOf(record.Record), Events: events}
	return nil
}

const priorRowWarning = "the outbox had a row with this ID before the source was added"

// hasUnreportedPriorRow reports whether an event's row may predate its source, although it became a dead letter for
// another reason. For example, adding a legacy event type and retrying its dead letters must not charge old bookings.
func (r DeadLetterResolver) hasUnreportedPriorRow(ctx context.Context, record storedRecord, e *sagastore.Event) (bool, error) {
	if record.code == sagastore.DeadLetterDoubtfulEvent || record.code == sagastore.DeadLetterDoubtfulCancel {
		return false, nil
	}
	return r.Store.Inbox.MayPredateSource(ctx, e)
}

func (r *RecordResult) setEvent(set sources.Set, e *sagastore.Event) {
	r.Aggregate = e.Aggregate
	source := set.Get(e.Aggregate.Type)
	facts := source.Facts(e.Body)
	if sagastore.EventKindOf(source.Spec, e.Type) == saga.Create && facts.Amount != "" {
		r.Amount = facts.Amount
		r.Currency = facts.Currency
	}
}

// events returns a record's event for each source that owns it. There is at least one.
func (r DeadLetterResolver) events(ctx context.Context, set sources.Set, record storedRecord) (events []*sagastore.Event, err error) {
	for _, source := range set.OnTopic(r.Namespace, record.Topic) {
		e, err := inbox.NewMapping(r.Namespace, source.Spec, r.Decoder).Event(ctx, record.Record)
		if errors.Is(err, inbox.ErrNoEvent) {
			continue
		} else if err != nil {
			return nil, skipError(err.Error() + republishHint(source, record.Record, err))
		}
		e.Origin.TopicID = record.topicID
		events = append(events, e)
	}
	if len(events) == 0 {
		return nil, skipError("the record belongs to no source")
	}
	if r.Decoder != nil {
		inbox.DecodeBodies(ctx, r.Decoder, events)
	}
	return events, nil
}

// republishHint returns the remedy for a record that lacks a column because the source file did not
// map it at the time, or the publication omitted it. It returns "" if a recovery could not find the record's row.
func republishHint(source *sources.Version, r *kgo.Record, err error) string {
	_, invalid := errors.AsType[inbox.InvalidError](err)
	identified := len(topicread.Header(r, schemas.HeaderID)) > 0
	if !invalid || !identified || source.Removed || !source.HasStream() || source.Outbox.RowsDeleted() || r.Timestamp.IsZero() {
		return ""
	}
	since := r.Timestamp.AddDate(0, 0, -1) // a row may be older than its record
	return "; if the outbox row is valid, republish it with " + suggest.RecoverSince(source.Aggregate, since).Code() +
		", then dismiss the dead letter"
}

// cancelWithoutPayloadError explains how to settle a cancel that cannot be applied without its payload.
func cancelWithoutPayloadError(source *sources.Version, record *kgo.Record, e *sagastore.Event) error {
	noun := wording.Noun(e.Aggregate.Type)
	return skipError("this is a cancel, and dismissing it undoes nothing, so dismiss it only once the " + noun + " shows the cancel: " +
		e.NoPayload.Error() + republishHint(source, record, e.NoPayload) +
		". If its row has no payload, or is gone, decide yourself. " + manualCancelChoice(e).String())
}

// manualCancelChoice returns the question that settles the dead letter of a cancel which Ebb cannot apply.
func manualCancelChoice(e *sagastore.Event) suggest.Choice {
	aggregate := e.Aggregate.String()
	return suggest.Ask("Is the cancel meant for the "+e.Aggregate.Type+" that is now in effect?",
		suggest.Why(aggregate).If("you are not sure"),
		suggest.Cancel(aggregate).If("it is").WithNote("that undoes every attempt, and you can then dismiss the dead letter"),
		suggest.Answer{If: "it is not", Note: "only dismiss the dead letter"})
}

// preview returns the recipients of a retried event, or "" if there are none.
func (r DeadLetterResolver) preview(ctx context.Context, set sources.Set, record *kgo.Record, e *sagastore.Event) (string, error) {
	if err := r.Store.DeadLetters.CheckRetention(ctx, e); err != nil {
		return "", err
	}
	destinations, err := r.Store.Registry.DestinationsOf(ctx, e)
	switch {
	case err != nil:
		return "", err
	case r.Store.DeadLetters.RetryCancels(e) && r.Store.DeadLetters.LacksPayload(e):
		return "", cancelWithoutPayloadError(set.Get(e.Aggregate.Type), record, e)
	case r.Store.DeadLetters.RetryCancels(e):
		return strings.Join(append([]string{"cancels its " + e.Aggregate.Type}, destinations...), ", "), nil
	case len(destinations) == 0 && sagastore.EventKindOf(set.Get(e.Aggregate.Type).Spec, e.Type) == saga.Canceling:
		return "", skipError("the cancel predates canceled_by. " + manualCancelChoice(e).String())
	case len(destinations) == 0:
		return "", nil
	case e.NoPayload != nil:
		return "", skipError(e.NoPayload.Error() + republishHint(set.Get(e.Aggregate.Type), record, e.NoPayload))
	}
	admission, err := r.Store.DeadLetters.PreviewRetry(ctx, e)
	to := strings.Join(destinations, ", ") + matchNotes[admission.Match]
	if admission.Reordered {
		to += " (after newer events from another partition)"
	}
	return to, err
}

var matchNotes = map[sagastore.Match]string{
	sagastore.Duplicate: " (duplicate; not sent twice)",
	sagastore.ReusedID:  " (as a new event; its ID is already used)",
}
