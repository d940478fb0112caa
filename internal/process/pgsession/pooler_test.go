package pgsession_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/test/testkit"
)

func TestConnect_AcceptsSessionPooler(t *testing.T) {
	t.Parallel()
	conn, err := pgsession.Connect(t.Context(), testkit.PgBouncer(t, testkit.DB(t)), "ebb-test")
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close(t.Context()) })
	settings := bounds(t, conn)
	require.Equal(t, "ebb-test", settings["application_name"])
	require.Equal(t, "10000", settings["idle_in_transaction_session_timeout"])
}

func TestConnect_RejectsSharedSessions(t *testing.T) {
	t.Parallel()
	for name, settings := range map[string][]string{
		"transaction": {"pool_mode = transaction"},
		"statement":   {"pool_mode = statement"},
		"round robin": {"pool_mode = transaction", "server_round_robin = 1"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dsn := testkit.PgBouncer(t, testkit.DB(t), settings...)
			pool := testkit.Pool(t, dsn+"&default_query_exec_mode=exec")
			first, err := pool.Begin(t.Context())
			if name != "statement" { // leave two idle server sessions
				require.NoError(t, err)
				require.NoError(t, pool.Ping(t.Context()))
				require.NoError(t, first.Rollback(t.Context()))
			}
			_, err = pgsession.Connect(t.Context(), dsn, "ebb-test")
			require.ErrorIs(t, err, pgsession.ErrSharedSession)
		})
	}
}
