package republish

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/kafka/topics"
)

func TestChangedTopics(t *testing.T) {
	t.Parallel()
	id := [16]byte{1}
	topic := topics.Topic{Exists: true, ID: id, Partitions: map[int32]topics.Bounds{0: {Start: 5, End: 10}}}
	observed := topics.Observation{
		"intact": topic, "expired": topic, "deleted": {}, "recreated": topic, "truncated": topic, "regrown": topic, "shrunk": topic,
	}
	positions := map[topics.TopicPartition]topics.Position{
		{Topic: "intact"}:               {TopicID: id, Next: 10},
		{Topic: "expired"}:              {TopicID: id, Next: 4},
		{Topic: "deleted"}:              {TopicID: id, Next: 8},
		{Topic: "unobserved"}:           {TopicID: id, Next: 8},
		{Topic: "recreated"}:            {TopicID: [16]byte{2}, Next: 8},
		{Topic: "truncated"}:            {TopicID: id, Next: 11},
		{Topic: "regrown"}:              {TopicID: id, Next: 8, Invalid: true},
		{Topic: "shrunk", Partition: 1}: {TopicID: id, Next: 8},
	}
	stored := map[string]map[topics.TopicPartition]topics.Position{"billing": positions, "shipping": positions}
	require.Equal(t, []string{
		"topic recreated was deleted and recreated",
		"topic regrown has lost records",
		"topic shrunk has lost records",
		"topic truncated has lost records",
	}, changedTopics(stored, observed))
}
