package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/ebbline/ebb/embedded/simulator"
	"github.com/ebbline/ebb/internal/names"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

const affectedPeriod = `between 20\d\d-.+ and 20\d\d-`

// A restore combined with any loss in Kafka must never end in an all-clear.
func TestRecover_ReportsMissingHistory(t *testing.T) {
	t.Parallel()
	deleteTopics := func(names ...string) func(*stack) {
		return func(s *stack) { s.withKafka(func(admin *kadm.Client) { s.delete(admin, names...) }) }
	}
	for name, c := range map[string]struct {
		dump, emptyBackup bool
		damage            func(*stack)
	}{
		"order topic deleted":               {damage: deleteTopics(testkit.TopicOrder)},
		"order topic deleted, empty backup": {emptyBackup: true, damage: deleteTopics(testkit.TopicOrder)},
		"step topic deleted":                {damage: deleteTopics(testkit.TopicStep)},
		"journal deleted":                   {damage: deleteTopics(testkit.TopicJournal)},
		"all event topics deleted":          {damage: deleteTopics(append(schemas.OwnTopics(names.Default), testkit.TopicOrder)...)},
		"Kafka lost, files restored":        {damage: (*stack).loseKafka},
		"Kafka lost, dump restored":         {dump: true, damage: (*stack).loseKafka},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := startServer(t)
			s := startWith(t, chain(), harness.Options{DSN: server.DSN(), Partitions: 1})
			if !c.emptyBackup {
				s.await(s.create(), "CONFIRMED")
			}
			keep := server.keepSnapshot
			if c.dump {
				keep = server.keepDump
			}
			restore := keep()
			s.awaitReady()
			s.await(s.create(), "CONFIRMED")
			require.Zero(t, s.ebb.Stop())
			c.damage(s)
			restore()
			s.recoverOrders()

			for range 2 { // the first run must not destroy the evidence
				out := s.exits(harness.ExitFailed, "recover", "--in-flight", "1ms")
				require.Regexp(t, affectedPeriod, out)
				require.Contains(t, out, "events lost unknown")
				s.ebb.Launch()
				if strings.Contains(s.ebb.WaitLine("`ebb recover`"), "topics are missing") {
					require.NotZero(t, s.ebb.Wait(), "the migration refuses to recreate topics")
					continue
				}
				s.awaitDatabaseRejected()
			}
			s.exits(0, "recover", "--accept-loss", "--in-flight", "1ms", "--reason", "reconciled")
			require.Contains(t, s.exits(0, "recover"), "no data was lost")
			s.ebb.Restart()
			require.Equal(t, "reconciled", s.text("SELECT accepted_loss->>'reason' FROM ebb.database_identities WHERE number = 2"))
			s.requireNewOrderCompletes()
			require.Len(t, s.sim.Effects(simulator.Filter{Destination: simulator.Billing}), s.n+1)
			s.requireNoDuplicateEffects()
		})
	}
}

func TestRecover_ReportsExpiredRecords(t *testing.T) {
	t.Parallel()
	s, server, backup := startWithBackup(t)
	require.Zero(t, s.ebb.Stop())
	server.Restore(backup)
	s.withKafka(func(admin *kadm.Client) {
		ends, err := admin.ListEndOffsets(t.Context(), testkit.TopicOrder)
		require.NoError(t, err)
		_, err = admin.DeleteRecords(t.Context(), ends.Offsets())
		require.NoError(t, err)
		for range 2 {
			require.Contains(t, s.exits(harness.ExitFailed, "recover"), "no longer has offsets")
		}
		s.exits(harness.ExitRejected, "recover", "--nothing-lost")
	})
}

func TestRecover_DetectsRestoreWithoutCommittedOffsets(t *testing.T) {
	t.Parallel()
	s, server, backup := startWithBackup(t)
	require.Zero(t, s.ebb.Stop())
	server.Restore(backup)
	s.withKafka(func(admin *kadm.Client) {
		groups, err := admin.ListGroups(t.Context())
		require.NoError(t, err)
		_, err = admin.DeleteGroups(t.Context(), groups.Groups()...)
		require.NoError(t, err)
		require.Contains(t, s.recoverOrders(), "restored 1 orders")
		require.Contains(t, s.exits(0, "recover", "--in-flight", "1ms"), "1 in "+testkit.TopicSaga)
	})
	s.ebb.Restart()
	s.await("2", "CONFIRMED")
	require.Len(t, s.calls("2", simulator.Billing, simulator.Do), 1)
}

