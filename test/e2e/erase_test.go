package e2e

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/test/harness"
)

// An erased customer appears in none of Ebb's tables, even after every topic is consumed again.
func TestErase_SurvivesRedelivery(t *testing.T) {
	t.Parallel()
	const customer = "jane-doe-7"
	s := start(t, flat(), failpoints())
	order := func(key, customer string) string {
		t.Helper()
		return s.orders.Create(key, harness.Order{Customer: customer})
	}
	delivered := order("k1", customer)
	canceled := order("k2", customer)
	other := order("k3", "john-roe")
	for _, id := range []string{delivered, canceled, other} {
		s.await(id, "CONFIRMED")
	}
	s.exits(0, "saga", "cancel", canceled, "--customer", customer, "--yes", "--reason", "changed her mind")
	s.await(canceled, "CANCELED")
	s.orders.SetStatus("", delivered, "SHIPPED")
	s.orders.SetStatus("", delivered, "DELIVERED")
	s.exits(0, "destination", "pause", simulator.Billing, "--reason", "keep a saga open")
	open := order("k4", customer)
	s.awaitCall(open, simulator.Inventory)
	harness.AwaitCaughtUp(t, s.ebb)
	out := s.exits(2, "admin", "erase", "--customer", customer, "--reason", "request 114")
	require.Contains(t, out, "add --yes")
	out = s.exits(0, "admin", "erase", "--customer", customer, "--dry-run")
	require.Contains(t, out, "order "+delivered+": would be erased")
	require.Contains(t, out, "order "+open+": skipped")
	require.NotEmpty(t, harness.TablesWith(t, s.ebb, customer))
	s.exits(2, "admin", "erase", "--customer", customer, "--yes", "--reason", "asked by "+customer)
	out = s.exits(5, "admin", "erase", "--customer", customer, "--yes", "--reason", "request 114")
	require.Contains(t, out, "order "+canceled+": erased")
	require.Contains(t, out, "expire by "+time.Now().AddDate(0, 0, 30).UTC().Format("2006-01"))

	s.exits(0, "destination", "resume", simulator.Billing, "--reason", "let it finish")
	s.cancel(open)
	s.await(open, "CANCELED")
	s.exits(0, "admin", "erase", "--customer", customer, "--yes", "--reason", "request 114")
	s.requireErased(customer)

	before := len(s.calls("", "", simulator.Do))
	harness.Rerun(t, s.ebb, s.sim)
	require.Len(t, s.calls("", "", simulator.Do), before)
	s.requireErased(customer)
	require.Equal(t, "COMPLETED", s.text("SELECT state FROM ebb.sagas WHERE aggregate_id = $1", other),
		"another customer's order must be unchanged")
}

// requireErased checks that only the order service's own tables still have the customer.
func (s *stack) requireErased(customer string) {
	s.t.Helper()
	for _, table := range harness.TablesWith(s.t, s.ebb, customer) {
		require.Regexp(s.t, `^orders\.`, table)
	}
}
