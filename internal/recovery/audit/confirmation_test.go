package audit_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/recovery/audit"
	"github.com/ebbline/ebb/internal/recovery/republish"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/test/testkit"
)

// newIsolatedService returns a service on a server of its own, where no other test's transaction holds back the slot.
func newIsolatedService(t *testing.T, l layout) (*service, *testkit.Cluster) {
	t.Helper()
	testkit.Slow(t)
	cluster := testkit.StartCluster(t, testkit.Databases{"trips": nil})
	return newServiceAt(t, cluster.DSN("trips"), l), cluster
}

func (s *service) confirmation() *audit.Confirmation {
	s.t.Helper()
	o, err := cdc.ReadOutbox(s.t.Context(), s.env.Pool, s.db, s.spec, s.env.Slot)
	require.NoError(s.t, err)
	c, err := audit.ReadConfirmation(s.t.Context(), s.env.Pool, o)
	require.NoError(s.t, err)
	return c
}

// auditUntilConfirmed audits until a boundary that was taken after the call is confirmed.
func (s *service) auditUntilConfirmed() {
	s.t.Helper()
	began := time.Now()
	testkit.Eventually(s.t, func() (bool, string) {
		s.exec("CHECKPOINT") // writes the record at which a slot learns which transactions have ended
		s.audit()
		c := s.confirmation()
		return c != nil && c.Since.After(began), "no new boundary is confirmed"
	})
}

func (s *service) dropSlot() {
	s.t.Helper()
	testkit.Eventually(s.t, func() (bool, string) {
		_, err := s.db.Exec(s.t.Context(), "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots")
		return err == nil, "the previous reader is connected"
	})
}

func (s *service) recoveryConfig() republish.Config {
	s.t.Helper()
	set, err := sources.Load(s.t.Context(), s.env.Pool)
	require.NoError(s.t, err)
	own := []topics.Spec{{Name: testkit.TopicCompensation, Partitions: 1}}
	return republish.Config{Env: s.env, Store: s.store, Decoder: s.cfg.Decoder, Sources: set, Topics: own}
}

// previewRecovery returns what `ebb recover` would do.
func (s *service) previewRecovery() republish.Report {
	s.t.Helper()
	ctx := testkit.Context(s.t)
	stream := republish.ForSource(s.recoveryConfig(), source)
	defer stream.Close()
	require.NoError(s.t, stream.Find(ctx, 0))
	require.NoError(s.t, stream.Preview(ctx))
	return stream.Report
}

func TestConfirmation_LimitsRecoveryToTheRowsAfterIt(t *testing.T) {
	t.Parallel()
	for name, l := range map[string]layout{"serial ID": serialID, "time": indexedTime} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, _ := newIsolatedService(t, l)
			s.deliver("old-1", "old-2")
			s.auditUntilConfirmed()
			s.expireRecords() // a comparison of all rows would now take the old ones for new
			s.deliver("streamed")
			s.dropSlot()
			s.insert("missed-1", "missed-2")

			r := s.previewRecovery()
			require.Empty(t, r.Window.Reason)
			require.Equal(t, s.confirmation().Since, r.Window.Since)
			require.Equal(t, 2, r.New)
			require.Equal(t, 2, r.Events)
			require.Empty(t, r.Periods)
			require.Empty(t, r.Lost)
		})
	}
}

func TestConfirmation_WaitsForRunningTransaction(t *testing.T) {
	t.Parallel()
	s, _ := newIsolatedService(t, serialID)
	s.deliver("old")
	s.auditUntilConfirmed()
	slow, err := s.db.Begin(t.Context())
	require.NoError(t, err)
	_, err = slow.Exec(t.Context(), "INSERT INTO trips (aggregateid) VALUES ('slow')")
	require.NoError(t, err)
	s.deliver("overtaking")
	for range 4 {
		s.exec("CHECKPOINT")
		s.audit()
	}
	s.dropSlot()
	require.NoError(t, slow.Commit(t.Context()))

	require.Equal(t, 1, s.previewRecovery().New)
}

func TestConfirmation_DoesNotAdvanceWhileRowsAreMissing(t *testing.T) {
	t.Parallel()
	s, _ := newIsolatedService(t, serialID)
	s.deliver("old")
	s.auditUntilConfirmed()
	confirmed := s.confirmation()
	s.insert("lost")
	for range 4 {
		s.exec("CHECKPOINT")
		s.audit()
	}
	s.requireGap(cdc.RowsMissing, "lost")
	require.Equal(t, confirmed, s.confirmation())
	require.Equal(t, 1, s.previewRecovery().New)
}

