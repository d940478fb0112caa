package compensator_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/stream"
)

// Sources are added while the compensator runs. Two share a topic, and the topic
// of the third is missing at first.
func TestCompensator_ReadsCancelsOfEverySource(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.rejected(1)
	_, err := b.store.Definitions.RemoveSource(t.Context(), "order")
	require.NoError(t, err)
	_, err = b.kafka.Admin.DeleteTopic(t.Context(), testkit.TopicOrder)
	require.NoError(t, err)
	create := func(topic string) {
		_, err := b.kafka.Admin.CreateTopic(t.Context(), 1, 1, nil, topic)
		require.NoError(t, err)
	}
	create("hotel")
	run := b.start(longInterval)
	for aggregate, topic := range map[string]string{"booking": "hotel", "invoice": "hotel", "ride": "taxi"} {
		spec, err := sources.Parse("source.yaml", []byte("aggregate: "+aggregate+"\ntopic: "+topic+`
fields: {id: $.id, type: $.type, aggregate: $.of}
created_by: Placed
canceled_by: Canceled
cancel_reason: $.why`))
		require.NoError(t, err)
		_, err = b.store.Definitions.RegisterSource(t.Context(), spec)
		require.NoError(t, err)
	}
	write := func(topic, aggregate, eventType string) {
		value := fmt.Appendf(nil, `{"id":1,"type":%q,"of":%q,"why":"sick"}`, eventType, aggregate)
		b.kafka.Write(&kgo.Record{Topic: topic, Key: []byte("7"), Value: value})
	}
	awaitMarkers := func(want string) {
		testkit.Eventually(t, func() (bool, string) {
			var got string
			require.NoError(t, b.pool.QueryRow(context.Background(),
				"SELECT coalesce(string_agg(concat_ws(' ', aggregate_type, version, reason), ', "+
					"' ORDER BY aggregate_type), '') FROM ebb.cancel_markers",
			).Scan(&got))
			return got == want, got
		})
	}
	write("hotel", "booking", "Placed")
	write("hotel", "booking", "Canceled")
	write("hotel", "invoice", "Canceled")
	b.relay(1)
	b.await(1, "COMPENSATING")
	awaitMarkers("booking 3 canceled: sick, invoice 4 canceled: sick")
	testkit.Eventually(t, func() (bool, string) {
		problem := fmt.Sprint(run.SourcesErr())
		return strings.Contains(problem, "source ride: topic taxi does not exist"), problem
	})

	create("taxi")
	write("taxi", "ride", "Canceled")
	awaitMarkers("booking 3 canceled: sick, invoice 4 canceled: sick, ride 2 canceled: sick")
	require.NoError(t, run.SourcesErr())
}

func TestCompensator_LeavesUnmentionedEventsInKafkaAtTheLimit(t *testing.T) {
	t.Parallel()
	b := setup(t)
	_, err := b.pool.Exec(t.Context(), `INSERT INTO ebb.dead_letters
			(topic, partition, record_offset, reason, headers, code, source, event_type)
		SELECT 'earlier', 0, n, '', '[]', 'unmentioned', 'order', 'Noise' FROM generate_series(2, $1) AS n`, sagastore.MaxUnmentioned)
	require.NoError(t, err)
	write := func(id int64) {
		headers := stream.Headers(stream.EventID(id), "Renamed", 1)
		b.kafka.Write(&kgo.Record{Topic: testkit.TopicOrder, Key: []byte("7"), Value: []byte("{}"), Headers: headers})
	}
	stored := func() int { return b.count("SELECT count(*) FROM ebb.dead_letters WHERE event_type = 'Renamed'") }
	b.start(longInterval)
	write(101)
	b.awaitConsumed()
	require.Equal(t, 1, stored())

	write(102)
	b.rejected(1) // the compensator's other work continues
	b.relay(1)
	b.await(1, "COMPENSATING")
	require.Equal(t, 1, stored())

	require.NoError(t, b.store.DeadLetters.CloseDeadLetter(t.Context(), 1, "dismissed", sagastore.Action{Who: "test", Reason: "noise"}))
	b.awaitConsumed()
	require.Equal(t, 2, stored())
}

// The store is as a restore leaves it: the journal has brought back the file, and the backup has the dead letter.
func TestCompensator_DeletesRestoredDeadLettersOfIgnoredEvents(t *testing.T) {
	t.Parallel()
	b := setup(t)
	_, err := b.kafka.Admin.CreateTopic(t.Context(), 1, 1, nil, "hotel")
	require.NoError(t, err)
	spec, err := sources.Parse("booking.yaml", []byte("{aggregate: booking, topic: hotel, ignore: Noise, fields: {id: $.id, type: $.type}}"))
	require.NoError(t, err)
	_, err = b.store.Definitions.RegisterSource(t.Context(), spec)
	require.NoError(t, err)
	_, err = b.pool.Exec(t.Context(), `INSERT INTO ebb.dead_letters
			(topic, partition, record_offset, reason, headers, code, source, event_type)
		VALUES ('earlier', 0, 1, '', '[]', 'unmentioned', 'booking', 'Noise'),
			('earlier', 0, 2, '', '[]', 'unmentioned', 'booking', 'Renamed')`)
	require.NoError(t, err)
	b.start(longInterval)
	testkit.Eventually(t, func() (bool, string) {
		return b.count("SELECT count(*) FROM ebb.dead_letters WHERE event_type = 'Noise'") == 0, "the dead letter remains"
	})
	require.Equal(t, 1, b.count("SELECT count(*) FROM ebb.dead_letters"))
}
