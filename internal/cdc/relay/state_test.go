package relay

import (
	"sync/atomic"
	"testing"

	"github.com/jackc/pglogrepl"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/test/testkit"
)

// fetchCounter counts the records that a client fetches.
type fetchCounter struct{ atomic.Int64 }

func (c *fetchCounter) OnFetchRecordBuffered(*kgo.Record) { c.Add(1) }

func TestState_ReadsOnlyAsFarBackAsNeeded(t *testing.T) {
	t.Parallel()
	const topic = "state"
	const written = 3 * firstWindow
	var fetched fetchCounter
	client, err := kgo.NewClient(kgo.SeedBrokers(testkit.Kafka(t, map[string]int32{topic: 1})...), kgo.WithHooks(&fetched))
	require.NoError(t, err)
	defer client.Close()
	s := &state{client: client, topic: topic}
	require.NoError(t, s.store(t.Context(), Position{Slot: "idle", LSN: 7}))
	records := make([]*kgo.Record, written)
	for i := range records {
		records[i], err = Position{Slot: "busy", LSN: pglogrepl.LSN(i + 1)}.record(topic)
		require.NoError(t, err)
	}
	require.NoError(t, client.ProduceSync(t.Context(), records...).FirstErr())

	busy, err := s.load(t.Context(), "busy")
	require.NoError(t, err)
	require.EqualValues(t, written, busy.LSN)
	require.EqualValues(t, firstWindow, fetched.Load())

	idle, err := s.load(t.Context(), "idle")
	require.NoError(t, err)
	require.EqualValues(t, 7, idle.LSN)

	unknown, err := s.load(t.Context(), "unknown")
	require.NoError(t, err)
	require.Nil(t, unknown)
}
