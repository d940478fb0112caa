package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/test/harness"
)

// inDoubtFaults returns, by order ID, the faults that leave a call's outcome unknown: (a) the
// response is lost, (b) the effect happens after the timeout, and (c) the status is 200 but the
// body stalls.
func inDoubtFaults(times int, beyondTimeout time.Duration) map[string]simulator.Fault {
	hang := beyondTimeout
	out := map[string]simulator.Fault{
		"1": {Action: simulator.DropResponse},
		"2": {Action: simulator.Hang, At: simulator.HangBefore, Duration: hang},
		"3": {Action: simulator.StallBody, Duration: hang},
	}
	for id, f := range out {
		f.Destination = simulator.Billing
		f.Direction = simulator.Do
		f.Aggregate = id
		f.Next = times
		out[id] = f
	}
	return out
}

// TestInDoubt_RetriesExhausted checks that a step whose retries run out with an unknown outcome is
// not treated as having had no effect. It stays in doubt until there is a definitive response (G3),
// and the saga is not COMPENSATED while the charge may exist (G9).
func TestInDoubt_RetriesExhausted(t *testing.T) {
	t.Parallel()
	fewAttempts := func(d *file) { d.attempts = 3 }
	patient := func(d *file) {
		d.timeout = "400ms"
		d.attempts = 100 // on a busy machine, calls without a fault time out too
	}
	never := func(d *file) {
		d.timeout = "5s"
		d.idempotent = "false"
	}

	t.Run("retried until the outcome is known", func(t *testing.T) {
		t.Parallel()
		s := start(t, chain().with(simulator.Billing, patient), "")
		for _, f := range inDoubtFaults(4, 1800*time.Millisecond) {
			s.addFaults(f)
		}
		ids := []string{s.create(), s.create(), s.create()}
		for _, id := range ids {
			s.await(id, "CONFIRMED")
			require.GreaterOrEqual(t, len(s.requireSameCalls(id, simulator.Billing, simulator.Do, -1)), 5)
			require.Len(t, s.effects(id, simulator.Billing, ""), 1)
			s.requireFirstResponseStored(id)
		}
		s.oracle()
	})

	t.Run("saga fails while in doubt", func(t *testing.T) {
		t.Parallel()
		s := start(t, chain().with(simulator.Billing, fewAttempts), "")
		s.addFaults(inDoubtFaults(0, 0)["1"]) // forever
		id := s.create()
		s.awaitCall(id, simulator.Billing)
		healthy := s.create()
		s.await(healthy, "CONFIRMED") // so that the failures count against the step, not as an outage
		s.awaitAttention(id, "retries exhausted after 3 attempts")
		s.cancel(id)
		s.until(func() (bool, string) { return s.saga(id).State == "COMPENSATING", s.saga(id).State })
		s.awaitAttention(id, "retries exhausted after 4 attempts") // a cancel allows one more
		require.Equal(t, "COMPENSATING", s.saga(id).State)
		require.Empty(t, s.effects(id, simulator.Shipping, simulator.Undo), "dependencies must not be undone while the charge is in doubt")
		s.clearFaults()
		s.exits(0, "saga", "retry", s.sagaID(id), "--yes", "--reason", "the API works again")
		s.await(id, "CANCELED")

		require.Equal(t, []simulator.Kind{
			simulator.StockHold, simulator.Shipment, simulator.HighValue, simulator.HighValueCancel,
			simulator.ShipmentCancel, simulator.StockRelease,
		}, s.kinds(id))
		s.requireSameCalls(id, simulator.Billing, simulator.Do, -1)
		s.requireSameCalls(id, simulator.Billing, simulator.Undo, -1)
		s.oracle()
	})

	t.Run("parked with the idempotency key", func(t *testing.T) {
		t.Parallel()
		s := start(t, chain().with(simulator.Billing, never), "")
		for _, f := range inDoubtFaults(0, 7*time.Second) {
			s.addFaults(f)
		}
		ids := []string{s.create(), s.create(), s.create()}
		for _, id := range ids {
			s.awaitParked(id, simulator.Billing, "do", saga.ReasonUnsafeToResend)
			key := s.idempotencyKey(s.sagaID(id), simulator.Billing, saga.Do, 1)
			require.Equal(t, key, s.requireSameCalls(id, simulator.Billing, simulator.Do, 1)[0].Key)
			require.Equal(t, stepRow{State: "PARKED", InDoubt: true, Attempt: 1, Epoch: 1}, s.step(id, simulator.Billing, "do"))
			out := s.exits(0, "saga", "show", id)
			require.Contains(t, out, key)
			out = s.exits(0, "saga", "retry", s.sagaID(id), "--dry-run")
			require.Contains(t, out, "not idempotent")
			out = s.exits(harness.ExitRejected, "saga", "retry", s.sagaID(id), "--yes", "--reason", "it may be lost")
			require.Contains(t, out, "not idempotent")
			s.exits(harness.ExitRejected, "saga", "record", "manual", "-y", s.sagaID(id), "inventory", "do", "--without-response",
				"--reference", "none", "--reason", "already done")
			s.cancel(id) // a canceled saga must not reach COMPENSATED either
		}
		for _, id := range ids {
			s.until(func() (bool, string) { return s.saga(id).State == "COMPENSATING", s.saga(id).State })
			require.Equal(t, "CANCELING", s.order(id).Status)
			s.awaitAttention(id, "billing do needs action")
			s.until(func() (bool, string) {
				return len(s.effects(id, simulator.Billing, "")) == 1, "the charge has not taken effect"
			})
			require.Empty(t, s.calls(id, "", simulator.Undo), "nothing is undone while the charge is in doubt")
		}
		s.clearFaults()
		passed := s.create()
		s.await(passed, "CONFIRMED")
		for _, id := range ids {
			s.requireSameCalls(id, simulator.Billing, simulator.Do, 1)
			require.Equal(t, "COMPENSATING", s.saga(id).State)
			// The operator finds the charge by its key. The details shown by the gateway are
			// sufficient to undo it.
			response := filepath.Join(t.TempDir(), "charge.json")
			require.NoError(t, os.WriteFile(response, fmt.Appendf(nil, `{"processingId":%[1]q,"transaction":{"id":%[1]q}}`,
				s.effects(id, simulator.Billing, simulator.Do)[0].Resource), 0o600))
			out := s.exits(harness.ExitUsage, "saga", "record", "happened", "-y", s.sagaID(id), "billing", "--reason", "seen at the gateway")
			require.Regexp(t, "nothing was changed.*--response FILE.*--without-response", out)
			s.exits(0, "saga", "record", "happened", "-y", s.sagaID(id), "billing", "--response", response,
				"--reason", "seen at the gateway")
			s.await(id, "CANCELED")
			s.until(func() (bool, string) { return s.order(id).Attention == nil, "the order still needs attention" })
			require.Len(t, s.effects(id, simulator.Billing, simulator.Undo), 1)
			require.Equal(t, []simulator.Kind{simulator.ShipmentCancel, simulator.StockRelease},
				s.kinds(id)[4:], "steps are undone in reverse order")
			require.Equal(t, "record billing do as happened: seen at the gateway", s.text(
				`SELECT action || ': ' || reason FROM ebb.operator_actions WHERE target = $1`, s.sagaID(id)))
		}
		s.oracle()
	})

	t.Run("operator resolves it as not happened", func(t *testing.T) {
		t.Parallel()
		s := start(t, chain().with(simulator.Billing, never), "")
		s.addFaults(simulator.Fault{Destination: simulator.Billing, Direction: simulator.Do, Action: simulator.Respond, Status: 500})
		id := s.create()
		s.awaitParked(id, simulator.Billing, "do", saga.ReasonUnsafeToResend)
		s.clearFaults()
		s.exits(0, "saga", "record", "not-happened", "-y", s.sagaID(id), "billing", "--reason", "not in the gateway's list")
		s.await(id, "CONFIRMED")
		s.requireSameCalls(id, simulator.Billing, simulator.Do, 2)
		require.Len(t, s.effects(id, simulator.Billing, ""), 1)
		s.exits(0, "saga", "undo", "-y", s.sagaID(id), "--reason", "the customer is on a list")
		s.await(id, "CANCELED")
		s.exits(harness.ExitRejected, "saga", "undo", "-y", s.sagaID(id), "--reason", "again")
		s.oracle()
	})

	t.Run("connection refused", func(t *testing.T) {
		t.Parallel()
		s := start(t, chain(), "")
		s.sim.Stop(simulator.Billing)
		id := s.create()
		s.until(func() (bool, string) {
			row := s.step(id, simulator.Billing, "do")
			return row.Epoch > 5 && row.State == "READY" && row.Attempt == 0, fmt.Sprintf("too few claims, or they counted as attempts: %+v", row)
		})
		require.Equal(t, "RUNNING", s.saga(id).State)
		s.cancel(id)
		s.await(id, "CANCELED")

		row := s.step(id, simulator.Billing, "do")
		require.Equal(t, "ABANDONED", row.State)
		require.False(t, row.InDoubt)
		s.sim.Restart(simulator.Billing)
		passed := s.create() // gives any stray call for the first order time to reach billing
		s.await(passed, "CONFIRMED")
		require.Empty(t, s.calls(id, simulator.Billing, ""))
		require.Equal(t, []simulator.Kind{simulator.StockHold, simulator.Shipment, simulator.ShipmentCancel, simulator.StockRelease}, s.kinds(id))
		s.oracle()
	})
}
