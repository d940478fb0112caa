package inbox

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/kafka/topicread"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// Topic reads events that are missing from the saga store because no destination subscribed to them
// when they were published.
type Topic struct {
	process.Env
	// Client must read committed records, keep control records and not consume anything else.
	Client  *kgo.Client
	Decoder Decoder
	Store   *sagastore.Store
}

// backfillBatchSize is the number of events stored per transaction.
const backfillBatchSize = 1000

// Backfill stores the destination's missing events in the given time range so that a replay can
// select them. It returns the number stored.
func (t Topic) Backfill(ctx context.Context, destination *sagastore.Version, from, until time.Time) (stored int, err error) {
	set, err := t.Store.Definitions.Sources(ctx)
	if err != nil {
		return 0, err
	}
	mapping := NewMapping(t.Namespace, set.Get(destination.Aggregate).Spec, t.Decoder)
	topic := mapping.Source().Topic(t.Namespace)
	mark, err := Watermark(ctx, t.Client, topic)
	if err != nil {
		return 0, err
	}
	canceled, err := t.ignoredCancels(ctx, mapping, mark, from)
	if err != nil {
		return 0, err
	}
	var found []*sagastore.Event
	store := func() error {
		n, err := t.store(ctx, found)
		stored += n
		found = nil
		return err
	}
	err = topicread.Since(ctx, t.Client, from, func(r *kgo.Record) error {
		e, err := readEvent(ctx, mapping, r)
		if err != nil {
			return err
		}
		if e == nil || e.NoPayload != nil || !slices.Contains(destination.EventTypes, e.Type) ||
			e.CreatedAt.Before(from) || !until.IsZero() && !e.CreatedAt.Before(until) {
			return nil
		}
		e.Origin.TopicID = mark.TopicID
		if c := canceled[e.Aggregate]; c != nil && precedes(e, c) {
			return nil
		}
		found = append(found, e)
		if len(found) < backfillBatchSize {
			return nil
		}
		return store()
	}, topic)
	err = errors.Join(err, store())
	return stored, err
}

// ignoredCancels returns each aggregate's latest cancel among those that predate canceled_by. They
// undo nothing, but the events that they canceled must not be backfilled.
func (t Topic) ignoredCancels(ctx context.Context, m Mapping, mark *sagastore.Watermark, from time.Time,
) (latest map[sagastore.Key]*sagastore.Event, err error) {
	latest = map[sagastore.Key]*sagastore.Event{}
	if len(m.Source().CanceledBy) == 0 {
		return latest, nil
	}
	err = topicread.Since(ctx, t.Client, from, func(r *kgo.Record) error {
		if !m.MayCancel(r) {
			return nil
		}
		e, err := readEvent(ctx, m, r)
		if err != nil {
			return err
		}
		if e == nil || !slices.Contains(m.Source().CanceledBy, e.Type) {
			return nil
		}
		e.Origin.TopicID = mark.TopicID
		e.Payload = nil
		known := latest[e.Aggregate]
		if t.Store.Definitions.KindOf(e) != saga.Canceling && (known == nil || known.ID != e.ID && precedes(known, e)) {
			latest[e.Aggregate] = e
		}
		return nil
	}, m.Source().Topic(t.Namespace))
	return latest, err
}

// precedes orders two events of one aggregate.
func precedes(x, y *sagastore.Event) bool {
	if x.Unversioned && x.Origin.Partition != y.Origin.Partition {
		return !x.CreatedAt.After(y.CreatedAt)
	}
	return x.Version < y.Version
}

// readEvent returns nil without an error if the record is not a valid event of the source.
func readEvent(ctx context.Context, m Mapping, r *kgo.Record) (*sagastore.Event, error) {
	e, err := m.Event(ctx, r)
	if _, invalid := errors.AsType[InvalidError](err); invalid || errors.Is(err, ErrNoEvent) {
		err = nil
	}
	return e, err
}

func (t Topic) store(ctx context.Context, found []*sagastore.Event) (int, error) {
	missing, err := t.Store.Inbox.MissingEvents(ctx, found)
	if err != nil {
		return 0, err
	}
	DecodeBodies(ctx, t.Decoder, missing)
	return len(missing), t.Store.Inbox.StoreEvents(ctx, missing)
}
