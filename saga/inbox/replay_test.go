package inbox_test

import (
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/names"
	"github.com/ebbline/ebb/saga/inbox"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/sources"
)

// ignored describes the counts of ignored events.
func (h *hotel) ignored() (described []string) {
	h.t.Helper()
	counts, err := h.store.IgnoredEvents(h.t.Context())
	require.NoError(h.t, err)
	for _, i := range counts {
		text := fmt.Sprintf("%d with %s", i.Events, i.Name())
		if i.Replayable {
			text += ", replayable"
		}
		described = append(described, text)
	}
	return described
}

// replayAll replays the replayable counts.
func (h *hotel) replayAll() inbox.ReplayResult {
	h.t.Helper()
	counts, err := h.store.IgnoredEvents(h.t.Context())
	require.NoError(h.t, err)
	var selected []sagastore.Ignored
	for _, i := range counts {
		if i.Replayable {
			selected = append(selected, i)
		}
	}
	return h.replay(selected)
}

func (h *hotel) replay(selected []sagastore.Ignored) inbox.ReplayResult {
	h.t.Helper()
	replayer := inbox.Replayer{Namespace: names.Default, Store: h.store, Client: h.client(), Decoder: h.kafka.Codec}
	result, err := replayer.Replay(h.t.Context(), selected, sagastore.Action{Who: "test", Reason: "renamed"})
	require.NoError(h.t, err)
	return result
}

// steps describes the forward steps as "AGGREGATE DESTINATION STATE".
func (h *hotel) steps() []string {
	h.t.Helper()
	rows, _ := h.pool.Query(h.t.Context(), `SELECT concat_ws(' ', o.aggregate_id, t.destination, t.state)
		FROM ebb.steps t JOIN ebb.sagas o ON o.id = t.saga_id ORDER BY 1`)
	steps, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(h.t, err)
	return steps
}

func TestReplay_DeliversAndCancelsRenamedTypes(t *testing.T) {
	t.Parallel()
	h := newHotel(t)
	h.publish("booking", "History", "1")
	h.applySource("created_by: booking.placed\ncanceled_by: booking.canceled")
	h.publish("booking", "BeforeDestinations", "1")
	h.applyDestinations("booking.placed", "room", "payment")
	h.publish("booking", "booking.placed", "1")
	h.publish("booking", "BookingPlaced", "2")
	h.publish("booking", "BookingPlaced", "3")
	h.publish("booking", "BookingCanceled", "1")
	h.publish("booking", "BookingCanceled", "3")
	for _, group := range []string{"room", "payment", sourceReader, sourceReader} {
		h.read(group)
	}
	require.ElementsMatch(t, []string{"2 with type BookingPlaced", "2 with type BookingCanceled"}, h.ignored())

	h.applySource("created_by: BookingPlaced\ncanceled_by: BookingCanceled")
	h.applyDestinations("BookingPlaced", "room", "payment")
	require.ElementsMatch(t, []string{"2 with type BookingPlaced, replayable", "2 with type BookingCanceled, replayable"}, h.ignored())
	counts, err := h.store.IgnoredEvents(t.Context())
	require.NoError(t, err)
	for range 2 { // the second run repeats one that crashed
		require.Equal(t, inbox.ReplayResult{Replayed: 4}, h.replay(counts))
		require.Equal(t, []string{
			"1 payment ABANDONED", "1 room ABANDONED", "2 payment READY", "2 room READY", "3 payment ABANDONED", "3 room ABANDONED",
		}, h.steps())
	}
	require.Empty(t, h.ignored())
}

// The destinations skip the events, and the file is corrected before the compensator reads them.
func TestReplay_DeliversRenamedAggregateValue(t *testing.T) {
	t.Parallel()
	h := newHotel(t)
	h.applySource("created_by: Placed")
	h.applyDestinations("Placed", "room")
	h.publish("Reservation", "Placed", "1")
	h.read("room")
	h.applySource("created_by: Placed\naggregate_value: Reservation")
	h.read(sourceReader)
	require.Equal(t, []string{"1 with type Placed, replayable"}, h.ignored())
	require.Equal(t, inbox.ReplayResult{Replayed: 1}, h.replayAll())
	require.Equal(t, []string{"1 room READY"}, h.steps())
}