func TestRecover_RequiresConfirmationAfterRestart(t *testing.T) {
	t.Parallel()
	s, server, _ := startWithBackup(t)
	require.Zero(t, s.ebb.Stop())
	s.loseKafka()
	server.Snapshot() // restarts the server
	require.Contains(t, s.exits(harness.ExitFailed, "recover"), "`ebb recover --nothing-lost`")
	s.exits(0, "recover", "--nothing-lost")
	s.ebb.Restart()
	s.requireNewOrderCompletes()
	require.Len(t, s.sim.Calls(simulator.Filter{Destination: simulator.Billing}), s.n+1)
}

func TestRecover_DoesNotCountAppliedCancelAsNew(t *testing.T) {
	t.Parallel()
	s := startWith(t, chain(), harness.Options{DSN: startServer(t).DSN(), Partitions: 1})
	id := s.create()
	s.await(id, "CONFIRMED")
	s.cancel(id)
	s.await(id, "CANCELED")
	require.Zero(t, s.ebb.Stop())
	s.loseKafka()
	// A remaining slot might deliver the cancel again, and the recovery would then not republish it.
	_, err := s.ebb.OrdersDB().Exec(t.Context(), "SELECT pg_drop_replication_slot($1)", s.ebb.Slot()+"_order")
	require.NoError(t, err)

	require.Contains(t, s.exits(0, "recover", "--nothing-lost"), "rows republished: 2, of which 0 new events")
}

func TestRecover_RejectsAnotherInstallation(t *testing.T) {
	t.Parallel()
	s := start(t, chain(), "")
	s.await(s.create(), "CONFIRMED")
	other := start(t, chain(), "")
	require.Zero(t, other.ebb.Stop())
	foreign := []string{other.ebb.DSN(), startServer(t).DSN()} // used with another Kafka, and never used
	rejectAll := func() {
		for _, dsn := range foreign {
			require.NotContains(t, s.exits(harness.ExitRejected, "run", "compensator", "--dsn", dsn), "ebb recover")
			for _, flag := range []string{"--reason=x", "--dry-run", "--accept-loss", "--nothing-lost", "--since=1h"} {
				require.Contains(t, s.exits(harness.ExitRejected, "recover", "--dsn", dsn, flag), "Kafka belongs to installation")
			}
		}
	}
	rejectAll()
	require.Zero(t, s.ebb.Stop())
	s.withKafka(func(*kadm.Client) { rejectAll() })
	s.ebb.Restart()
	s.await(s.create(), "CONFIRMED")
	s.oracle()
}

// A lone relay is the hardest case because it belongs to no consumer group that reads events.
func TestRecover_RejectsCopyOfRunningDatabaseWithoutTakeover(t *testing.T) {
	t.Parallel()
	s, server, backup := startWithBackup(t)
	require.Zero(t, s.ebb.Stop())
	copied := server.StartCopy(backup).DSN("ebb")
	s.ebb.Infrastructure(func(infra *harness.Ebb) {
		relay := harness.StartService(t, infra, "relay")
		require.Contains(t, s.exits(harness.ExitRejected, "recover", "--dsn", copied), "running on another copy")
		s.exits(0, "recover", "--dry-run") // the original still owns Kafka

		out, code := infra.CLIWith(onCopy(copied), "run", "producer", "recover")
		require.Zero(t, code, out)
		out, code = infra.CLIWith(onCopy(copied), "recover", "--dsn", copied, "--takeover")
		require.Zero(t, code, out)
		require.Contains(t, out, "1 in "+testkit.TopicSaga)
		relay.AwaitRejection()
	})
	s.requireNoDuplicateEffects()
}

// startWithBackup returns a pipeline that confirmed order 1 before the backup and order 2 after it.
func startWithBackup(t *testing.T) (*stack, *databaseServer, testkit.Backup) {
	t.Helper()
	server := startServer(t)
	s := startWith(t, chain(), harness.Options{DSN: server.DSN(), Partitions: 1})
	s.await(s.create(), "CONFIRMED")
	backup := server.Snapshot()
	s.awaitReady()
	s.await(s.create(), "CONFIRMED")
	return s, server, backup
}

// exits runs a command, requires its exit code and returns its output.
func (s *stack) exits(want int, args ...string) string {
	s.t.Helper()
	return s.ebb.Run(want, args...)
}

// withKafka calls f while only the infrastructure of a stopped pipeline is running.
func (s *stack) withKafka(f func(*kadm.Client)) {
	s.t.Helper()
	s.ebb.Infrastructure(func(infra *harness.Ebb) {
		_, admin := infra.Kafka()
		f(admin)
	})
}

// loseKafka deletes a stopped pipeline's broker data.
func (s *stack) loseKafka() {
	s.t.Helper()
	require.NoError(s.t, os.RemoveAll(filepath.Join(s.ebb.Data(), "kafka")))
}
