package e2e

import (
	"strconv"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// reviewNotice is how `ebb recover` reports a failover that may have lost commits.
const reviewNotice = "the monitor recovered from a failover"

// requireSlotSynchronization skips a test before PostgreSQL 17. To run it, put 17 first in PATH.
func requireSlotSynchronization(t *testing.T, server *databaseServer) {
	t.Helper()
	if !server.SynchronizesSlots() {
		t.Skip("slots survive a failover only on PostgreSQL 17")
	}
}

// timeResumption logs how long resume takes.
func timeResumption(t *testing.T, resume func()) {
	t.Helper()
	promoted := time.Now()
	resume()
	t.Logf("delivery resumed %s after the promotion", time.Since(promoted).Round(100*time.Millisecond))
}

// awaitResumed waits until `ebb up` has stopped for a recovery and is ready again.
func (s *stack) awaitResumed() {
	s.t.Helper()
	s.ebb.WaitLine("resuming after the recovery")
	s.awaitReady()
}

// The standby misses orders that were confirmed, canceled and rejected. Kafka has all of them, so Ebb
// resumes by itself, even though the declaration is false. Only the sample's loss needs an operator.
func TestFailover_RestoresLostCommitsFromKafka(t *testing.T) {
	t.Parallel()
	server := startServer(t)
	s := startWith(t, manyAttempts(), harness.Options{DSN: server.DSN(), Partitions: 1, Args: []string{"--failover=lossless"}})
	s.await(s.create(), "CONFIRMED")
	late := s.createPendingOrder()
	standby := server.StartStandby(testkit.Asynchronous)
	standby.CatchUp()
	standby.Disconnect()
	s.clearFaults()
	s.await(late, "CONFIRMED")
	s.cancel("1")
	s.await("1", "CANCELED")
	s.reject(simulator.Billing, strconv.Itoa(s.n+1))
	s.await(s.create(), "REJECTED")
	s.await(s.create(), "CONFIRMED")
	before := s.sim.Stats()

	standby.Promote()
	timeResumption(t, func() { s.ebb.WaitLine("resuming after the recovery") })

	s.awaitCreateSaga("3", "COMPENSATED")
	s.awaitCreateSaga("4", "COMPLETED")
	s.ebb.WaitLine("ebb recover --source order --accept-loss")
	s.exits(0, "recover", "--source", "order", "--accept-loss")
	s.awaitReady()
	s.await("1", "CANCELED")
	s.await(late, "CONFIRMED")
	require.Equal(t, before.Calls, s.sim.Stats().Calls, "results restored from Kafka need no call")
	s.requireNewOrderCompletes()
	s.oracleAfterLoss("3", "4")
	status, _ := s.ebb.CLI("status", "--json")
	require.Contains(t, status, "failover.unsafe")
	require.Contains(t, status, "failover.unreviewed")
	require.Contains(t, s.exits(0, "recover"), reviewNotice)
	status, _ = s.ebb.CLI("status", "--json")
	require.NotContains(t, status, "failover.unreviewed")
}

// A call to an API without idempotency is waiting for its next attempt. The old primary may have
// committed that attempt, unless the failover is known to be lossless.
func TestFailover_OpenStepIsInDoubtUnlessLossless(t *testing.T) {
	t.Parallel()
	promote := func(replication testkit.Replication) func(*databaseServer) {
		return func(server *databaseServer) {
			standby := server.StartStandby(replication)
			standby.CatchUp()
			standby.Promote()
		}
	}
	for name, c := range map[string]struct {
		declared string
		failOver func(*databaseServer)
		inDoubt  bool
	}{
		"synchronous standby":  {declared: "lossless", failOver: promote(testkit.Synchronous)},
		"asynchronous standby": {declared: "lossy", failOver: promote(testkit.Asynchronous), inDoubt: true},
		"restored backup, which has no slot": {
			declared: "lossless", inDoubt: true,
			failOver: func(server *databaseServer) { server.RestoreToNewTimeline(server.BaseBackup()) },
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := startServer(t)
			requireSlotSynchronization(t, server)
			f := chain().with(simulator.Billing, func(d *file) { d.idempotent = "false" })
			s := startWith(t, f, harness.Options{DSN: server.DSN(), Partitions: 1, Args: []string{"--failover", c.declared}})
			s.await(s.create(), "CONFIRMED")
			s.exits(0, "destination", "pause", simulator.Billing, "--reason", "keeps a step open")
			open := s.create()
			s.awaitCall(open, simulator.Shipping)

			c.failOver(server)
			timeResumption(t, s.awaitResumed)

			s.exits(0, "destination", "resume", simulator.Billing, "--reason", "failed over")
			if c.inDoubt {
				s.awaitAttention(open, "in doubt after a failover or restore")
				require.Empty(t, s.calls(open, simulator.Billing, simulator.Do))
				require.Contains(t, s.exits(0, "recover"), reviewNotice)
			} else {
				s.await(open, "CONFIRMED")
				require.NotContains(t, s.exits(0, "recover"), reviewNotice)
			}
			s.requireNewOrderCompletes()
			s.requireNoDuplicateEffects()
		})
	}
}

