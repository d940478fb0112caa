package topics_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/schemas"
)

// After the loss of Kafka, a running relay may create these topics before a recovery does.
func TestEnsureDefault_GivesOwnTopicsTheirRetention(t *testing.T) {
	t.Parallel()
	fake, client := cluster{brokers: 1, defaults: kafkaDefaults}.start(t)
	journal := names.Default.Topic(schemas.AggregateJournal)
	require.NoError(t, topics.EnsureDefault(t.Context(), client, names.Default, journal))

	thirtyDays := topics.Spec{Name: journal, Partitions: 1, Configs: map[string]string{"retention.ms": "2592000000"}}
	results, err := topics.Ensure(t.Context(), process.Kafka{Brokers: fake.ListenAddrs()}, []topics.Spec{thirtyDays})
	require.NoError(t, err)
	require.False(t, results[0].Created)
	require.Empty(t, results[0].Configs)
}
