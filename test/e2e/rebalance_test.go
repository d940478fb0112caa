package e2e

import (
	"fmt"
	"path"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// TestRebalance_WithCallsInFlight covers a rebalance that leaves a zombie worker (G12). A result is
// accepted only from the holder of the step's epoch, except that a success is accepted from any
// process (G5). Eager assignment is covered by TestG05_CallsSurviveRebalance in package
// worker.
func TestRebalance_WithCallsInFlight(t *testing.T) {
	t.Parallel()
	f := flat().with(simulator.Billing, func(d *file) { d.timeout = "15s" })
	delete(f.files, "inventory")
	delete(f.files, "shipping")
	a := startSplit(t, f, 1)
	first := a.consumers[simulator.Billing][0]
	inFlight := func(ids []string) {
		t.Helper()
		a.until(func() (bool, string) {
			n := 0
			for _, id := range ids {
				n += len(a.calls(id, simulator.Billing, simulator.Do))
			}
			return n == len(ids), fmt.Sprintf("%d calls of %d", n, len(ids))
		})
	}
	five := func() (ids []string) {
		for range 5 {
			ids = append(ids, a.create())
		}
		return ids
	}

	// A second instance joins while five calls are in flight. They finish on the instance that
	// started them.
	a.addFaults(simulator.Fault{ID: "slow", Destination: simulator.Billing, Action: simulator.Hang, At: simulator.HangDuring})
	moved := five()
	inFlight(moved)
	second := a.consumer(simulator.Billing)
	second.AwaitReady()
	a.awaitMembers(simulator.Billing, 2)
	a.removeFault("slow")
	for _, id := range moved {
		a.await(id, "CONFIRMED")
		a.requireOneEffect(id, simulator.Billing, 1)
	}

	// The first instance freezes with five calls in flight, until its leases expire and its
	// partition moves to the second.
	zombie := first.HostAndPID()
	second.Pause() // so that the first instance claims the steps
	a.addFaults(simulator.Fault{ID: "held", Destination: simulator.Billing, Action: simulator.Hang, At: simulator.HangAfter, Next: 5})
	frozen := five()
	inFlight(frozen)
	first.Pause()
	a.removeFault("held") // the responses stay unread until it resumes
	second.Resume()
	for _, id := range frozen {
		a.await(id, "CONFIRMED")
	}
	later := a.create()
	a.await(later, "CONFIRMED") // the partition has moved to the second instance
	worker := a.text(`SELECT worker FROM ebb.calls WHERE destination = 'billing' AND settled AND saga_id = $1::uuid`, a.sagaID(later))
	require.Equal(t, second.HostAndPID(), path.Dir(worker))

	first.Resume()
	const lateResults = `SELECT count(*)::text FROM ebb.calls WHERE worker LIKE $1 || '/%' AND epoch = 1
		AND error <> 'worker lease expired' AND saga_id IN (SELECT saga_id FROM ebb.steps WHERE destination = 'billing' AND epoch > 1)`
	a.awaitText("5", lateResults, zombie)
	a.awaitMembers(simulator.Billing, 2)
	last := a.create()
	a.await(last, "CONFIRMED")

	for _, id := range frozen {
		a.requireOneEffect(id, simulator.Billing, 2)
	}
	a.requireOneEffect(later, simulator.Billing, 1)
	a.requireOneEffect(last, simulator.Billing, 1)
	require.Equal(t, fmt.Sprint(a.n), a.text(`SELECT count(*)::text FROM ebb.steps WHERE destination = 'billing'`))
	require.Equal(t, fmt.Sprint(a.n), a.text(`SELECT count(*)::text FROM ebb.calls WHERE destination = 'billing' AND settled`))
	require.Equal(t, "0", a.text(`SELECT count(*)::text FROM ebb.outbox
		WHERE type NOT IN ('SourceRegistered', 'DestinationRegistered', 'ActionRecorded', 'StepSucceeded', 'SagaCompleted')`))
	require.Equal(t, fmt.Sprint(a.n), a.text(`SELECT count(*)::text FROM ebb.outbox WHERE type = 'SagaCompleted'`))
	// The zombie committed nothing for the partition that it lost, so the group is still at the end
	// offset.
	a.awaitCaughtUp(harness.Group(simulator.Billing))
	require.Equal(t, fmt.Sprint(a.n),
		a.text(`SELECT next_offset::text FROM ebb.offsets WHERE consumer_group = 'ebb.billing' AND topic = $1`, testkit.TopicOrder))
	a.oracle()
}
