package sagastore

import (
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
)

// These queries run on every rejection, so their cost must not grow with the call history. A BRIN
// index, for example, would be scanned in full.
func TestCompensationHold_UsesIndexes(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"))
	tx, err := b.pool.Begin(t.Context())
	require.NoError(t, err)
	defer func() { _ = tx.Rollback(t.Context()) }()
	_, err = tx.Exec(t.Context(), "SET LOCAL enable_seqscan = off") // as Prepare does
	require.NoError(t, err)
	for sql, args := range map[string][]any{failuresSQL: {"a", time.Minute}, successesSQL: {"a", time.Minute, 10}} {
		rows, err := tx.Query(t.Context(), "EXPLAIN (COSTS off) "+sql, args...)
		require.NoError(t, err)
		lines, err := pgx.CollectRows(rows, pgx.RowTo[string])
		require.NoError(t, err)
		plan := strings.Join(lines, "\n")
		require.Contains(t, plan, "Index")
		require.NotContains(t, plan, "Bitmap", plan)
		require.NotContains(t, plan, "Seq Scan on calls", plan)
		require.NotContains(t, plan, "Seq Scan on sagas", plan)
	}
}
