package inbox_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/schemas"
)

func TestLosses_StoresUnreadRecordsOnce(t *testing.T) {
	t.Parallel()
	h := newHotel(t)
	h.applySource("created_by: Placed")
	h.applyDestinations("Placed", "room", "payment")
	h.publish("booking", "Placed", "7")
	h.read("room")
	h.read(sourceReader)
	h.expire(hotelTopic)
	late, err := inbox.FindLosses(t.Context(), h.store, h.client())
	require.NoError(t, err)
	require.Len(t, late, 1)

	gaps := h.gaps()
	require.Len(t, gaps, 1)
	require.Equal(t, "booking", gaps[0].Source)
	require.Equal(t, cdc.RecordsExpired, gaps[0].Cause)
	require.Contains(t, gaps[0].Reason, "offsets 0 to 0 of partition 0, which ebb.payment had not read")
	require.Equal(t, []string{"7"}, gaps[0].Aggregates)

	sweep := func() []string {
		_, err := h.store.Compensations.Sweep(t.Context(), 0, 10)
		require.NoError(t, err)
		return h.steps()
	}
	require.Equal(t, []string{"7 payment EXPECTED", "7 room READY"}, sweep(), "a recovery may send earlier events again")
	require.NoError(t, cdc.CloseGaps(t.Context(), h.pool, gaps, cdc.Accepted))
	require.Equal(t, []string{"7 payment READY", "7 room READY"}, sweep(), "the stored event needs no record")
	require.NoError(t, late[0].Record(t.Context(), h.store.Inbox), "another process sees the same loss")
	require.Empty(t, h.gaps())

	h.publish("booking", "Placed", "8")
	h.expire(hotelTopic)
	later := h.gaps()
	require.Len(t, later, 1, "a later loss is a new gap")
	require.True(t, later[0].From.After(gaps[0].From), "it starts at the preceding event")
}

// The records of one batch often have the same timestamp. A gap that started at an earlier one of them would look like a
// loss once the service had pruned that row.
func TestLosses_StartAtTheLastRecordOfABatch(t *testing.T) {
	t.Parallel()
	h := newHotel(t)
	spec, err := sources.Parse("booking.yaml", []byte("aggregate: booking\ntopic: hotel\nfields: {id: $.id, type: $.type, time: $.at}\n"))
	require.NoError(t, err)
	_, err = h.store.Definitions.RegisterSource(t.Context(), spec)
	require.NoError(t, err)
	h.applyDestinations("Placed", "room")

	published := time.Now().Truncate(time.Millisecond)
	var written time.Time
	for i := range 5 {
		written = published.Add(time.Duration(i-5) * time.Millisecond)
		value := fmt.Appendf(nil, `{"id":"batch-%d","type":"Placed","at":%q}`, i, written.Format(time.RFC3339Nano))
		h.kafka.Write(&kgo.Record{Topic: hotelTopic, Key: fmt.Append(nil, i), Value: value, Timestamp: published})
	}
	h.read("room")
	h.read(sourceReader)
	h.publish("booking", "Placed", "8")
	h.expire(hotelTopic)

	gaps := h.gaps()
	require.Len(t, gaps, 1)
	require.WithinDuration(t, written, gaps[0].From, 0)
}

func TestLosses_IgnoresRecordsThatNoGroupNeeded(t *testing.T) {
	t.Parallel()
	h := newHotel(t)
	sagaTopic := names.Default.Topic(schemas.AggregateSaga)
	h.publish("booking", "Placed", "1")
	h.kafka.Write(&kgo.Record{Topic: sagaTopic, Key: []byte("1")})
	h.applyDestinations("Placed", "room")
	h.applySource("outcomes: {url: 'https://example.com'}")
	h.expire(hotelTopic)
	h.expire(sagaTopic)
	require.Empty(t, h.gaps(), "history from before the source")

	publishAndExpire := func(readers ...string) {
		h.publish("booking", "Placed", "2")
		for _, name := range readers {
			h.read(name)
		}
		h.expire(hotelTopic)
	}
	publishAndExpire("room", sourceReader)
	h.applyDestinations("Placed", "payment")
	require.Empty(t, h.gaps(), "stored records, and history from before a destination")

	publishAndExpire("payment", sourceReader)
	require.Empty(t, h.gaps(), "records after a destination was removed")
	h.applyDestinations("Placed", "room", "payment")
	require.Empty(t, h.gaps(), "a destination that was added again")

	h.kafka.Write(&kgo.Record{Topic: sagaTopic, Key: []byte("2")})
	h.expire(sagaTopic)
	require.Len(t, h.gaps().Of(""), 1, "an outcome that the webhook never read")
}

func TestLosses_StoresDeletionAndRecreationOfTopic(t *testing.T) {
	t.Parallel()
	h := newHotel(t)
	h.applySource("")
	h.applyDestinations("Placed", "room")
	h.publish("booking", "Placed", "7")
	h.read("room")
	_, err := h.kafka.Admin.DeleteTopic(t.Context(), hotelTopic)
	require.NoError(t, err)
	require.True(t, h.gaps().Has(cdc.TopicLost))
	require.NoError(t, cdc.CloseGapsOf(t.Context(), h.pool, "booking", cdc.Repaired))

	_, err = h.kafka.Admin.CreateTopic(t.Context(), 1, 1, nil, hotelTopic)
	require.NoError(t, err)
	gaps := h.gaps()
	require.Len(t, gaps, 1)
	require.Equal(t, gaps, h.gaps(), "the gap does not widen, so a recovery can close it")
	offsets, err := h.store.Inbox.Offsets(t.Context(), "ebb.room")
	require.NoError(t, err)
	require.Len(t, offsets, 1)
	for _, offset := range offsets {
		require.True(t, offset.Invalid)
	}
}
