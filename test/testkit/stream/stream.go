package stream

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"math/big"
	"net/http"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/embedded/kafkaserver"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
)

// Stream is a Kafka cluster and schema registry for one test, either in-memory or external (see
// package testkit).
type Stream struct {
	Brokers []string
	Client  *kgo.Client
	Admin   *kadm.Client
	// Codec encodes Ebb's own events. It connects directly to the registry, so Fail does not affect
	// it.
	Codec *schemas.Codec

	*testkit.Proxy // registry proxy

	t      testing.TB
	orders *schemas.Codec // encodes the events of testkit.OrderSource
}

// New starts a Stream with the given number of partitions for each topic.
func New(t testing.TB, partitions int32) *Stream {
	t.Helper()
	topics := map[string]int32{testkit.TopicOrder: partitions}
	for _, topic := range schemas.OwnTopics(names.Default) {
		topics[topic] = partitions
	}
	s := &Stream{t: t, Brokers: testkit.Kafka(t, topics)}
	client, err := kgo.NewClient(kgo.SeedBrokers(s.Brokers...), kgo.ProducerLinger(0),
		kgo.RecordPartitioner(partitioner()), kgo.MetadataMinAge(50*time.Millisecond))
	require.NoError(t, err)
	t.Cleanup(client.Close)
	s.Client = client
	s.Admin = kadm.NewClient(client)
	s.startRegistry()
	return s
}

// partitioner uses a record's Partition if it is positive, and partitions by key otherwise.
func partitioner() kgo.Partitioner {
	byKey := kgo.StickyKeyPartitioner(nil)
	manual := kgo.ManualPartitioner()
	return kgo.BasicConsistentPartitioner(func(topic string) func(*kgo.Record, int) int {
		k := byKey.ForTopic(topic)
		m := manual.ForTopic(topic)
		return func(r *kgo.Record, n int) int {
			if r.Partition > 0 {
				return m.Partition(r, n)
			}
			return k.Partition(r, n)
		}
	})
}

func (s *Stream) startRegistry() {
	address := s.registry()
	s.Proxy = testkit.NewProxy(s.t)
	s.SetTarget(address)
	s.Codec = s.register(address, schemas.OwnEvents())
	s.orders = s.register(address, orderEvents())
}

// register registers a contract and returns a codec for it.
func (s *Stream) register(address string, events *schemas.Contract) *schemas.Codec {
	client, err := schemas.NewClient(schemas.ClientConfig{URLs: []string{address}, Events: events})
	require.NoError(s.t, err)
	s.t.Cleanup(client.Close)
	_, err = client.Register(s.t.Context())
	require.NoError(s.t, err)
	return schemas.NewCodec(client)
}

// registry returns the URL of the upstream registry, either embedded or external.
func (s *Stream) registry() string {
	if given, ok := testkit.Registry(s.t); ok {
		return given
	}
	registry, err := kafkaserver.StartSchemaRegistry(kafkaserver.SchemaRegistryConfig{Path: filepath.Join(s.t.TempDir(), "registry.jsonl")})
	require.NoError(s.t, err)
	s.t.Cleanup(func() { _ = registry.Close() })
	return registry.URL()
}

// Register registers an Avro schema and returns its ID.
func (s *Stream) Register(subject, schema string) int {
	s.t.Helper()
	body, err := json.Marshal(map[string]string{"schema": schema})
	require.NoError(s.t, err)
	req, err := http.NewRequestWithContext(s.t.Context(), http.MethodPost,
		s.Registry()+"/subjects/"+subject+"/versions", bytes.NewReader(body))
	require.NoError(s.t, err)
	req.Header.Set("Content-Type", "application/vnd.schemaregistry.v1+json")
	resp, err := http.DefaultClient.Do(req)
	require.NoError(s.t, err)
	defer resp.Body.Close()
	var registered struct{ ID int }
	require.NoError(s.t, json.NewDecoder(resp.Body).Decode(&registered))
	require.NotZero(s.t, registered.ID, resp.Status)
	return registered.ID
}

