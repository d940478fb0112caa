package e2e

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/embedded/simulator"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// losses lists the ways in which a database can lose its latest commits.
var losses = map[string]func(*databaseServer) (lose func()){
	"restored copy on the same timeline": (*databaseServer).keepSnapshot,
	"dump loaded into the same server":   (*databaseServer).keepDump,
}

// TestRecover covers a database that loses its latest commits after calls were made and records
// were consumed. No records are processed and no calls are made until `ebb recover` has reconciled
// it with Kafka. Afterward, nothing is duplicated or lost (G3, G9, G11, G12).
func TestRecover(t *testing.T) {
	t.Parallel()
	for name, keep := range losses {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := startServer(t)
			s := startWith(t, manyAttempts(), harness.Options{DSN: server.DSN(), Partitions: 1})
			for range 2 {
				s.await(s.create(), "CONFIRMED")
			}
			late := s.createPendingOrder()
			canceled := s.createPendingOrder()
			lose := keep(server)
			s.awaitReady()
			s.clearFaults()
			s.await(late, "CONFIRMED")
			s.cancel(canceled)
			s.await(canceled, "CANCELED")
			s.cancel("1")
			s.await("1", "CANCELED")
			s.reject(simulator.Billing, strconv.Itoa(s.n+1))
			s.await(s.create(), "REJECTED")
			s.await(s.create(), "CONFIRMED")
			withdrawn := s.create()
			s.await(withdrawn, "CONFIRMED")
			s.cancel(withdrawn)
			s.await(withdrawn, "CANCELED")
			want := s.statuses()
			before := s.sim.Stats()

			help := s.ebb.API() + "/docs/guides/troubleshoot.md"
			s.requirePage(help, "Database not trusted")
			lose()
			s.ebb.AwaitRejection()
			s.requirePage(help, "Database not trusted") // the rest of the console is unavailable
			s.awaitDatabaseRejected()
			s.until(func() (bool, string) { // recovery must not rely on timestamps; stale connections fail once
				_, err := s.ebb.DB().Exec(t.Context(), "UPDATE ebb.offsets SET updated_at = clock_timestamp()")
				return err == nil, fmt.Sprint(err)
			})
			s.recover(true)
			s.ebb.Restart()
			s.awaitStatuses(want)
			require.Equal(t, before.Effects, s.sim.Stats().Effects, "no effect is repeated")
			require.Equal(t, before.Calls, s.sim.Stats().Calls, "results restored from Kafka need no call")
			s.requireNewOrderCompletes()
			s.oracleAfterLoss()
		})
	}
}

// TestRecover_UnrecordedCall covers a call that is recorded in neither the database nor Kafka. The
// outcome depends on the destination's guarantees.
func TestRecover_UnrecordedCall(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		billing func(*file)
		sim     simulator.Settings
		status  string // empty if operator action is required
		calls   int
	}{
		"resent with the same key": {func(*file) {}, simulator.Settings{}, "CONFIRMED", 2},
		"looked up":                {withLookup, simulator.Settings{}, "CONFIRMED", 1},
		"parked without a lookup":  {func(d *file) { d.idempotent = "false" }, simulator.Settings{}, "", 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := startServer(t)
			s := startWith(t, chain().with(simulator.Billing, c.billing), harness.Options{DSN: server.DSN(), Partitions: 1})
			s.await(s.create(), "CONFIRMED")
			backup := server.Snapshot()
			s.awaitReady()
			s.await(s.create(), "CONFIRMED")
			s.awaitCaughtUp(harness.Group(simulator.Billing)) // the committed offset reveals the restore
			s.kill()
			s.restart("worker.after-response.billing=kill@1")
			id := s.create()
			s.awaitKilled("worker.after-response.billing")
			require.Len(t, s.effects(id, simulator.Billing, simulator.Do), 1)

			server.Restore(backup)
			s.ebb.Launch()
			s.awaitDatabaseRejected()
			s.recover(false)
			s.ebb.Restart()
			if c.status == "" {
				s.awaitAttention(id, "billing do needs action: in doubt after a failover or restore")
			} else {
				s.await(id, c.status)
			}
			require.Len(t, s.calls(id, simulator.Billing, simulator.Do), c.calls)
			require.Len(t, s.effects(id, simulator.Billing, simulator.Do), 1)
			s.oracleAfterLoss()
		})
	}
}

