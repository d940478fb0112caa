package e2e

import (
	"encoding/hex"
	"fmt"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/stream"
)

// TestTombstonesAndPoisonRecords checks that an unreadable record blocks at most its own order,
// never its partition. An offset is committed only after its record is durable (G2).
func TestTombstonesAndPoisonRecords(t *testing.T) {
	t.Parallel()
	s := start(t, chain(), "")
	values := []struct {
		what, value string
		tombstone   bool
	}{
		{what: "null", tombstone: true}, {what: "empty"}, {what: "half", value: `{"orderId":`}, {what: "list", value: `[]`},
		{what: "schema id zero", value: "\x00\x00\x00\x00\x00\x01"}, {what: "wrong magic byte", value: "\x01\x00\x00\x00\x01\x02"},
		{what: "neither JSON nor Avro", value: "hello"}, {what: "duplicate JSON key", value: `{"orderId":1,"orderId":2}`},
	}
	poison := func(topic, eventType string) (list []*kgo.Record) {
		for i, v := range values {
			r := &kgo.Record{
				Topic: topic, Key: []byte("240" + strconv.Itoa(i)), Value: []byte(v.value),
				Headers: cdcHeaders(stream.EventID(int64(2400+i)), eventType),
			}
			if v.tombstone {
				r.Value = nil
			}
			list = append(list, r)
		}
		return list
	}
	withoutID := &kgo.Record{
		Topic: testkit.TopicOrder, Key: []byte("24"), Value: []byte(`{"orderId":24}`), Headers: cdcHeaders("", schemas.EventOrderCreated)[1:],
	}
	orders := poison(testkit.TopicOrder, schemas.EventOrderCreated)
	withoutPayload := orders[0]
	saga := poison(testkit.TopicSaga, schemas.EventSagaCompleted)
	s.write(append(orders, withoutID)...)
	s.write(saga...)
	s.write(poison(testkit.TopicCompensation, schemas.EventCompensationRequested)...)

	s.awaitCompleted(s.create(), 1)
	s.reject(simulator.Billing, "2") // the compensation topic is not blocked either
	rejected := s.create()
	s.await(rejected, "REJECTED")

	s.requireDeadLettersMatch(testkit.TopicOrder, withoutPayload, withoutID)
	for _, r := range saga[1:] {
		stored := s.ordersText("SELECT encode(value, 'hex') FROM orders.dead_letters WHERE record_offset = $1", r.Offset)
		require.Equal(t, hex.EncodeToString(r.Value), stored, "the order service stores the outcomes that it cannot apply")
	}
	s.requireDeadLettersMatch(testkit.TopicCompensation)
	unread := strconv.Itoa(len(values) - 1)
	require.Equal(t, unread, s.text(`SELECT count(*)::text FROM ebb.events WHERE aggregate_id LIKE '240_' AND body IS NULL`))
	require.Contains(t, s.text(`SELECT attention FROM ebb.sagas WHERE aggregate_id = '2401'`),
		"failed to decode event: cannot decode payload: empty payload")
	require.Equal(t, "1", s.text(`SELECT count(*)::text FROM ebb.outbox WHERE type = 'CompensationRequested'`))
	for i := range values {
		require.Empty(t, s.calls("240"+strconv.Itoa(i), "", ""))
	}
	s.oracle()
	s.rerun()
	s.requireDeadLettersMatch(testkit.TopicOrder, withoutPayload, withoutID)
	require.Equal(t, unread, s.text(`SELECT count(*)::text FROM ebb.events WHERE body IS NULL`), "redelivery must not add dead letters")
}

// requireDeadLettersMatch checks that the topic's dead letters match records byte for byte.
func (s *stack) requireDeadLettersMatch(topic string, records ...*kgo.Record) {
	s.t.Helper()
	require.Equal(s.t, strconv.Itoa(len(records)), s.deadLetters(topic), topic)
	for _, r := range records {
		var key, value, column []byte
		what := fmt.Sprintf("%s/%d: %q", r.Topic, r.Offset, r.Value)
		require.NoError(s.t, s.ebb.DB().QueryRow(testkit.Context(s.t), `SELECT key, value, headers FROM ebb.dead_letters
			WHERE topic = $1 AND partition = $2 AND record_offset = $3`, r.Topic, r.Partition, r.Offset).Scan(&key, &value, &column), what)
		require.Equal(s.t, string(r.Key), string(key), what)
		require.Equal(s.t, string(r.Value), string(value), what)
		headers, err := sagastore.DecodeHeaders(column)
		require.NoError(s.t, err, what)
		for i, h := range r.Headers {
			require.Equal(s.t, h, headers[i], what)
		}
	}
}
