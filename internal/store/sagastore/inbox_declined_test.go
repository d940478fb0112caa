package sagastore

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

// decline keeps the values of rows from before the source.
func (b *testBundle) decline(rows ...*Event) {
	b.t.Helper()
	ctx := b.t.Context()
	_, err := b.pool.Exec(ctx, "UPDATE ebb.sources SET prior_rows = 1")
	require.NoError(b.t, err)
	require.NoError(b.t, b.Definitions.refresh(ctx))
	w, err := b.Inbox.NewDeclinedWriter(ctx, b.catalog.sourceSet().Get("order").Spec)
	require.NoError(b.t, err)
	for _, e := range rows {
		require.NoError(b.t, w.Add(ctx, e))
	}
	require.NoError(b.t, w.Flush(ctx))
}

func TestDeclined_RowThatIsWrittenAgainIsARepeat(t *testing.T) {
	t.Parallel()
	eachUniqueLoad(t, func(t *testing.T, b *testBundle) {
		b.decline(row(1, "OrderCreated", "a"), row(2, "OrderNoted", "a"))
		b.read("authorize", row(3, "OrderCreated", "a"), row(4, "OrderCreated", "a"))
		b.read("notify", row(5, "OrderNoted", "a"), undecodedRow(6, "OrderNoted"))
		b.decode(6, "a")
		b.read("notify", row(7, "OrderNoted", "b"))
		otherOrder := row(8, "OrderCreated", "a")
		otherOrder.Aggregate.ID = "o-2"
		b.read("authorize", otherOrder)
		require.Equal(t, []string{"repeat", "repeat", "repeat", "repeat", "change", "create"}, b.kinds())
		require.Equal(t, eventID(8), b.do("authorize", succeeded).Saga)
		require.Equal(t, eventID(7), b.do("notify", succeeded).Saga)
	})
}

func TestDeclined_RowsCanStillBeSentOnce(t *testing.T) {
	t.Parallel()
	eachUniqueLoad(t, func(t *testing.T, b *testBundle) {
		b.decline(row(1, "OrderCreated", "a"), row(2, "OrderCreated", "a"))
		b.read("authorize", row(3, "OrderCreated", "a"))
		b.read("authorize", row(1, "OrderCreated", "a"), row(2, "OrderCreated", "a"))
		require.Equal(t, []string{"create", "repeat", "repeat"}, b.kinds())
		require.Equal(t, eventID(1), b.do("authorize", succeeded).Saga)
	})
}

func TestDeclined_SentRowRepeatsAnOlderOneThatIsNotSent(t *testing.T) {
	t.Parallel()
	eachUniqueLoad(t, func(t *testing.T, b *testBundle) {
		b.decline(row(1, "OrderCreated", "a"), row(2, "OrderCreated", "a"))
		b.decline(row(2, "OrderCreated", "a")) // the service has deleted the first row
		b.read("authorize", row(2, "OrderCreated", "a"))
		require.Equal(t, []string{"repeat"}, b.kinds())
	})
}

func TestDeclined_CancelThatIsWrittenAgainSparesTheNextAttempt(t *testing.T) {
	t.Parallel()
	eachUniqueLoad(t, func(t *testing.T, b *testBundle) {
		b.decline(row(1, "OrderCreated", "a"), row(2, "OrderCanceled", "a"))
		b.authorize(row(3, "OrderCreated", "b"), "second")
		b.read("authorize", row(4, "OrderCanceled", "a"))
		require.Equal(t, "COMPLETED", b.saga(3).State)
		b.read("authorize", row(5, "OrderCanceled", "b"))
		require.Equal(t, "FAILING", b.saga(3).State)
	})
}

func TestDeclined_AsksIfTheEarlierRowHadNoValue(t *testing.T) {
	t.Parallel()
	eachUniqueLoad(t, func(t *testing.T, b *testBundle) {
		b.decline(row(1, "OrderCreated", ""))
		b.read("authorize", row(2, "OrderCreated", "a"))
		b.requireUncompared(2)
	})
}

func TestDeclined_AsksUnderOnceUnlessThePayloadIsTheSame(t *testing.T) {
	t.Parallel()
	eachOnceLoad(t, func(t *testing.T, b *testBundle) {
		b.decline(placedWith(1, "a"), rowWith(2, "OrderNoted", "{}"))
		b.read("notify", rowWith(3, "OrderNoted", "{ }"))
		b.read("authorize", rowWith(4, "OrderCreated", `{"amount":50.0, "card":"a"}`), placedWith(5, "b"))
		require.Equal(t, saga.Repeat, b.view(3).Kind)
		require.Equal(t, saga.Repeat, b.view(4).Kind)
		b.requireUncompared(5)

		b.read("notify", rowWith(6, "OrderNoted", "{}"))
		b.requireUncompared(6) // it may be meant for the new attempt
	})
}

func TestDeclined_StoresAndPublishesEachKeyOnce(t *testing.T) {
	t.Parallel()
	b := setup(t, checkout()...)
	b.addToSource(allOnce)
	rows := make([]*Event, declinedEntrySize+1)
	for i := range rows {
		rows[i] = placedWith(1, "a")
		rows[i].Aggregate.ID = fmt.Sprint("o-", i)
	}
	for range 2 {
		b.decline(rows...)
		require.Equal(t, []string{fmt.Sprint(len(rows))}, b.texts("SELECT sum(cardinality(keys))::text FROM ebb.declined_rows"))
		entries := b.texts("SELECT jsonb_typeof(convert_from(payload, 'UTF8')::jsonb -> 'data') FROM ebb.outbox WHERE type = 'RowsDeclined'")
		require.Equal(t, []string{"object", "object"}, entries)
	}
}
