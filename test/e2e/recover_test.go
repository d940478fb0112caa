package e2e

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// The rules of recovery are tested in package recovery, and its scenarios in test/faults. These tests
// cover what neither has: `ebb up`, lookups, the sample's order IDs, and the commands of an
// operator.

// A crash without --sync can lose the latest commits of both embedded databases.
func TestUp_CompletesNewOrdersAfterLostCommits(t *testing.T) {
	t.Parallel()
	s := startWith(t, chain(), harness.Options{Embedded: true, Partitions: 1})
	s.await(s.create(), "CONFIRMED")
	at, _ := s.ebb.Addresses()
	backup := filepath.Join(testkit.ServerDir(t), "backup")
	require.Zero(t, s.ebb.Stop())
	require.NoError(t, exec.CommandContext(t.Context(), "cp", "-a", at.Postgres, backup).Run())
	s.ebb.Restart()
	lost := s.create()
	s.await(lost, "CONFIRMED")
	s.cancel(lost) // this would also cancel a new order with the same ID
	s.await(lost, "CANCELED")
	require.Zero(t, s.ebb.Stop())
	require.NoError(t, os.RemoveAll(at.Postgres))
	require.NoError(t, os.Rename(backup, at.Postgres))

	s.ebb.Launch()
	require.Contains(t, s.ebb.AwaitRejection(), "ebb recover")
	s.requirePage(s.ebb.API()+"/docs/guides/troubleshoot.md", "Database not trusted") // the rest of the console is unavailable
	s.requireOrdersWithheld("its server has restarted")
	s.recoverWithout(lost)
	s.awaitReady() // without a restart
	require.Contains(t, s.exits(0, "why", "order/1"), "Completed")

	s.requireNewOrderCompletes()
	s.oracleAfterLoss(lost)
}

// The charge is recorded in neither the restored database nor Kafka, so only the API knows of it.
func TestRecover_LooksUpUnrecordedCall(t *testing.T) {
	t.Parallel()
	s, server, backup := startWithBackup(t, chain().with(simulator.Billing, withLookup))
	s.awaitCaughtUp(harness.Group(simulator.Billing)) // the committed offset reveals the restore
	s.kill()
	s.restart("worker.after-response.billing=kill@1")
	id := s.create()
	s.awaitKilled("worker.after-response.billing")
	require.Len(t, s.effects(id, simulator.Billing, simulator.Do), 1)

	server.Restore(backup)
	s.ebb.Launch()
	require.Contains(t, s.ebb.AwaitRejection(), "ebb recover")
	s.recoverWithout("2", id)
	s.awaitReady()

	s.awaitCreateSaga(id, "COMPLETED")
	require.Len(t, s.calls(id, simulator.Billing, simulator.Do), 1)
	s.oracleAfterLoss("2", id)
}

