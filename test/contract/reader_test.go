//go:build containers

package contract

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// reader consumes topics incrementally, starting at the end offsets at the time it was created.
type reader struct {
	client *kgo.Client
	admin  *kadm.Client
	names  []string
	next   map[topicPartition]int64
	part   []*kgo.Record // records read since the last call to rest
}

func newReader(t *testing.T, brokers, topics []string) *reader {
	t.Helper()
	r := &reader{names: topics, next: map[topicPartition]int64{}}
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.FetchMaxWait(100*time.Millisecond), kgo.MetadataMinAge(50*time.Millisecond))
	require.NoError(t, err)
	t.Cleanup(client.Close)
	r.client = client
	r.admin = kadm.NewClient(client)
	ends, err := r.admin.ListEndOffsets(t.Context(), topics...)
	require.NoError(t, err)
	require.NoError(t, ends.Error())
	ends.Each(func(o kadm.ListedOffset) { r.next[topicPartition{o.Topic, o.Partition}] = o.Offset })
	client.AddConsumePartitions(ends.Offsets().KOffsets())
	return r
}

// waitTimeout is a generous timeout that only detects hangs.
const waitTimeout = 5 * time.Minute

// poll reads the available records, waiting up to one second.
func (r *reader) poll(t *testing.T) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	r.client.PollFetches(ctx).EachRecord(func(rec *kgo.Record) {
		r.part = append(r.part, rec)
		r.next[topicPartition{rec.Topic, rec.Partition}] = rec.Offset + 1
	})
	require.NoError(t, t.Context().Err())
}

// await reads until it has seen all events. says supplies the diagnostic for a timeout.
func (r *reader) await(t *testing.T, events []string, says func(context.Context) string) {
	t.Helper()
	missing := map[string]bool{}
	for _, id := range events {
		missing[id] = true
	}
	done := 0
	for deadline := time.Now().Add(waitTimeout); ; r.poll(t) {
		for ; done < len(r.part); done++ {
			delete(missing, eventID(r.part[done]))
		}
		if len(missing) == 0 {
			return
		}
		require.True(t, time.Now().Before(deadline), "%d of %d events are missing: %s", len(missing), len(events), says(t.Context()))
	}
}

// awaitMore reads until it has seen n more records. says supplies the diagnostic for a timeout.
func (r *reader) awaitMore(t *testing.T, n int, says func(context.Context) string) {
	t.Helper()
	want := len(r.part) + n
	for deadline := time.Now().Add(waitTimeout); len(r.part) < want; r.poll(t) {
		require.True(t, time.Now().Before(deadline), "%d of %d records: %s", len(r.part), want, says(t.Context()))
	}
}

// rest reads up to the current end offsets and returns all records since the previous call.
func (r *reader) rest(t *testing.T) []*kgo.Record {
	t.Helper()
	ends, err := r.admin.ListEndOffsets(t.Context(), r.names...)
	require.NoError(t, err)
	require.NoError(t, ends.Error())
	behind := func() (out string) {
		ends.Each(func(o kadm.ListedOffset) {
			if n := r.next[topicPartition{o.Topic, o.Partition}]; n < o.Offset {
				out = fmt.Sprintf("%s partition %d at %d of %d", o.Topic, o.Partition, n, o.Offset)
			}
		})
		return out
	}
	for deadline := time.Now().Add(waitTimeout); behind() != ""; r.poll(t) {
		require.True(t, time.Now().Before(deadline), behind())
	}
	out := r.part
	r.part = nil
	return out
}

// topics returns the names of all topics.
func (r *reader) topics(t *testing.T) []string {
	t.Helper()
	all, err := r.admin.ListTopicsWithInternal(t.Context())
	require.NoError(t, err)
	return all.Names()
}
