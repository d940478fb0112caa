package worker

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

// ownType subscribes each destination to the event type of the same name.
type ownType struct{}

func (ownType) MaySubscribe(destination, eventType string) bool { return destination == eventType }

var peerTopicIDs = map[string][16]byte{"t": {1}}

func twoPeers() *peerGroup {
	g := newPeerGroup(ownType{})
	g.join("a")
	g.join("b")
	return g
}

// storeTypes notes consecutive records of partition 0. An empty type is a record without an event.
func storeTypes(g *peerGroup, first int64, types ...string) {
	records := make([]*kgo.Record, len(types))
	decoded := make([]sagastore.Record, len(types))
	for i, eventType := range types {
		records[i] = &kgo.Record{Topic: "t", Offset: first + int64(i)}
		if eventType != "" {
			decoded[i].Event = &sagastore.Event{Type: eventType}
		}
	}
	g.noteStored(peerTopicIDs, records, decoded)
}

// neededByB returns those of the offsets of partition 0 that destination b has to decode.
func neededByB(g *peerGroup, topicIDs map[string][16]byte, offsets ...int64) (needed []int64, poll sagastore.Poll) {
	var records []*kgo.Record
	for _, offset := range offsets {
		records = append(records, &kgo.Record{Topic: "t", Offset: offset})
	}
	poll.Reader = sagastore.Reader{Destination: "b", TopicIDs: topicIDs}
	for _, r := range g.omitStored(&poll, records) {
		needed = append(needed, r.Offset)
	}
	return needed, poll
}

func TestPeerGroup_OmitsOnlyStoredEventsOfOthers(t *testing.T) {
	t.Parallel()
	g := twoPeers()
	storeTypes(g, 10, "a", "b", "", "c")
	needed, poll := neededByB(g, peerTopicIDs, 9, 10, 11, 12, 13, 14)
	require.Equal(t, []int64{9, 11, 12, 14}, needed)
	require.Equal(t, []string{"a", "c"}, poll.OmittedTypes)
	require.Len(t, poll.Records, 2, "their offsets are still stored")

	needed, _ = neededByB(g, map[string][16]byte{"t": {2}}, 10)
	require.Equal(t, []int64{10}, needed, "the topic was recreated")

	storeTypes(g, 20, "a")
	needed, _ = neededByB(g, peerTopicIDs, 14, 19, 20)
	require.Equal(t, []int64{14, 19}, needed, "no peer has read the hole")

	g.leave("a")
	needed, _ = neededByB(g, peerTopicIDs, 20)
	require.Equal(t, []int64{20}, needed, "the source may have changed")
}

// A topic can be truncated and grow again without any consumer leaving.
func TestPeerGroup_DecodesRecordThatReplacedAStoredOne(t *testing.T) {
	t.Parallel()
	for _, replacement := range []*kgo.Record{
		{Topic: "t", Offset: 11, LeaderEpoch: 1},
		{Topic: "t", Offset: 11, Timestamp: time.Now()},
	} {
		g := twoPeers()
		storeTypes(g, 10, "a", "a", "a")
		poll := sagastore.Poll{Reader: sagastore.Reader{Destination: "b", TopicIDs: peerTopicIDs}}
		records := []*kgo.Record{replacement}
		require.Equal(t, records, g.omitStored(&poll, records))

		g.noteStored(peerTopicIDs, records, []sagastore.Record{{Event: &sagastore.Event{Type: "c"}}})
		require.Empty(t, g.omitStored(&poll, records))
		require.Equal(t, []string{"c"}, poll.OmittedTypes)
	}
}

func TestPeerGroup_ForgetsOldRecords(t *testing.T) {
	t.Parallel()
	g := twoPeers()
	for offset := int64(0); offset < 3*maxStored; offset += 3 {
		storeTypes(g, offset, "a", "b", "a")
	}
	needed, _ := neededByB(g, peerTopicIDs, 0, 3*maxStored-3, 3*maxStored-2, 3*maxStored-1)
	require.Equal(t, []int64{0, 3*maxStored - 2}, needed)
}

func TestPeerGroup_LastWatcherKeepsPolling(t *testing.T) {
	t.Parallel()
	g := twoPeers()
	require.Nil(t, g.stopWatching("b"), "a is behind or blocked")
	g.setWatching("a", true)
	g.setWatching("b", true)
	require.NotNil(t, g.stopWatching("b"))
	require.Nil(t, g.stopWatching("a"))
	g.leave("a")
	require.Nil(t, g.stopWatching("b"))
}

func TestPeerGroup_OwnEventEndsRest(t *testing.T) {
	t.Parallel()
	g := twoPeers()
	g.setWatching("a", true)
	wake := g.stopWatching("b")
	storeTypes(g, 0, "a")
	require.Empty(t, wake)
	storeTypes(g, 1, "b")
	testkit.Receive(t, wake, "the wakeup")

	g.peers["b"].neededAt = time.Now().Add(time.Hour) // recent, however slowly the test runs
	require.Nil(t, g.stopWatching("b"), "the event may not have been fetched yet")
}

func TestPeerGroup_ExpectsOnlyPollingSubscribersOfANewEvent(t *testing.T) {
	t.Parallel()
	g := twoPeers()
	records := []*kgo.Record{{Topic: "t"}}
	decoded := []sagastore.Record{{Event: &sagastore.Event{Type: "b"}}}
	g.setPolling("a", true)
	require.Empty(t, g.fetching(peerTopicIDs, records, decoded), "b is resting or overloaded")

	g.setPolling("b", true)
	require.Equal(t, []any{"b"}, g.fetching(peerTopicIDs, records, decoded))

	g.noteStored(peerTopicIDs, records, decoded)
	require.Empty(t, g.fetching(peerTopicIDs, records, decoded), "the others may be ahead")
}