// The recovery runs while `ebb up` is stopped, so that never sees a rejected database.
func TestRecover_ListsLostOrdersAndResendsLostOutcomes(t *testing.T) {
	t.Parallel()
	server := startServer(t)
	s := startWith(t, manyAttempts(), harness.Options{DSN: server.DSN(), Partitions: 1})
	late := s.createPendingOrder()
	require.Zero(t, s.ebb.Stop())
	load := server.keepDump()
	s.ebb.Restart()
	s.clearFaults()
	s.await(late, "CONFIRMED")
	lost := s.create()
	s.await(lost, "CONFIRMED")
	require.Zero(t, s.ebb.Stop())

	load()
	s.ebb.OrdersDB().Reset()
	s.ebb.DB().Reset()
	s.ebb.Infrastructure(func(infra *harness.Ebb) {
		producer := harness.StartService(t, infra, "producer")
		_, err := harness.OrdersAt(infra, producer).CreateOnce(t.Context(), "early", harness.Order{})
		var rejected *harness.APIError
		require.ErrorAs(t, err, &rejected)
		require.Equal(t, http.StatusServiceUnavailable, rejected.Status, "a dump has no replication slot")
		require.Zero(t, producer.Stop())

		s.recoverWithout(lost)
	})
	s.ebb.Restart()
	s.await(late, "CONFIRMED")
	s.requireNewOrderCompletes()
	s.oracleAfterLoss(lost)
}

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
	replay := func(args ...string) {
		s.exits(0, append([]string{"replay", "--since", "1h", "--reason", "test", "--yes"}, args...)...)
		s.awaitRows(0, "ebb.operations WHERE finished_at IS NULL")
	}
	old := s.create()
	s.await(old, "CONFIRMED")
	promote := server.keepStandby()

	save(t, s.dir, simulator.Shipping, (&file{}).text(simulator.Shipping))
	s.awaitRows(3, "ebb.destinations")
	replay(simulator.Shipping)
	replay(simulator.Inventory, "--mode", "resend")
	save(t, s.dir, simulator.Inventory, (&file{attempts: 5}).text(simulator.Inventory))
	s.awaitRows(4, "ebb.destinations")
	replay(simulator.Inventory, "--mode", "redo")
	recent := s.create()
	s.await(recent, "CONFIRMED")
	erased := s.orders.Create("erased", harness.Order{Customer: customer})
	s.await(erased, "CONFIRMED")
	s.exits(0, "saga", "cancel", erased, "--reason", "requested by "+customer, "--yes")
	s.await(erased, "CANCELED")
	s.awaitRows(0, "ebb.operations WHERE finished_at IS NULL")
	s.exits(0, "admin", "erase", "--customer", customer, "--reason", "request 114", "--yes")
	client, _ := s.ebb.Kafka()
	require.NoError(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: testkit.TopicOrder, Value: []byte("x")}).FirstErr())
	s.awaitRows(1, "ebb.dead_letters")
	s.exits(0, "dlq", "dismiss", "--reason", "test", "--yes")
	s.exits(0, "destination", "pause", simulator.FraudCheck, "--reason", "test")
	s.until(func() (bool, string) {
		records := harness.Records(t, client, testkit.TopicJournal)
		return string(records[len(records)-2].Key) == "DestinationPaused", "the pause and its audit entry are not in Kafka"
	})
	require.Zero(t, s.ebb.Stop())
	before := s.sim.Stats()

	promote()
	s.ebb.Infrastructure(func(infra *harness.Ebb) {
		out, code := infra.CLIWith([]string{"EBB_FAILPOINTS=recover.entry=kill@5"}, "recover", "--in-flight", "1ms")
		require.Equal(t, -1, code, out)
		require.Contains(t, s.recoverWithout(recent), "DestinationPaused fraudCheck")
	})
	s.ebb.Restart()
	s.ebb.DB().Reset()
	s.awaitCreateSaga(recent, "COMPLETED")
	s.requireErased(customer)
	require.Equal(t, simulator.FraudCheck, s.text("SELECT name FROM ebb.paused_destinations"))
	replay(simulator.Shipping)
	require.Equal(t, before.Calls, s.sim.Stats().Calls)

	for id, reservations := range map[string]int{old: 2, recent: 1} {
		s.confirm("saga", "cancel", id)
		s.awaitCreateSaga(id, "COMPENSATED")
		for _, dir := range []simulator.Direction{simulator.Do, simulator.Undo} {
			require.Len(t, s.effects(id, simulator.Shipping, dir), 1, s.sim.History(id))
			require.Len(t, s.effects(id, simulator.Inventory, dir), reservations, s.sim.History(id))
		}
	}
	require.Equal(t, "dismissed", s.text("SELECT string_agg(resolution, ',') FROM ebb.dead_letters"))
}

// A lone relay is the hardest case because it belongs to no consumer group that reads events.
func TestRecover_RejectsCopyOfRunningDatabaseWithoutTakeover(t *testing.T) {
	t.Parallel()
	s, server, backup := startWithBackup(t, chain())
	require.Zero(t, s.ebb.Stop())
	copied := server.StartCopy(backup).DSN("ebb")
	s.ebb.Infrastructure(func(infra *harness.Ebb) {
		relay := harness.StartService(t, infra, "relay")
		require.Contains(t, infra.NewService("relay", "--dsn", copied).Rejection(), "ebb recover")
		refusal := s.exits(harness.ExitRejected, "recover", "--dsn", copied)
		require.Contains(t, refusal, "running on another copy")
		s.exits(0, "recover", "--dry-run") // the original still owns Kafka

		out, code := infra.CLIWith(onCopy(copied), "recover", "--dsn", copied, "--takeover", testkit.TakeoverAddress(t, refusal))
		require.Equal(t, harness.ExitFailed, code, "the copy of the sample lacks an order: %s", out)
		require.Contains(t, out, "services can be started")
		require.Contains(t, out, "1 in "+testkit.TopicSaga)
		relay.AwaitRejection()
	})
	s.requireNoDuplicateEffects()
}

// onCopy returns the environment in which commands use the sample's database on the server of dsn,
// a copy of Ebb's database.
func onCopy(dsn string) []string {
	return []string{"SAMPLE_DSN=" + strings.Replace(dsn, "/ebb?", "/orders?", 1)}
}

// startWithBackup returns a pipeline that confirmed order 1 before the backup and order 2 after it.
func startWithBackup(t *testing.T, files *fixture) (*stack, *databaseServer, testkit.Backup) {
	t.Helper()
	server := startServer(t)
	s := startWith(t, files, harness.Options{DSN: server.DSN(), Partitions: 1})
	s.await(s.create(), "CONFIRMED")
	backup := server.Snapshot()
	s.awaitReady()
	s.await(s.create(), "CONFIRMED")
	return s, server, backup
}

// withKafka calls f while only the infrastructure of a stopped pipeline is running.
func (s *stack) withKafka(f func(*kadm.Client)) {
	s.t.Helper()
	s.ebb.Infrastructure(func(infra *harness.Ebb) {
		_, admin := infra.Kafka()
		f(admin)
	})
}

