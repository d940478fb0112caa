package upgrade

import (
	"strings"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/harness"
)

// heldEvents is an order whose two events a recovery holds, because it cannot tell their order.
var heldEvents = scenario{
	finish:  releaseEvents,
	effects: "stock payment capture", outcomes: "COMPLETED COMPLETED",
}

// writeUnordered writes the rows of an order with [heldEvents], with one time. The source must not be registered yet.
func (in *installation) writeUnordered(id string) openOrder {
	o := &order{id: id, eventIDs: []string{uuid.NewString(), uuid.NewString()}, effects: heldEvents.effects, outcomes: heldEvents.outcomes}
	const insert = `INSERT INTO outbox SELECT id::uuid, $1, type, jsonb_build_object('order', $1::text), now()
		FROM unnest($2::text[], $3::text[]) AS event (id, type)`
	_, err := in.shop.db.Exec(in.t.Context(), insert, o.id, o.eventIDs, []string{placed, shipped})
	require.NoError(in.t, err)
	return openOrder{o, heldEvents}
}

// holdUnordered backfills the rows that writeUnordered has written, and waits until their events are held.
func (in *installation) holdUnordered(orders ...openOrder) {
	backfill := []string{"source", "backfill", "order", "--all", "--yes"}
	if strings.Contains(in.current.Run(0, "recover", "--help"), "--backfill") { // a release without that command
		backfill = []string{"recover", "--source", "order", "--backfill", "order"}
	}
	in.current.Run(harness.ExitHeld, append(backfill, "--reason", "upgrade test")...)
	for _, o := range orders {
		in.await(func() (bool, string) {
			ids := in.heldIDs(o.order)
			return len(ids) == len(o.eventIDs), o.id + " has these held events: " + strings.Join(ids, " ")
		})
	}
}

// heldIDs returns the dead letters of an order's held events, with the create first.
func (in *installation) heldIDs(o *order) []string {
	return in.texts("SELECT id::text FROM ebb.held_events WHERE aggregate_id = $1 AND resolution = '' ORDER BY type <> $2", o.id, placed)
}

func releaseEvents(in *installation, o *order) {
	in.operate(append([]string{"dlq", "retry"}, in.heldIDs(o)...)...)
}
