package topics

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
)

// LongestRetention returns the maximum time a record can remain in any of the named topics, or 0 if
// unlimited. It includes segment.ms because Kafka deletes whole segments based on their latest
// record.
func LongestRetention(ctx context.Context, admin *kadm.Client, names ...string) (longest time.Duration, err error) {
	configs, err := admin.DescribeTopicConfigs(ctx, names...)
	if err != nil {
		return 0, fmt.Errorf("describe topic configs: %w", err)
	}
	for _, topic := range configs {
		ms := map[string]int64{}
		for _, s := range topic.Configs {
			if s.Key == "retention.ms" || s.Key == "segment.ms" {
				n, parseErr := strconv.ParseInt(s.MaybeValue(), 10, 64)
				ms[s.Key], err = n, errors.Join(err, parseErr)
			}
		}
		if err = errors.Join(topic.Err, err); err != nil {
			return 0, fmt.Errorf("read retention of topic %s: %w", topic.Name, err)
		}
		if ms["retention.ms"] < 0 {
			return 0, nil
		}
		longest = max(longest, time.Duration(ms["retention.ms"]+ms["segment.ms"])*time.Millisecond)
	}
	return longest, nil
}
