package topics

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
)

// Retention returns the maximum time a record can remain in a topic, or 0 if unlimited. It includes
// segment.ms because Kafka deletes whole segments based on their latest record.
func Retention(ctx context.Context, admin *kadm.Client, name string) (time.Duration, error) {
	configs, err := admin.DescribeTopicConfigs(ctx, name)
	if err != nil {
		return 0, fmt.Errorf("describe topic configs: %w", err)
	}
	topic, err := configs.On(name, nil)
	ms := map[string]int64{}
	deletes := true
	for _, s := range topic.Configs {
		switch s.Key {
		case "retention.ms", "segment.ms":
			n, parseErr := strconv.ParseInt(s.MaybeValue(), 10, 64)
			ms[s.Key] = n
			err = errors.Join(err, parseErr)
		case "cleanup.policy":
			deletes = strings.Contains(s.MaybeValue(), "delete")
		}
	}
	err = errors.Join(topic.Err, err)
	if err != nil {
		return 0, fmt.Errorf("read retention of topic %s: %w", name, err)
	}
	if ms["retention.ms"] < 0 || !deletes {
		return 0, nil
	}
	return time.Duration(ms["retention.ms"]+ms["segment.ms"]) * time.Millisecond, nil
}
