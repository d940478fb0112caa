package health

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/test/testkit"
)

// Settings that need a restart are tested without a server.
func TestSettings(t *testing.T) {
	t.Parallel()
	good := settings{
		"wal_level": "logical", "synchronous_commit": "on", "fsync": "on", "max_slot_wal_keep_size": "51200",
		"max_locks_per_transaction": "64", "max_connections": "100", "max_prepared_transactions": "0",
	}
	check := func(s settings) []inspect.Finding { return append(s.replicationFindings(), s.storeFindings()...) }
	require.Empty(t, check(good))
	for name, test := range map[string]struct {
		value    string
		severity inspect.Severity
	}{
		"wal_level": {"replica", inspect.Error}, "synchronous_commit": {"off", inspect.Error}, "fsync": {"off", inspect.Warning},
		"max_slot_wal_keep_size":        {"-1", inspect.Warning},
		"idle_replication_slot_timeout": {"3600", inspect.Warning}, "max_locks_per_transaction": {"10", inspect.Warning},
	} {
		changed := maps.Clone(good)
		changed[name] = test.value
		found := check(changed)
		require.Len(t, found, 1, name)
		require.Equal(t, test.severity, found[0].Severity, name)
		require.Contains(t, found[0].Fix.SQL, "ALTER SYSTEM SET "+name)

		for _, vendorSetting := range []string{"rds.logical_replication", "cloudsql.logical_decoding", "azure.extensions"} {
			managed := maps.Clone(changed)
			managed[vendorSetting] = ""
			fix := check(managed)[0].Fix
			require.NotContains(t, fix.SQL, "ALTER SYSTEM", vendorSetting)
			require.Contains(t, fix.Note, "your provider's settings", vendorSetting)
		}
	}
}

func TestHorizon_NamesSession(t *testing.T) {
	t.Parallel()
	dsn := testkit.DB(t)
	connect := func(app string, statements ...string) *pgx.Conn {
		conn, err := pgsession.Connect(t.Context(), dsn, app)
		require.NoError(t, err)
		t.Cleanup(func() { _ = conn.Close(t.Context()) })
		for _, sql := range statements {
			_, err := conn.Exec(t.Context(), sql)
			require.NoError(t, err)
		}
		return conn
	}
	dump := connect("pg_dump", "SET idle_in_transaction_session_timeout = 0", "BEGIN ISOLATION LEVEL REPEATABLE READ", "SELECT 1")
	admin := connect("ebb", "SELECT pg_current_xact_id()")
	who := fmt.Sprintf(`session %d (user %s, application "pg_dump", `, dump.PgConn().PID(), dump.Config().User)
	find := func(conn *pgx.Conn, minLag int) (f inspect.Finding) {
		found, err := horizonFindings(t.Context(), conn, minLag)
		require.NoError(t, err)
		if i := slices.IndexFunc(found, func(f inspect.Finding) bool { return strings.HasPrefix(f.Message, who) }); i >= 0 {
			return found[i]
		}
		return f
	}
	// The snapshot is reported once the write transactions that preceded it have finished, including
	// those of other tests.
	await := func(conn *pgx.Conn) (f inspect.Finding) {
		testkit.Eventually(t, func() (bool, string) { f = find(conn, 1); return f.Code != "", "the session is not reported" })
		return f
	}
	await(admin)
	require.Zero(t, find(admin, math.MaxInt32), "a recent snapshot is not reported")
	require.Contains(t, await(connect("ebb", "SET ROLE pg_signal_backend")).Message, "not visible without pg_read_all_stats")

	found := await(admin)
	require.Contains(t, found.Message, who+"open for ")
	_, command, _ := strings.Cut(found.Fix.Note, ": ")
	_, err := admin.Exec(t.Context(), command)
	require.NoError(t, err)
	testkit.Eventually(t, func() (bool, string) { return find(admin, 1).Code == "", "the session is still reported" })
}
