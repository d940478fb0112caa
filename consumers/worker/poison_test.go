package worker_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/consumers/worker"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/stream"
)

// poison describes a record that cannot be decoded as an event.
type poison struct {
	what   string
	change func(r *kgo.Record) // corrupts a valid record
	result string              // expected metric label
	reason string              // substring of the dead letter's or parked step's reason
}

func value(v string) func(*kgo.Record) { return func(r *kgo.Record) { r.Value = []byte(v) } }

func header(name string, v []byte) func(*kgo.Record) {
	return func(r *kgo.Record) { r.Headers = append(r.Headers, kgo.RecordHeader{Key: name, Value: v}) }
}

func without(i int) func(*kgo.Record) {
	return func(r *kgo.Record) { r.Headers = append(r.Headers[:i:i], r.Headers[i+1:]...) }
}

// poisons returns every kind of poison record.
func poisons() []poison {
	const skipped, event, dead = "skipped", "event", "dead_letter"
	return []poison{
		{"tombstone", func(r *kgo.Record) {
			r.Value = nil
			r.Headers = nil
		}, "null", ""},
		{"null without key or headers", func(r *kgo.Record) {
			r.Key = nil
			r.Value = nil
			r.Headers = nil
		}, "null", ""},
		{"truncated, unsubscribed type", func(r *kgo.Record) {
			value(`{"a"`)(r)
			header(schemas.HeaderEventType, []byte("SomethingElse"))(r)
		}, skipped, ""},

		{"empty", value(""), event, "empty payload"},
		{"whitespace", value(" \n"), event, "empty payload"},
		{"truncated JSON", value(`{"orderId":`), event, "truncated"},
		{"list", value(`[]`), event, "not an object"},
		{"number", value(`1`), event, "not an object"},
		{"text", value(`hello`), event, "neither Avro wire format nor a JSON object"},
		{"wrong magic byte", func(r *kgo.Record) { r.Value[0] = 1 }, event, "neither Avro wire format nor a JSON object"},
		{"truncated header", value("\x00\x00\x00"), event, "truncated"},
		{"schema id zero", value("\x00\x00\x00\x00\x00\x02"), event, "schema ID must be between"},
		{"truncated body", func(r *kgo.Record) { r.Value = r.Value[:len(r.Value)-3] }, event, "truncated"},
		{"trailing bytes", func(r *kgo.Record) { r.Value = append(r.Value, 0) }, event, "trailing bytes"},
		{"oversized", value(`{"a":"` + string(bytes.Repeat([]byte("x"), schemas.MaxPayload)) + `"}`), event, "too large"},
		{"not UTF-8", value("{\"a\":\"\xff\"}"), event, "invalid UTF-8"},
		{"duplicate key", value(`{"orderId":1,"orderId":2}`), event, "duplicate object key"},
		{"1000-digit number", value(`{"orderId":1e999999999}`), event, "too large"},

		{"no id", without(0), dead, "header id is missing"},
		{"null id", header("id", nil), dead, "header id is missing"},
		{"oversized id", header("id", bytes.Repeat([]byte("7"), 201)), dead, "header id"},
		{"no type", without(1), dead, "header eventType is missing"},
		{"bad version", header(schemas.HeaderAggregateVersion, []byte("two")), dead, "header aggregateVersion is not a number"},
		{"no key", func(r *kgo.Record) { r.Key = nil }, dead, "record key is missing"},
		{"empty key", func(r *kgo.Record) { r.Key = []byte{} }, dead, "record key is missing"},
		{"key with a NUL", func(r *kgo.Record) { r.Key = []byte("1\x00") }, dead, "control characters"},
		{"no headers", func(r *kgo.Record) { r.Headers = nil }, dead, "header id is missing"},
	}
}

