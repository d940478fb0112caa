package topics_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/kafka/topics"
)

func TestAssess(t *testing.T) {
	t.Parallel()
	id := [16]byte{1}
	other := [16]byte{2}
	partitions := map[int32]topics.Bounds{0: {Start: 5, End: 10}, 1: {Start: 0, End: 0}, 2: {Start: 7, End: 7}}
	topic := topics.Topic{Exists: true, ID: id, Partitions: partitions}
	withoutID := topics.Topic{Exists: true, Partitions: partitions}
	for _, c := range []struct {
		name      string
		was       topics.Position
		now       topics.Topic
		partition int32
		want      topics.Verdict
	}{
		{"before the start", topics.Position{TopicID: id, Next: 4}, topic, 0, topics.Expired},
		{"at the start", topics.Position{TopicID: id, Next: 5}, topic, 0, topics.Intact},
		{"at the end", topics.Position{TopicID: id, Next: 10}, topic, 0, topics.Intact},
		{"past the end", topics.Position{TopicID: id, Next: 11}, topic, 0, topics.Truncated},

		{"never written", topics.Position{TopicID: id}, topic, 1, topics.Intact},
		{"restarted at offset 0", topics.Position{TopicID: id, Next: 1}, topic, 1, topics.Truncated},
		{"all expired after they were read", topics.Position{TopicID: id, Next: 7}, topic, 2, topics.Intact},
		{"all expired, and one was unread", topics.Position{TopicID: id, Next: 6}, topic, 2, topics.Expired},
		{"missing partition that was read", topics.Position{TopicID: id, Next: 1}, topic, 3, topics.Truncated},
		{"missing partition that was not read", topics.Position{TopicID: id}, topic, 3, topics.Intact},

		{"truncated and grown again", topics.Position{TopicID: id, Next: 8, Invalid: true}, topic, 0, topics.Truncated},
		{"truncated, grown again and expired", topics.Position{TopicID: id, Next: 4, Invalid: true}, topic, 0, topics.Truncated},

		{"recreated and shorter", topics.Position{TopicID: other, Next: 11}, topic, 0, topics.Recreated},
		{"recreated and longer", topics.Position{TopicID: other, Next: 8}, topic, 0, topics.Recreated},
		{"recreated and expired", topics.Position{TopicID: other, Next: 4}, topic, 0, topics.Recreated},
		{"recreated and invalid", topics.Position{TopicID: other, Next: 8, Invalid: true}, topic, 0, topics.Recreated},
		{"recreated with fewer partitions", topics.Position{TopicID: other, Next: 1}, topic, 3, topics.Recreated},

		{"broker without IDs", topics.Position{Next: 8}, withoutID, 0, topics.Intact},
		{"broker without IDs, past the end", topics.Position{Next: 11}, withoutID, 0, topics.Truncated},
		{"only the position has an ID", topics.Position{TopicID: id, Next: 8}, withoutID, 0, topics.Recreated},
		{"only the topic has an ID", topics.Position{Next: 8}, topic, 0, topics.Recreated},

		{"deleted", topics.Position{TopicID: id, Next: 8}, topics.Topic{}, 0, topics.Missing},
		{"deleted and invalid", topics.Position{TopicID: id, Next: 8, Invalid: true}, topics.Topic{}, 0, topics.Missing},
		{"deleted from a broker without IDs", topics.Position{}, topics.Topic{}, 0, topics.Missing},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			require.Equal(t, c.want, topics.Assess(c.was, c.now, c.partition))
		})
	}
}

func TestVerdict_Resumable(t *testing.T) {
	t.Parallel()
	for verdict, want := range map[topics.Verdict]bool{
		topics.Intact: true, topics.Expired: true, topics.Truncated: false, topics.Recreated: false, topics.Missing: false,
	} {
		require.Equal(t, want, verdict.Resumable(), verdict)
	}
}