func TestRecovery_WidensItsComparison(t *testing.T) {
	t.Parallel()
	withPriorRow := indexedTime.with("INSERT INTO trips (aggregateid) VALUES ('prior')", "")
	for name, c := range map[string]struct {
		sql       string // runs after the slot was lost
		reason    string
		allRows   bool
		new, lost int
	}{
		"backdated row":      {sql: "INSERT INTO trips (aggregateid, at) VALUES ('late', now() - interval '1 day')", reason: "backdated", new: 1},
		"recent row deleted": {sql: "DELETE FROM trips WHERE aggregateid = 'recent'", reason: "may have lost", allRows: true, lost: 1},
		"pruned except for one old row": {
			sql: "DELETE FROM trips WHERE aggregateid <> 'prior'", reason: "may have lost", allRows: true, lost: 2,
		},
		"last confirmed row deleted": {sql: "DELETE FROM trips WHERE aggregateid = 'old'", reason: "may have lost", allRows: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, _ := newIsolatedService(t, withPriorRow)
			s.deliver("old")
			s.auditUntilConfirmed()
			s.deliver("recent")
			s.dropSlot()
			s.exec(c.sql)

			r := s.previewRecovery()
			require.Contains(t, r.Window.Reason, c.reason)
			require.Equal(t, c.allRows, r.Window.Since.IsZero())
			require.Equal(t, c.new, r.New+r.HeldCount)
			require.Equal(t, c.lost, r.LostCount)
		})
	}
}

// The events between a boundary and its confirmation may have rows on either side of the boundary.
func TestRecovery_FindsLossBetweenBoundaryAndConfirmation(t *testing.T) {
	t.Parallel()
	const loseRows = "DELETE FROM trips WHERE id > 1; SELECT setval('trips_id_seq', 1);"
	for name, c := range map[string]struct {
		sql string
		new int
	}{
		"rows deleted": {sql: loseRows},
		"IDs reused":   {sql: loseRows + `INSERT INTO trips (aggregateid, payload) VALUES ('between', '{"again": true}')`, new: 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, _ := newIsolatedService(t, serialID)
			s.deliver("old")
			s.auditUntilConfirmed()
			previous := s.confirmation().Since
			s.deliver("between", "last")
			testkit.Eventually(t, func() (bool, string) {
				s.exec("CHECKPOINT")
				s.audit()
				return s.confirmation().Since.After(previous), "the pending boundary is not confirmed"
			})
			s.dropSlot()
			s.exec(c.sql)

			r := s.previewRecovery()
			require.Equal(t, 2, r.LostCount)
			require.Equal(t, c.new, r.New+r.HeldCount)
		})
	}
}

func TestRecovery_ComparesAllRowsOfReplacedTable(t *testing.T) {
	t.Parallel()
	s, _ := newIsolatedService(t, indexedTime)
	s.deliver("old")
	s.exec("CREATE TABLE next (LIKE trips INCLUDING ALL); INSERT INTO next TABLE trips; INSERT INTO next (aggregateid) VALUES ('missed')")
	s.auditUntilConfirmed()
	s.exec("DROP TABLE trips; ALTER TABLE next RENAME TO trips")

	r := s.previewRecovery()
	require.Equal(t, "the table was replaced", r.Window.Reason)
	require.Equal(t, 1, r.New)
}

func TestRecovery_ComparesPartitionThatWasAttachedDuringTheGap(t *testing.T) {
	t.Parallel()
	s, _ := newIsolatedService(t, layout{ddl: "CREATE TABLE trips (id bigserial PRIMARY KEY, " + commonColumns + `) PARTITION BY RANGE (id);
		CREATE TABLE first PARTITION OF trips FOR VALUES FROM (0) TO (1000)`})
	s.deliver("old")
	s.exec("CREATE TABLE loaded (LIKE trips INCLUDING ALL); INSERT INTO loaded (id, aggregateid) VALUES (-1, 'attached')")
	s.auditUntilConfirmed()
	s.dropSlot()
	s.exec("ALTER TABLE trips ATTACH PARTITION loaded FOR VALUES FROM (-1000) TO (0)")

	require.Equal(t, 1, s.previewRecovery().New)
}

