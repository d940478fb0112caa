package compensator_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/sources"
	"github.com/ebbline/ebb/test/testkit"
)

// Sources are added while the compensator runs. Two share a topic, and the topic
// of the third is missing at first.
func TestCompensator_ReadsCancelsOfEverySource(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.rejected(1)
	_, err := b.store.RemoveSource(t.Context(), "order")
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
		_, err = b.store.RegisterSource(t.Context(), spec)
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
	awaitMarkers("booking 2 canceled: sick, invoice 3 canceled: sick")
	testkit.Eventually(t, func() (bool, string) {
		problem := fmt.Sprint(run.SourcesErr())
		return strings.Contains(problem, "source ride: topic taxi does not exist"), problem
	})

	create("taxi")
	write("taxi", "ride", "Canceled")
	awaitMarkers("booking 2 canceled: sick, invoice 3 canceled: sick, ride 1 canceled: sick")
	require.NoError(t, run.SourcesErr())
}
