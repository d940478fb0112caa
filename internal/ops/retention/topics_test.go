package retention_test

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/ebbline/ebb/internal/ops/retention"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
)

func TestCleaner_OwnOutboxExpiresWithItsTopics(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.cfg.Kafka.Brokers = testkit.KafkaCluster(t, nil).ListenAddrs()
	b.cfg.Namespace = "staging"
	b.cfg.Keep = retention.DefaultKeep
	client, err := b.cfg.Kafka.NewClient()
	require.NoError(t, err)
	t.Cleanup(client.Close)
	admin := kadm.NewClient(client)
	own := schemas.OwnTopics(b.cfg.Namespace)
	retain := func(days int64, names ...string) {
		ms := strconv.FormatInt(max(days*24*time.Hour.Milliseconds(), -1), 10)
		_, err := admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "retention.ms", Value: &ms}}, names...)
		require.NoError(t, err)
	}
	create := func(names ...string) {
		_, err := admin.CreateTopics(t.Context(), 1, 1, map[string]*string{"segment.ms": new("3600000")}, names...)
		require.NoError(t, err)
		retain(10, names...)
	}
	old := b.day("ebb.outbox", 20)
	recent := b.day("ebb.outbox", 9)
	require.NoError(t, b.insert(20))

	create(own[1:]...)
	require.Equal(t, map[string]retention.Action{"ebb.outbox": retention.Held}, actions(b.run()), "a missing topic may need the rows")
	create(own[0])
	for _, days := range []int64{-1, 25} {
		retain(days, own[2])
		require.Empty(t, b.run(), "one topic retains its records for %d days", days)
	}

	retain(10, own[2])
	require.Equal(t, map[string]retention.Action{old: retention.Closed}, actions(b.run()))
	require.Equal(t, map[string]retention.Action{old: retention.Held}, actions(b.run()), "the row is unpublished")
	const horizon = "SELECT (outbox_horizon AT TIME ZONE 'UTC')::date::text FROM ebb.retention"
	require.Equal(t, []string{"1970-01-01"}, b.texts(horizon))
	b.confirm()
	require.Equal(t, map[string]retention.Action{old: retention.Dropped}, actions(b.run()))
	require.Equal(t, []string{today().AddDate(0, 0, -19).Format(time.DateOnly)}, b.texts(horizon))
	require.True(t, b.exists(recent))
}
