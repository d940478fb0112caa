package field

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/embedded/simulator"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/harness"
)

// TestCompensationEventLost is case F17, "failure recorded, compensation event never published (or the reverse)". G1: the request goes out
// through the outbox row of the transaction that recorded the refusal; G9: no saga depends on a message; G11, G12.
func TestCompensationEventLost(t *testing.T) {
	t.Parallel()
	f := flat()
	delete(f.files, "shipping")
	a := startApart(t, f, 1)
	billing := a.consumers[simulator.Billing][0]
	patient := "EBB_DSN=" + a.ebb.DSN() + "&wal_sender_timeout=0" // a paused relay sends no status
	a.relay.Stop()
	a.relay.Restart(patient)

	// failing is an order that billing refuses while Kafka gets nothing, with the consumer killed right after it has recorded that.
	failing := func(cut func()) string {
		a.faults(simulator.Fault{ID: "held", Destination: simulator.Billing, Action: simulator.Hang})
		id := a.create()
		a.refuse(simulator.Billing, id)
		a.awaitCall(id, simulator.Billing)
		a.until(func() (bool, string) {
			return len(a.effects(id, simulator.Inventory, simulator.Do)) == 1, "the stock is not held once"
		})
		cut()
		a.remove("held")
		a.until(func() (bool, string) {
			state := a.text(`SELECT state FROM ebb.sagas WHERE aggregate_id = $1`, id)
			return state != "RUNNING", state
		})
		billing.Kill()
		return id
	}
	client, _ := a.ebb.Kafka()
	requests := func(id string) (n int) {
		for _, r := range harness.Records(t, client, schemas.TopicCompensation) {
			if string(r.Key) == id {
				n++
			}
		}
		return n
	}
	compensatedOnce := func(id string) {
		a.await(id, "REJECTED")
		a.read(harness.CompensatorGroup)
		after := a.create() // what would come of a second compensation would have come before this one is done
		a.await(after, "CONFIRMED")
		require.Equal(t, []simulator.Kind{simulator.StockHold, simulator.StockRelease}, a.kinds(id))
		a.sameCalls(id, simulator.Inventory, simulator.Undo, -1) // one more if the compensator was killed during the first
		a.sameCalls(id, simulator.Billing, simulator.Do, 1)
		for _, kind := range []string{"CompensationRequested", "SagaCompensated"} {
			require.Equal(t, "1", a.text(`SELECT count(*)::text FROM ebb.outbox WHERE type = $1 AND aggregateid = $2`, kind, id), kind)
		}
	}

	// Nothing can be published: the request stays with the failure, and the compensator finds the saga by itself.
	id := failing(a.relay.Pause)
	require.Zero(t, requests(id))
	billing.Restart()
	a.compensator.WaitLine("sweeper resumed stalled sagas")
	a.until(func() (bool, string) {
		return len(a.effects(id, simulator.Inventory, simulator.Undo)) == 1, "not undone"
	})
	require.Zero(t, requests(id))
	a.relay.Continue()
	compensatedOnce(id)
	require.Equal(t, 1, requests(id))

	// Published and acknowledged, but the relay dies before it knows: it is published again. And the compensator dies after it has
	// taken the request in, before the group's offset is committed.
	id = failing(func() {
		a.relay.Kill()
		a.compensator.Kill()
	})
	billing.Restart()
	a.relay.Launch("EBB_FAILPOINTS=relay.before-store=pause", patient)
	a.until(func() (bool, string) { return requests(id) > 0, "not published" })
	a.relay.Kill()
	a.relay.Restart()
	a.until(func() (bool, string) { return requests(id) >= 2, "not published again" })
	a.compensator.Launch("EBB_FAILPOINTS=groupconsumer.after-handle.ebb.compensator=kill@1")
	a.compensator.WaitLine("failpoint groupconsumer.after-handle.ebb.compensator: kill")
	a.compensator.Wait()
	a.compensator.Restart()
	compensatedOnce(id)
	a.oracle()
}