// TestRecover_ResumesAfterKill kills recovery at each of its failpoints and checks that a rerun
// reaches the same result.
func TestRecover_ResumesAfterKill(t *testing.T) {
	t.Parallel()
	server := startServer(t)
	s := startWith(t, manyAttempts(), harness.Options{DSN: server.DSN(), Partitions: 1})
	half := s.createPendingOrder()
	promote := server.keepStandby()
	s.clearFaults()
	s.await(half, "CONFIRMED")
	s.await(s.create(), "CONFIRMED")
	want := s.statuses()
	before := s.sim.Stats()
	require.Zero(t, s.ebb.Stop()) // it would recover by itself
	promote()
	s.recoverOrders()
	s.ebb.Infrastructure(func(infra *harness.Ebb) {
		for _, failpointName := range []string{"begun", "stream", "ids", "destinations", "sagas", "decisions", "results", "groups"} {
			out, code := infra.CLIWith([]string{"EBB_FAILPOINTS=recover." + failpointName + "=kill@1"},
				"recover", "--reason", "failed over", "--in-flight", "1ms")
			require.Equal(t, -1, code, "at %s: %s", failpointName, out)
			harness.NewService(t, infra, "compensator").Rejection() // no service may start before the recovery finishes
		}
	})
	s.recover(false)
	s.ebb.Restart()
	s.awaitStatuses(want)
	require.Equal(t, before.Effects, s.sim.Stats().Effects)
	s.requireNewOrderCompletes()
	s.oracleAfterLoss()
}

// TestRecover_FencesStaleCopy runs a copy of the database, with the same identity, against the same
// Kafka. The copy is rejected while the original keeps working. Once the copy has taken over, the
// original is the stale one.
func TestRecover_FencesStaleCopy(t *testing.T) {
	t.Parallel()
	server := startServer(t)
	s := startWith(t, chain(), harness.Options{DSN: server.DSN(), Partitions: 1})
	s.await(s.create(), "CONFIRMED")
	backup := server.Snapshot()
	s.awaitReady()
	s.await(s.create(), "CONFIRMED")
	copied := server.StartCopy(backup).DSN("ebb")
	for _, service := range [][]string{
		{"compensator"}, {"consumer", "--destination", "billing"}, {"relay"},
	} {
		onTheCopy := harness.NewService(t, s.ebb, service[0], append(service[1:], "--dsn", copied)...)
		require.Contains(t, onTheCopy.Rejection(), "ebb recover")
	}
	harness.NewService(t, s.ebb, "producer").Rejection(onCopy(copied)...)
	s.await(s.create(), "CONFIRMED")

	require.Zero(t, s.ebb.Stop())
	s.ebb.Infrastructure(func(infra *harness.Ebb) {
		out, code := infra.CLIWith(onCopy(copied), "run", "producer", "recover")
		require.Zero(t, code, out)
		out, code = infra.CLIWith(onCopy(copied), "recover", "--dsn", copied)
		require.Equal(t, harness.ExitRejected, code, out)
		out, code = infra.CLIWith(onCopy(copied), "recover", "--dsn", copied, "--takeover", "--in-flight", "1ms")
		require.Zero(t, code, out)
	})
	s.ebb.Launch()
	s.awaitDatabaseRejected()
	require.Contains(t, s.ebb.Output(), "Kafka has database identity 2, but this database has 1")
	s.requireNoDuplicateEffects()
}

