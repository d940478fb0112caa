package sagastore

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

func TestDelayedTime(t *testing.T) {
	t.Parallel()
	placed := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	timeIn := func(value string) (time.Time, error) {
		return DelayedTime(saga.Delay{Path: "$.at"}, []byte(`{"at":`+value+`}`), placed)
	}
	for _, value := range []string{
		`"2030-01-01T17:00:00Z"`, `"2030-01-01T18:00:00.000000+01:00"`, `"2030-01-01 18:00:00+01"`, `"2030-01-01T12:00:00-0500"`,
		`"2030-01-01T18:00+01:00[Europe/Berlin]"`,
	} {
		at, err := timeIn(value)
		require.NoError(t, err, value)
		require.Equal(t, 17*time.Hour, at.Sub(placed), value)
	}
	for value, want := range map[string]string{
		`null`:                   "the event has no time at $.at",
		`"2030-01-01T18:00:00"`:  "has no time zone",
		`"2030-01-01"`:           "is not a time",
		`"2030-02-30T18:00:00Z"`: "is not a time",
		`1893517200`:             "is not a time",
		`"0001-01-01T00:00:00Z"`: "never set",
		`"9999-12-31T00:00:00Z"`: "more than 10 years",
	} {
		_, err := timeIn(value)
		require.ErrorContains(t, err, want, value)
	}
}

// kitchen returns a destination with a delay. Each delay makes another version of it.
func kitchen(delay saga.Delay) Destination {
	d := dest("kitchen")
	d.Rules.Delay = delay
	return d
}

// scheduledID is not a UUIDv7, so its event has the current time.
var scheduledID = saga.ID{15: 1}

func (b *testBundle) scheduled() SagaJSON {
	v, err := b.Views.SagaOf(b.t.Context(), scheduledID)
	require.NoError(b.t, err)
	return v.JSON()
}

// placeForTomorrow ingests an order whose field cookAt has the returned time.
func (b *testBundle) placeForTomorrow(dests ...string) time.Time {
	at := time.Now().AddDate(0, 0, 1).UTC().Truncate(time.Second)
	e := event(1, "OrderCreated", "7", 1)
	e.ID = scheduledID
	e.Body = []byte(`{"cookAt":"` + at.Format(time.RFC3339) + `"}`)
	for _, name := range dests {
		b.read(name, e)
	}
	return at
}

func TestDelay_KeepsItsTimeButTakesTheLatestFile(t *testing.T) {
	t.Parallel()
	b := setup(t, kitchen(saga.Delay{Path: "$.cookAt"}))
	at := b.placeForTomorrow("kitchen")
	_, err := b.replace(t.Context(), []Destination{kitchen(saga.Delay{Duration: time.Millisecond})})
	require.NoError(t, err)
	require.Empty(t, b.claim("kitchen"))
	require.Equal(t, &at, b.scheduled().Steps[0].DueAt)
	require.Empty(t, b.texts("SELECT destination FROM ebb.requests"))

	_, err = b.replace(t.Context(), []Destination{dest("kitchen")})
	require.NoError(t, err)
	require.Empty(t, b.claim("kitchen"))
	require.NoError(t, b.Operator.SendNow(t.Context(), scheduledID, "kitchen", Action{Who: "support", Reason: "arrived early"}))
	sent := b.do("kitchen", succeeded)
	require.Equal(t, 3, sent.SpecVersion)
	require.Equal(t, 1, sent.Attempt)
}

func TestDelay_FalseConditionNeedsNoTime(t *testing.T) {
	t.Parallel()
	for _, path := range []string{"$.cookAt", "$.missing"} {
		b := setup(t, kitchen(saga.Delay{Path: path}))
		b.placeForTomorrow("kitchen")
		skipping := &fakeReserver{slots: 1, result: Prepared{Outcome: saga.OutcomeSkipped}}
		_, err := b.Steps.Claim(t.Context(), skipping.reserve("kitchen", 1))
		require.NoError(t, err)
		require.Equal(t, "COMPLETED", b.scheduled().State, path)
	}
}

func TestDelay_InvalidTimeParks(t *testing.T) {
	t.Parallel()
	by := Action{Who: "support", Reason: "wrong field"}
	park := func(t *testing.T) (*testBundle, time.Time) {
		b := setup(t, kitchen(saga.Delay{Path: "$.cook_at"}))
		at := b.placeForTomorrow("kitchen")
		require.Empty(t, b.claim("kitchen"))
		require.Equal(t, saga.ReasonInvalidDelay, b.scheduled().Steps[0].Code)
		return b, at
	}
	t.Run("until the file is corrected", func(t *testing.T) {
		b, at := park(t)
		_, err := b.replace(t.Context(), []Destination{kitchen(saga.Delay{Path: "$.cookAt"})})
		require.NoError(t, err)
		require.NoError(t, b.Retry(t.Context(), scheduledID, "kitchen", saga.Do, by))
		require.Empty(t, b.claim("kitchen"))
		require.Equal(t, &at, b.scheduled().Steps[0].DueAt)
		require.Empty(t, b.scheduled().Attention)
	})
	t.Run("until it is sent now", func(t *testing.T) {
		b, _ := park(t)
		require.NoError(t, b.Operator.SendNow(t.Context(), scheduledID, "kitchen", by))
		require.Len(t, b.claim("kitchen"), 1)
	})
}

