package recovery

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/kafka/topics"
)

func TestEarliestOffset_StartsOverIfAnyReaderCannotResume(t *testing.T) {
	t.Parallel()
	id := [16]byte{1}
	p := topics.TopicPartition{Topic: "events"}
	topic := topics.Topic{Exists: true, ID: id, Partitions: map[int32]topics.Bounds{0: {End: 10}}}
	readerAt := func(at topics.Position) reader {
		return reader{stored: map[topics.TopicPartition]topics.Position{p: at}}
	}
	for name, c := range map[string]struct {
		other reader
		want  int64
	}{
		"ahead":     {readerAt(topics.Position{TopicID: id, Next: 8}), 5},
		"behind":    {readerAt(topics.Position{TopicID: id, Next: 3}), 3},
		"no offset": {reader{}, 0},
		"recreated": {readerAt(topics.Position{TopicID: [16]byte{2}, Next: 8}), 0},
		"truncated": {readerAt(topics.Position{TopicID: id, Next: 11}), 0},
		"regrown":   {readerAt(topics.Position{TopicID: id, Next: 8, Invalid: true}), 0},
	} {
		readers := []reader{readerAt(topics.Position{TopicID: id, Next: 5}), c.other}
		require.Equal(t, c.want, sourceTopic{name: p.Topic, state: topic, readers: readers}.earliestOffset(p.Partition), name)
	}
}
