package console_test

import (
	"net/url"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// hold stores events of booking 7 as a recovery does. They become dead letters 1, 2 and so on.
func (b fixture) hold(eventTypes ...string) {
	b.Helper()
	b.addSource("booking", guestFacts)
	var records []sagastore.Record
	for i, eventType := range eventTypes {
		e := &sagastore.Event{
			ID: saga.ID(uuid.New()), Type: eventType, Aggregate: sagastore.Key{Type: "booking", ID: "7"},
			Version: int64(i + 1), Unversioned: true, Body: []byte(`{"nights":2}`), CreatedAt: time.Now(),
		}
		e.Origin.Position = sagastore.Position{Topic: bookingTopic, Offset: int64(i)}
		e.Origin.HoldReason = "order unknown"
		records = append(records, sagastore.Record{Event: e})
	}
	require.NoError(b, b.sagas.DeadLetters.Hold(b.Context(), [16]byte{}, records))
}

func TestHeldEvents_AreReleasedOnlyInAStatedOrder(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.hold("placed", "changed")
	require.Contains(t, b.get("/deadletters").text, "Event on hold")
	require.Contains(t, b.get("/api/deadletters").text, `"heldSource":"booking"`)
	require.Contains(t, b.get("/deadletters").text, `&amp;cause=held"`)
	require.Contains(t, b.get("/api/deadletters/dismiss?cause=held").text, `"plan"`)
	require.Contains(t, b.get("/api/deadletters/dismiss?cause=held").text, "(order unknown)", "the filter covers every reason")
	require.NotContains(t, b.get("/api/deadletters/dismiss?cause=held+by+a+recovery").text, `"plan"`, "text is not a code")
	require.Contains(t, b.get("/api/deadletters/1").text, `"sequenceKnown":false`)
	page := b.get("/deadletters/1").text
	require.Contains(t, page, `id="order"`)
	require.NotContains(t, page, " selected", "no order is proposed")

	for _, query := range []string{"", "?topic=" + bookingTopic, "?cause=held", "?id=1"} {
		preview := b.get("/api/deadletters/retry" + query).text
		require.Contains(t, preview, `"action":"skip"`, query)
		require.NotContains(t, preview, `"plan"`, query)
		require.NotContains(t, b.get("/deadletters/retry"+query).text, `id="retry"`, query)
	}
	require.NotContains(t, b.get("/api/deadletters/dismiss").text, `"plan"`)
	require.Equal(t, 400, b.get("/api/deadletters/retry?id=1&id=1").status)

	require.Contains(t, b.get("/deadletters/retry?id=2&id=1").text, "Sends changed of booking/7 as event 1 of 2")
	plan := planIn(t, b.get("/api/deadletters/retry?id=2&id=1").text)
	b.post("/api/deadletters/retry", url.Values{"plan": {plan}, "reason": {"see the service's log"}})
	require.Contains(t, b.get("/api/deadletters/1").text, `"resolution":"retried"`)
	require.Contains(t, b.get("/deadletters").text, "No dead letters")
}

// The only held event may be the first of several that the recovery has yet to publish.
func TestHeldEvents_WaitForTheirRecoveryToFinish(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.hold("changed")
	plan := planIn(t, b.get("/api/deadletters/retry?id=1").text)
	require.NoError(t, cdc.RecordGap(t.Context(), b.pool, cdc.Gap{Source: "booking", Cause: cdc.SlotLost, Reason: "the slot is gone"}))
	b.post("/api/deadletters/retry", url.Values{"plan": {plan}, "reason": {"checked"}})
	require.Contains(t, b.get("/api/deadletters/retry?id=1").text, "ebb recover --source booking")
	require.NotContains(t, b.get("/api/deadletters/1").text, `"resolution"`)
}

func TestHeldEvents_WaitForAFileToMentionThem(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.hold("voided", "changed")
	preview := b.get("/api/deadletters/retry?id=2&id=1").text
	require.Contains(t, preview, "no file delivers or ignores type voided")
	require.NotContains(t, preview, `"plan"`)
	require.Contains(t, b.get("/api/deadletters/dismiss?id=1").text, `"plan"`)
}

func TestHeldEvents_AreNotReleasedByAFilterAfterACancel(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.hold("changed")
	require.Contains(t, b.get("/api/deadletters/retry?cause=held").text, `"plan"`)
	_, err := b.pool.Exec(t.Context(), `INSERT INTO ebb.cancels
			(aggregate_type, aggregate_id, version, event_id, published_id, type, digest, unversioned, topic_id, partition,
				created_at, cancel_limit)
		VALUES ('booking', '7', 1, gen_random_uuid(), '1', 'canceled', '', true, gen_random_uuid(), 0, now(), 1)`)
	require.NoError(t, err)
	require.NotContains(t, b.get("/api/deadletters/retry?cause=held").text, `"plan"`)
	page := b.get("/deadletters/1").text
	require.Contains(t, page, "ebb why booking/7")
	require.NotContains(t, page, `id="order"`)
	require.Contains(t, b.get("/api/deadletters/retry?id=1").text, `"plan"`)
}
