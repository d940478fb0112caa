package traces

import (
	"context"
	"testing"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }

type querierFunc func(ctx context.Context, sql string, args ...any) pgx.Row

func (f querierFunc) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	return f(ctx, sql, args...)
}

func TestAwaitVisible_WaitsForEventRevision(t *testing.T) {
	t.Parallel()
	pool := testkit.Pool(t, testkit.DB(t, sagastore.Migrate, testkit.OrderSource))
	id := uuid.New()
	_, err := pool.Exec(t.Context(), `INSERT INTO ebb.sagas (id, event_type, kind, aggregate_type, aggregate_id, aggregate_version,
		state, revision, lock_key, topic, partition, record_offset)
		VALUES ($1, 'OrderCreated', 'create', 'order', '1', 1, 'RUNNING', 1, 0, 'orders', 0, 0)`, id)
	require.NoError(t, err)

	polls := 0
	commitOnThirdPoll := querierFunc(func(ctx context.Context, sql string, args ...any) pgx.Row {
		polls++
		if polls == 3 {
			_, err := pool.Exec(ctx, "UPDATE ebb.sagas SET revision = 2")
			require.NoError(t, err)
		}
		return pool.QueryRow(ctx, sql, args...)
	})
	purged := uuid.New()
	require.NoError(t, awaitVisible(t.Context(), commitOnThirdPoll, []uuid.UUID{id, purged}, []int64{2, 7}))
	require.Equal(t, 3, polls)
}
