package sagastore

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

var heldBooking = Key{"booking", "bk"}

// publishHeld publishes an event of heldBooking as a recovery does if it cannot order it.
func (h *hotel) publishHeld(id int, eventType string) HeldID {
	e := h.publish(hotelEvent{id: id, eventType: eventType, booking: heldBooking.ID})
	e.Origin.HoldReason = "order unknown"
	return heldIDOf(e)
}

func (h *hotel) heldTypes() []string {
	h.t.Helper()
	events, err := h.DeadLetters.HeldEvents(h.t.Context(), "booking")
	require.NoError(h.t, err)
	var types []string
	for _, e := range events {
		types = append(types, e.Type)
	}
	return types
}

// holdReversedCancel charges heldBooking, and holds a cancel and a later create that the operator puts in
// order. The booking then moves, and another one is placed.
func (h *hotel) holdReversedCancel() HeldDecision {
	h.t.Helper()
	h.placeAndCharge(1, "bk")
	placed := h.publishHeld(3, "Placed")
	canceled := h.publishHeld(2, "Canceled")
	require.NoError(h.t, h.DeadLetters.Hold(h.t.Context(), hotelTopicID, h.poll("", "booking").Records))
	h.publish(hotelEvent{id: 4, eventType: "Moved", booking: "bk"})
	h.publish(hotelEvent{id: 5, eventType: "Placed", booking: "other"})
	require.Zero(h.t, h.consume("pay")+h.consume("crm")+h.consume(""))
	return HeldDecision{Aggregate: heldBooking, Release: []HeldID{canceled, placed}}
}

func TestHeld_StopOnlyTheirAggregateAndRunInTheChosenOrder(t *testing.T) {
	t.Parallel()
	h := startHotel(t)
	decision := h.holdReversedCancel()
	require.Equal(t, []string{"Placed", "Canceled", "Moved"}, h.heldTypes())
	require.Equal(t, eventID(5), h.do("pay", succeeded).Saga)
	require.Empty(t, h.claim("crm"))

	partial := HeldDecision{Aggregate: heldBooking, Release: decision.Release[:1]}
	require.ErrorIs(t, h.DeadLetters.DecideHeld(t.Context(), partial, by), ErrHeldChanged)
	require.NoError(t, h.DeadLetters.DecideHeld(t.Context(), decision, by))
	h.publish(hotelEvent{id: 6, eventType: "Moved", booking: "bk"})
	require.Zero(t, h.consume("pay")+h.consume("crm")+h.consume(""))
	require.Empty(t, h.heldTypes())
	h.startCompensation(1)
	require.Equal(t, saga.Undo, h.do("pay", succeeded).Dir)
	require.Equal(t, eventID(3), h.do("pay", succeeded).Saga)
	require.Equal(t, eventID(4), h.do("crm", succeeded).Saga)
	require.Equal(t, eventID(6), h.do("crm", succeeded).Saga)
	require.Equal(t, []string{"COMPENSATED", "COMPLETED", "COMPLETED", "COMPLETED", "COMPLETED"}, h.states())
	require.Empty(t, h.texts("SELECT type FROM ebb.held_events WHERE content IS NOT NULL"))
}

func TestHeld_DismissedEventNeverRuns(t *testing.T) {
	t.Parallel()
	h := startHotel(t)
	h.publish(hotelEvent{id: 1, eventType: "Moved", booking: "bk"})
	placed := h.publishHeld(2, "Placed")
	h.consume("pay")
	h.consume("crm")
	require.Equal(t, eventID(1), h.do("crm", succeeded).Saga, "it precedes the hold")

	require.NoError(t, h.DeadLetters.DecideHeld(t.Context(), HeldDecision{Aggregate: heldBooking, Dismiss: []HeldID{placed}}, by))
	h.publish(hotelEvent{id: 2, eventType: "Placed", booking: "bk"})
	require.Zero(t, h.consume("pay"))
	require.Empty(t, h.claim("pay"))
	require.Empty(t, h.heldTypes())
}

