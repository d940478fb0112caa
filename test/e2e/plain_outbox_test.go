package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/schemas"
)

// charge commits an event of the given aggregate.
func (s shop) charge(key, name string) {
	s.t.Helper()
	s.sql(`INSERT INTO public.outbox (entity, cart, kind, body)
		VALUES ('shop', $1, 'Due', jsonb_build_object('name', $2::text))`, key, name)
}

// charges returns the names of the events that reached the API, in order.
func (s shop) charges() []string {
	names := s.api.targets("", "")
	for i, target := range names {
		names[i] = strings.TrimPrefix(target, "POST /")
	}
	return names
}

func (s shop) awaitCharges(n int) []string {
	s.t.Helper()
	s.awaitRows(n, "ebb.sagas WHERE state = 'COMPLETED'")
	return s.charges()
}

func TestRetryDeadLetters_ChargesReusedIDsOnce(t *testing.T) {
	t.Parallel()
	s, _ := startShop(t, serialID)
	s.charge("a", "a1")
	s.charge("b", "b1")
	s.awaitCharges(2)
	restart := func() {
		s.sql("TRUNCATE public.outbox RESTART IDENTITY")
		s.charge("a", "a2")
		s.charge("c", "c1")
		s.charge("d", "d1")
	}
	restart()
	require.ElementsMatch(t, []string{"a1", "b1", "d1"}, s.awaitCharges(3))
	s.awaitRows(2, "ebb.dead_letters")

	require.Regexp(t, `2 +retry +psp \(as a new event`, s.exits(0, "dlq", "retry", "--dry-run"))
	s.exits(0, "dlq", "retry", "--topic", "outbox.event.shop", "--yes", "--reason", "the sequence was reset")
	s.awaitCharges(5)

	restart() // republishes the same three events
	s.charge("a", "a3")
	require.ElementsMatch(t, []string{"a1", "b1", "d1", "a2", "c1", "a3"}, s.awaitCharges(6))
	s.awaitRows(0, "ebb.dead_letters WHERE resolution = ''")
}

func TestUnversionedEvents_SurviveAddedPartitions(t *testing.T) {
	t.Parallel()
	const topic, partitions = "outbox.event.shop", 4
	s, _ := startShop(t, serialID)
	var want []string
	for i := range partitions {
		want = append(want, fmt.Sprint("before", i), fmt.Sprint("after", i))
		s.charge(fmt.Sprint("key", i), fmt.Sprint("before", i))
	}
	s.awaitCharges(partitions)
	_, admin := s.ebb.Kafka()
	added, err := admin.UpdatePartitions(t.Context(), partitions, topic)
	require.NoError(t, err)
	require.NoError(t, added.Error())

	// The relay may not notice the new partitions for minutes, so publish directly.
	producer, _ := s.ebb.Kafka(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for i := range int32(partitions) {
		require.NoError(t, producer.ProduceSync(t.Context(), &kgo.Record{
			Topic: topic, Partition: i, Key: fmt.Append(nil, "key", i), Value: fmt.Appendf(nil, `{"name":"after%d"}`, i),
			Headers: []kgo.RecordHeader{
				{Key: "id", Value: fmt.Append(nil, 100+i)}, {Key: "eventType", Value: []byte("Due")},
				{Key: schemas.HeaderAggregateType, Value: []byte("shop")},
			},
		}).FirstErr())
	}
	require.ElementsMatch(t, want, s.awaitCharges(len(want)))
}
