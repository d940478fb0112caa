package sagastore

import (
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"
)

// Steps are pinned to destination versions, so the database rejects attempts to update or delete a
// version.
func TestDestinationVersions_Immutable(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"))
	for _, sql := range []string{
		"UPDATE ebb.destinations SET hash = 'x'", "DELETE FROM ebb.destinations", "TRUNCATE ebb.destinations CASCADE",
	} {
		_, err := b.pool.Exec(t.Context(), sql)
		var rejected *pgconn.PgError
		require.ErrorAs(t, err, &rejected, sql)
		require.Equal(t, "23001", rejected.Code, sql)
		require.Contains(t, rejected.Hint, "ebb apply")
	}
}
