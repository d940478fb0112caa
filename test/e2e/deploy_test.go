package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/test/harness"
)

// TestDeploy_DoesNotFailSagas checks that a deploy is not treated as a business failure (G10).
func TestDeploy_DoesNotFailSagas(t *testing.T) {
	t.Parallel()
	t.Run("SIGTERM with calls in flight", stopWithCallsInFlight)
	t.Run("rolling restart under load", rollingRestart)
}

// stopWithCallsInFlight shuts down with three orders at billing: one whose response arrives within
// the grace period, one whose response does not, and one that is waiting for its Retry-After.
func stopWithCallsInFlight(t *testing.T) {
	t.Parallel()
	files := flat().with(simulator.Billing, func(d *file) { d.timeout = "1m" }).texts()
	files["billing.yaml"] = strings.Replace(files["billing.yaml"], "retry_after: { cap: 50ms }", "retry_after: { cap: 10m }", 1)
	require.Contains(t, files["billing.yaml"], "cap: 10m")
	s := startFiles(t, files, "EBB_GRACE=5s")
	quick := "1"
	slow := "2"
	waits := "3"
	s.addFaults(
		simulator.Fault{ID: "quick", Destination: simulator.Billing, Aggregate: quick, Action: simulator.Hang, At: simulator.HangDuring, Next: 1},
		simulator.Fault{ID: "slow", Destination: simulator.Billing, Aggregate: slow, Action: simulator.Hang, At: simulator.HangDuring, Next: 1},
		simulator.Fault{
			ID: "waits", Destination: simulator.Billing, Aggregate: waits, Action: simulator.Respond,
			Status: 503, Header: http.Header{"Retry-After": {"300"}}, Next: 1,
		},
	)
	s.create()
	require.Equal(t, slow, s.create())
	require.Equal(t, waits, s.create())
	s.until(func() (bool, string) {
		a := s.calls(quick, simulator.Billing, simulator.Do)
		b := s.calls(slow, simulator.Billing,
			simulator.Do)
		c := s.step(waits, simulator.Billing, "do")
		return len(a) == 1 && len(b) == 1 && c.State == "READY" && c.Epoch == 1, fmt.Sprintf("%d and %d calls, %+v", len(a), len(b), c)
	})
	s.ebb.Signal(syscall.SIGTERM)
	s.removeFault("quick")
	require.Zero(t, s.ebb.Wait())

	require.Equal(t, stepRow{State: "SUCCEEDED", Attempt: 1, Epoch: 1}, s.step(quick, simulator.Billing, "do"),
		"the call finished within the grace period")
	require.Equal(t, stepRow{State: "READY", InDoubt: true, Attempt: 0, Epoch: 1}, s.step(slow, simulator.Billing, "do"),
		"an interrupted call does not count as an attempt")
	require.Equal(t, stepRow{State: "READY", Epoch: 1}, s.step(waits, simulator.Billing, "do"), "the retry is scheduled in the store")
	require.Equal(t, "true", s.text(`SELECT (max(next_attempt_at) > clock_timestamp() + interval '1 min')::text FROM ebb.steps`),
		"no step waited for it")
	require.Equal(t, "0", s.text(`SELECT count(*)::text FROM ebb.outbox WHERE type IN ('CompensationRequested', 'SagaParked', 'StepFailed')`))
	require.Equal(t, "0", s.text(`SELECT count(*)::text FROM ebb.steps WHERE state = 'CALLING'`))

	_, err := s.ebb.DB().Exec(t.Context(), `UPDATE ebb.steps SET next_attempt_at = clock_timestamp() WHERE state = 'READY'`)
	require.NoError(t, err)
	s.ebb.Restart()
	s.awaitCompleted(quick, 1)
	s.awaitCompleted(slow, 2)
	s.awaitCompleted(waits, 2)
	s.oracle()
}

// rollingRestart restarts each process in turn while orders are being created.
func rollingRestart(t *testing.T) {
	t.Parallel()
	a := startSplit(t, flat(), 4)
	a.consumer(simulator.Billing)
	a.awaitMembers(simulator.Billing, 2)
	a.sim.Change(simulator.Settings{Latency: map[string]simulator.Duration{simulator.Billing: simulator.Duration(60 * time.Millisecond)}})
	const orders = 100
	ids := make(chan string, orders)
	go func() {
		defer close(ids)
		for n := range orders {
			for { // the order service restarts too, so retry with the same key
				id, err := a.orders.CreateOnce(t.Context(), harness.ClientKey("rolling", n), harness.Order{})
				if err == nil {
					ids <- id
					break
				}
				select {
				case <-t.Context().Done():
					return
				case <-time.After(20 * time.Millisecond):
				}
			}
		}
	}()
	restarted := map[string]bool{}
	created := []string{}
	next := a.others
	for id := range ids {
		created = append(created, id)
		if len(created)%(orders/10) == 0 && len(next) > 0 {
			r := next[0]
			next = next[1:]
			require.Zero(t, r.Stop(), r.Name())
			r.Restart()
			restarted[r.Name()] = true
		}
	}
	for _, r := range next {
		require.Zero(t, r.Stop(), r.Name())
		r.Restart()
		restarted[r.Name()] = true
	}
	require.Len(t, restarted, 7) // producer, relay, compensator and four destinations
	a.n = orders
	require.Len(t, created, orders)
	a.awaitAllConfirmed(3)
	require.Len(t, a.requireIdenticalRetries(), 4*orders, "keys")
	require.Equal(t, "0", a.text(`SELECT count(*)::text FROM ebb.steps WHERE attempt > 1 OR direction = 'undo'`),
		"a restart does not count as an attempt")
	require.Equal(t, "0", a.text(`SELECT count(*)::text FROM ebb.outbox
		WHERE type NOT IN ('SourceRegistered', 'DestinationRegistered', 'ActionRecorded', 'StepSucceeded', 'SagaCompleted')`))
	a.oracle()
}
