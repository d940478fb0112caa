//go:build compose

package compose

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/test/testkit"
)

const (
	demoTimeout = 15 * time.Minute

	// orderIsOpen is an SQL condition that holds if an order awaits an outcome.
	orderIsOpen   = "status IN ('PENDING', 'CANCELING')"
	terminalSteps = "('SUCCEEDED', 'SKIPPED', 'REJECTED', 'ABANDONED')"
	// orderSagas is a table expression with the saga s of each order's create event, and the order's ID.
	// OFFSET keeps the planner from casting the IDs of other aggregate types.
	orderSagas = "(SELECT *, aggregate_id::bigint AS order_id FROM ebb.sagas WHERE aggregate_type = 'order' AND kind = 'create' OFFSET 0) s"
)

// demo is a run of `ebb run demo`, which exits 0 only if every saga finishes or parks and the
// simulator's ledger matches the outcomes.
type demo struct {
	*stack
	first, orders int

	done chan struct{}
	out  bytes.Buffer // valid once done is closed
	err  error        // valid once done is closed
}

// startDemo sends orders in the background. first is 1, to also verify the orders of earlier demos
// again, or the result of nextOrder.
func (s *stack) startDemo(t *testing.T, first, orders int) *demo {
	t.Helper()
	d := &demo{stack: s, first: first, orders: orders, done: make(chan struct{})}
	cmd := s.command(t, fmt.Sprintf("exec docker compose run --rm -T demo --first %d --orders %d --timeout %s", first, orders, demoTimeout))
	cmd.Stdout = &d.out
	cmd.Stderr = &d.out
	require.NoError(t, cmd.Start())
	go func() {
		defer close(d.done)
		d.err = cmd.Wait()
	}()
	return d
}

// awaitAccepted waits until the order API has accepted n of the demo's orders.
func (d *demo) awaitAccepted(t *testing.T, n int) {
	t.Helper()
	eventually(t, func() (bool, string) {
		select {
		case <-d.done:
			require.NoError(t, d.wait())
		default:
		}
		got := d.sqlInt(t, ordersDB, "SELECT count(*) FROM orders.orders WHERE id >= %d", d.first)
		return got >= n, fmt.Sprintf("%d of %d orders accepted", got, n)
	})
}

// wait waits for the demo to exit. The error includes the end of its output.
func (d *demo) wait() error {
	<-d.done
	if d.err != nil {
		return fmt.Errorf("demo: %w: %s", d.err, d.out.Bytes()[max(0, d.out.Len()-2000):])
	}
	return nil
}

// verify requires the demo to succeed.
func (d *demo) verify(t *testing.T) {
	t.Helper()
	require.NoError(t, d.wait())
	d.requireOutcomes(t, d.first, d.orders)
}

// outcomes counts sagas by result.
type outcomes struct {
	Completed   int
	Compensated int
	Parked      int
}

// outcomes counts the sagas of the orders with an ID of at least first.
func (s *stack) outcomes(t *testing.T, first int) (o outcomes) {
	t.Helper()
	row := s.sql(t, ebbDB, fmt.Sprintf(`SELECT count(*) FILTER (WHERE s.attention = '' AND s.state = 'COMPLETED'),
		count(*) FILTER (WHERE s.attention = '' AND s.state = 'COMPENSATED'), count(*) FILTER (WHERE s.attention <> '')
		FROM %s WHERE order_id >= %d`, orderSagas, first))
	_, err := fmt.Sscanf(row, "%d|%d|%d", &o.Completed, &o.Compensated, &o.Parked)
	require.NoError(t, err, row)
	return o
}

// requireOutcomes requires exactly n sagas with an outcome, at least one of them compensated.
func (s *stack) requireOutcomes(t *testing.T, first, n int) {
	t.Helper()
	eventually(t, func() (bool, string) { // a saga that the demo saw parked may have resumed
		o := s.outcomes(t, first)
		return o.Completed+o.Compensated+o.Parked == n && o.Compensated > 0, fmt.Sprintf("outcomes of %d orders: %+v", n, o)
	})
}

// nextOrder returns a number that exceeds every order ID, and thus every number a demo has used.
func (s *stack) nextOrder(t *testing.T) int {
	t.Helper()
	return s.sqlInt(t, ordersDB, "SELECT coalesce(max(id), 0) + 1 FROM orders.orders")
}

// openSagas counts the unfinished sagas.
func (s *stack) openSagas(t *testing.T) int {
	t.Helper()
	return s.sqlInt(t, ebbDB, "SELECT count(*) FROM ebb.sagas WHERE state NOT IN ('COMPLETED', 'COMPENSATED')")
}

// lowerFailureRates fails 3% of calls and rejects some orders at random. The default rates, which
// apply again after the simulator restarts, would mostly exercise the circuit breaker.
func (s *stack) lowerFailureRates(t *testing.T) {
	t.Helper()
	const percent = simulator.Rate(100)
	_, err := s.simulator(t).ChangeSettings(testkit.Context(t), simulator.Settings{
		Rates:      map[string]simulator.Rate{"*": 3 * percent},
		Rejections: map[string]simulator.Rate{"*": 5 * percent, simulator.Billing: 10 * percent, simulator.Notifications: 0},
	})
	require.NoError(t, err)
}