// A record without a valid ID, type or key is stored verbatim as a dead letter. An undecodable body
// parks the step, and a tombstone is skipped and counted. None of them blocks later records.
func TestConsumer_StoresPoisonRecordsAndContinues(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setupOn(t, 1)
	list := poisons()
	records := make([]*kgo.Record, len(list))
	want := map[string]int{"event": 1}
	write := b.largeWriter()
	for i, p := range list {
		order := int64(100 + i)
		r := b.kafka.Record(stream.EventID(order), 1, stream.OrderCanceled{OrderID: order}, order)
		r.Headers[1].Value = []byte("OrderCreated")
		p.change(r)
		write(r)
		records[i] = r
		want[p.result]++
	}
	b.createOrders(2, 2)
	registry := prometheus.NewRegistry()
	run := b.start(func(c *settings) { c.Metrics = worker.NewMetrics(registry) })
	b.awaitCompleted(1)
	b.until(func() (bool, string) {
		n := b.count("SELECT count(*) FROM ebb.steps WHERE state = 'PARKED'")
		return n == want["event"]-1, fmt.Sprintf("%d steps are parked", n)
	})
	run.end()

	for i, p := range list {
		if p.result == "event" {
			require.Contains(t, b.step(int64(100+i)).Reason, "failed to decode event: ", p.what)
			require.Contains(t, b.step(int64(100+i)).Reason, p.reason, p.what)
		}
		b.requireStored(records[i], p)
	}
	require.Equal(t, want, results(t, registry))
	require.Equal(t, want["dead_letter"], b.count("SELECT count(*) FROM ebb.dead_letters"))
	require.Equal(t, want["event"], b.count("SELECT count(*) FROM ebb.sagas"))
	require.Zero(t, b.count("SELECT count(*) FROM ebb.outbox WHERE type = 'CompensationRequested'"))
	require.Equal(t, 1, b.fakeEndpoint.count())
	require.Equal(t, int64(len(list)+1), b.kafka.Committed(group, testkit.TopicOrder, 0))

	// G11: consuming them again has no effect.
	_, err := b.kafka.Admin.DeleteGroups(t.Context(), group)
	require.NoError(t, err)
	_, err = b.pool.Exec(t.Context(), "DELETE FROM ebb.offsets")
	require.NoError(t, err)
	run = b.start()
	b.createOrders(3, 3)
	b.awaitCompleted(2)
	run.end()
	require.Equal(t, want["dead_letter"], b.count("SELECT count(*) FROM ebb.dead_letters"))
	require.Equal(t, 2, b.fakeEndpoint.count())
}

// largeWriter returns a function that produces records above the broker's default size limit.
func (b *fixture) largeWriter() func(r *kgo.Record) {
	b.t.Helper()
	size := "4194304"
	_, err := b.kafka.Admin.AlterTopicConfigs(b.t.Context(), []kadm.AlterConfig{{Name: "max.message.bytes", Value: &size}}, testkit.TopicOrder)
	require.NoError(b.t, err)
	client, err := kgo.NewClient(kgo.SeedBrokers(b.kafka.Brokers...), kgo.ProducerLinger(0), kgo.ProducerBatchMaxBytes(4<<20))
	require.NoError(b.t, err)
	b.t.Cleanup(client.Close)
	return func(r *kgo.Record) {
		b.t.Helper()
		require.NoError(b.t, client.ProduceSync(b.t.Context(), r).FirstErr())
	}
}

// requireStored checks that r is stored verbatim with its offset if p expects a dead letter, and is
// absent otherwise.
func (b *fixture) requireStored(r *kgo.Record, p poison) {
	b.t.Helper()
	var reason string
	var key, value, headers []byte
	err := b.pool.QueryRow(b.t.Context(), `SELECT reason, key, value, headers FROM ebb.dead_letters
		WHERE topic = $1 AND partition = 0 AND record_offset = $2`, testkit.TopicOrder, r.Offset).Scan(&reason, &key, &value, &headers)
	if p.result != "dead_letter" {
		require.Error(b.t, err, p.what)
		return
	}
	require.NoError(b.t, err, p.what)
	require.Contains(b.t, reason, p.reason, p.what)
	require.Equal(b.t, r.Key, key, p.what)
	require.True(b.t, bytes.Equal(r.Value, value), p.what)
	list, err := sagastore.DecodeHeaders(headers)
	require.NoError(b.t, err, p.what)
	require.Len(b.t, list, len(r.Headers), p.what)
	for i, h := range r.Headers {
		require.Equal(b.t, h, list[i], p.what)
	}
}

