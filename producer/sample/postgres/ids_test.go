package postgres_test

import (
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/producer/sample/postgres"
)

func skipIDs(t *testing.T, pool *pgxpool.Pool, before time.Time) {
	t.Helper()
	require.NoError(t, pool.AcquireFunc(t.Context(), func(conn *pgxpool.Conn) error {
		return postgres.SkipIDs(t.Context(), conn.Conn(), before)
	}))
}

func TestSkipIDs_NeverRepeatsAnID(t *testing.T) {
	t.Parallel()
	b := setup(t)
	firstRestore := time.Now()
	skipIDs(t, b.pool, firstRestore)
	first := b.create(t).ID
	skipIDs(t, b.pool, firstRestore)
	second := b.create(t).ID
	require.Equal(t, first+1, second, "a repeated call changes nothing")

	_, err := b.pool.Exec(t.Context(), "TRUNCATE orders.orders RESTART IDENTITY")
	require.NoError(t, err)
	skipIDs(t, b.pool, firstRestore.Add(time.Second))
	require.Greater(t, b.create(t).ID, second)
}
