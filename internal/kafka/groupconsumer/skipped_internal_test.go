package groupconsumer

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/test/testkit"
)

func TestDeferSkipped_BuffersIgnoredRecords(t *testing.T) {
	t.Parallel()
	r, err := New(Config{
		Env: testkit.Env(nil, "127.0.0.1:1"), Group: "g", Topics: []string{"t"},
		Skip:    func(rec *kgo.Record) bool { return rec.Value == nil },
		Offsets: func(context.Context) (map[topics.TopicPartition]topics.Position, error) { return nil, nil },
		Handle:  func(context.Context, map[string][16]byte, []*kgo.Record) error { return nil },
	})
	require.NoError(t, err)
	now := time.Now()
	at := func(partition int32, offset int64, value string) *kgo.Record {
		rec := &kgo.Record{Topic: "t", Partition: partition, Offset: offset}
		if value != "" {
			rec.Value = []byte(value)
		}
		return rec
	}
	offsets := func(records []*kgo.Record) (out [][2]int64) {
		for _, rec := range records {
			out = append(out, [2]int64{int64(rec.Partition), rec.Offset})
		}
		return out
	}

	// Ignored records are buffered while nothing else arrives, and the next poll returns when a
	// flush is due.
	require.Empty(t, r.deferSkipped([]*kgo.Record{at(0, 1, ""), at(0, 2, "")}, now))
	require.Empty(t, r.deferSkipped([]*kgo.Record{at(0, 3, "")}, now.Add(skipFlushAfter/2)))
	next, waits := r.nextDue()
	require.True(t, waits)
	require.Equal(t, now.Add(skipFlushAfter), next)
	require.Equal(t, [][2]int64{{0, 3}}, offsets(r.deferSkipped(nil, next)))
	_, waits = r.nextDue()
	require.False(t, waits)
	require.Empty(t, r.deferSkipped(nil, next))

	// A relevant record flushes the buffer, preserving partition order.
	require.Empty(t, r.deferSkipped([]*kgo.Record{at(0, 4, "")}, now))
	require.Equal(t, [][2]int64{{0, 4}, {0, 5}, {0, 6}}, offsets(r.deferSkipped([]*kgo.Record{at(0, 5, "v"), at(0, 6, "")}, now)))

	// Buffered records of a newly assigned partition are dropped and refetched.
	require.Empty(t, r.deferSkipped([]*kgo.Record{at(0, 7, ""), at(1, 7, "")}, now))
	r.clearSkipped(map[string]map[int32]kgo.Offset{"t": {0: {}}})
	require.Equal(t, [][2]int64{{1, 7}}, offsets(r.deferSkipped(nil, next)))
}