// manyAttempts returns a fixture in which billing effectively never runs out of attempts.
func manyAttempts() *fixture {
	return chain().with(simulator.Billing, func(d *file) { d.attempts = 100 })
}

// createPendingOrder creates an order whose charge stays pending because billing responds with 429.
func (s *stack) createPendingOrder() string {
	s.t.Helper()
	s.addFaults(simulator.Fault{
		Destination: simulator.Billing, Direction: simulator.Do, Aggregate: strconv.Itoa(s.n + 1), Action: simulator.Respond, Status: 429,
	})
	id := s.create()
	s.awaitCall(id, simulator.Billing)
	return id
}

// awaitReady waits until the pipeline is ready again after a database outage.
func (s *stack) awaitReady() {
	s.t.Helper()
	s.ebb.AwaitReady()
}

// awaitDatabaseRejected waits until the pipeline rejects its database, suggesting `ebb recover`, and
// then stops it.
func (s *stack) awaitDatabaseRejected() {
	s.t.Helper()
	require.Contains(s.t, s.ebb.AwaitRejection(), "ebb recover")
	require.Zero(s.t, s.ebb.Stop())
}

// requirePage waits until a URL serves a page with the given text.
func (s *stack) requirePage(url, text string) {
	s.t.Helper()
	s.until(func() (bool, string) {
		response, err := http.Get(url)
		if err != nil {
			return false, err.Error()
		}
		defer response.Body.Close()
		page, err := io.ReadAll(response.Body)
		return strings.Contains(string(page), text), fmt.Sprintf("%s: %s, %v", url, response.Status, err)
	})
}

// recoverWithout recovers Ebb's database, and accepts that the sample has lost the given orders. It returns the output
// of the first command.
func (s *stack) recoverWithout(lost ...string) string {
	s.t.Helper()
	out := s.exits(harness.ExitFailed, "recover", "--in-flight", "1ms")
	for _, id := range lost {
		require.Regexp(s.t, `LOST .* order/`+id+` `, out)
	}
	s.exits(0, "recover", "--source", "order", "--accept-loss")
	return out
}

// requireOrdersWithheld checks that no command shows or changes the orders of a database that awaits its recovery.
func (s *stack) requireOrdersWithheld(reason string) {
	s.t.Helper()
	const confirmed = " --yes --reason test"
	for _, command := range []string{
		"why order/1", "saga list", "saga show order/1", "saga sheet --destination billing", "dlq list", "operation list",
		"saga retry order/1" + confirmed, "saga cancel order/1" + confirmed, "saga undo order/1" + confirmed,
		"saga skip order/1 billing" + confirmed, "replay billing order/1" + confirmed, "dlq dismiss" + confirmed,
		"admin erase --customer c-1" + confirmed, "admin retention",
	} {
		require.Contains(s.t, s.exits(harness.ExitRejected, strings.Fields(command)...), reason, command)
	}
}

// awaitCreateSaga waits until the saga of an order's create event has a state. The sample need not have the order.
func (s *stack) awaitCreateSaga(id, state string) {
	s.t.Helper()
	s.ebb.DB().Reset() // a restore has ended its connections
	s.awaitRows(1, fmt.Sprintf("ebb.sagas WHERE aggregate_id = '%s' AND kind = 'create' AND state = '%s'", id, state))
}

// requireNewOrderCompletes checks that a new order completes and does not reuse an ID.
func (s *stack) requireNewOrderCompletes() {
	s.t.Helper()
	id := s.orders.Create(harness.ClientKey("order", s.n+1), harness.Order{})
	n, err := strconv.Atoi(id)
	require.NoError(s.t, err)
	require.Greater(s.t, n, s.n, "IDs of lost orders must not be reused")
	s.await(id, "CONFIRMED")
}

// oracleAfterLoss runs the oracle on a database that has lost part of its history. The sample has lost the given orders.
func (s *stack) oracleAfterLoss(lost ...string) {
	s.t.Helper()
	s.until(func() (bool, string) {
		found := slices.DeleteFunc(harness.Violations(s.t, s.ebb, s.sim), func(breach string) bool {
			isUnknown := func(id string) bool { return strings.Contains(breach, "unknown order "+id+":") }
			lacksClaims := strings.Contains(breach, " claims of ") // from the lost period
			return lacksClaims || slices.ContainsFunc(lost, isUnknown)
		})
		return len(found) == 0, strings.Join(found, "\n")
	})
	s.requireNoDuplicateEffects()
}

// requireNoDuplicateEffects checks, using only the destinations' ledger, that no step had more than
// one effect.
func (s *stack) requireNoDuplicateEffects() {
	s.t.Helper()
	seen := map[string]int{}
	for _, e := range s.sim.Effects(simulator.Filter{}) {
		key := e.Aggregate + " " + e.Destination + " " + string(e.Direction)
		seen[key]++
		require.Equal(s.t, 1, seen[key], "%s took effect twice:\n%s", key, s.sim.History(e.Aggregate))
	}
}