// results returns ebb_records_total by result label.
func results(t *testing.T, registry *prometheus.Registry) map[string]int {
	t.Helper()
	families, err := registry.Gather()
	require.NoError(t, err)
	out := map[string]int{}
	for _, f := range families {
		if f.GetName() != "ebb_records_total" {
			continue
		}
		for _, m := range f.GetMetric() {
			for _, l := range m.GetLabel() {
				if l.GetName() == "result" {
					out[l.GetValue()] = int(m.GetCounter().GetValue())
				}
			}
		}
	}
	return out
}

// A third-party outbox uses plain JSON, custom headers and no version. Its records are ordered by
// offset, and keep their exact numbers and creation time.
func TestConsumer_ThirdPartyOutbox(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setupOn(t, 1)
	b.register("aggregate: order\ntopic: outbox.event.order\nfields: {id: event_id, type: event_name, time: made}")
	const made = "2100-01-02T03:04:05.678Z" // after the destination was registered
	write := func(order int64, value string) {
		id := stream.EventID(order)
		b.kafka.Write(&kgo.Record{Topic: testkit.TopicOrder, Key: orderKey(order), Value: []byte(value), Headers: []kgo.RecordHeader{
			{Key: "event_id", Value: []byte(`"` + id + `"`)}, {Key: "event_name", Value: []byte("OrderCreated")},
			{Key: "made", Value: []byte(made)},
		}})
	}
	const body = `{"orderId":9007199254740993,"totalAmount":0.10,"note":"\u00e9"}`
	write(1, body)
	write(2, `"{\"orderId\":2}"`)
	write(3, "order 3")
	b.createOrders(4, 4) // uses the default header names
	write(5, `{"orderId":5}`)
	b.kafka.Fail(503)
	run := b.start(func(c *settings) {
		c.Decoder = b.kafka.NewCodec()
	})
	b.awaitCompleted(3)
	run.end()

	for _, order := range []int64{1, 2, 5} {
		require.Equal(t, "SUCCEEDED", b.step(order).State)
	}
	require.Equal(t, 1, b.count("SELECT aggregate_version FROM ebb.sagas WHERE id = $1", stream.EventID(1)), "partition offset")
	require.Equal(t, 5, b.count("SELECT aggregate_version FROM ebb.sagas WHERE id = $1", stream.EventID(5)))
	var text string
	var at time.Time
	row := b.pool.QueryRow(t.Context(), "SELECT convert_from(body, 'UTF8'), occurred_at FROM ebb.events WHERE id = $1", stream.EventID(1))
	require.NoError(t, row.Scan(&text, &at))
	require.Equal(t, body, text, "digits must be preserved")
	require.Equal(t, made, at.UTC().Format(time.RFC3339Nano))
	for _, c := range b.fakeEndpoint.all() {
		require.Equal(t, made, c.EventTime.UTC().Format(time.RFC3339Nano))
	}
	require.Equal(t, 1, b.count("SELECT count(*) FROM ebb.dead_letters WHERE record_offset = 3 AND reason LIKE 'header event_id is missing%'"))
}

// register registers a source file.
func (b *fixture) register(file string) {
	b.t.Helper()
	spec, err := sources.Parse("source.yaml", []byte(file))
	require.NoError(b.t, err)
	_, err = b.store.Definitions.RegisterSource(b.t.Context(), spec)
	require.NoError(b.t, err)
}

