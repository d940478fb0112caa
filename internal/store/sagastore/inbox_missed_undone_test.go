package sagastore

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

// orderMove writes event n of an order, and plays its calls.
type orderMove func(b *testBundle, n int)

func writes(eventType, dest string, r saga.Result) orderMove {
	return func(b *testBundle, n int) {
		b.read(dest, orderEvent(n, eventType))
		for _, c := range b.claim(dest) {
			require.NoError(b.t, b.finish(c, r))
		}
	}
}

// UndoneWithoutSagaSQL must select exactly the events for which JoinNew refuses an ordinary call.
// Each history has versions 10, 20 and so on, and an event without a saga in each gap.
func TestUndoneWithoutSagaSQL_AgreesWithJoinNew(t *testing.T) {
	t.Parallel()
	placed := writes("OrderCreated", "stock", succeeded)
	declined := writes("OrderCreated", "stock", turnedDown)
	edited := writes("OrderUpdated", "address", succeeded)
	shipped := writes("OrderShipped", "capture", succeeded)
	canceled := writes("OrderCanceled", "stock", succeeded)
	for name, history := range map[string][]orderMove{
		"placed":                          {placed},
		"declined":                        {declined},
		"canceled":                        {placed, edited, canceled},
		"only a cancel":                   {canceled},
		"an edit and a cancel":            {edited, canceled},
		"a shipment and a cancel":         {shipped, canceled},
		"canceled after its shipment":     {placed, shipped, canceled},
		"shipped after its cancel":        {placed, canceled, shipped},
		"shipped after it was declined":   {declined, shipped},
		"declined, and placed again":      {declined, placed},
		"canceled, and placed again":      {placed, canceled, placed},
		"canceled twice":                  {placed, canceled, placed, canceled},
		"declined, shipped, and declined": {declined, shipped, declined},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			capture := dest("capture").on("OrderShipped")
			capture.Rules.Pivot = true
			capture.Rules.PivotEvent = true
			b := setup(t, dest("stock"), dest("address").on("OrderUpdated"), capture)
			for i, move := range history {
				move(b, 10*(i+1))
			}
			for gap := range len(history) + 1 {
				b.compareWithJoinNew(orderEvent(10*gap+4, "OrderCreated"))
				b.compareWithJoinNew(orderEvent(10*gap+5, "OrderReturned"))
			}
		})
	}
}

// compareWithJoinNew stores an event without a saga, and checks that both rules judge it alike.
func (b *testBundle) compareWithJoinNew(e *Event) {
	b.t.Helper()
	ctx := b.t.Context()
	e.CreatedAt = time.Now()
	require.NoError(b.t, b.Inbox.StoreEvents(ctx, []*Event{e}))
	var isLeftOut bool
	row := b.pool.QueryRow(ctx, "SELECT "+UndoneWithoutSagaSQL+" FROM ebb.events e WHERE e.id = $1", [16]byte(e.ID))
	require.NoError(b.t, row.Scan(&isLeftOut))

	var isRefused bool
	require.NoError(b.t, b.Operator.readSnapshot(ctx, []loadScope{{key: e.Aggregate, from: wholeHistory}}, func(u *unitOfWork) error {
		ev := saga.Event{ID: e.ID, Type: e.Type, Kind: u.store.catalog.kindOf(e), Version: e.Version}
		err := u.aggs[e.Aggregate].agg.JoinNew(u.env, ev, saga.Planned{Dest: "missed", SpecVersion: 1, Rules: &saga.Rules{}})
		isRefused = errors.Is(err, saga.ErrAlreadyCompensated)
		return nil
	}))
	assert.Equal(b.t, isRefused, isLeftOut, "%s with version %d", e.Type, e.Version)
}
