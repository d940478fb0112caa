package pgsession_test

import (
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/test/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }

// bounds returns a session's server-side settings.
func bounds(t *testing.T, conn *pgx.Conn) map[string]string {
	t.Helper()
	out := map[string]string{}
	rows, err := conn.Query(t.Context(), `SELECT name, setting FROM pg_settings
		WHERE name ~ '^tcp_(keep|user)' OR name IN ('idle_in_transaction_session_timeout', 'application_name')`)
	require.NoError(t, err)
	var name, value string
	_, err = pgx.ForEachRow(rows, []any{&name, &value}, func() error { out[name] = value; return nil })
	require.NoError(t, err)
	return out
}

func TestSessions_SetTimeouts(t *testing.T) {
	t.Parallel()
	dsn := testkit.DB(t)
	want := map[string]string{
		"application_name": "ebb-test", "idle_in_transaction_session_timeout": "10000",
		"tcp_keepalives_idle": "10", "tcp_keepalives_interval": "5", "tcp_keepalives_count": "3", "tcp_user_timeout": "25000",
	}
	single, err := pgsession.Connect(t.Context(), dsn, "ebb-test")
	require.NoError(t, err)
	t.Cleanup(func() { _ = single.Close(t.Context()) })
	require.Equal(t, want, bounds(t, single))

	cfg, err := pgsession.Pool(dsn, "ebb-test", 3)
	require.NoError(t, err)
	require.EqualValues(t, 3, cfg.MaxConns)
	pooled, err := pgx.ConnectConfig(t.Context(), cfg.ConnConfig)
	require.NoError(t, err)
	t.Cleanup(func() { _ = pooled.Close(t.Context()) })
	require.Equal(t, want, bounds(t, pooled))
}

// A role may have defaults intended for reporting or interactive use.
func TestConnect_OverridesDatabaseDefaults(t *testing.T) {
	t.Parallel()
	admin, err := pgx.Connect(t.Context(), testkit.DB(t))
	require.NoError(t, err)
	t.Cleanup(func() { _ = admin.Close(t.Context()) })
	for _, set := range []string{"default_transaction_isolation = 'repeatable read'", "lock_timeout = '1s'"} {
		_, err := admin.Exec(t.Context(), "ALTER DATABASE "+admin.Config().Database+" SET "+set)
		require.NoError(t, err)
	}
	conn, err := pgsession.Connect(t.Context(), admin.Config().ConnString(), "ebb-test")
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close(t.Context()) })
	var isolation, lock string
	require.NoError(t,
		conn.QueryRow(t.Context(), "SELECT current_setting('transaction_isolation'), current_setting('lock_timeout')").Scan(&isolation, &lock))
	require.Equal(t, "read committed", isolation)
	require.Equal(t, "0", lock)
}

func TestParse_DSNOverridesDefaults(t *testing.T) {
	t.Parallel()
	cfg, err := pgsession.Parse("postgres://u@h/d?idle_in_transaction_session_timeout=30s&application_name=mine", "ebb")
	require.NoError(t, err)
	require.Equal(t, "30s", cfg.RuntimeParams["idle_in_transaction_session_timeout"])
	require.Equal(t, "ebb", cfg.RuntimeParams["application_name"], "recovery finds sessions by this name")
}

func TestErrors_OmitDSN(t *testing.T) {
	t.Parallel()
	const broken = "postgres://u:hunter2@h:port/d"
	_, err := pgsession.Parse(broken, "ebb")
	require.ErrorIs(t, err, pgsession.ErrInvalidDSN)
	_, err = pgsession.Pool(broken, "ebb", 1)
	require.ErrorIs(t, err, pgsession.ErrInvalidDSN)
	_, err = pgsession.Connect(t.Context(), broken, "ebb")
	require.ErrorIs(t, err, pgsession.ErrInvalidDSN)
	require.NotContains(t, err.Error(), "hunter2")
}

func TestParse_RejectsPoolParameters(t *testing.T) {
	t.Parallel()
	_, err := pgsession.Parse("postgres://u@h/d?pool_max_conns=3", "ebb")
	require.ErrorContains(t, err, "pool_max_conns is not supported")
	_, err = pgsession.Pool("host=h pool_min_conns=3", "ebb", 4)
	require.ErrorContains(t, err, "pool_min_conns is not supported")
}
