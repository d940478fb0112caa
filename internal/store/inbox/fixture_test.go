package inbox_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/kafka/topicread"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/storetest"
	"github.com/ebbline/ebb/test/testkit/stream"
)

const (
	hotelTopic  = "hotel"
	hotelSource = "aggregate: booking\ntopic: hotel\nfields: {id: $.id, type: $.type, aggregate: $.of}\n"
	// sourceReader is the compensator's group for the source.
	sourceReader = "compensator.booking"
)

// hotel is a saga store and a service's topic. The test reads the topic on behalf of each group.
type hotel struct {
	t      *testing.T
	pool   *pgxpool.Pool
	store  *sagastore.Store
	kafka  *stream.Stream
	topic  string
	events int
}

func newHotel(t *testing.T) *hotel {
	t.Helper()
	h := &hotel{t: t, pool: testkit.Pool(t, testkit.DB(t, sagastore.Migrate)), kafka: stream.New(t, 1), topic: hotelTopic}
	_, err := h.kafka.Admin.CreateTopic(t.Context(), 1, 1, nil, hotelTopic)
	require.NoError(t, err)
	h.store, err = sagastore.Open(sagastore.Config{
		Env: testkit.Env(h.pool), Encoder: h.kafka.Codec,
		Watermark: func(ctx context.Context, topic string) (*sagastore.Watermark, error) {
			return inbox.Watermark(ctx, h.kafka.Client, topic)
		},
	})
	require.NoError(t, err)
	return h
}

// applySource registers the source with additional keys.
func (h *hotel) applySource(keys string) {
	h.t.Helper()
	spec, err := sources.Parse("booking.yaml", []byte(hotelSource+keys))
	require.NoError(h.t, err)
	_, err = h.store.Definitions.RegisterSource(h.t.Context(), spec)
	require.NoError(h.t, err)
}

// applyDestinations replaces the destinations with ones that subscribe to one event type.
func (h *hotel) applyDestinations(eventType string, names ...string) {
	h.t.Helper()
	var set []sagastore.Destination
	for _, name := range names {
		set = append(set, sagastore.Destination{
			Name: name, Hash: eventType, Source: []byte(eventType), Aggregate: "booking", EventTypes: []string{eventType},
			Rules: saga.Rules{Idempotency: saga.SameResponse, MaxAttempts: 4},
		})
	}
	_, err := storetest.Replace(h.t.Context(), h.store, set)
	require.NoError(h.t, err)
}

// publish writes an event. Events are numbered from 1.
func (h *hotel) publish(aggregate, eventType, key string, headers ...kgo.RecordHeader) {
	h.events++
	value := fmt.Appendf(nil, `{"id":%d,"of":%q,"type":%q}`, h.events, aggregate, eventType)
	h.kafka.Write(&kgo.Record{Topic: hotelTopic, Key: []byte(key), Value: value, Headers: headers})
}

func (h *hotel) client() *kgo.Client {
	client, err := kgo.NewClient(kgo.SeedBrokers(h.kafka.Brokers...), kgo.KeepControlRecords())
	require.NoError(h.t, err)
	h.t.Cleanup(client.Close)
	return client
}

// read ingests all retained records for a destination, or for sourceReader.
func (h *hotel) read(name string) {
	h.t.Helper()
	ctx := h.t.Context()
	set, err := h.store.Definitions.Sources(ctx)
	require.NoError(h.t, err)
	records, err := topicread.All(ctx, h.client(), h.topic)
	require.NoError(h.t, err)
	mark, err := inbox.Watermark(ctx, h.kafka.Client, h.topic)
	require.NoError(h.t, err)
	poll := sagastore.Poll{Source: set.Get("booking")}
	poll.Reader = sagastore.Reader{Name: names.Default.Group(name), TopicIDs: map[string][16]byte{h.topic: mark.TopicID}}
	mapping := inbox.NewMapping(names.Default, poll.Source.Spec, h.kafka.Codec)
	if name == sourceReader {
		poll.RejectUnmentioned = true
		poll.Records, err = mapping.Cancels(ctx, records)
	} else {
		poll.Reader.Destination = name
		poll.Records, err = mapping.Records(ctx, records)
	}
	require.NoError(h.t, err)
	_, err = h.store.Inbox.Ingest(ctx, poll)
	require.NoError(h.t, err)
}

// expire deletes all records of a topic, as retention does.
func (h *hotel) expire(topic string) {
	h.t.Helper()
	var to kadm.Offsets
	to.Add(kadm.Offset{Topic: topic, At: -1})
	deleted, err := h.kafka.Admin.DeleteRecords(h.t.Context(), to)
	require.NoError(h.t, err)
	require.NoError(h.t, deleted.Error())
}

// gaps returns the open gaps after looking for losses as the monitor does.
func (h *hotel) gaps() cdc.Gaps {
	h.t.Helper()
	losses, err := inbox.FindLosses(h.t.Context(), h.store, h.client())
	require.NoError(h.t, err)
	for _, loss := range losses {
		require.NoError(h.t, loss.Record(h.t.Context(), h.store.Inbox))
	}
	gaps, err := cdc.OpenGaps(h.t.Context(), h.pool)
	require.NoError(h.t, err)
	return gaps
}
