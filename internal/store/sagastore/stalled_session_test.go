package sagastore

import (
	"fmt"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/test/testkit"
)

// A process that freezes midway through sending a transaction keeps the locks it has already
// acquired.
func TestEndFrozen_TerminatesStalledSessions(t *testing.T) {
	t.Parallel()
	b := setup(t)
	conn, err := pgsession.Connect(t.Context(), b.pool.Config().ConnString(), "ebb test")
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close(t.Context()) })
	half := conn.PgConn().Frontend()
	for _, sql := range []string{"BEGIN", "SELECT pg_advisory_xact_lock(42)"} {
		half.SendParse(&pgproto3.Parse{Query: sql})
		half.SendBind(&pgproto3.Bind{})
		half.SendExecute(&pgproto3.Execute{})
	}
	require.NoError(t, half.Flush())
	free := func() (got bool) {
		require.NoError(t, b.pool.QueryRow(t.Context(), "SELECT pg_try_advisory_xact_lock(42)").Scan(&got))
		return got
	}
	testkit.Eventually(t, func() (bool, string) { return !free(), "the lock is not taken" })
	n, err := b.Workers.TerminateStalledSessions(t.Context(), time.Hour)
	require.NoError(t, err)
	require.Zero(t, n)
	exhausted := b.newSingleConnStore().Store
	busy, err := exhausted.pool.Acquire(t.Context())
	require.NoError(t, err)
	defer busy.Release()
	testkit.Eventually(t, func() (bool, string) {
		n, err := exhausted.Workers.TerminateStalledSessions(t.Context(), 20*time.Millisecond)
		return free(), fmt.Sprint(n, " sessions terminated, ", err)
	})
}
