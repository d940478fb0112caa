package recovery

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/kafka/topicread"
	"github.com/ebbline/ebb/producer/postgres"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/dbidentity"
	"github.com/ebbline/ebb/saga/inbox"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/schemas"
)

// history has the events that Kafka has and the database has lost.
type history struct {
	events  map[string]int // by topic
	first   time.Time      // of the earliest event
	orders  []postgres.LostEvent
	created []uuid.UUID // create events of orders
	topID   int64       // the highest order id
	cancels map[sagastore.Key][]sagastore.Cancel
	steps   map[saga.ID][]sagastore.LostStep
	sagas   map[saga.ID][]saga.PublishedSaga
	seq     int64 // the highest one of a step
	// unreadable counts the events that cannot be decoded, by topic.
	unreadable map[string]int
}

// batch bounds the records that one transaction or query concerns.
const batch = 250

// lost reads Ebb's topics from the offsets that the database remembers to their ends, and keeps the events that it does not know.
func (r *Recovery) lost(ctx context.Context) (*history, error) {
	h := &history{
		events: map[string]int{}, cancels: map[sagastore.Key][]sagastore.Cancel{}, steps: map[saga.ID][]sagastore.LostStep{},
		sagas: map[saga.ID][]saga.PublishedSaga{}, unreadable: map[string]int{},
	}
	noted, err := r.cfg.Store.Offsets(ctx, dbidentity.Ends)
	if err != nil {
		return nil, err
	}
	own, since, err := r.outboxes(ctx)
	if err != nil {
		return nil, err
	}
	for _, topic := range own {
		err := r.read(ctx, topic, func(p int32) sagastore.Stored { return noted[sagastore.TopicPartition{Topic: topic, Partition: p}] },
			func(records []*kgo.Record) error {
				unknown, err := r.unknown(ctx, since, records)
				if err != nil {
					return err
				}
				for _, rec := range unknown {
					if err := r.learn(ctx, h, rec); err != nil {
						return err
					}
				}
				return nil
			})
		if err != nil {
			return nil, err
		}
		if n := h.unreadable[topic]; n > 1 {
			r.cfg.Logger.WarnContext(ctx, "more lost events cannot be read", "topic", topic, "events", n-1)
		}
	}
	return h, nil
}

// outboxes returns the topics whose events are in the outboxes of this database, and since when it knows all events. If another service has
// the orders, their topic is not among them.
func (r *Recovery) outboxes(ctx context.Context) (topics []string, since time.Time, err error) {
	var orders bool
	err = r.cfg.Pool.QueryRow(ctx, `SELECT remembers_since, EXISTS (SELECT FROM orders.orders) OR NOT EXISTS (SELECT FROM ebb.sagas WHERE aggregate_type = $1)
		FROM ebb.retention`, schemas.AggregateOrder).Scan(&since, &orders)
	if err != nil {
		return nil, since, fmt.Errorf("read what the database has: %w", err)
	}
	if topics = ownTopics; !orders {
		topics = ownTopics[1:]
	}
	return topics, since, nil
}

// read reads a topic from the stored offsets to its end, in batches. Where the stored offset is of an earlier topic, it reads from the beginning.
func (r *Recovery) read(ctx context.Context, topic string, from func(partition int32) sagastore.Stored, take func([]*kgo.Record) error) error {
	topics, err := r.admin.ListTopics(ctx, topic)
	if errors.Is(topics[topic].Err, kerr.UnknownTopicOrPartition) {
		return nil
	}
	if err = errors.Join(err, topics.Error()); err != nil {
		return fmt.Errorf("look for topic %s: %w", topic, err)
	}
	begin := func(_ string, partition int32, start, end int64) int64 {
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
			failed = take(records)
		}
		records = nil
	}
	err = topicread.Each(ctx, r.client, begin, func(rec *kgo.Record) {
		if records = append(records, rec); len(records) == batch {
			flush()
		}
	}, topic)
	flush()
	return errors.Join(err, failed)
}

// unknown returns the records whose ids are in no outbox. Events that are older than what the database remembers are left out, and so are those of
// orders that were erased.
func (r *Recovery) unknown(ctx context.Context, since time.Time, records []*kgo.Record) ([]*kgo.Record, error) {
	byID := map[uuid.UUID]*kgo.Record{}
	ids, keys := make([][16]byte, 0, len(records)), make([]string, 0, len(records))
	for _, rec := range records {
		id, err := uuid.ParseBytes(topicread.Header(rec, schemas.HeaderID))
		if err != nil || rec.Value == nil || id.Version() != 7 || time.Unix(id.Time().UnixTime()).Before(since) || byID[id] != nil {
			continue
		}
		byID[id], ids, keys = rec, append(ids, id), append(keys, string(rec.Key))
	}
	rows, err := r.cfg.Pool.Query(ctx, `SELECT id FROM unnest($1::uuid[], $2::text[]) WITH ORDINALITY AS i (id, key, n)
		WHERE NOT EXISTS (SELECT FROM orders.outbox o WHERE o.id = i.id) AND NOT EXISTS (SELECT FROM ebb.outbox o WHERE o.id = i.id)
			AND NOT EXISTS (SELECT FROM ebb.tombstones WHERE aggregate_type = $3 AND aggregate_id = key AND version = $4) ORDER BY n`,
		ids, keys, schemas.AggregateOrder, int64(sagastore.ErasedVersion))
	if err != nil {
		return nil, fmt.Errorf("compare ids with the outboxes: %w", err)
	}
	unknown, err := pgx.CollectRows(rows, pgx.RowTo[[16]byte])
	if err != nil {
		return nil, fmt.Errorf("compare ids with the outboxes: %w", err)
	}
	out := make([]*kgo.Record, len(unknown))
	for i, id := range unknown {
		out[i] = byID[id]
	}
	return out, nil
}

