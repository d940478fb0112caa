package sagastore

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

var byHand = Action{Who: "ops", Reason: "refunded by hand"}

// unmatched returns each dead letter as "TYPE/ID RESOLUTION".
func (b *testBundle) unmatched() []string {
	return b.texts(`SELECT cancel_source || '/' || coalesce(convert_from(key, 'UTF8'), '?') || ' ' || coalesce(nullif(resolution, ''), 'open')
		FROM ebb.dead_letters ORDER BY id`)
}

func (b *testBundle) dismissUnmatched() {
	b.t.Helper()
	var id int64
	require.NoError(b.t, b.pool.QueryRow(b.t.Context(), "SELECT id FROM ebb.dead_letters").Scan(&id))
	require.NoError(b.t, b.DeadLetters.CloseDeadLetter(b.t.Context(), id, "dismissed", byHand))
}

// purgeAll runs retention as if all that is stored had expired.
func (b *testBundle) purgeAll() {
	b.t.Helper()
	p := Purger{Pool: b.pool}
	since := time.Now().Add(time.Hour)
	_, err := p.DeleteSagas(b.t.Context(), since)
	require.NoError(b.t, err)
	p.DeleteExpired(b.t.Context(), since, func(table string, _ int64, err error) { require.NoError(b.t, err, table) })
}

func TestUnmatchedCancel_OutlastsRetention(t *testing.T) {
	t.Parallel()
	h := startHotel(t)
	h.placeAndCharge(1, "bk")
	h.purgeAll()
	h.log[0] = &Event{Aggregate: Key{Type: "expired"}} // Kafka has deleted the record too
	h.publish(hotelEvent{id: 2, eventType: "Canceled", booking: "bk"})
	h.publish(hotelEvent{id: 3, eventType: "Canceled", booking: "bk"})
	for _, reader := range []string{"", "pay", "crm", "pay"} {
		h.consume(reader)
	}
	require.Equal(t, []string{"booking/bk open"}, h.unmatched(), "one for all readers and cancels")
	require.Equal(t, []string{"0"}, h.texts("SELECT count(value)::text FROM ebb.dead_letters"), "it holds no personal data")

	h.purgeAll()
	require.Equal(t, []string{"booking/bk open"}, h.unmatched())
	require.Equal(t, []string{"bk"}, h.texts("SELECT aggregate_id FROM ebb.cancel_markers"), "a late create must still be stopped")

	h.dismissUnmatched()
	h.publish(hotelEvent{id: 4, eventType: "Canceled", booking: "bk"})
	h.consume("crm")
	require.Equal(t, []string{"booking/bk dismissed"}, h.unmatched())

	h.purgeAll()
	require.Empty(t, h.unmatched())
	require.Empty(t, h.texts("SELECT aggregate_id FROM ebb.cancel_markers"))
}

func TestUnmatchedCancel_ExpiredRecordDoesNotReopen(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("pay"), dest("crm").on("OrderShipped"))
	cancel := event(2, "OrderCanceled", "1", 2)
	cancel.CreatedAt = time.Now().Add(-3 * MinRetention)
	b.read("pay", cancel)
	b.read("crm", event(3, "OrderShipped", "1", 3)) // unfinished, so retention keeps the cancel
	b.dismissUnmatched()
	_, err := Purger{Pool: b.pool}.AdvanceHorizon(t.Context(), MinRetention)
	require.NoError(t, err)
	b.purgeAll()

	b.read("pay", cancel)
	require.Empty(t, b.unmatched())
}

func TestUnmatchedCancel_NotReportedByCompensatorThatIsAhead(t *testing.T) {
	t.Parallel()
	h := startHotel(t)
	h.publish(hotelEvent{id: 1, eventType: "Placed", booking: "bk"})
	h.publish(hotelEvent{id: 2, eventType: "Canceled", booking: "bk"})
	for _, reader := range []string{"", "crm", "pay"} {
		h.consume(reader)
		require.Empty(t, h.unmatched(), reader)
	}
}

