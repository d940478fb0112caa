package sagastore_test

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

// privilegesSQL lists what anyone but the owner may do with each table, column, sequence and function that runs as its owner.
const privilegesSQL = `WITH objects AS (
	SELECT relname::text AS name, NULL AS column_name, relacl AS acl FROM pg_class WHERE relnamespace = 'ebb'::regnamespace
	UNION ALL SELECT relname, attname::text, attacl FROM pg_class JOIN pg_attribute ON attrelid = oid WHERE relnamespace = 'ebb'::regnamespace
	UNION ALL SELECT proname || '()', NULL, coalesce(proacl, acldefault('f', proowner)) FROM pg_proc WHERE prosecdef
), privileges AS (
	SELECT name, grantee::regrole::text,
		privilege_type || coalesce(' (' || string_agg(column_name, ', ' ORDER BY column_name) || ')', '') AS privilege
	FROM objects, aclexplode(acl) WHERE grantee <> grantor GROUP BY name, grantee, privilege_type, column_name IS NULL
), lines AS (
	SELECT format(E'%-13s %-20s %s\n', grantee, name, string_agg(privilege, ', ' ORDER BY privilege)) AS line
	FROM privileges GROUP BY grantee, name
)
SELECT string_agg(line, '' ORDER BY line COLLATE "C") FROM lines`

// Neither a new table nor a stray grant changes the list.
func TestGrants_AreExactlyThoseListed(t *testing.T) {
	t.Parallel()
	dsn := testkit.DB(t, sagastore.Migrate)
	pool := testkit.Pool(t, dsn)
	_, err := pool.Exec(t.Context(), `CREATE TABLE ebb.later (id serial);
		GRANT INSERT ON ebb.destinations TO ebb_console;
		GRANT INSERT (at) ON ebb.operator_actions TO ebb_pipeline`)
	require.NoError(t, err)
	require.NoError(t, sagastore.Migrate(t.Context(), dsn))

	want, err := os.ReadFile("testdata/privileges.txt")
	require.NoError(t, err)
	var got string
	require.NoError(t, pool.QueryRow(t.Context(), privilegesSQL).Scan(&got))
	require.Equal(t, string(want), got)
}

func TestGrants_OnlyTheOwnerRegistersFilesOrRewritesTheAuditLog(t *testing.T) {
	t.Parallel()
	pool := testkit.Pool(t, testkit.DB(t, sagastore.Migrate))
	for _, role := range []string{"ebb_pipeline", "ebb_console", "ebb_cdc"} {
		for _, sql := range []string{
			"INSERT INTO ebb.destinations SELECT * FROM ebb.destinations",
			"INSERT INTO ebb.sources SELECT * FROM ebb.sources",
			"INSERT INTO ebb.operator_actions (at, who, action, target, reason) VALUES ('epoch', 'w', 'a', 't', 'r')",
			"DELETE FROM ebb.operator_actions",
			// The audit log also shows operations and recoveries.
			"INSERT INTO ebb.operations (created_at) VALUES ('epoch')",
			"UPDATE ebb.operations SET who = 'another'",
			"INSERT INTO ebb.database_identities (started_at) VALUES ('epoch')",
			// A recovery would apply these entries as the owner.
			"SELECT ebb.journal('DestinationRegistered', 'thief version 1', '{}')",
			"SELECT ebb.journal('ActionRecorded', 'cancel', '{}')",
			`CREATE TEMPORARY TABLE forged (name text, version int);
				CREATE TRIGGER journal AFTER INSERT ON forged FOR EACH ROW EXECUTE FUNCTION ebb.journal_row('DestinationRegistered')`,
		} {
			_, err := pool.Exec(t.Context(), "SET LOCAL ROLE "+role+";"+sql)
			require.ErrorContains(t, err, "permission denied", "%s: %s", role, sql)
		}
	}
}
