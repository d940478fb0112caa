package inbox

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/names"
	"github.com/ebbline/ebb/kafka/topicread"
	"github.com/ebbline/ebb/saga/sagastore"
)

// replayBatchSize is the number of ignored records that are applied per transaction.
const replayBatchSize = 100

// Replayer reads the events that a source has ignored from its topic again.
type Replayer struct {
	Namespace names.Namespace
	Store     *sagastore.Store
	// Client must read committed records, keep control records and not consume anything else.
	Client  *kgo.Client
	Decoder Decoder
}

// ReplayResult counts the records of a replay.
type ReplayResult struct {
	// Replayed includes the events that were canceled, erased or delivered in the meantime.
	Replayed    int64 `json:"replayed"`
	DeadLetters int64 `json:"deadLetters"`
	// Expired counts the events that Kafka no longer has. They are stored as a gap.
	Expired int64 `json:"expired"`
	// Unmentioned lists some names beyond sagastore.MaxIgnoredNames that no file mentions yet. Their
	// count stays.
	Unmentioned []sagastore.EventName `json:"unmentioned,omitempty"`
}

// Replay applies the selected events under the latest files, and then closes their counts. selected
// holds replayable results of sagastore.Store.IgnoredEvents, at least one and all of one source. It is
// safe to repeat after a crash.
func (r Replayer) Replay(ctx context.Context, selected []sagastore.Ignored, by sagastore.Action) (ReplayResult, error) {
	set, err := r.Store.Sources(ctx)
	if err != nil {
		return ReplayResult{}, err
	}
	source := set.Get(selected[0].Source)
	mark, err := Watermark(ctx, r.Client, source.Topic(r.Namespace))
	if err != nil {
		return ReplayResult{}, err
	}
	run := &replay{
		Replayer: r, mapping: NewMapping(r.Namespace, source.Spec, r.Decoder), topicID: mark.TopicID,
		selected: selected, found: make([]int64, len(selected)),
	}
	// Cancels come first, so that the events that they cancel make no calls.
	for _, cancels := range []bool{true, false} {
		if err := run.scan(ctx, cancels); err != nil {
			return run.result, err
		}
	}
	err = run.closeCounts(ctx, by)
	return run.result, err
}

// replay is the state of one call of Replay.
type replay struct {
	Replayer
	mapping  Mapping
	topicID  [16]byte
	selected []sagastore.Ignored
	found    []int64 // by index in selected
	batch    []*kgo.Record
	result   ReplayResult
}

// scan applies either the selected cancels or the other selected events.
func (r *replay) scan(ctx context.Context, cancels bool) error {
	since := slices.MinFunc(r.selected, func(x, y sagastore.Ignored) int { return x.First.Compare(y.First) }).First
	add := func(record *kgo.Record) error { return r.add(ctx, record, cancels) }
	err := topicread.Since(ctx, r.Client, since, add, r.mapping.Source().Topic(r.Namespace))
	if err != nil {
		return err
	}
	return r.flush(ctx)
}

// add adds a record to the batch if it is selected.
func (r *replay) add(ctx context.Context, record *kgo.Record, cancels bool) error {
	source := r.mapping.Source()
	label, err := r.mapping.Label(ctx, record)
	if err != nil {
		return err
	}
	if label == nil || slices.Contains(source.CanceledBy, label.Type) != cancels {
		return nil
	}
	i := r.countOf(label)
	if i < 0 {
		return nil
	}
	ignored := r.Store.Ignores(source.Aggregate, label, r.topicID)
	if ignored || r.Store.Excuses(source.Aggregate, label.EventName) { // it may have been counted before it was listed
		r.found[i]++
	}
	if !ignored {
		return nil
	}
	if !r.Store.Handles(source.Aggregate, label.EventName) {
		if len(r.result.Unmentioned) < sagastore.MaxIgnoredNames && !slices.Contains(r.result.Unmentioned, label.EventName) {
			r.result.Unmentioned = append(r.result.Unmentioned, label.EventName)
		}
		return nil
	}
	r.batch = append(r.batch, record)
	if len(r.batch) < replayBatchSize {
		return nil
	}
	return r.flush(ctx)
}

// countOf returns the index of the selected count that covers a record, or -1.
func (r *replay) countOf(label *sagastore.Label) int {
	at := label.Origin.Timestamp
	for _, name := range []sagastore.EventName{label.EventName, {}} {
		covers := func(i sagastore.Ignored) bool { return i.EventName == name && !at.Before(i.First) && !at.After(i.Last) }
		if i := slices.IndexFunc(r.selected, covers); i >= 0 {
			return i
		}
	}
	return -1
}

func (r *replay) flush(ctx context.Context) error {
	if len(r.batch) == 0 {
		return nil
	}
	records, err := r.mapping.Records(ctx, r.batch)
	if err != nil {
		return err
	}
	deadLetters, err := r.Store.ReplayIgnored(ctx, r.topicID, records)
	if err != nil {
		return err
	}
	r.result.DeadLetters += int64(deadLetters)
	r.result.Replayed += int64(len(records) - deadLetters)
	r.batch = nil
	return nil
}

func (r *replay) closeCounts(ctx context.Context, by sagastore.Action) error {
	for i, count := range r.selected {
		if count.EventName == (sagastore.EventName{}) && len(r.result.Unmentioned) > 0 {
			continue
		}
		expired := max(count.Events-r.found[i], 0)
		if err := r.Store.CloseIgnored(ctx, count, "replayed", expired, by); err != nil {
			return err
		}
		r.result.Expired += expired
	}
	return nil
}