func TestReplay_DeliversEventsFromWhileNoDestinationRemained(t *testing.T) {
	t.Parallel()
	h := newHotel(t)
	h.applySource("")
	h.applyDestinations("Placed", "room")
	h.applyDestinations("Placed")
	h.publish("booking", "Placed", "1")
	h.applyDestinations("Placed", "room")
	h.read("room")
	h.read(sourceReader)
	require.Equal(t, []string{"1 with type Placed, replayable"}, h.ignored())
	require.Equal(t, inbox.ReplayResult{Replayed: 1}, h.replayAll())
	require.Equal(t, []string{"1 room READY"}, h.steps())
}

func TestReplay_StoresExpiredEventsAsGap(t *testing.T) {
	t.Parallel()
	h := newHotel(t)
	h.applySource("")
	h.applyDestinations("Placed", "room")
	h.publish("booking", "Renamed", "1")
	h.read("room")
	h.read(sourceReader)
	h.expire(hotelTopic)
	h.applyDestinations("Renamed", "room")
	require.Empty(t, h.gaps())
	require.Equal(t, inbox.ReplayResult{Expired: 1}, h.replayAll())
	require.Len(t, h.gaps().Of("booking"), 1)
}

func TestIgnoredEvents_OmitsNamesThatAFileMentions(t *testing.T) {
	t.Parallel()
	h := newHotel(t)
	h.applySource("ignore: 'audit.*'")
	h.applyDestinations("Placed", "room")
	h.publish("booking", "audit.login", "") // no key
	h.publish("booking", "Viewed", "1")
	h.publish("invoice", "Issued", "1")
	h.publish("guest", "Registered", "1")
	h.read("room")
	h.read(sourceReader)
	require.ElementsMatch(t, []string{
		"1 with type Viewed", "1 with aggregate value invoice and type Issued", "1 with aggregate value guest and type Registered",
	}, h.ignored())

	invoices, err := sources.Parse("invoice.yaml", []byte("{aggregate: invoice, topic: hotel, fields: {aggregate: $.of}}"))
	require.NoError(t, err)
	_, err = h.store.RegisterSource(t.Context(), invoices)
	require.NoError(t, err)
	h.applySource("ignore: ['audit.*', Viewed, Guest]")
	require.Empty(t, h.ignored())

	h.applySource("ignore: '*'")
	h.publish("booking", "Placed", "")
	h.read("room")
	letters, err := h.store.CountDeadLetters(t.Context())
	require.NoError(t, err)
	require.EqualValues(t, 1, letters, "only the subscribed event needs a key")
}

func TestIgnoredEvents_BoundsTheNumberOfNames(t *testing.T) {
	t.Parallel()
	h := newHotel(t)
	h.applySource("")
	h.applyDestinations("Placed", "room")
	for i := range sagastore.MaxIgnoredNames + 1 {
		h.publish("booking", fmt.Sprint("noise.", i), "1")
	}
	h.read(sourceReader)
	h.publish("booking", "Renamed", "2")
	h.read(sourceReader)
	require.Len(t, h.ignored(), sagastore.MaxIgnoredNames+1)

	h.applyDestinations("Renamed", "room")
	require.NotEmpty(t, h.replayAll().Unmentioned)
	require.Equal(t, []string{"2 room READY"}, h.steps())
	h.applySource("ignore: 'noise.*'")
	require.Equal(t, []string{"2 with other names, replayable"}, h.ignored())
	require.Equal(t, inbox.ReplayResult{Replayed: 1}, h.replayAll())
	require.Empty(t, h.ignored())
}