// TestRecover_PlannedSwitchover covers a switchover to a server that has all the data, while no
// monitor is running.
func TestRecover_PlannedSwitchover(t *testing.T) {
	t.Parallel()
	server := startServer(t)
	s := startWith(t, chain(), harness.Options{DSN: server.DSN(), Partitions: 1})
	s.await(s.create(), "CONFIRMED")
	require.Zero(t, s.ebb.Stop())
	server.StartStandby(testkit.Asynchronous).Promote()
	s.ebb.Infrastructure(func(infra *harness.Ebb) {
		out, code := infra.CLI("recover", "--nothing-lost", "--reason", "switchover")
		require.Zero(t, code, out)
		out, code = infra.CLI("recover", "--reason", "again")
		require.Zero(t, code, out)
		require.Contains(t, out, "no data was lost")
	})
	s.ebb.Restart()
	s.requireNewOrderCompletes()
	s.oracleAfterLoss()
}

// TestRecover_IgnoresForeignRecord writes a record with an unknown ID to the order topic. It
// becomes a dead letter, and processing continues.
func TestRecover_IgnoresForeignRecord(t *testing.T) {
	t.Parallel()
	s := start(t, chain(), "")
	s.await(s.create(), "CONFIRMED")
	client, _ := s.ebb.Kafka()
	require.NoError(t,
		client.ProduceSync(t.Context(), &kgo.Record{Topic: testkit.TopicOrder, Key: []byte("9"), Value: []byte("x")}).FirstErr())
	s.until(func() (bool, string) {
		return s.text("SELECT count(*)::text FROM ebb.dead_letters") != "0", "the record is not a dead letter"
	})
	require.Zero(t, s.ebb.Stop())
	s.ebb.Launch()
	s.ebb.AwaitReady()
	s.await(s.create(), "CONFIRMED")
	out, code := s.run("recover", "--dry-run")
	require.Zero(t, code, out)
	s.requireNoDuplicateEffects()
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

func (s *stack) statuses() map[string]string {
	out := map[string]string{}
	for i := range s.n {
		id := strconv.Itoa(i + 1)
		out[id] = s.ordersText("SELECT coalesce((SELECT status FROM orders.orders WHERE id = $1::bigint), 'none')", id)
	}
	return out
}

// awaitStatuses waits until the orders have the given statuses and every step is terminal.
func (s *stack) awaitStatuses(want map[string]string) {
	s.t.Helper()
	s.until(func() (bool, string) {
		open := s.text("SELECT count(*) FROM ebb.steps WHERE state NOT IN ('SUCCEEDED', 'SKIPPED', 'REJECTED', 'ABANDONED')")
		return open == "0" && maps.Equal(want, s.statuses()), "orders differ or are still in progress: " + open + " open steps"
	})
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

// recover performs a dry run and then a recovery, with only the infrastructure running.
func (s *stack) recover(known bool) {
	s.t.Helper()
	s.ebb.Infrastructure(func(infra *harness.Ebb) {
		out, code := infra.CLI("recover", "--dry-run")
		require.Equal(s.t, harness.ExitFailed, code, out)
		require.Contains(s.t, out, "reason ")
		if known {
			require.Regexp(s.t, `events lost .*\d in `+testkit.TopicSaga, out)
		}
		out, code = infra.CLI("recover", "--reason", "the disk was lost", "--in-flight", "1ms")
		require.Zero(s.t, code, out)
		s.t.Log(out)
	})
}

// recoverOrders rebuilds the sample's lost orders, and returns the command's output. `ebb up` does
// so itself when it stops because of a restore.
func (s *stack) recoverOrders() string {
	s.t.Helper()
	return s.exits(0, "run", "producer", "recover")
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

// oracleAfterLoss runs the oracle on a database that has lost part of its history.
func (s *stack) oracleAfterLoss() {
	s.t.Helper()
	s.until(func() (bool, string) {
		found := slices.DeleteFunc(harness.Violations(s.t, s.ebb, s.sim), func(breach string) bool {
			return strings.Contains(breach, " claims of ") // from the lost period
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