func TestDelay_IsNotAddedToExistingSteps(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("kitchen"))
	b.placeForTomorrow("kitchen")
	_, err := b.replace(t.Context(), []Destination{kitchen(saga.Delay{Path: "$.newField"})})
	require.NoError(t, err)
	require.Equal(t, 2, b.do("kitchen", succeeded).SpecVersion)
}

func TestDelay_UnreadableEventParksBeforeItsTime(t *testing.T) {
	t.Parallel()
	b := setup(t, kitchen(saga.Delay{Duration: 24 * time.Hour}))
	e := event(1, "OrderCreated", "7", 1)
	e.ID = scheduledID
	e.Body = nil
	e.Payload = []byte("garbled")
	b.read("kitchen", e)
	unread := UndecodedStep{Saga: e.ID, Aggregate: e.Aggregate, Dest: "kitchen", Failure: InvalidBody}
	require.NoError(t, b.Inbox.StoreDecoded(t.Context(), []UndecodedStep{unread}))
	require.Equal(t, "PARKED", b.scheduled().state("kitchen", "do"))
}

func TestDelay_RepeatsLostConditionWithTheSameFile(t *testing.T) {
	t.Parallel()
	b := setup(t, kitchen(saga.Delay{Path: "$.cookAt"}))
	b.placeForTomorrow("kitchen")
	_, err := b.Restorer.Restore(t.Context(), Loss{From: time.Now(), Until: time.Now()}, []*Lost{{Aggregate: Key{"order", "7"}}})
	require.NoError(t, err)
	_, err = b.replace(t.Context(), []Destination{dest("kitchen")})
	require.NoError(t, err)
	worker := &fakeReserver{slots: 1}
	_, err = b.Steps.Claim(t.Context(), worker.reserve("kitchen", 1))
	require.NoError(t, err)
	require.Equal(t, 1, worker.rendered[0].SpecVersion)
}

// cookWithoutReadingCancel returns a store that keeps orders after their pivot, and has sent a delayed one. It also
// returns a cancel of that order, which was written at the given distance from the pivot's time.
func cookWithoutReadingCancel(t *testing.T, sinceDue time.Duration) (*testBundle, *Event) {
	b := setup(t, with(kitchen(saga.Delay{Path: "$.cookAt"}), isPivot))
	b.addToSource("cancel_after_pivot: keep\n")
	due := time.Now().Add(-time.Minute).Truncate(time.Second)
	placed := orderEvent(1, "OrderCreated")
	placed.ID = scheduledID
	placed.Body = []byte(`{"cookAt":"` + due.Format(time.RFC3339) + `"}`)
	b.read("kitchen", placed)
	b.do("kitchen", succeeded)

	cancel := orderEvent(2, "OrderCanceled")
	cancel.OccurredAt = due.Add(sinceDue)
	return b, cancel
}

func TestCancel_AsksIfWrittenBeforeDelayedPivotWasDue(t *testing.T) {
	t.Parallel()
	deliveries := map[string]func(b *testBundle, cancel *Event){
		"by a consumer": func(b *testBundle, cancel *Event) { b.read("kitchen", cancel) },
		"from a dead letter": func(b *testBundle, cancel *Event) {
			letter := Record{Position: Position{"orders", 0, 100}, DeadLetter: &DeadLetter{Reason: "unreadable"}}
			_, err := b.Inbox.Ingest(b.t.Context(), Poll{Reader: reader("kitchen"), Records: []Record{letter}})
			require.NoError(b.t, err)
			require.NoError(b.t, b.retryOldest(cancel))
		},
		"by a recovery": func(b *testBundle, cancel *Event) {
			_, err := b.Inbox.Ingest(b.t.Context(), Poll{Reader: reader("kitchen"), Records: []Record{{Event: cancel}}, DeferCancels: true})
			require.NoError(b.t, err)
			_, err = b.Restorer.Restore(b.t.Context(), Loss{}, []*Lost{{Aggregate: cancel.Aggregate}})
			require.NoError(b.t, err)
		},
	}
	for name, deliver := range deliveries {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b, timely := cookWithoutReadingCancel(t, -27*time.Second)
			deliver(b, timely)
			require.False(t, b.scheduled().Kept)
			require.Contains(t, b.scheduled().Attention, "before the pivot was due")

			b, late := cookWithoutReadingCancel(t, time.Second)
			deliver(b, late)
			require.True(t, b.scheduled().Kept)
		})
	}
}
