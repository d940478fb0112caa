package recovery

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/kafka/topicread"
	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
)

// history holds the events that are in Kafka but missing from the database.
type history struct {
	events  map[string]int // count by topic
	first   time.Time      // time of the earliest event
	steps   map[saga.ID][]sagastore.LostStep
	sagas   map[saga.ID][]sagastore.LostSaga
	seq     int64 // highest step or journal sequence number
	journal []sagastore.Entry
	all     []*lostEvent
	byID    map[saga.ID]*lostEvent
}

func newHistory() *history {
	return &history{
		events: map[string]int{},
		steps:  map[saga.ID][]sagastore.LostStep{},
		sagas:  map[saga.ID][]sagastore.LostSaga{},
		byID:   map[saga.ID]*lostEvent{},
	}
}

// hasOwnEvents reports whether any lost record decodes as an event that Ebb writes. Other records
// may come from another producer, so they do not indicate a restore.
func (h *history) hasOwnEvents() bool {
	return len(h.steps)+len(h.sagas)+len(h.journal) > 0
}

// batch is the maximum number of records per transaction or query.
const batch = 250

// lost reads Ebb's topics from the stored offsets to the end offsets and returns the events that
// are missing from the database.
func (r *Recovery) lost(ctx context.Context) (*history, error) {
	h := newHistory()
	recorded, err := r.cfg.Store.Inbox.Offsets(ctx, r.cfg.Namespace.EndOffsetsGroup())
	if err != nil {
		return nil, err
	}
	var since time.Time // Ebb's outbox retains all events from this time
	var recoveredAt time.Time
	err = r.cfg.Pool.QueryRow(ctx, `SELECT greatest(horizon, outbox_horizon),
		(SELECT coalesce(max(finished_at), 'epoch') FROM ebb.database_identities WHERE lost_from IS NOT NULL)
		FROM ebb.retention`).Scan(&since, &recoveredAt)
	if err != nil {
		return nil, fmt.Errorf("read retention state: %w", err)
	}
	own := schemas.OwnTopics(r.cfg.Namespace)
	observed, err := topics.Observe(ctx, r.client, own...)
	if err != nil {
		return nil, err
	}
	for _, topic := range own {
		stored := func(partition int32) topics.Position {
			return recorded[topics.TopicPartition{Topic: topic, Partition: partition}]
		}
		from := func(partition int32) int64 { return resumeOffset(stored(partition), observed[topic], partition) }
		// A truncated partition is read again from its start. The events that an earlier recovery has
		// restored are in no outbox, but they are not lost again.
		restored := func(rec *kgo.Record) bool {
			return rec.Offset < stored(rec.Partition).Next && rec.Timestamp.Before(recoveredAt)
		}
		err := r.read(ctx, topic, from, func(records []*kgo.Record) error {
			return r.addUnknown(ctx, h, since, slices.DeleteFunc(records, restored))
		})
		if err != nil {
			return nil, err
		}
	}
	return h, nil
}

// addUnknown adds the records that [Recovery.unknown] returns to a history.
func (r *Recovery) addUnknown(ctx context.Context, h *history, since time.Time, records []*kgo.Record) error {
	unknown, err := r.unknown(ctx, since, records)
	if err != nil {
		return err
	}
	for _, rec := range unknown {
		if err := r.addRecord(ctx, h, rec); err != nil {
			return err
		}
	}
	return nil
}

// resumeOffset returns the offset from which a partition may have records that the database lacks. If the
// topic was recreated or truncated, that is all of them.
func resumeOffset(stored topics.Position, topic topics.Topic, partition int32) int64 {
	if !topics.Assess(stored, topic, partition).Resumable() {
		return 0
	}
	return stored.Next
}

// read reads a topic in batches from the given offsets to the end offsets. A missing topic has no records.
func (r *Recovery) read(ctx context.Context, topic string, from func(partition int32) int64, handle func([]*kgo.Record) error) error {
	start := func(_ string, partition int32, start, _ int64) int64 { return max(from(partition), start) }
	return topicread.Batches(ctx, r.client, start, batch, handle, topic)
}

// unknown returns the records whose IDs are not in Ebb's outbox. It omits erased events and those
// older than the database's retention.
func (r *Recovery) unknown(ctx context.Context, since time.Time, records []*kgo.Record) ([]*kgo.Record, error) {
	byID := map[uuid.UUID]*kgo.Record{}
	ids := make([][16]byte, 0, len(records))
	for _, rec := range records {
		meta, invalid := inbox.Read(rec)
		id := uuid.UUID(meta.ID)
		if invalid != "" || rec.Value == nil || id.Version() != 7 || meta.ID.Time().Before(since) || byID[id] != nil {
			continue
		}
		byID[id] = rec
		ids = append(ids, id)
	}
	// ForEachRow returns the error
	rows, _ := r.cfg.Pool.Query(ctx, `SELECT id FROM unnest($1::uuid[]) WITH ORDINALITY AS i (id, n)
		WHERE NOT EXISTS (SELECT FROM ebb.outbox o WHERE o.id = i.id)
			AND NOT EXISTS (SELECT FROM ebb.erased_events e WHERE e.id = i.id) ORDER BY n`, ids)
	var out []*kgo.Record
	var id [16]byte
	_, err := pgx.ForEachRow(rows, []any{&id}, func() error {
		out = append(out, byID[id])
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("compare event IDs with the outbox: %w", err)
	}
	return out, nil
}

// count adds a lost record to the totals.
func (h *history) count(rec *kgo.Record) {
	h.events[rec.Topic]++
	if h.first.IsZero() || rec.Timestamp.Before(h.first) {
		h.first = rec.Timestamp
	}
}
