package relay_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
)

const benchTable = `CREATE TABLE outbox (
	id uuid PRIMARY KEY DEFAULT gen_random_uuid(), aggregatetype text NOT NULL, aggregateid text NOT NULL, type text NOT NULL,
	payload bytea, version bigint NOT NULL DEFAULT 1, schema_version int NOT NULL DEFAULT 1, traceparent text,
	created_at timestamptz NOT NULL DEFAULT now())`

// BenchmarkDrain measures the time from relay startup to the last acknowledgment for a backlog of
// 500-byte rows, 20 per transaction.
func BenchmarkDrain(b *testing.B) {
	env := setup(b, benchTable, map[string]int32{"outbox.event.order": 12})
	for left := b.N; left > 0; left -= 20 {
		env.exec(b, `INSERT INTO outbox (aggregatetype, aggregateid, type, payload)
			SELECT 'order', i::text, 'OrderCreated', decode(repeat('ab', 500), 'hex') FROM generate_series(1, $1) AS i`, min(left, 20))
	}
	acked := make(chan struct{})
	left := b.N
	env.cfg.OnRecord = func(time.Duration) { // called from a single goroutine
		left--
		if left == 0 {
			close(acked)
		}
	}
	b.SetBytes(500)
	b.ReportAllocs()
	b.ResetTimer()
	env.start(b)
	<-acked
	b.StopTimer()
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "rows/s")
}

// BenchmarkLatency measures commit-to-consumer latency, one row at a time.
func BenchmarkLatency(b *testing.B) {
	env := setup(b, benchTable, map[string]int32{"outbox.event.order": 1})
	env.start(b)
	client, err := kgo.NewClient(kgo.SeedBrokers(env.cfg.Kafka.Brokers...), kgo.ConsumeTopics("outbox.event.order"),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	require.NoError(b, err)
	defer client.Close()
	var spent time.Duration
	one := func() {
		env.exec(b, `INSERT INTO outbox (aggregatetype, aggregateid, type, payload)
			VALUES ('order', '1', 'OrderCreated', decode(repeat('ab', 500), 'hex'))`)
		committed := time.Now()
		fetches := client.PollFetches(context.Background())
		require.NoError(b, fetches.Err0())
		spent += time.Since(committed)
	}
	one()
	spent = 0
	b.ResetTimer()
	for range b.N {
		one()
	}
	b.ReportMetric(float64(spent.Microseconds())/float64(b.N), "µs/commit→consumer")
}
