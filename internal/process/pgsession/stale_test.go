package pgsession_test

import (
	"net/url"
	"os"
	"path/filepath"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/test/testkit"
)

func openPool(t *testing.T, dsn string) *pgxpool.Pool {
	t.Helper()
	cfg, err := pgsession.Pool(dsn, "ebb-test", 4)
	require.NoError(t, err)
	pool, err := pgxpool.NewWithConfig(t.Context(), cfg)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	return pool
}

func mustExec(t *testing.T, pool *pgxpool.Pool, sql string) {
	t.Helper()
	_, err := pool.Exec(t.Context(), sql)
	require.NoError(t, err)
}

// failures runs a statement once on every session of the pool.
func failures(t *testing.T, pool *pgxpool.Pool) (n int) {
	t.Helper()
	for range pool.Config().MaxConns {
		conn, err := pool.Acquire(t.Context())
		require.NoError(t, err)
		defer conn.Release()
		if _, err := conn.Exec(t.Context(), "INSERT INTO t VALUES ($1) RETURNING n", 1); err != nil {
			n++
		}
	}
	return n
}

func TestPool_ReplacesStaleSessions(t *testing.T) {
	t.Parallel()
	dsn := testkit.DB(t)
	admin := testkit.Pool(t, dsn)
	pool := openPool(t, dsn)
	mustExec(t, admin, "CREATE TABLE t (n int)")
	setReadOnly := "ALTER DATABASE " + pgx.Identifier{admin.Config().ConnConfig.Database}.Sanitize() + " SET default_transaction_read_only = "

	mustExec(t, admin, setReadOnly+"on")
	require.ErrorIs(t, pgsession.Writable(t.Context(), pool), pgsession.ErrReadOnly)
	require.Equal(t, 4, failures(t, pool))
	mustExec(t, admin, setReadOnly+"off")
	require.Zero(t, failures(t, pool))
	require.NoError(t, pgsession.Writable(t.Context(), pool))

	mustExec(t, admin, "ALTER TABLE t ALTER n TYPE bigint")
	require.Equal(t, 1, failures(t, pool), "the first failure replaces the other sessions")
	require.Zero(t, failures(t, pool))
}

func TestPool_ReadsRotatedPassword(t *testing.T) {
	t.Parallel()
	dsn, err := url.Parse(testkit.DB(t))
	require.NoError(t, err)
	password, _ := dsn.User.Password()
	path := filepath.Join(t.TempDir(), "pgpass")
	query := dsn.Query()
	query.Set("passfile", path)
	dsn.User = url.User(dsn.User.Username())
	dsn.RawQuery = query.Encode()

	require.NoError(t, os.WriteFile(path, []byte("*:*:*:*:expired"), 0o600))
	pool := openPool(t, dsn.String())
	require.Error(t, pool.Ping(t.Context()))
	require.NoError(t, os.WriteFile(path, []byte("*:*:*:*:"+password), 0o600))
	require.NoError(t, pool.Ping(t.Context()))
}