// NewCodec returns a codec with an empty cache that connects through the proxy, so Fail affects it.
func (s *Stream) NewCodec() *schemas.Codec {
	s.t.Helper()
	client, err := schemas.NewClient(schemas.ClientConfig{URLs: []string{s.URL}, NegativeCacheTTL: -1})
	require.NoError(s.t, err)
	s.t.Cleanup(client.Close)
	return schemas.NewCodec(client)
}

// EventID returns the ID of a test's nth event. It is a UUIDv7 from the year 2100, so it postdates
// the registration of every destination.
func EventID(n int64) string {
	var id uuid.UUID
	binary.BigEndian.PutUint64(id[:8], uint64(4_102_444_800_000+n)<<16)
	binary.BigEndian.PutUint64(id[8:], uint64(n))
	id[8] = 0x80 | id[8]&0x3f
	id[6] = 0x70
	return id.String()
}

// Created writes an OrderCreated event for the order, with ID EventID(order) and version 1.
func (s *Stream) Created(order int64) {
	s.t.Helper()
	s.Event(EventID(order), 1, OrderCreated{
		OrderID: order, CustomerID: "customer-1", TotalAmount: big.NewRat(21, 2), Currency: "USD",
	}, order)
}

// Canceled writes an OrderCanceled event for the order.
func (s *Stream) Canceled(id string, order, version int64) {
	s.t.Helper()
	s.Event(id, version, OrderCanceled{OrderID: order, Reason: "changed their mind"}, order)
}

// Event writes an order's event, or one of Ebb's own, as the outbox EventRouter would.
func (s *Stream) Event(id string, version int64, v schemas.Event, order int64) {
	s.t.Helper()
	s.Write(s.Record(id, version, v, order))
}

// Record returns the record that Event writes.
func (s *Stream) Record(id string, version int64, v schemas.Event, order int64) *kgo.Record {
	s.t.Helper()
	codec := s.orders
	aggregate := "order"
	for _, m := range schemas.OwnEvents().Messages() {
		if m.EventType == v.EventType() {
			codec = s.Codec
			aggregate = m.AggregateType
		}
	}
	payload, err := codec.Encode(s.t.Context(), v)
	require.NoError(s.t, err)
	return &kgo.Record{
		Topic: names.Default.Topic(aggregate), Key: []byte(strconv.FormatInt(order, 10)), Value: payload,
		Headers: Headers(id, v.EventType(), version),
	}
}

// Headers returns the headers of an event.
func Headers(id, eventType string, version int64) []kgo.RecordHeader {
	return []kgo.RecordHeader{
		{Key: schemas.HeaderID, Value: []byte(id)},
		{Key: schemas.HeaderEventType, Value: []byte(eventType)},
		{Key: schemas.HeaderAggregateVersion, Value: strconv.AppendInt(nil, version, 10)},
		{Key: schemas.HeaderSchemaVersion, Value: []byte("1")},
	}
}

// Write produces records in order.
func (s *Stream) Write(records ...*kgo.Record) {
	s.t.Helper()
	require.NoError(s.t, s.Client.ProduceSync(context.Background(), records...).FirstErr())
}

// Committed returns a group's committed offset for a partition, or -1 if there is none.
func (s *Stream) Committed(group, topic string, partition int32) int64 {
	s.t.Helper()
	got, err := s.Admin.FetchOffsets(context.Background(), group)
	if errors.Is(err, kerr.GroupIDNotFound) {
		return -1 // no member has joined yet
	}
	require.NoError(s.t, err)
	if o, ok := got.Lookup(topic, partition); ok {
		return o.At
	}
	return -1
}

// Members returns the number of members of a group.
func (s *Stream) Members(group string) int {
	s.t.Helper()
	got, err := s.Admin.DescribeGroups(context.Background(), group)
	require.NoError(s.t, err)
	return len(got[group].Members)
}

// Registry returns the URL of the registry proxy, which Away affects.
func (s *Stream) Registry() string { return s.URL }