// A running consumer moves to the topic of a new source, and waits until that topic exists.
func TestConsumer_FollowsSourceToItsTopic(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setupOn(t, 1)
	run := b.start()
	b.createOrders(1, 1)
	b.awaitCompleted(1)
	b.register("aggregate: order\ntopic: shop\nformat: cloudevents")
	testkit.Eventually(t, func() (bool, string) {
		problem := fmt.Sprint(run.consumer.IngestError())
		return strings.Contains(problem, "topic shop does not exist"), problem
	})
	_, err := b.kafka.Admin.CreateTopic(t.Context(), 1, 1, nil, "shop")
	require.NoError(t, err, "Ebb must not create the topic")
	b.kafka.Write(&kgo.Record{Topic: "shop", Value: []byte(`{"id":"e-2","type":"OrderCreated","subject":"2","data":{}}`)})
	b.awaitCompleted(2)
	require.NoError(t, run.consumer.IngestError())
}

func TestConsumer_CallsForCloudEventsThatDifferInSource(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setupOn(t, 1)
	_, err := b.kafka.Admin.CreateTopic(t.Context(), 1, 1, nil, "shop")
	require.NoError(t, err)
	b.register("aggregate: order\ntopic: shop\nformat: cloudevents")
	b.start()
	for _, source := range []string{"eu", "eu", "us"} {
		b.kafka.Write(&kgo.Record{
			Topic: "shop", Value: fmt.Appendf(nil, `{"id":"1","source":%q,"type":"OrderCreated","subject":%[1]q,"data":{}}`, source),
		})
	}
	b.awaitCompleted(2)
	require.Equal(t, 2, b.fakeEndpoint.count())
	require.Zero(t, b.count("SELECT count(*) FROM ebb.dead_letters"))
}

func TestConsumer_IgnoresAbortedTransactions(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setupOn(t, 1)
	client, err := kgo.NewClient(kgo.SeedBrokers(b.kafka.Brokers...), kgo.TransactionalID("shop"))
	require.NoError(t, err)
	defer client.Close()
	for i, end := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
		order := int64(i + 1)
		require.NoError(t, client.BeginTransaction())
		require.NoError(t, client.ProduceSync(t.Context(), &kgo.Record{
			Topic: testkit.TopicOrder, Key: orderKey(order), Value: []byte("{}"),
			Headers: stream.Headers(stream.EventID(order), "OrderCreated", 1),
		}).FirstErr())
		require.NoError(t, client.EndTransaction(t.Context(), end))
	}
	b.start()
	testkit.Eventually(t, func() (bool, string) {
		next := b.count("SELECT coalesce(max(next_offset), 0) FROM ebb.offsets")
		return next == 4, fmt.Sprint("the stored offset is ", next)
	})
	require.Equal(t, 1, b.count("SELECT count(*) FROM ebb.sagas"))
	require.Equal(t, 1, b.count("SELECT count(*) FROM ebb.sagas WHERE aggregate_id = '2'"))
	require.Zero(t, b.count("SELECT count(*) FROM ebb.dead_letters"))
}

func TestConsumer_StoresEventWithoutPayloadAsDeadLetter(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setupOn(t, 1)
	b.register("aggregate: order\noutbox: {table: shop.outbox}")
	metrics := worker.NewMetrics(prometheus.NewRegistry())
	b.start(func(c *settings) { c.Metrics = metrics })
	headers := stream.Headers(stream.EventID(1), "OrderCreated", 1)
	b.kafka.Write(&kgo.Record{Topic: testkit.TopicOrder, Key: orderKey(1), Headers: headers})
	b.kafka.Write(&kgo.Record{
		Topic: testkit.TopicOrder, Key: orderKey(2), Value: []byte(`{"orderId":2}`), Headers: stream.Headers(stream.EventID(2), "OrderCreated", 1),
	})
	b.awaitCompleted(1)
	require.Zero(t, b.count("SELECT count(*) FROM ebb.sagas WHERE aggregate_id = '1'"))
	require.Equal(t, 1, b.count("SELECT count(*) FROM ebb.dead_letters"))
}
