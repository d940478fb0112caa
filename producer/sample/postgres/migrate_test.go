package postgres_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/producer/sample/order"
	"github.com/ebbline/ebb/producer/sample/postgres"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/orders"
)

func TestMain(m *testing.M) {
	if os.Getenv(crashEnv) != "" {
		os.Exit(crashChild())
	}
	testkit.Main(m)
}

func TestMigrate_Concurrent(t *testing.T) {
	t.Parallel()
	dsn := testkit.DB(t)
	var errs [3]error
	testkit.Concurrently(t, len(errs), func(i int) { errs[i] = postgres.Migrate(t.Context(), dsn) })
	require.NoError(t, errors.Join(errs[:]...))
	require.NoError(t, postgres.Migrate(t.Context(), dsn))
}

func TestMigrate_ReportsErrorWithoutPassword(t *testing.T) {
	t.Parallel()
	err := postgres.Migrate(t.Context(), "postgres://nobody:hidden@127.0.0.1:1/none?connect_timeout=5")
	require.ErrorContains(t, err, "migrate schema orders")
	require.NotContains(t, err.Error(), "hidden")
}

func TestSchema_ConstraintsMatchDomain(t *testing.T) {
	t.Parallel()
	b := setup(t)
	o := b.create(t)
	for _, status := range order.Statuses() {
		_, err := b.pool.Exec(t.Context(), "UPDATE orders.orders SET status = $2 WHERE id = $1", o.ID, string(status))
		require.NoError(t, err)
	}
	_, err := b.pool.Exec(t.Context(), "UPDATE orders.orders SET status = 'PROCESSING' WHERE id = $1", o.ID)
	var pg *pgconn.PgError
	require.ErrorAs(t, err, &pg)
	require.Equal(t, "orders_status_known", pg.ConstraintName)
	_, err = b.pool.Exec(t.Context(), "UPDATE orders.orders SET total_amount = 1.234 WHERE id = $1", o.ID)
	require.ErrorAs(t, err, &pg)
	require.Equal(t, "orders_total_amount_in_scale", pg.ConstraintName)
}

// Membership in ebb_producer alone must be sufficient for all of the service's operations.
func TestProducerRole_HasRequiredPrivileges(t *testing.T) {
	t.Parallel()
	b := setup(t)
	role := testkit.Name(t, "service")
	_, err := b.pool.Exec(t.Context(), fmt.Sprintf("CREATE ROLE %s NOLOGIN IN ROLE ebb_producer", role))
	require.NoError(t, err)
	t.Cleanup(func() {
		_, err := b.pool.Exec(context.Background(), "DROP ROLE "+role)
		require.NoError(t, err)
	})
	config := b.pool.Config().Copy()
	config.ConnConfig.RuntimeParams["role"] = role
	limited, err := newPool(t, config)
	require.NoError(t, err)
	store := postgres.New(postgres.Config{Pool: limited, Encoder: orders.Encoder{}})
	mine := bundle{store: store, pool: limited}
	o := mine.create(t)
	_, err = store.Create(t.Context(), newOrder(t), keyed("k", "a"))
	require.NoError(t, err)
	mine.applyOutcome(t, o.ID, order.SagaCompensated)
	require.NoError(t, store.SoftDelete(t.Context(), o.ID))
	require.NoError(t, store.Maintain(t.Context()))
	require.NoError(t, store.SaveDeadLetter(t.Context(), &kgo.Record{Topic: "t"}, errors.New("unreadable")))
	skipIDs(t, limited, time.Now())
	_, err = limited.Exec(t.Context(), "SELECT orders.outbox_delete_before('2020-01-01')")
	require.NoError(t, err)
	_, err = limited.Exec(t.Context(), "DELETE FROM orders.outbox")
	require.Error(t, err)
}
