package testkit_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/testkit"
)

func TestClusterKeepsItsAddressThroughPromotionsAndRestores(t *testing.T) {
	testkit.Slow(t)
	c := testkit.StartCluster(t, testkit.Databases{"shop": nil})
	dsn := c.DSN("shop")
	requireState := func(timeline int, rows ...int) {
		t.Helper()
		require.Equal(t, dsn, c.DSN("shop"))
		var gotTimeline int
		var gotRows []int
		const sql = "SELECT timeline_id, array(SELECT n FROM t ORDER BY n) FROM pg_control_checkpoint()"
		require.NoError(t, c.Connect("shop").QueryRow(t.Context(), sql).Scan(&gotTimeline, &gotRows))
		require.Equal(t, timeline, gotTimeline)
		require.Equal(t, rows, gotRows)
	}
	c.Exec("shop", "CREATE TABLE t AS SELECT 1 AS n")
	backup := c.BaseBackup()

	standby := c.StartStandby(testkit.Synchronous)
	c.Exec("shop", "INSERT INTO t VALUES (2)")
	standby.Promote()
	requireState(2, 1, 2)

	standby = c.StartStandby(testkit.Asynchronous)
	standby.Disconnect()
	c.Exec("shop", "INSERT INTO t VALUES (3)")
	standby.Promote()
	requireState(3, 1, 2)

	c.RestoreToNewTimeline(backup)
	requireState(2, 1)
}
