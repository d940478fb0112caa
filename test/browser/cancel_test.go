//go:build browser

package browser

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
)

func TestBulkCancel_KeepsTheRestAfterAStop(t *testing.T) {
	t.Parallel()
	s := startHotel(t)
	for _, guest := range []string{"ann", "bob", "cho"} {
		s.awaitCompleted(s.publish("placed", guest))
	}
	out, code := s.CLI("destination", "pause", "payment", "--reason", "holds up the first refund")
	require.Zero(t, code, out)
	b := openTab(t, s.API())
	b.open("/operations/new?action=cancel&since=1h")
	b.fill("#confirm input[name=reason]", "the hotel is flooded")
	b.click("#start")
	b.waitText("#state", "Running")
	out, code = s.CLI("operation", "stop", "1", "--reason", "only one room is")
	require.Zero(t, code, out)
	out, code = s.CLI("destination", "resume", "payment", "--reason", "the cancel is stopped")
	require.Zero(t, code, out)
	s.await("ebb.operations WHERE finished_at IS NOT NULL")

	b.task("keep the rest of a stopped cancel", func() {
		b.waitText(".problem", "Cancel stopped")
		b.click(`.problem a[href="/operations/1"]`)
		b.fill("#confirm input[name=reason]", "the other rooms are dry")
		b.checkPage("operation-remaining")
		b.submitTwice("#keep")
		b.waitText("#kept", "has kept the remaining bookings")
	})
	s.await("ebb.operator_actions WHERE reason = 'the other rooms are dry' HAVING count(*) = 1")
	b.open("/")
	b.waitText(".summary", "No problems found")
	var canceled int
	require.NoError(t, s.DB().QueryRow(t.Context(), "SELECT count(*) FROM ebb.operation_items WHERE state = 'SUCCEEDED'").Scan(&canceled))
	require.Less(t, canceled, 3)
	require.Len(t, s.sim.Effects(simulator.Filter{Destination: simulator.Billing, Direction: simulator.Undo}), canceled)
}

func TestCancelPreview_TellsOfTheDelivery(t *testing.T) {
	t.Parallel()
	s := start(t)
	b := openTab(t, s.API())
	id := b.create("customer-4", "10")
	b.click("#ship")
	b.click("#deliver")
	hotel{stack: s, t: t}.await("ebb.sagas WHERE kind = 'change' AND state = 'COMPLETED' HAVING count(*) >= 2")
	b.open("/aggregates/order/" + id + "/cancel")
	b.waitText("#later-events", "stays in effect")
	b.checkPage("cancel-later-events")

	out, code := s.CLI("saga", "cancel", "order/"+id, "--dry-run")
	require.Zero(t, code, out)
	require.Regexp(t, `later events? \S+ \(order/`+id+`\): its call to \S+ stays in effect`, out)
}
