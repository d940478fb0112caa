package sagastore_test

import (
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

// Even a compromised pipeline role cannot modify records, requests, calls or operator actions. The
// grants also cover tables created by later migrations.
func TestGrants_PipelineCannotModifyAppendOnlyTables(t *testing.T) {
	t.Parallel()
	dsn := testkit.DB(t, sagastore.Migrate, testkit.OrderSource)
	conn, err := pgx.Connect(t.Context(), dsn)
	require.NoError(t, err)
	defer func() { require.NoError(t, conn.Close(t.Context())) }()
	_, err = conn.Exec(t.Context(), "CREATE TABLE ebb.later (id int)")
	require.NoError(t, err)
	require.NoError(t, sagastore.Migrate(t.Context(), dsn))

	_, err = conn.Exec(t.Context(), "SET ROLE ebb_pipeline")
	require.NoError(t, err)
	for _, sql := range []string{
		"SELECT nextval('ebb.completion')", "SELECT ebb.calls_make_partitions()", "SELECT ebb.outbox_make_partitions()", "SELECT ebb.uuid7()",
		"DELETE FROM ebb.offsets", "UPDATE ebb.sagas SET reason = ''", "DELETE FROM ebb.later",
		"SELECT FROM ebb.calls", "UPDATE ebb.events SET body = '', unique_hash = NULL, is_create = false",
		"UPDATE ebb.database_identities SET addresses = array_append(addresses, 'db:5432/ebb')",
		"UPDATE ebb.database_identities SET announced_from = 1",
	} {
		_, err = conn.Exec(t.Context(), sql)
		require.NoError(t, err, sql)
	}
	for _, sql := range []string{
		"UPDATE ebb.outbox SET type = ''", "UPDATE ebb.events SET type = ''", "DELETE FROM ebb.outbox",
		"DELETE FROM ebb.events", "DELETE FROM ebb.requests", "UPDATE ebb.database_identities SET timeline = 2",
		"DELETE FROM ebb.calls", "DELETE FROM ebb.operator_actions", "TRUNCATE ebb.sagas", "CREATE TABLE ebb.x (id int)", "DROP TABLE ebb.sagas",
	} {
		_, err = conn.Exec(t.Context(), sql)
		require.Error(t, err, sql)
		require.Regexp(t, "permission denied|must be owner", err.Error(), sql)
	}
}

func TestGrants_RestrictSecurityDefinerFunctions(t *testing.T) {
	t.Parallel()
	pool := testkit.Pool(t, testkit.DB(t, sagastore.Migrate, testkit.OrderSource))
	var exposed []string
	require.NoError(t, pool.QueryRow(t.Context(), `SELECT array_agg(proname::text) FROM pg_proc WHERE prosecdef
		AND (has_function_privilege('public', oid, 'EXECUTE')
			OR prorettype = 'trigger'::regtype AND has_function_privilege('ebb_pipeline', oid, 'EXECUTE'))`).Scan(&exposed))
	require.Empty(t, exposed)

	_, err := pool.Exec(t.Context(), "SET LOCAL ROLE ebb_pipeline; INSERT INTO ebb.revoked_sessions (id) VALUES ('s1')")
	require.NoError(t, err, "the journal trigger needs no privileges of its own")
}
