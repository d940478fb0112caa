package audit_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/recovery/audit"
	"github.com/ebbline/ebb/test/testkit"
)

// verify returns the aggregates of the vanished rows.
func (s *service) verify() (v audit.Verification, vanished []string) {
	s.t.Helper()
	v, err := audit.Verify(s.t.Context(), s.cfg, source)
	require.NoError(s.t, err)
	for _, e := range v.Vanished {
		vanished = append(vanished, e.AggregateID)
	}
	return v, vanished
}

func TestVerify_TellsLostRowsFromPrunedOnes(t *testing.T) {
	t.Parallel()
	for name, l := range map[string]layout{
		"serial ID":  serialID,
		"time":       indexedTime,
		"BRIN index": unindexedTime.with("CREATE INDEX ON trips USING brin (at)", ""),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newService(t, l)
			s.deliver("pruned", "old", "audited")
			v, _ := s.verify()
			require.True(t, v.Intact(), "before the first audit: %+v", v)
			s.audit()
			s.deliver("a", "b", "c", "d")
			s.insert("unsent")
			s.exec("DELETE FROM trips WHERE aggregateid = 'pruned'")
			v, _ = s.verify()
			require.True(t, v.Intact(), "%+v", v)

			s.exec("DELETE FROM trips WHERE aggregateid IN ('d', 'unsent')")
			_, vanished := s.verify()
			require.Equal(t, []string{"d"}, vanished)

			s.exec("DELETE FROM trips WHERE aggregateid <> 'old'")
			_, vanished = s.verify()
			require.ElementsMatch(t, []string{"audited", "a", "b", "c", "d"}, vanished)

			s.expireRecords()
			v, _ = s.verify()
			require.Len(t, v.Vanished, 1, "the last audited row is known without its record")

			s.exec("DELETE FROM trips")
			v, _ = s.verify()
			require.Empty(t, v.Vanished)
			require.ErrorContains(t, v.Unverified, "cannot be told from pruned")
		})
	}
}

func TestVerify_FindsReusedID(t *testing.T) {
	t.Parallel()
	s := newService(t, serialID)
	s.deliver("a", "lost")
	s.audit()
	s.exec("UPDATE trips SET aggregateid = 'new' WHERE aggregateid = 'lost'")
	_, vanished := s.verify()
	require.Equal(t, []string{"lost"}, vanished)
}

func TestVerify_ExplainsUnauditableTable(t *testing.T) {
	t.Parallel()
	v, _ := newService(t, randomID).verify()
	require.False(t, v.Intact())
	require.Contains(t, v.Unverified.SQL, "ADD COLUMN created_at")
}

// A snapshot of the disk keeps the server's identity, timeline and slot.
func TestAuditor_FindsCommitsLostBySnapshotRestore(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	cluster := testkit.StartCluster(t, testkit.Databases{"trips": nil})
	s := newServiceAt(t, cluster.DSN("trips"), serialID)
	s.deliver("kept")
	s.audit()
	snapshot := cluster.Snapshot()
	s.db.Reset()
	s.deliver("lost")
	s.audit()
	s.requireClean()
	require.NoError(t, cdc.RecordGap(t.Context(), s.env.Pool, cdc.Gap{Source: source, Cause: cdc.Requested, Reason: "unrelated"}))
	require.NoError(t, cdc.CloseGapsOf(t.Context(), s.env.Pool, source, cdc.Repaired))

	cluster.Restore(snapshot)
	s.db.Reset()
	s.exec("SELECT pg_logical_emit_message(true, 'catch up', repeat('x', 1000000))")
	s.audit()
	gap := s.requireGap(cdc.RowsVanished, "lost")

	require.NoError(t, cdc.CloseGaps(t.Context(), s.env.Pool, []cdc.Gap{gap}, cdc.Accepted))
	s.audit()
	s.requireClean()
	v, _ := s.verify()
	require.True(t, v.Intact(), "an accepted loss is not reported again: %+v", v)
}