// Each service is a process of its own, and none of them is restarted.
func TestFailover_ServicesResumeWithTwoMonitors(t *testing.T) {
	t.Parallel()
	server := startServer(t)
	split := startSplitInfra(t, chain(), harness.Options{DSN: server.DSN()})
	s := split.stack
	services := s.ebb.LaunchServices("relay", "consumer", "compensator", "monitor", "monitor")
	producer := harness.StartService(t, s.ebb, "producer")
	services.AwaitReady()
	s.orders = harness.OrdersAt(s.ebb, producer)
	s.await(s.create(), "CONFIRMED")
	standby := server.StartStandby(testkit.Synchronous)
	standby.CatchUp()

	server.Stop()
	standby.Promote()
	timeResumption(t, func() {
		for _, service := range services {
			service.WaitLine("resuming after the recovery")
			service.AwaitReady()
		}
	})

	s.ebb.DB().Reset()
	s.ebb.OrdersDB().Reset()
	s.await(s.create(), "CONFIRMED")
	s.cancel("1")
	s.await("1", "CANCELED")
	s.requireNoDuplicateEffects()
	require.Equal(t, "2", s.text("SELECT count(*)::text FROM ebb.database_identities"), "only one monitor ran the recovery")
}

func TestFailover_LeavesALossToTheOperator(t *testing.T) {
	t.Parallel()
	server := startServer(t)
	s := startWith(t, chain(), harness.Options{DSN: server.DSN(), Partitions: 1})
	s.await(s.create(), "CONFIRMED")
	promote := server.keepStandby()
	s.await(s.create(), "CONFIRMED")
	require.Zero(t, s.ebb.Stop())
	s.withKafka(func(admin *kadm.Client) {
		ends, err := admin.ListEndOffsets(t.Context(), testkit.TopicStep)
		require.NoError(t, err)
		// One record stays, because the embedded broker would restart a partition without records at offset 0.
		var before kadm.Offsets
		before.AddOffset(testkit.TopicStep, 0, ends[testkit.TopicStep][0].Offset-1, -1)
		deleted, err := admin.DeleteRecords(t.Context(), before)
		require.NoError(t, err)
		require.NoError(t, deleted.Error())
	})
	promote()

	s.ebb.Launch()
	require.Contains(t, s.ebb.WaitLine("the failover needs an operator"), "ebb recover --accept-loss")
	s.ebb.DB().Reset()
	require.Equal(t, "1", s.text("SELECT count(*)::text FROM ebb.database_identities"), "the old primary is not fenced off")
	s.awaitStatus(harness.ExitFailed, "(?s)^Database failed over.*cannot account for all events.*next: ebb recover")

	s.exits(harness.ExitFailed, "recover", "--accept-loss", "--in-flight", "1ms")
	s.exits(0, "recover", "--source", "order", "--accept-loss") // the sample has lost an order too
	s.awaitResumed()
	s.requireNewOrderCompletes()
	s.requireNoDuplicateEffects()
}

// startLosslessShop starts a shop that deletes its rows and declares its failovers lossless. It has delivered the event "kept".
func startLosslessShop(t *testing.T) shop {
	t.Helper()
	requireSlotSynchronization(t, startServer(t))
	s, _ := startShopWith(t, shopOptions{columns: randomID, remote: true, deleted: true, lossless: true})
	s.requireCalls("kept")
	return s
}

func TestFailover_LosslessSourceResumes(t *testing.T) {
	t.Parallel()
	s := startLosslessShop(t)
	standby := s.server.StartStandby(testkit.Synchronous)
	standby.CatchUp()
	s.ebb.Pause() // the row reaches the standby, but not Kafka
	s.write("unread")
	standby.CatchUp()
	standby.Promote()
	s.ebb.Resume()

	timeResumption(t, func() { s.requireCalls("kept", "unread", "new") })
	s.ebb.AwaitCLI(func(_ string, code int) bool { return code == 0 }, "status")
}

// awaitConfirmed waits until the relay has stored and confirmed a position after all of the shop's commits.
func (s shop) awaitConfirmed() {
	s.t.Helper()
	conn, err := pgx.Connect(s.t.Context(), s.server.DSN())
	require.NoError(s.t, err)
	defer conn.Close(s.t.Context())
	var written string
	require.NoError(s.t, conn.QueryRow(s.t.Context(), "SELECT pg_current_wal_lsn()::text").Scan(&written))
	s.until(func() (bool, string) {
		const query = "SELECT confirmed_flush_lsn >= $1::text::pg_lsn FROM pg_replication_slots WHERE slot_name LIKE '%shop'"
		var confirmed bool
		require.NoError(s.t, conn.QueryRow(s.t.Context(), query, written).Scan(&confirmed))
		return confirmed, "the relay has not confirmed " + written
	})
}

func TestFailover_FalselyLosslessSourceWaitsForTheOperator(t *testing.T) {
	t.Parallel()
	s := startLosslessShop(t)
	standby := s.server.StartStandby(testkit.Asynchronous)
	standby.CatchUp()
	standby.Disconnect()
	s.requireCalls("kept", "lost")
	s.awaitConfirmed() // only the relay's stored position shows what the standby lacks
	standby.Promote()
	s.write("new")

	require.Contains(t, s.ebb.WaitLine("needs an operator"), "ebb recover --source shop --accept-loss")
	// The table may not show which events it has lost.
	s.awaitStatus(harness.ExitFailed, "(?s)^(Service lost 1 event|Recovery needs a decision).*next: ebb recover --source shop")
	require.Equal(t, []string{"kept", "lost"}, s.charges())
	s.exits(0, "recover", "--source", "shop", "--accept-loss")
	s.requireCalls("kept", "lost", "new", "last")
}