func TestHeld_ReleasedEventRunsAlthoughItIsDatedBeforeItsSource(t *testing.T) {
	t.Parallel()
	for name, readFirst := range map[string]bool{"consumer has read it": true, "consumer lags": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := startHotel(t)
			e := h.publish(hotelEvent{id: 1, eventType: "Placed", booking: heldBooking.ID})
			e.Origin.HoldReason = "may predate the source"
			e.Origin.Timestamp = time.Now()
			e.Origin.RowTime = time.Now().AddDate(0, 0, -10)
			e.CreatedAt = e.Origin.RowTime
			require.NoError(t, h.DeadLetters.Hold(t.Context(), hotelTopicID, h.poll("", "booking").Records))
			if readFirst {
				h.consume("pay")
			}

			require.NoError(t, h.DeadLetters.DecideHeld(t.Context(), HeldDecision{Aggregate: heldBooking, Release: []HeldID{heldIDOf(e)}}, by))
			h.consume("pay")
			require.Equal(t, eventID(1), h.do("pay", succeeded).Saga)
		})
	}
}

func TestHeld_ListSaysWhetherAReleaseMakesACall(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	for name, c := range map[string]struct {
		age, retention time.Duration
		calls          int
	}{
		"written after its destination was added":  {age: 5 * day, retention: 90 * day, calls: 1},
		"written before its destination was added": {age: 15 * day, retention: 90 * day, calls: 0},
		"dated before its source":                  {age: 25 * day, retention: 90 * day, calls: 1},
		"older than the retention period":          {age: 15 * day, retention: 12 * day, calls: 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := startHotel(t)
			h.backdateFiles()
			_, err := h.pool.Exec(t.Context(), "UPDATE ebb.retention SET horizon = now() - $1::interval", c.retention)
			require.NoError(t, err)
			e := h.publish(hotelEvent{id: 1, eventType: "Placed", booking: heldBooking.ID})
			e.Origin.HoldReason = "order unknown"
			e.Origin.RowTime = time.Now().Add(-c.age)
			e.CreatedAt = e.Origin.RowTime
			require.NoError(t, h.DeadLetters.Hold(t.Context(), hotelTopicID, h.poll("", "booking").Records))
			h.consume("pay")

			held, err := h.DeadLetters.HeldEvents(t.Context(), "booking")
			require.NoError(t, err)
			require.Equal(t, c.calls == 0, held[0].NoDestination)
			require.NoError(t, h.DeadLetters.DecideHeld(t.Context(), HeldDecision{Aggregate: heldBooking, Release: []HeldID{heldIDOf(e)}}, by))
			require.Len(t, h.claim("pay"), c.calls)
		})
	}
}

// backdateFiles makes the source 20 days old, and the destinations 10.
func (h *hotel) backdateFiles() {
	h.t.Helper()
	h.mustExec(`SET session_replication_role = replica; -- turns off the trigger that keeps destinations immutable
		UPDATE ebb.sources SET applied_at = applied_at - interval '20 days';
		UPDATE ebb.destinations SET applied_at = applied_at - interval '10 days';
		RESET session_replication_role`)
	store, err := Open(h.cfg)
	require.NoError(h.t, err)
	h.Store = store
}

func TestHeld_OneOfSeveralIsDismissedAlone(t *testing.T) {
	t.Parallel()
	h := startHotel(t)
	canceled := h.holdReversedCancel().Release[0]
	require.NoError(t, h.DeadLetters.DecideHeld(t.Context(), HeldDecision{Aggregate: heldBooking, Dismiss: []HeldID{canceled}}, by))
	require.Equal(t, []string{"Placed", "Moved"}, h.heldTypes())
}

func TestHeld_ReleaseFailsIfTheEventsHaveChanged(t *testing.T) {
	t.Parallel()
	h := startHotel(t)
	first := h.publishHeld(1, "Moved")
	second := h.publishHeld(2, "Moved")
	h.consume("crm")
	release := func(ids ...HeldID) error {
		return h.DeadLetters.DecideHeld(t.Context(), HeldDecision{Aggregate: heldBooking, Release: ids}, by)
	}
	require.ErrorIs(t, release(first), ErrHeldChanged, "the second was held after the operator looked")
	require.NoError(t, h.DeadLetters.DecideHeld(t.Context(), HeldDecision{Aggregate: heldBooking, Dismiss: []HeldID{second}}, by))
	require.ErrorIs(t, release(first, second), ErrHeldChanged, "another operator has dismissed the second")
	require.Empty(t, h.claim("crm"))
	require.NoError(t, release(first))
}