// learn adds an event that the database has lost. One that cannot be decoded is left out: its step stays in doubt.
func (r *Recovery) learn(ctx context.Context, out *history, rec *kgo.Record) error {
	message, err := r.cfg.Codec.DecodeMessage(ctx, rec.Value)
	if away, ok := errors.AsType[*schemas.UnavailableError](err); ok {
		return away
	}
	out.count(rec)
	if err != nil {
		if out.unreadable[rec.Topic]++; out.unreadable[rec.Topic] == 1 {
			r.cfg.Logger.WarnContext(ctx, "a lost event cannot be read", "topic", rec.Topic, "partition", rec.Partition, "offset", rec.Offset, "error", err)
		}
		return nil
	}
	if rec.Topic != schemas.TopicOrder {
		out.result(message)
		return nil
	}
	h := inbox.Headers(rec)
	id, version := uuid.MustParse(h[schemas.HeaderID]), int64(0)
	if n, err := strconv.ParseInt(h[schemas.HeaderAggregateVersion], 10, 64); err == nil {
		version = n
	}
	out.orders = append(out.orders, postgres.LostEvent{ID: id.String(), Version: version, Message: message})
	switch m := message.(type) {
	case *schemas.OrderCreated:
		out.created = append(out.created, id)
	case *schemas.OrderCancelled:
		k := sagastore.Key{Type: schemas.AggregateOrder, ID: string(rec.Key)}
		out.cancels[k] = append(out.cancels[k], sagastore.Cancel{Event: saga.ID(id), Aggregate: k, Version: version, Reason: m.Why()})
	}
	return nil
}

// count adds a lost record to the totals. Order ids come from the keys of all topics, so that they
// are not reused even if the order topic is gone.
func (h *history) count(rec *kgo.Record) {
	h.events[rec.Topic]++
	if h.first.IsZero() || rec.Timestamp.Before(h.first) {
		h.first = rec.Timestamp
	}
	// Other topics also carry other aggregate types, whose large ids must not exhaust the sequence.
	if id, err := strconv.ParseInt(string(rec.Key), 10, 64); err == nil && (rec.Topic == schemas.TopicOrder || id <= math.MaxInt32) {
		h.topID = max(h.topID, id)
	}
}

var sagaKinds = map[string]saga.Kind{
	schemas.EventSagaCompleted: saga.SagaCompleted, schemas.EventSagaCompensated: saga.SagaCompensated, schemas.EventSagaParked: saga.SagaParked,
	schemas.EventSagaResumed: saga.SagaResumed, schemas.EventSagaKept: saga.SagaKept,
}

var stepKinds = map[string]saga.Kind{
	schemas.EventStepSucceeded: saga.StepSucceeded, schemas.EventStepFailed: saga.StepFailed, schemas.EventStepUndone: saga.StepUndone,
}

// result adds an event about a saga or a step.
func (h *history) result(message schemas.Event) {
	var p saga.PublishedSaga
	switch e := message.(type) {
	case *schemas.StepEvent:
		step := sagastore.LostStep{
			PublishedStep: saga.PublishedStep{Saga: saga.ID(e.SagaID), Dest: e.Destination, Kind: stepKinds[e.Type], Seq: e.Seq, Reason: e.Reason},
			SpecHash:      e.SpecHash, Attempt: int(e.Attempt), Request: e.Request, Undo: e.UndoRequest,
		}
		if e.ResponseStatus != 0 || e.Response != nil {
			step.Reply = &sagastore.Response{Status: int(e.ResponseStatus), Body: e.Response}
		}
		h.steps[step.Saga], h.seq = append(h.steps[step.Saga], step), max(h.seq, e.Seq)
		return
	case *schemas.SagaEvent:
		p = saga.PublishedSaga{ID: saga.ID(e.SagaID), Kind: sagaKinds[e.Type], Revision: e.Revision, Reason: e.Reason}
	case *schemas.CompensationRequested:
		p = saga.PublishedSaga{ID: saga.ID(e.SagaID), Kind: saga.CompensationRequested, Reason: e.Reason, Cause: e.Destination}
	default:
		return
	}
	h.sagas[p.ID] = append(h.sagas[p.ID], p)
}
