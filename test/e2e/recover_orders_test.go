package e2e

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/embedded/simulator"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

const outboxRowsSQL = `SELECT string_agg(concat_ws(' ', id, aggregateid, type, version, md5(payload)), ', ' ORDER BY id) FROM orders.outbox`

// The order service runs in its own process, as with Docker Compose, so nothing rebuilds its orders
// except `ebb run producer recover`.
func TestProducerRecover_RestoresLostOrdersWithoutDuplicateCharges(t *testing.T) {
	t.Parallel()
	server := startServer(t)
	s := startWith(t, chain(), harness.Options{DSN: server.DSN(), Partitions: 1})
	kept := s.create()
	s.await(kept, "CONFIRMED")
	require.Zero(t, s.ebb.Stop())
	load := server.keepDump()
	s.ebb.Restart()
	s.cancel(kept)
	s.await(kept, "CANCELED")
	s.await(s.create(), "CONFIRMED")
	shipped := s.create()
	s.await(shipped, "CONFIRMED")
	s.orders.SetStatus("", shipped, "SHIPPED")
	s.oracle()
	statuses := s.statuses()
	rows := s.ordersText(outboxRowsSQL)
	ledger := s.sim.Stats()
	require.Zero(t, s.ebb.Stop())

	load()
	s.ebb.OrdersDB().Reset()
	s.ebb.DB().Reset()
	s.ebb.Infrastructure(func(infra *harness.Ebb) {
		require.Contains(t, harness.NewService(t, infra, "producer").Rejection(), "`ebb run producer recover`")
		for _, point := range []string{"begun", "replayed"} {
			out, code := infra.CLIWith([]string{"EBB_FAILPOINTS=producer.recover." + point + "=kill@1"}, "run", "producer", "recover")
			require.Equal(t, -1, code, out)
			require.Contains(t, harness.NewService(t, infra, "producer").Rejection(), "has not finished", point)
		}
		s.recoverOrders()
		require.Equal(t, rows, s.ordersText(outboxRowsSQL), "the rows have their original IDs and bytes")

		producer := harness.StartService(t, infra, "producer")
		_, err := harness.OrdersAt(infra, producer).CreateOnce(t.Context(), "early", harness.Order{})
		var rejected *harness.APIError
		require.ErrorAs(t, err, &rejected)
		require.Equal(t, http.StatusServiceUnavailable, rejected.Status, "a dump has no replication slot")
		require.Zero(t, producer.Stop())

		require.NotContains(t, s.exits(0, "recover", "--in-flight", "1ms"), "LOST")
	})
	s.ebb.Restart()
	s.awaitStatuses(statuses)
	require.Equal(t, ledger.Calls, s.sim.Stats().Calls)
	s.requireNewOrderCompletes()
	require.Len(t, s.effects("", simulator.Billing, simulator.Do), s.n+1, "one charge per order")
	s.oracleAfterLoss()
}

// onCopy returns the environment in which commands use the sample's database on the server of dsn,
// a copy of Ebb's database.
func onCopy(dsn string) []string {
	return []string{"SAMPLE_DSN=" + strings.Replace(dsn, "/ebb?", "/orders?", 1)}
}

// A crash without --sync can lose the latest commits of both embedded databases.
func TestUp_NeedsOnlyRecoverAfterLostCommits(t *testing.T) {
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
	require.Zero(t, s.ebb.Stop())
	require.NoError(t, os.RemoveAll(at.Postgres))
	require.NoError(t, os.Rename(backup, at.Postgres))

	s.ebb.Launch()
	s.ebb.AwaitRejection()
	s.exits(0, "recover", "--in-flight", "1ms")
	s.awaitReady() // without a restart

	s.await(lost, "CONFIRMED")
	s.requireNewOrderCompletes()
	s.oracleAfterLoss()
}