func TestHeld_OrderIsUnknownAfterAnotherEvent(t *testing.T) {
	t.Parallel()
	everyone := []string{"pay", "crm", "books", "compensator.booking"}
	for name, c := range map[string]struct {
		eventType, booking string
		// readers have read the earlier event.
		readers []string
		known   bool
	}{
		"cancel":            {eventType: "Canceled", booking: "bk", readers: everyone},
		"create":            {eventType: "Placed", booking: "bk", readers: everyone},
		"unread cancel":     {eventType: "Canceled", booking: "bk"},
		"unread change":     {eventType: "Moved", booking: "bk", readers: []string{"compensator.booking"}},
		"another aggregate": {eventType: "Placed", booking: "other", readers: everyone, known: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := startHotel(t)
			h.publish(hotelEvent{id: 1, eventType: c.eventType, booking: c.booking})
			h.publishHeld(2, "Moved")
			require.NoError(t, h.DeadLetters.Hold(t.Context(), hotelTopicID, h.poll("", "booking").Records))
			h.readAs(c.readers...)
			require.Equal(t, c.known, h.heldOrderKnown())
		})
	}
}

func TestHeld_OrderIsUnknownAfterADeadLetter(t *testing.T) {
	t.Parallel()
	h := startHotel(t)
	h.publish(hotelEvent{id: 1, eventType: "Placed", booking: "other"})
	h.publishHeld(2, "Moved")
	h.readAs("pay", "crm", "books", "compensator.booking")
	require.True(t, h.heldOrderKnown())
	_, err := h.pool.Exec(t.Context(), `INSERT INTO ebb.dead_letters (topic, partition, record_offset, reason, headers)
		VALUES ($1, 0, 0, 'it may be a renamed cancel', '[]')`, h.topic)
	require.NoError(t, err)
	require.False(t, h.heldOrderKnown())
}

func TestPurge_KeepsTheCancelThatFollowsAHeldEvent(t *testing.T) {
	t.Parallel()
	h := startHotel(t)
	h.publish(hotelEvent{id: 1, eventType: "Canceled", booking: "bk"})
	h.publishHeld(2, "Moved")
	h.readAs("pay", "crm", "books", "compensator.booking")
	_, err := h.pool.Exec(t.Context(), "DELETE FROM ebb.dead_letters") // the cancel has no create, which would keep it too
	require.NoError(t, err)
	report := func(_ string, _ int64, err error) { require.NoError(t, err) }
	Purger{Pool: h.pool}.DeleteExpired(t.Context(), time.Now().Add(time.Hour), report)
	require.False(t, h.heldOrderKnown())
}

// readAs reads all bookings as each of the named groups, which belong to destinations or to the compensator.
func (h *hotel) readAs(groups ...string) {
	h.t.Helper()
	for _, group := range groups {
		p := h.poll(group, "booking")
		if group == "compensator.booking" {
			p.Reader.Destination = ""
		}
		_, err := h.Inbox.Ingest(h.t.Context(), p)
		require.NoError(h.t, err)
	}
}

// heldOrderKnown returns OrderKnown for the only held event.
func (h *hotel) heldOrderKnown() bool {
	h.t.Helper()
	events, err := h.DeadLetters.HeldEvents(h.t.Context(), "booking")
	require.NoError(h.t, err)
	require.Len(h.t, events, 1)
	return OrderKnown(events)
}

// Event 2 was streamed between two recoveries, so its place is known.
func TestHeld_WaitingEventKeepsItsPlace(t *testing.T) {
	t.Parallel()
	h := startHotel(t)
	first := h.publishHeld(1, "Moved")
	h.publish(hotelEvent{id: 2, eventType: "Moved", booking: "bk"})
	last := h.publishHeld(3, "Moved")
	h.consume("crm")
	require.NoError(t, h.DeadLetters.DecideHeld(t.Context(), HeldDecision{Aggregate: heldBooking, Release: []HeldID{first, last}}, by))
	for id := 1; id <= 3; id++ {
		require.Equal(t, eventID(id), h.do("crm", succeeded).Saga)
	}
}

func TestHeld_ReleasedEventWaitsForALaggingConsumer(t *testing.T) {
	t.Parallel()
	h := startHotel(t)
	h.publish(hotelEvent{id: 1, eventType: "Moved", booking: "bk"})
	moved := h.publishHeld(2, "Moved")
	require.NoError(t, h.DeadLetters.Hold(t.Context(), hotelTopicID, h.poll("", "booking").Records))
	require.NoError(t, h.DeadLetters.DecideHeld(t.Context(), HeldDecision{Aggregate: heldBooking, Release: []HeldID{moved}}, by))
	require.Empty(t, h.claim("crm"))
	h.consume("crm")
	require.Equal(t, eventID(1), h.do("crm", succeeded).Saga)
	require.Equal(t, eventID(2), h.do("crm", succeeded).Saga)
}

