package recovery

import (
	"context"
	"strconv"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/kafka/topicread"
	"github.com/ebbline/ebb/producer/outbox"
	"github.com/ebbline/ebb/producer/postgres"
	"github.com/ebbline/ebb/schemas"
)

// batchSize is the most events that one query compares with the database.
const batchSize = 1000

// event is an order event and the record that carries it.
type event struct {
	postgres.PublishedEvent
	record *kgo.Record
}

// parseEvent returns the outbox row from which a record was made. It returns false for a record
// that the service cannot have written, since anyone can write to the topic.
func parseEvent(r *kgo.Record) (event, bool) {
	header := func(name string) string { return string(topicread.Header(r, name)) }
	id, idErr := uuid.Parse(header(schemas.HeaderID))
	orderID, keyErr := strconv.ParseInt(string(r.Key), 10, 64)
	version, versionErr := strconv.ParseInt(header(schemas.HeaderAggregateVersion), 10, 64)
	if idErr != nil || keyErr != nil || versionErr != nil {
		return event{}, false
	}
	if id.Version() != 7 || orderID < 1 || version < 1 || r.Value == nil {
		return event{}, false
	}
	schemaVersion, err := strconv.Atoi(header(schemas.HeaderSchemaVersion))
	if err != nil { // the source file does not map this column
		schemaVersion = schemas.Version
	}
	row := outbox.Event{
		ID: id, AggregateType: schemas.AggregateOrder, AggregateID: string(r.Key), Type: header(schemas.HeaderEventType),
		Payload: r.Value, Version: version, SchemaVersion: schemaVersion, TraceParent: header(schemas.HeaderTraceParent),
	}
	return event{PublishedEvent: postgres.PublishedEvent{Event: row, OrderID: orderID}, record: r}, true
}

// readLost reads up to limit records from the end of each partition of the order topic, and calls
// each for the events that the database lacks. It returns the number of create events that it read.
func (c Config) readLost(ctx context.Context, client *kgo.Client, limit int64, each func(event) error) (creates int, err error) {
	from := func(_ string, _ int32, start, end int64) int64 { return max(start, end-limit) }
	err = topicread.Batches(ctx, client, from, batchSize, func(records []*kgo.Record) error {
		var events []event
		for _, r := range records {
			e, ok := parseEvent(r)
			if !ok {
				continue
			}
			if e.Version == 1 {
				creates++
			}
			events = append(events, e)
		}
		return c.eachLost(ctx, events, each)
	}, c.orderTopic())
	return creates, err
}

func (c Config) eachLost(ctx context.Context, events []event, each func(event) error) error {
	published := make([]postgres.PublishedEvent, len(events))
	for i, e := range events {
		published[i] = e.PublishedEvent
	}
	lost, err := c.Store.LostEvents(ctx, published)
	if err != nil {
		return err
	}
	for _, i := range lost {
		if err := each(events[i]); err != nil {
			return err
		}
	}
	return nil
}

func (c Config) orderTopic() string { return c.Namespace.Topic(schemas.AggregateOrder) }

func (c Config) newClient() (*kgo.Client, error) {
	return c.Kafka.NewClient(kgo.KeepControlRecords(), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
}
