package pgsession_test

import (
	"context"
	"fmt"
	"net/url"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/test/testkit"
)

// responseTimeout also limits the session that asks about the backend, so it allows for a busy machine.
const responseTimeout = 2 * time.Second

func TestSession_AbandonsADeadConnectionAndItsLocks(t *testing.T) {
	t.Parallel()
	dsn := testkit.DB(t)
	proxy, proxied := testkit.ProxyDSN(t, dsn)
	conn, err := pgsession.Connect(t.Context(), proxied, "ebb-test")
	require.NoError(t, err)
	pgsession.SetResponseTimeout(conn, responseTimeout)
	_, err = conn.Exec(t.Context(), "SELECT pg_advisory_lock(1)")
	require.NoError(t, err)

	proxy.StallOpen()
	_, err = conn.Exec(t.Context(), "SELECT 1")

	require.Error(t, err)
	require.True(t, conn.IsClosed())
	_, err = testkit.Pool(t, dsn).Exec(t.Context(), "SELECT pg_advisory_lock(1)")
	require.NoError(t, err, "the abandoned session's lock is free")
}

func TestSession_WaitsForAServerThatIsWorking(t *testing.T) {
	t.Parallel()
	conn, err := pgsession.Connect(t.Context(), testkit.DB(t), "ebb-test")
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close(context.Background()) })
	pgsession.SetResponseTimeout(conn, responseTimeout)

	_, err = conn.Exec(t.Context(), "SELECT pg_sleep($1)", 1.5*responseTimeout.Seconds())

	require.NoError(t, err)
}

func TestSession_WaitsWithAnAssumedRoleOrExpiredCredentials(t *testing.T) {
	t.Parallel()
	for name, afterLogin := range map[string]string{"assumed role": "LOGIN", "expired credentials": "NOLOGIN"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dsn, err := url.Parse(testkit.DB(t))
			require.NoError(t, err)
			admin := testkit.Pool(t, dsn.String())
			owner := testkit.Name(t, "owner")
			login := testkit.Name(t, "login")
			_, err = admin.Exec(t.Context(), fmt.Sprintf(
				"CREATE ROLE %[1]s; CREATE ROLE %[2]s LOGIN PASSWORD 'secret' IN ROLE %[1]s; ALTER ROLE %[2]s SET role = %[1]s", owner, login))
			require.NoError(t, err)
			dsn.User = url.UserPassword(login, "secret")
			conn, err := pgsession.Connect(t.Context(), dsn.String(), "ebb-test")
			require.NoError(t, err)
			t.Cleanup(func() { _ = conn.Close(context.Background()) })
			pgsession.SetResponseTimeout(conn, responseTimeout)
			_, err = admin.Exec(t.Context(), "ALTER ROLE "+login+" "+afterLogin)
			require.NoError(t, err)

			var role string
			err = conn.QueryRow(t.Context(), "SELECT current_user FROM pg_sleep($1)", 1.5*responseTimeout.Seconds()).Scan(&role)

			require.NoError(t, err)
			require.Equal(t, owner, role)
		})
	}
}

func TestPool_ReplacesAllSessionsAfterOneIsAbandoned(t *testing.T) {
	t.Parallel()
	proxy, dsn := testkit.ProxyDSN(t, testkit.DB(t))
	const size = 4
	cfg, err := pgsession.Pool(dsn, "ebb-test", size)
	require.NoError(t, err)
	pool, err := pgxpool.NewWithConfig(t.Context(), cfg)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	var sessions []*pgxpool.Conn
	for range size {
		session, err := pool.Acquire(t.Context())
		require.NoError(t, err)
		sessions = append(sessions, session)
	}
	first := sessions[0]
	for _, session := range sessions[1:] {
		pgsession.SetResponseTimeout(session.Conn(), time.Hour) // using it would hang the test
		session.Release()
	}
	pgsession.SetResponseTimeout(first.Conn(), responseTimeout)

	proxy.FreezeOpen()
	require.Error(t, first.Ping(t.Context()))
	first.Release()

	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	require.NoError(t, pool.Ping(ctx))
}
