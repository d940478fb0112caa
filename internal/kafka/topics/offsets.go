package topics

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/ebbline/ebb/internal/process/sleep"
)

// Offsets calls list, a kadm.Client method such as ListEndOffsets, and returns the offsets for all
// partitions of the topics that exist.
//
// Just after a broker starts or a topic is created, kadm may report a partition as offset -1 with
// an error. Offsets retries for up to 30 seconds in that case.
func Offsets(
	ctx context.Context, list func(ctx context.Context, topics ...string) (kadm.ListedOffsets, error), names ...string,
) (kadm.ListedOffsets, error) {
	ctx, cancel := context.WithTimeout(ctx, visibleTimeout)
	defer cancel()
	for {
		listed, err := list(ctx, names...)
		if err == nil {
			maps.DeleteFunc(listed, func(_ string, partitions map[int32]kadm.ListedOffset) bool {
				return errors.Is(partitions[-1].Err, kerr.UnknownTopicOrPartition) // no such topic
			})
			err = listed.Error()
			if err == nil {
				return listed, nil
			}
		}
		if !kerr.IsRetriable(err) || !sleep.For(ctx, 100*time.Millisecond) {
			return nil, fmt.Errorf("list offsets for %v: %w", names, err)
		}
	}
}

// OffsetsSince returns the offset and timestamp of each partition's first record at or after the
// given time. If there is no such record, it returns the end offset without a timestamp. The zero
// time selects the first record.
func OffsetsSince(ctx context.Context, admin *kadm.Client, at time.Time, names ...string) (kadm.ListedOffsets, error) {
	return Offsets(ctx, func(ctx context.Context, names ...string) (kadm.ListedOffsets, error) {
		return admin.ListOffsetsAfterMilli(ctx, max(at.UnixMilli(), 0), names...)
	}, names...)
}
