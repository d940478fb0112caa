package relay

import (
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/test/testkit"
)

func TestProducer_FlushesOnlyForUrgentRecords(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	brokers := testkit.Kafka(t, map[string]int32{"steps": 1, "orders": 1})
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.ManualFlushing()) // as if it lingered forever
	require.NoError(t, err)
	t.Cleanup(client.Close)
	p := &producer{Client: client, stepTopic: "steps", urgent: make(chan struct{}, 1)}

	p.produce(ctx, "outbox", &kgo.Record{Topic: "steps"}, nil)
	require.Empty(t, p.urgent)

	go p.flushUrgent(ctx)
	var sent atomic.Bool
	testkit.Eventually(t, func() (bool, string) { // the first flushes may end before the client has connected
		p.produce(ctx, "outbox", &kgo.Record{Topic: "orders"}, func(_ *kgo.Record, err error) { sent.Store(err == nil) })
		return sent.Load(), "no urgent record was sent"
	})
}