func TestRecovery_RowOfLongTransactionDoesNotHidePruning(t *testing.T) {
	t.Parallel()
	s, _ := newIsolatedService(t, indexedTime)
	s.deliver("old")
	s.auditUntilConfirmed()
	s.dropSlot()
	s.insert("pruned")
	s.exec("DELETE FROM trips; INSERT INTO trips (aggregateid, at) VALUES ('slow', now() - interval '5 minutes')")

	r := s.previewRecovery()
	require.Len(t, r.Periods, 1)
	require.Contains(t, r.Periods[0].Reason, "pruned every row")
}

func TestRecovery_AccountsForBackfilledRows(t *testing.T) {
	t.Parallel()
	s, _ := newIsolatedService(t, serialID.with("INSERT INTO trips (aggregateid) VALUES ('prior')", ""))
	ctx := testkit.Context(t)
	cfg := s.recoveryConfig()
	cfg.Backfill = []string{source}
	backfill := republish.ForSource(cfg, source)
	defer backfill.Close()
	require.NoError(t, backfill.Find(ctx, 0))
	require.NoError(t, backfill.Apply(ctx, false, func() error { return nil }))
	s.expireRecords()
	require.NoError(t, cdc.RecordGap(ctx, s.env.Pool, cdc.Gap{Source: source, Cause: cdc.TopicLost, Reason: "the topic was lost"}))

	require.Equal(t, 1, s.previewRecovery().New)
}

func TestRecovery_SkipsPriorRowsWithoutAnAudit(t *testing.T) {
	t.Parallel()
	s, _ := newIsolatedService(t, serialID.with("INSERT INTO trips (aggregateid) VALUES ('prior'), ('touched'), ('prior')", ""))
	s.dropSlot()
	s.exec("UPDATE trips SET type = type WHERE aggregateid = 'touched'")
	s.insert("missed")

	r := s.previewRecovery()
	require.NotZero(t, r.Window.Since)
	require.Equal(t, 1, r.Prior, "only the updated row was read")
	require.Equal(t, 1, r.New)
	require.Empty(t, r.Periods, "the prior rows account for their IDs")
}

func TestRecovery_ReportsPrunedRowAfterConfirmation(t *testing.T) {
	t.Parallel()
	s, _ := newIsolatedService(t, serialID)
	s.deliver("old")
	s.auditUntilConfirmed()
	s.dropSlot()
	s.insert("deleted", "missed")
	s.exec("DELETE FROM trips WHERE aggregateid = 'deleted'")

	r := s.previewRecovery()
	require.NotZero(t, r.Window.Since)
	require.Len(t, r.Periods, 1)
	require.Contains(t, r.Periods[0].Reason, "IDs 2 are unaccounted for")
}

// A server that has lost the end of its history gives new rows transaction IDs from before the boundary.
func TestRecovery_IgnoresBoundaryThatTheServerHasLost(t *testing.T) {
	t.Parallel()
	const spendTransactions = "DO $$ BEGIN FOR i IN 1..200 LOOP PERFORM pg_current_xact_id(); COMMIT; END LOOP; END $$"
	for name, restore := range map[string]func(*testkit.Cluster, testkit.Backup){
		"same timeline": (*testkit.Cluster).Restore,
		"new timeline":  (*testkit.Cluster).RestoreToNewTimeline,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, cluster := newIsolatedService(t, indexedTime)
			s.deliver("old")
			backup := cluster.BaseBackup()
			s.exec(spendTransactions)
			s.auditUntilConfirmed()
			restore(cluster, backup)
			s.db.Reset()
			s.insert("missed")
			s.exec(spendTransactions)
			s.exec(spendTransactions)

			r := s.previewRecovery()
			require.Zero(t, r.Window.Since)
			require.Equal(t, 1, r.New)
		})
	}
}

func TestRecovery_UsesConfirmationAfterPromotion(t *testing.T) {
	t.Parallel()
	s, cluster := newIsolatedService(t, indexedTime)
	s.deliver("old")
	s.auditUntilConfirmed()
	s.deliver("streamed")
	cluster.RestoreToNewTimeline(cluster.BaseBackup())
	s.db.Reset()
	s.insert("missed")

	r := s.previewRecovery()
	require.Empty(t, r.Window.Reason)
	require.Equal(t, s.confirmation().Since, r.Window.Since)
	require.Equal(t, 1, r.New)
	require.Empty(t, r.Lost)
}
