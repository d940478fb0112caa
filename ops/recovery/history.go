package recovery

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/names"
	"github.com/ebbline/ebb/kafka/topicread"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/inbox"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/sources"
)

// history holds the events that are in Kafka but missing from the database.
type history struct {
	ns      names.Namespace
	events  map[string]int // count by topic
	first   time.Time      // time of the earliest event
	source  *sources.Spec  // source of Config.Service, or nil
	service []serviceEvent
	created []uuid.UUID // IDs of order create events
	maxID   int64       // highest order ID
	cancels map[sagastore.Key][]sagastore.Cancel
	steps   map[saga.ID][]sagastore.LostStep
	sagas   map[saga.ID][]sagastore.LostSaga
	seq     int64 // highest step or journal sequence number
	journal []sagastore.Entry
	erased  map[string]bool // IDs of erased orders
	all     []*lostEvent
	byID    map[saga.ID]*lostEvent
}

func newHistory(ns names.Namespace, source *sources.Spec) *history {
	return &history{
		ns: ns, source: source,
		events: map[string]int{}, cancels: map[sagastore.Key][]sagastore.Cancel{}, steps: map[saga.ID][]sagastore.LostStep{},
		sagas: map[saga.ID][]sagastore.LostSaga{}, erased: map[string]bool{}, byID: map[saga.ID]*lostEvent{},
	}
}

// hasOwnEvents reports whether any lost record decodes as an event that Ebb writes. Other records
// may come from another producer, so they do not indicate a restore.
func (h *history) hasOwnEvents() bool {
	return len(h.service)+len(h.steps)+len(h.sagas)+len(h.journal) > 0
}

func (h *history) ofService(rec *kgo.Record) bool {
	return h.source != nil && rec.Topic == h.source.Topic(h.ns)
}

// batch is the maximum number of records per transaction or query.
const batch = 250

// lost reads Ebb's topics from the stored offsets to the end offsets and returns the events that
// are missing from the database.
func (r *Recovery) lost(ctx context.Context) (*history, error) {
	h := newHistory(r.ns, nil)
	recorded, err := r.cfg.Store.Offsets(ctx, r.ns.EndOffsetsGroup())
	if err != nil {
		return nil, err
	}
	var horizon, ownHorizon time.Time // the service's outbox and Ebb's retain all events from these times
	err = r.cfg.Pool.QueryRow(ctx, "SELECT horizon, greatest(horizon, outbox_horizon) FROM ebb.retention").Scan(&horizon, &ownHorizon)
	if err != nil {
		return nil, fmt.Errorf("read retention state: %w", err)
	}
	own := schemas.OwnTopics(r.ns)
	if r.cfg.Service != nil {
		h.source = r.cfg.Service.Source()
		own = slices.Insert(own, 0, h.source.Topic(r.ns))
	}
	for _, topic := range own {
		since := ownHorizon
		if h.source != nil && topic == h.source.Topic(r.ns) {
			since = horizon
		}
		err := r.read(ctx, topic, func(p int32) sagastore.StoredOffset {
			return recorded[sagastore.TopicPartition{Topic: topic, Partition: p}]
		},
			func(records []*kgo.Record) error {
				unknown, err := r.unknown(ctx, h, since, records)
				if err != nil {
					return err
				}
				for _, rec := range unknown {
					if err := r.addRecord(ctx, h, rec); err != nil {
						return err
					}
				}
				return nil
			})
		if err != nil {
			return nil, err
		}
	}
	return h, nil
}

// read reads a topic in batches from the stored offsets to the end offsets. If a stored offset
// predates the topic's recreation, it reads that partition from the start.
func (r *Recovery) read(
	ctx context.Context, topic string, from func(partition int32) sagastore.StoredOffset, handle func([]*kgo.Record) error,
) error {
	topics, err := r.admin.ListTopics(ctx, topic)
	if errors.Is(topics[topic].Err, kerr.UnknownTopicOrPartition) {
		return nil
	}
	if err = errors.Join(err, topics.Error()); err != nil {
		return fmt.Errorf("look up topic %s: %w", topic, err)
	}
	start := func(_ string, partition int32, start, end int64) int64 {
		stored := from(partition)
		if stored.TopicID != topics[topic].ID || stored.Next > end {
			stored.Next = 0
		}
		return max(stored.Next, start)
	}
	var records []*kgo.Record
	var failed error
	flush := func() {
		if len(records) > 0 && failed == nil {
			failed = handle(records)
		}
		records = nil
	}
	err = topicread.Each(ctx, r.client, start, func(rec *kgo.Record) {
		if records = append(records, rec); len(records) == batch {
			flush()
		}
	}, topic)
	flush()
	return errors.Join(err, failed)
}

// unknown returns the records whose IDs are not in any outbox. It omits erased events and those
// older than the database's retention.
func (r *Recovery) unknown(ctx context.Context, h *history, since time.Time, records []*kgo.Record) ([]*kgo.Record, error) {
	byID := map[uuid.UUID]*kgo.Record{}
	ids, keys := make([][16]byte, 0, len(records)), make([]string, 0, len(records))
	for _, rec := range records {
		meta, invalid := inbox.Read(rec) // PostgreSQL would reject a key that is not text
		id := uuid.UUID(meta.ID)
		if invalid != "" || rec.Value == nil || id.Version() != 7 || time.Unix(id.Time().UnixTime()).Before(since) || byID[id] != nil {
			continue
		}
		byID[id], ids, keys = rec, append(ids, id), append(keys, string(rec.Key))
	}
	var aggregate, inServiceOutbox string
	if h.source != nil {
		aggregate, inServiceOutbox = h.source.Aggregate, "AND NOT EXISTS (SELECT FROM "+h.source.Outbox.Identifier()+" o WHERE o.id = i.id)"
	}
	rows, _ := r.cfg.Pool.Query(ctx, `SELECT id,
			EXISTS (SELECT FROM ebb.cancel_markers WHERE aggregate_type = $3 AND aggregate_id = key AND version = $4)
		FROM unnest($1::uuid[], $2::text[]) WITH ORDINALITY AS i (id, key, n)
		WHERE NOT EXISTS (SELECT FROM ebb.outbox o WHERE o.id = i.id) `+inServiceOutbox+`
			AND NOT EXISTS (SELECT FROM ebb.erased_events e WHERE e.id = i.id) ORDER BY n`,
		ids, keys, aggregate, int64(sagastore.ErasedVersion))
	var out []*kgo.Record
	var id [16]byte
	var erased bool
	_, err := pgx.ForEachRow(rows, []any{&id, &erased}, func() error {
		rec := byID[id]
		h.erased[string(rec.Key)] = erased
		if !erased || !h.ofService(rec) { // in other topics, the key may belong to another aggregate type
			out = append(out, rec)
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("compare event IDs with the outboxes: %w", err)
	}
	return out, nil
}

// count adds a lost record to the totals. Order IDs come from the keys of all topics, so that they
// are not reused even if the order topic is gone.
func (h *history) count(rec *kgo.Record) {
	h.events[rec.Topic]++
	if h.first.IsZero() || rec.Timestamp.Before(h.first) {
		h.first = rec.Timestamp
	}
	// Other topics also carry other aggregate types, whose large IDs must not exhaust the sequence.
	if id, err := strconv.ParseInt(string(rec.Key), 10, 64); err == nil && (h.ofService(rec) || id <= math.MaxInt32) {
		h.maxID = max(h.maxID, id)
	}
}
