package recovery

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/store/sagastore"
	"github.com/ebbline/ebb/test/testkit/stream"
)

func (o *outage) heldAggregates() []string {
	return o.query("SELECT aggregate_id FROM ebb.held_events WHERE doubted ORDER BY id")
}

// The source has no table that could confirm an event.
func TestForeignEvents_UnconfirmedEventsAreHeldInOrder(t *testing.T) {
	t.Parallel()
	o := setupOutage(t)
	o.kafka.Created(1)
	o.consume()
	o.kafka.Created(1) // it is stored, so the copy has only repeated it
	o.kafka.Canceled(stream.EventID(101), 1, 2)
	o.kafka.Created(2)

	out := &Report{lost: newHistory(), Foreign: &Foreign{Choice: DoubtForeign}}
	for range 2 { // a killed recovery is run again
		require.NoError(t, o.r.holdForeignEvents(t.Context(), out))
	}
	o.consume()

	require.Equal(t, []string{"1", "2"}, o.heldAggregates())
	require.Equal(t, []string{"1 RUNNING"}, o.query("SELECT aggregate_id || ' ' || state FROM ebb.sagas"))
	held, err := o.store.HeldEvents(t.Context(), orderKey.Type)
	require.NoError(t, err)
	require.True(t, sagastore.OrderKnown(held))
}

func TestForeignEvents_AnEarlierDoubtHoldsOnlyEarlierRecords(t *testing.T) {
	t.Parallel()
	o := setupOutage(t)
	o.kafka.Created(1)
	hold := func(doubtedAt time.Time) []string {
		out := &Report{lost: newHistory(), Foreign: &Foreign{Choice: ImportForeign}, doubtedAt: doubtedAt}
		require.NoError(t, o.r.holdForeignEvents(t.Context(), out))
		return o.heldAggregates()
	}
	require.Empty(t, hold(time.Time{}))
	require.Empty(t, hold(time.Now().Add(-24*time.Hour)))
	require.Equal(t, []string{"1"}, hold(time.Now()))
}
