package e2e

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// TestCompensation_EventLost covers a failure that is recorded while its compensation event is
// unpublished or duplicated. The request is written to the outbox in the transaction that records
// the rejection (G1), and no saga depends on message delivery (G9). It also covers G11 and G12.
func TestCompensation_EventLost(t *testing.T) {
	t.Parallel()
	f := flat()
	delete(f.files, "shipping")
	a := startSplit(t, f, 1)
	billing := a.consumers[simulator.Billing][0]
	patient := "EBB_DSN=" + a.ebb.DSN() + "&wal_sender_timeout=0" // a paused relay sends no status
	a.relay.Stop()
	a.relay.Restart(patient)

	// failing creates an order that billing rejects while nothing reaches Kafka, and kills the
	// consumer right after it records the rejection.
	failing := func(cut func()) string {
		a.addFaults(simulator.Fault{ID: "held", Destination: simulator.Billing, Action: simulator.Hang})
		id := a.create()
		a.reject(simulator.Billing, id)
		a.awaitCall(id, simulator.Billing)
		a.until(func() (bool, string) {
			return len(a.effects(id, simulator.Inventory, simulator.Do)) == 1, "expected exactly one stock hold"
		})
		cut()
		a.removeFault("held")
		a.until(func() (bool, string) {
			state := a.text(`SELECT state FROM ebb.sagas WHERE aggregate_id = $1`, id)
			return state != "RUNNING", state
		})
		billing.Kill()
		return id
	}
	client, _ := a.ebb.Kafka()
	requests := func(id string) (n int) {
		for _, r := range harness.Records(t, client, testkit.TopicCompensation) {
			if string(r.Key) == id {
				n++
			}
		}
		return n
	}
	compensatedOnce := func(id string) {
		a.await(id, "REJECTED")
		a.awaitCaughtUp(harness.CompensatorGroup)
		after := a.create() // a second compensation would run before this order completes
		a.await(after, "CONFIRMED")
		require.Equal(t, []simulator.Kind{simulator.StockHold, simulator.StockRelease}, a.kinds(id))
		a.requireSameCalls(id, simulator.Inventory, simulator.Undo, -1) // two calls if the compensator was killed during the first
		a.requireSameCalls(id, simulator.Billing, simulator.Do, 1)
		for _, kind := range []string{"CompensationRequested", "SagaCompensated"} {
			require.Equal(t, "1", a.text(`SELECT count(*)::text FROM ebb.outbox WHERE type = $1 AND aggregateid = $2`, kind, id), kind)
		}
	}

	// While nothing can be published, the request stays in the outbox and the compensator's sweeper
	// finds the saga.
	id := failing(a.relay.Pause)
	require.Zero(t, requests(id))
	billing.Restart()
	a.compensator.WaitLine("sweeper resumed stalled sagas")
	a.until(func() (bool, string) {
		return len(a.effects(id, simulator.Inventory, simulator.Undo)) == 1, "not undone"
	})
	require.Zero(t, requests(id))
	a.relay.Resume()
	compensatedOnce(id)
	require.Equal(t, 1, requests(id))

	// Kafka acknowledges the request, but the relay is killed before storing its position, so the
	// request is published again. The compensator is then killed after processing the request but
	// before committing its offset.
	id = failing(func() {
		a.relay.Kill()
		a.compensator.Kill()
	})
	billing.Restart()
	a.relay.Launch("EBB_FAILPOINTS=relay.before-store=pause", patient)
	a.until(func() (bool, string) { return requests(id) > 0, "not published" })
	a.relay.Kill()
	a.relay.Restart()
	a.until(func() (bool, string) { return requests(id) >= 2, "not republished" })
	a.compensator.Launch("EBB_FAILPOINTS=groupconsumer.after-handle.ebb.compensator=kill@1")
	a.compensator.WaitLine("failpoint groupconsumer.after-handle.ebb.compensator: kill")
	a.compensator.Wait()
	a.compensator.Restart()
	compensatedOnce(id)
	a.oracle()
}
