package health_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/health"
	"github.com/ebbline/ebb/test/testkit"
)

// Each of these offsets is within the topic's bounds or has none to compare, but its consumer cannot resume.
func TestReadLag_ReportsEveryTopicThatStopsItsConsumer(t *testing.T) {
	t.Parallel()
	f := newHealthFixture(t)
	f.produce(testkit.TopicOrder, 0)
	f.produce(testkit.TopicOrder, 0)
	resetAfter := func(change string) []string {
		f.exec("DELETE FROM ebb.offsets")
		f.storeOffset(0, 1)
		f.exec("UPDATE ebb.offsets SET " + change)
		snapshot, err := health.ReadLag(t.Context(), f.Env, f.Store.Definitions, f.KafkaClient)
		require.NoError(t, err)
		return snapshot.Reset
	}
	require.Empty(t, resetAfter("next_offset = 2"))
	for _, change := range []string{"invalid = true", "partition = 99", "topic_id = '00000000-0000-0000-0000-000000000000'"} {
		require.Equal(t, []string{testkit.TopicOrder}, resetAfter(change), change)
	}
}
