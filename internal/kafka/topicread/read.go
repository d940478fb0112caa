package topicread

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/kafka/topics"
)

// idleTimeout is the maximum time to wait for the next record.
const idleTimeout = 30 * time.Second

// All returns all records of the topics.
func All(ctx context.Context, client *kgo.Client, topics ...string) (out []*kgo.Record, err error) {
	err = Each(ctx, client, func(_ string, _ int32, start, _ int64) int64 { return start },
		func(r *kgo.Record) { out = append(out, r) }, topics...)
	return out, err
}

// Since calls each for every record from the given record timestamp onward, in arrival order. It
// stops at the first error of each, and returns it unchanged.
func Since(ctx context.Context, client *kgo.Client, at time.Time, each func(*kgo.Record) error, names ...string) error {
	since, err := topics.OffsetsSince(ctx, kadm.NewClient(client), at, names...)
	if err != nil {
		return fmt.Errorf("list offsets since %s: %w", at.UTC().Format(time.RFC3339), err)
	}
	from := func(topic string, partition int32, start, _ int64) int64 {
		first, _ := since.Lookup(topic, partition)
		return max(start, first.Offset)
	}
	return Batches(ctx, client, from, 1, func(batch []*kgo.Record) error { return each(batch[0]) }, names...)
}

// Batches is like [Each], but passes between 1 and size records at a time. It stops at the first error of
// each, and returns it unchanged. each must not retain the slice.
func Batches(
	ctx context.Context, client *kgo.Client, from func(topic string, partition int32, start, end int64) int64,
	size int, each func([]*kgo.Record) error, names ...string,
) error {
	reading, stop := context.WithCancel(ctx)
	defer stop()
	var batch []*kgo.Record
	var failed error
	err := Each(reading, client, from, func(r *kgo.Record) {
		batch = append(batch, r)
		if failed != nil || len(batch) < size {
			return
		}
		failed = each(batch)
		batch = batch[:0]
		if failed != nil {
			stop()
		}
	}, names...)
	if failed != nil {
		return failed
	}
	if err != nil {
		return err
	}
	if len(batch) == 0 {
		return nil
	}
	return each(batch)
}

// Each calls each for every record of the topics, in arrival order. from receives a partition's
// start and end offsets and returns the offset to read from.
func Each(
	ctx context.Context, client *kgo.Client, from func(topic string, partition int32, start, end int64) int64,
	each func(*kgo.Record), names ...string,
) error {
	admin := kadm.NewClient(client)
	// List the end offsets first, so that even a concurrently created topic has a start offset for
	// each of them. Use the last stable offset, which a consumer can reach despite open
	// transactions.
	ends, err := topics.Offsets(ctx, admin.ListCommittedOffsets, names...)
	if err != nil {
		return err
	}
	starts, err := topics.Offsets(ctx, admin.ListStartOffsets, names...)
	if err != nil {
		return err
	}
	left := map[string]map[int32]int64{}
	begin := map[string]map[int32]kgo.Offset{}
	ends.Each(func(end kadm.ListedOffset) {
		start, _ := starts.Lookup(end.Topic, end.Partition) // missing if the topic was just deleted; the read then fails
		if first := from(end.Topic, end.Partition, start.Offset, end.Offset); first < end.Offset {
			if left[end.Topic] == nil {
				left[end.Topic] = map[int32]int64{}
				begin[end.Topic] = map[int32]kgo.Offset{}
			}
			left[end.Topic][end.Partition] = end.Offset
			begin[end.Topic][end.Partition] = kgo.NewOffset().At(first)
		}
	})
	if len(left) == 0 {
		return nil
	}
	defer client.PurgeTopicsFromConsuming(names...)
	client.AddConsumePartitions(begin)
	if err := drain(ctx, client, left, idleTimeout, each); err != nil {
		return fmt.Errorf("read %v: %w", names, err)
	}
	return nil
}

// drain calls each for every record before the end offsets in left, and removes fully read
// partitions from left.
func drain(
	ctx context.Context, client *kgo.Client, left map[string]map[int32]int64, idleTimeout time.Duration, each func(*kgo.Record),
) error {
	none := func(_ string, partitions map[int32]int64) bool { return len(partitions) == 0 }
	for maps.DeleteFunc(left, none); len(left) > 0; maps.DeleteFunc(left, none) {
		fetches, silent := poll(ctx, client, idleTimeout)
		if err := ctx.Err(); err != nil {
			return err
		}
		if silent && fetches.NumRecords() == 0 {
			return fmt.Errorf("no records received for %s; topics not fully read: %s", idleTimeout,
				strings.Join(slices.Sorted(maps.Keys(left)), ", "))
		}
		if err := fetches.Err(); err != nil && !(silent && errors.Is(err, context.DeadlineExceeded)) {
			return err
		}
		fetches.EachRecord(func(r *kgo.Record) {
			end, wanted := left[r.Topic][r.Partition]
			if wanted && r.Offset+1 >= end {
				delete(left[r.Topic], r.Partition)
			}
			if wanted && r.Offset < end && !r.Attrs.IsControl() {
				each(r)
			}
		})
	}
	return nil
}

// poll polls once and reports whether it timed out.
func poll(ctx context.Context, client *kgo.Client, idleTimeout time.Duration) (kgo.Fetches, bool) {
	ctx, cancel := context.WithTimeout(ctx, idleTimeout)
	defer cancel()
	fetches := client.PollFetches(ctx)
	return fetches, ctx.Err() != nil
}

// Header returns the value of the last header with the given name, which is the one that all
// consumers use. It returns nil if the header is missing or null.
func Header(r *kgo.Record, name string) []byte {
	for _, h := range slices.Backward(r.Headers) {
		if h.Key == name {
			return h.Value
		}
	}
	return nil
}