func TestHeld_DecisionSurvivesRestore(t *testing.T) {
	t.Parallel()
	lost := startHotel(t)
	require.NoError(t, lost.DeadLetters.DecideHeld(t.Context(), lost.holdReversedCancel(), by))
	payloads := lost.texts("SELECT convert_from(payload, 'UTF8') FROM ebb.outbox WHERE type = 'HeldEventsDecided'")
	entry, err := ParseEntry(eventID(99), string(HeldEventsDecided), []byte(payloads[0]))
	require.NoError(t, err)

	h := startHotel(t)
	require.ErrorContains(t, h.Restorer.RestoreEntry(t.Context(), entry), "the held events are missing")
	h.holdReversedCancel()
	require.NoError(t, h.Restorer.RestoreEntry(t.Context(), entry))
	_, err = h.Restorer.Restore(t.Context(), Loss{From: time.Now().Add(-time.Minute), Until: time.Now()}, []*Lost{{Aggregate: heldBooking}})
	require.NoError(t, err)
	require.Empty(t, h.heldTypes())
	require.Equal(t, lost.states(), h.states())
}

// The release may have happened in the lost period without reaching the journal.
func TestHeld_ReleaseAfterRestoreIsInDoubt(t *testing.T) {
	t.Parallel()
	h := startHotel(t)
	placed := h.publishHeld(1, "Placed")
	h.consume("pay")
	_, err := h.pool.Exec(t.Context(), `INSERT INTO ebb.database_identities (number, token, system_id, timeline, kafka, lost_from, lost_until,
		finished_at) VALUES (1, gen_random_uuid(), '', 1, gen_random_uuid(), now(), now(), now())`)
	require.NoError(t, err)
	require.NoError(t, h.DeadLetters.DecideHeld(t.Context(), HeldDecision{Aggregate: heldBooking, Release: []HeldID{placed}}, by))
	require.Equal(t, []string{"bk do"}, h.inDoubt())
}

// inDoubt returns the aggregate ID and direction of each step that is in doubt.
func (h *hotel) inDoubt() []string {
	return h.texts(`SELECT aggregate_id || ' ' || direction FROM ebb.steps JOIN ebb.sagas ON id = saga_id WHERE doubt <> '' ORDER BY id`)
}

func TestLostPeriod_StartsItsEventsInDoubt(t *testing.T) {
	t.Parallel()
	h := startHotel(t)
	h.placeAndCharge(1, "canceled")
	end := time.Now().Add(-time.Minute).Truncate(time.Second)
	lost := LostPeriod{Source: "booking", Loss: Loss{From: end.Add(-time.Hour), Until: end}, To: end}
	require.NoError(t, h.Restorer.SaveLostPeriod(t.Context(), lost))
	place := func(id int, booking string) *Event {
		e := h.publish(hotelEvent{id: id, eventType: "Placed", booking: booking})
		e.ID[6] = 0x40 // version 4 has no time
		return e
	}
	h.publish(hotelEvent{id: 2, eventType: "Canceled", booking: "canceled"}).Origin.InDoubt = true
	place(3, "marked").Origin.InDoubt = true
	place(4, "old").OccurredAt = end
	place(5, "later").OccurredAt = end.Add(time.Second)
	place(6, "timeless")
	backfilled := place(7, "backfilled")
	backfilled.OccurredAt = end
	backfilled.Origin.RowTime = time.Now()
	require.Zero(t, h.consume("pay"))
	h.startCompensation(1)
	require.ElementsMatch(t, []string{"canceled undo", "marked do", "old do"}, h.inDoubt())
}

func TestIngest_PlansARepublishedRowByItsTime(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		sinceDestination time.Duration
		calls            int
	}{
		"written before its destination": {-10 * time.Minute, 0},
		"dated at its destination":       {0, 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := startHotel(t)
			pay, err := h.Definitions.VersionOf(t.Context(), "pay", 1)
			require.NoError(t, err)
			e := h.publish(hotelEvent{id: 1, eventType: "Placed", booking: "bk"})
			e.Origin.RowTime = pay.AppliedAt.Add(c.sinceDestination)
			e.CreatedAt = pay.AppliedAt.Add(time.Second)
			h.consume("pay")
			require.Len(t, h.claim("pay"), c.calls)
		})
	}
}
