package republish

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/sources"
)

func TestBackfill_HoldsAggregatesThatItsTimeDividesUnsafely(t *testing.T) {
	t.Parallel()
	spec, err := sources.Parse("shop.yaml", []byte(`{aggregate: shop, outbox: {table: public.outbox}, created_by: Placed,
canceled_by: Canceled, unique_by: {Placed: $.attempt, Canceled: id, Shipped: once, Returned: $.return, Due: id}}`))
	require.NoError(t, err)
	b := Backfill{Since: time.Now()}
	leftOut := func(eventType string) row { return row{Type: eventType, Prior: true, leftOut: true} }
	sent := func(eventType string) row { return row{Type: eventType, Prior: true, Time: b.Since} }
	for name, c := range map[string]struct {
		rows []row
		held bool
	}{
		"whole order":               {rows: []row{sent("Placed"), sent("Shipped")}},
		"shipment of an open order": {rows: []row{leftOut("Placed"), sent("Shipped")}},
		"cancel of an open order":   {rows: []row{leftOut("Placed"), sent("Canceled")}},
		"type that has no repeats":  {rows: []row{leftOut("Due"), sent("Due")}},
		"streamed row":              {rows: []row{leftOut("Placed"), {Type: "Placed"}}},
		"second create":             {rows: []row{leftOut("Placed"), sent("Placed")}, held: true},
		"create after another row":  {rows: []row{leftOut("Due"), sent("Placed")}, held: true},
		"possible repeat":           {rows: []row{leftOut("Shipped"), sent("Shipped")}, held: true},
		"possible repeat by path":   {rows: []row{leftOut("Returned"), sent("Returned")}, held: true},
		"canceled order":            {rows: []row{leftOut("Canceled"), sent("Due")}, held: true},
		"later row is dated before": {rows: []row{sent("Placed"), leftOut("Canceled")}, held: true},
		"no time":                   {rows: []row{{Type: "Due", Prior: true}}, held: true},
	} {
		require.Equal(t, c.held, b.findHoldReason(c.rows, spec) != "", name)
	}
	all := Backfill{}
	require.Empty(t, all.findHoldReason([]row{{Type: "Due", Prior: true}}, spec), "the time does not matter")
}

func TestBackfill_HoldsRowThatAnEarlierOneMayHaveSent(t *testing.T) {
	t.Parallel()
	day := func(n int) time.Time { return time.Date(2026, 1, n, 0, 0, 0, 0, time.UTC) }
	reasonFor := func(written, horizon time.Time) string {
		p := newPlan(outbox(day(5), "int8", "timestamptz"), horizon)
		p.earlierBackfills = cdc.Gaps{{From: day(3), FoundAt: day(6)}}
		return p.findHoldReason([]row{{Prior: true, Time: written}})
	}
	require.Contains(t, reasonFor(day(4), day(7)), "may have been delivered")
	require.Empty(t, reasonFor(day(4), day(5)), "Ebb would still have the event")
	require.Empty(t, reasonFor(day(2), day(7)), "that backfill has left it out")
}