func TestUnmatchedCancel_StillUndoesKnownEvents(t *testing.T) {
	t.Parallel()
	h := startHotel(t)
	h.publish(hotelEvent{id: 1, eventType: "Moved", booking: "bk"})
	h.consume("crm")
	h.do("crm", succeeded)
	h.publish(hotelEvent{id: 2, eventType: "Canceled", booking: "bk"})
	h.consume("crm")
	require.Equal(t, []string{"FAILING"}, h.states())
	require.Equal(t, []string{"booking/bk open"}, h.unmatched())
}

// A cancel with the version of its create covers it, even if the service never sets a version.
func TestUnmatchedCancel_VersionIsBelowTheCreate(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("pay"))
	b.read("pay", event(1, "OrderCreated", "1", 0), event(2, "OrderCanceled", "1", 0))
	b.read("pay", event(3, "OrderCreated", "2", 1), event(4, "OrderCanceled", "2", 0))
	b.read("pay", event(5, "OrderCreated", "3", 1), event(6, "OrderCanceled", "3", 1))
	require.Equal(t, []string{"order/2 open"}, b.unmatched())
}

func TestUnmatchedCancel_EarlierCreateClosesIt(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("pay"))
	b.read("pay", event(2, "OrderCanceled", "1", 2), event(4, "OrderCanceled", "2", 2))
	b.read("pay", event(1, "OrderCreated", "1", 1))
	require.Equal(t, []string{"order/1 matched", "order/2 open"}, b.unmatched())
	require.Equal(t, "COMPENSATED", b.saga(1).State)
	require.Empty(t, b.claim("pay"))
}

// A create that was written after the cancel may be a new order with the ID of a deleted one.
func TestUnmatchedCancel_LaterCreateIsLeftToOperator(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		decide func(b *testBundle) error
		want   string
	}{
		"new order":   {func(b *testBundle) error { return b.Retry(b.t.Context(), eventID(2), "pay", saga.Do, byHand) }, "order/1 open"},
		"compensated": {func(b *testBundle) error { return b.Operator.CompensateSaga(b.t.Context(), eventID(2), byHand) }, "order/1 matched"},
		"skipped": {func(b *testBundle) error {
			return b.Operator.Skip(b.t.Context(), eventID(2), "pay", saga.Do, byHand)
		}, "order/1 matched"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := setup(t, dest("pay"))
			b.read("pay", event(1, "OrderCanceled", "1", 1), event(2, "OrderCreated", "1", 2))
			require.Equal(t, []string{"order/1 open"}, b.unmatched())
			require.NoError(t, c.decide(b))
			require.Equal(t, []string{c.want}, b.unmatched())
		})
	}
}

func TestUnmatchedCancel_DismissalSurvivesRestore(t *testing.T) {
	t.Parallel()
	cancel := event(2, "OrderCanceled", "1", 2)
	original := setup(t, dest("pay"))
	original.read("pay", cancel)
	original.dismissUnmatched()
	var value []byte
	require.NoError(t, original.pool.QueryRow(t.Context(), "SELECT payload FROM ebb.outbox WHERE type = $1", DeadLetterClosed).Scan(&value))
	entry, err := ParseEntry(eventID(99), string(DeadLetterClosed), value)
	require.NoError(t, err)

	republished := *cancel
	republished.Origin.Position = Position{Topic: "orders", Offset: 500}
	poll := Poll{Reader: reader("pay"), Records: []Record{recordAt(republished.Origin.Position, &republished)}, DeferCancels: true}
	for _, readFirst := range []bool{true, false} {
		restored := setup(t, dest("pay"))
		if readFirst {
			_, err = restored.Inbox.Ingest(t.Context(), poll)
			require.NoError(t, err)
			require.Equal(t, []string{"order/1 open"}, restored.unmatched())
		}
		require.NoError(t, restored.Restorer.RestoreEntry(t.Context(), entry))
		_, err = restored.Inbox.Ingest(t.Context(), poll)
		require.NoError(t, err)
		require.Equal(t, []string{"dismissed"}, restored.texts("SELECT resolution FROM ebb.dead_letters"))
	}
}

func TestUnmatchedCancel_NotReportedBeforeFirstDestination(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.read("", event(1, "OrderCreated", "1", 1), event(2, "OrderCanceled", "1", 2))
	require.Empty(t, b.unmatched())
}
