package e2e

import (
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/embedded/simulator"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// Package recovery tests each action at every backup point. This test covers the path through
// Kafka.
func TestRecover_RestoresOperatorDecisions(t *testing.T) {
	t.Parallel()
	const customer = "jane-doe-7"
	server := startServer(t)
	files := flat()
	delete(files.files, simulator.Billing)
	delete(files.files, simulator.Shipping)
	s := startWith(t, files, harness.Options{DSN: server.DSN(), Partitions: 1})
	awaitCount := func(want, from string) {
		s.until(func() (bool, string) { return s.text("SELECT count(*)::text FROM "+from) == want, from })
	}
	replay := func(args ...string) {
		s.exits(0, append([]string{"replay", "--since", "1h", "--reason", "test", "--yes"}, args...)...)
		awaitCount("0", "ebb.operations WHERE finished_at IS NULL")
	}
	old := s.create()
	s.await(old, "CONFIRMED")
	promote := server.keepStandby()

	save(t, s.dir, simulator.Shipping, (&file{}).text(simulator.Shipping))
	awaitCount("3", "ebb.destinations")
	replay(simulator.Shipping)
	replay(simulator.Inventory, "--mode", "resend")
	save(t, s.dir, simulator.Inventory, (&file{attempts: 5}).text(simulator.Inventory))
	awaitCount("4", "ebb.destinations")
	replay(simulator.Inventory, "--mode", "redo")
	recent := s.create()
	s.await(recent, "CONFIRMED")
	erased := s.orders.Create("erased", harness.Order{Customer: customer})
	s.await(erased, "CONFIRMED")
	s.exits(0, "saga", "cancel", erased, "--reason", "requested by "+customer, "--yes")
	s.await(erased, "CANCELED")
	awaitCount("0", "ebb.operations WHERE finished_at IS NULL")
	s.exits(0, "admin", "erase", "--customer", customer, "--reason", "request 114", "--yes")
	client, _ := s.ebb.Kafka()
	require.NoError(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: testkit.TopicOrder, Value: []byte("x")}).FirstErr())
	awaitCount("1", "ebb.dead_letters")
	s.exits(0, "dlq", "dismiss", "--reason", "test", "--yes")
	s.exits(0, "destination", "pause", simulator.FraudCheck, "--reason", "test")
	s.until(func() (bool, string) {
		records := harness.Records(t, client, testkit.TopicJournal)
		return string(records[len(records)-2].Key) == "DestinationPaused", "the pause and its audit entry are not in Kafka"
	})
	require.Zero(t, s.ebb.Stop())
	before := s.sim.Stats()

	promote()
	s.recoverOrders()
	s.ebb.Infrastructure(func(infra *harness.Ebb) {
		out, code := infra.CLIWith([]string{"EBB_FAILPOINTS=recover.entry=kill@5"}, "recover", "--in-flight", "1ms")
		require.Equal(t, -1, code, out)
		out, code = infra.CLI("recover", "--in-flight", "1ms")
		require.Zero(t, code, out)
		require.Contains(t, out, "DestinationPaused fraudCheck")
	})
	s.ebb.Restart()
	s.ebb.DB().Reset()
	s.await(erased, "CANCELED")
	s.await(recent, "CONFIRMED")
	s.requireErased(customer)
	require.Equal(t, simulator.FraudCheck, s.text("SELECT name FROM ebb.paused_destinations"))
	replay(simulator.Shipping)
	require.Equal(t, before.Calls, s.sim.Stats().Calls)

	for id, reservations := range map[string]int{old: 2, recent: 1} {
		s.cancel(id)
		s.await(id, "CANCELED")
		for _, dir := range []simulator.Direction{simulator.Do, simulator.Undo} {
			require.Len(t, s.effects(id, simulator.Shipping, dir), 1, s.sim.History(id))
			require.Len(t, s.effects(id, simulator.Inventory, dir), reservations, s.sim.History(id))
		}
	}
	require.Equal(t, "dismissed", s.text("SELECT string_agg(resolution, ',') FROM ebb.dead_letters"))
}
