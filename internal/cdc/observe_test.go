package cdc_test

import (
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/test/testkit"
)

// A promoted server accepts writes long before its first checkpoint. Until then, it must not pass for
// the old primary.
func TestReadServer_SeesPromotionBeforeCheckpoint(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	ctx := testkit.Context(t)
	cluster := testkit.StartCluster(t, nil)
	primary, err := cdc.ReadServer(ctx, cluster.Connect("postgres"))
	require.NoError(t, err)
	standby := testkit.Pool(t, cluster.StartStandby(testkit.Asynchronous).DSN("postgres"))
	_, err = cdc.ReadServer(ctx, standby)
	require.ErrorIs(t, err, cdc.ErrStandby)

	var checkpointer int
	require.NoError(t, standby.QueryRow(ctx, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'").Scan(&checkpointer))
	require.NoError(t, syscall.Kill(checkpointer, syscall.SIGSTOP))
	t.Cleanup(func() { _ = syscall.Kill(checkpointer, syscall.SIGCONT) })
	execSQL(t, standby, "SELECT pg_promote()")

	promoted, err := cdc.ReadServer(ctx, standby)
	require.NoError(t, err)
	require.True(t, promoted.Succeeds(primary), "%s does not succeed %s", promoted, primary)
	var checkpointed int64
	require.NoError(t, standby.QueryRow(ctx, "SELECT timeline_id FROM pg_control_checkpoint()").Scan(&checkpointed))
	require.Equal(t, primary.Timeline, checkpointed, "the checkpoint must still be on the old timeline")

	require.NoError(t, syscall.Kill(checkpointer, syscall.SIGCONT))
	execSQL(t, standby, "CHECKPOINT")
	later, err := cdc.ReadServer(ctx, standby)
	require.NoError(t, err)
	require.Equal(t, promoted, later)
}

func TestReplicationFix_FollowsTheServer(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	cluster := testkit.StartCluster(t, nil) // roles belong to the whole server
	conn := cluster.Connect("postgres")
	fix := func(role string) string {
		sql, err := cdc.ReplicationFix(t.Context(), conn, role)
		require.NoError(t, err)
		return sql
	}
	cluster.Exec("postgres", "CREATE ROLE reader", "CREATE ROLE streamer REPLICATION")
	require.Empty(t, fix("streamer"))
	require.Equal(t, `ALTER ROLE "reader" REPLICATION`, fix("reader"))
	require.Equal(t, `ALTER ROLE "missing" REPLICATION`, fix("missing"))

	cluster.Exec("postgres", "CREATE ROLE rds_replication")
	require.Equal(t, `GRANT rds_replication TO "missing"`, fix("missing"))
	require.Equal(t, `GRANT rds_replication TO "reader"`, fix("reader"))
	cluster.Exec("postgres", fix("reader"))
	require.Empty(t, fix("reader"))
}
