package e2e

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/embedded/simulator"
	"github.com/ebbline/ebb/internal/names"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

func TestRecover_SerialOutboxSkipsNoCharge(t *testing.T) {
	t.Parallel()
	s, _ := startShop(t, serialID)
	s.requireCalls("kept")
	backup := s.server.Snapshot()
	s.awaitReady()
	s.ebb.DB().Reset()
	s.write("lost1", "lost2")
	s.requireCalls("kept", "lost1", "lost2", "lost3")
	client, _ := s.ebb.Kafka()
	s.until(func() (bool, string) {
		return len(harness.Records(t, client, testkit.TopicSaga)) >= 4, "the results are not in Kafka"
	})
	require.Zero(t, s.ebb.Stop())

	s.server.Restore(backup)
	s.ebb.DB().Reset()
	s.charge("a", "early1") // the service resumes before the recovery
	s.charge("b", "early2")
	var out string
	for range 2 {
		out = s.exits(harness.ExitFailed, "recover", "--in-flight", "1ms")
		require.Equal(t, 3, strings.Count(out, "LOST"), out)
		require.Contains(t, out, "rows 2, 3 reuse the IDs")
		require.Contains(t, out, "`ebb recover --source shop --accept-loss`")
	}
	s.sql(regexp.MustCompile(`SELECT setval.*`).FindString(out))
	s.recover(0, "--accept-loss")
	s.ebb.Restart()
	s.requireCalls("kept", "lost1", "lost2", "lost3", "new")
	s.awaitRows(2, "ebb.dead_letters WHERE reason LIKE '%already used%'")
}

func TestRecover_DetectsRestoreThatLostOnlyAPause(t *testing.T) {
	t.Parallel()
	server := startServer(t)
	s := startWith(t, chain(), harness.Options{DSN: server.DSN(), Partitions: 1})
	backup := server.Snapshot()
	s.awaitReady()
	s.exits(0, "destination", "pause", simulator.Billing, "--reason", "test")
	client, _ := s.ebb.Kafka()
	s.until(func() (bool, string) {
		paused := func(r *kgo.Record) bool { return string(r.Key) == "DestinationPaused" }
		return slices.ContainsFunc(harness.Records(t, client, testkit.TopicJournal), paused), "the pause is not in Kafka"
	})
	require.Zero(t, s.ebb.Stop())
	s.withKafka(func(admin *kadm.Client) { // as if the crash came before the next commit
		_, err := admin.DeleteGroups(t.Context(), names.Default.EndOffsetsGroup())
		require.NoError(t, err)
	})
	server.Restore(backup)

	s.ebb.Launch()
	s.awaitDatabaseRejected()
	require.Contains(t, s.exits(0, "recover"), "DestinationPaused billing")
	s.ebb.Restart()
}

func TestRecover_KeepsCallTimes(t *testing.T) {
	t.Parallel()
	s, server, backup := startWithBackup(t)
	require.Zero(t, s.ebb.Stop())
	crash := time.Now().Format(time.RFC3339Nano)
	server.Restore(backup)
	s.recoverOrders()
	s.exits(0, "recover", "--in-flight", "1ms")
	s.ebb.Restart()
	plan := s.exits(0, "replay", simulator.Billing, "--mode", "resend", "--since", "1h", "--until", crash, "--dry-run")
	require.Contains(t, plan, "Resend 2 calls")
}
