package e2e

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// The services run with the smallest pools, so this also fails if a transaction waits for a second
// connection.
func TestPgBouncer(t *testing.T) {
	t.Parallel()
	s := startSplitInfra(t, chain(), harness.Options{})
	session := testkit.PgBouncer(t, s.ebb.DSN())
	transaction := testkit.PgBouncer(t, s.ebb.DSN(), "pool_mode = transaction")

	s.service("relay")
	producer := s.service("producer", "--sample-dsn", testkit.PgBouncer(t, s.ebb.OrdersDSN()), "--pool-size", "2")
	s.service("consumer", "--dsn", session, "--pool-size", "2")
	s.service("compensator", "--dsn", session, "--pool-size", "2")
	s.others.AwaitReady()
	s.orders = harness.OrdersAt(s.ebb, producer)
	id := s.create()
	s.await(id, "CONFIRMED")
	s.cancel(id)
	s.await(id, "CANCELED")
	s.exits(0, "why", id, "--dsn", session)

	out := s.exits(2, "run", "consumer", "--pool-size", "1")
	require.Contains(t, out, "must be at least 2")

	for _, test := range []struct{ command, dsn, message string }{
		{"run consumer", transaction, "set pool_mode = session"},
		{"status", transaction, "set pool_mode = session"},
		{"status --all", transaction, "transaction or statement mode"},
		{"status --all", session, "pooler in session mode"},
	} {
		out, _ := s.run(append(strings.Fields(test.command), "--dsn", test.dsn)...)
		require.Contains(t, out, test.message, test.command)
	}
}
