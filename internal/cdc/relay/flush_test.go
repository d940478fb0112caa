package relay

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/test/testkit"
)

func TestProducer_SendsAtOnceOnlyForUrgentRecords(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	brokers := testkit.Kafka(t, map[string]int32{"steps": 1, "orders": 1})
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.ProducerLinger(time.Minute))
	require.NoError(t, err)
	t.Cleanup(client.Close)
	// sendUrgent does not reach a topic whose partitions the client has yet to load.
	client.Produce(ctx, &kgo.Record{Topic: "steps"}, nil)
	client.Produce(ctx, &kgo.Record{Topic: "orders"}, nil)
	require.NoError(t, client.Flush(ctx))
	p := &producer{Client: client, stepTopic: "steps"}
	acked := make(chan error, 2)
	promise := func(_ *kgo.Record, err error) { acked <- err }

	p.produce(ctx, "outbox", &kgo.Record{Topic: "steps"}, promise)
	require.False(t, p.hasUrgent)

	p.produce(ctx, "outbox", &kgo.Record{Topic: "orders"}, promise)
	p.sendUrgent()
	require.False(t, p.hasUrgent)
	require.NoError(t, testkit.Receive(t, acked, "the first acknowledgment"))
	require.NoError(t, testkit.Receive(t, acked, "the second acknowledgment"))
}
