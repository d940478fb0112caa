package relay_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
)

func TestRun_OmitsOnlyPayloadsThatKafkaRejects(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t, "CREATE TABLE outbox (id int, aggregatetype text, aggregateid text, payload bytea)", map[string]int32{topic: 1})
	b.topicConfig(t, topic, "max.message.bytes", "1000000")
	b.cfg.MaxRecordBytes = 2_000_000
	sizes := []int{16, 1_600_000, 16, 800_000, 2_400_000, 16}
	omitted := map[int]bool{1: true, 4: true} // by the topic's limit and by the relay's
	for id, size := range sizes {
		b.exec(t, "INSERT INTO outbox SELECT $1, 'o', 'k', string_agg(uuid_send(gen_random_uuid()), '') FROM generate_series(1, $2::int)",
			id, size/16)
	}
	_, err := b.republish(t, "true")
	require.NoError(t, err)
	b.start(t)
	require.EqualValues(t, 2*len(sizes), b.countAfterConfirm(t, topic))
	for i, r := range b.read(t, topic, 2*len(sizes)) {
		id := i % len(sizes)
		require.Equal(t, fmt.Sprint(id), string(r.Headers[0].Value))
		require.Equal(t, "k", string(r.Key))
		if omitted[id] {
			require.Equal(t, schemas.OmittedPayload("public.outbox", fmt.Sprint(id), sizes[id]), r.Value)
		} else {
			require.Equal(t, sizes[id], len(r.Value))
		}
	}
}

// Kafka's size limit applies to a batch, so small rows must not be combined into one that exceeds it.
func TestRun_PublishesBurstLargerThanTopicLimit(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t, "CREATE TABLE outbox (id int, aggregatetype text, aggregateid text, payload bytea)", map[string]int32{topic: 1})
	b.topicConfig(t, topic, "max.message.bytes", "600000")
	const rows = 100
	b.exec(t, `INSERT INTO outbox SELECT i, 'o', 'k',
		(SELECT string_agg(uuid_send(gen_random_uuid()), '') FROM generate_series(1, CASE i WHEN 90 THEN 20000 ELSE 1250 END))
		FROM generate_series(0, $1::int - 1) AS i`, rows)
	b.start(t)
	require.EqualValues(t, rows, b.countAfterConfirm(t, topic))
	for i, r := range b.read(t, topic, rows) {
		require.Equal(t, fmt.Sprint(i), string(r.Headers[0].Value))
	}
}
