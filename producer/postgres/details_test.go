package postgres_test

import (
	"encoding/json"
	"testing"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/producer/order"
	"github.com/ebbline/ebb/producer/postgres"
	"github.com/ebbline/ebb/schemas"
)

func TestLinesAndMetadata_RebuiltAndErased(t *testing.T) {
	t.Parallel()
	b, restored := setup(t), setup(t)
	n := newOrder(t)
	n.Lines = []order.Line{{SKU: "a-1", Name: "Engraved pen", Quantity: 2, Price: n.Amount}}
	n.Metadata = map[string]string{"phone": "+15005550006"}
	created, err := b.store.Create(t.Context(), n, order.Request{})
	require.NoError(t, err)
	o := created.Order

	var event schemas.OrderCreated
	var payload []byte
	require.NoError(t, b.pool.QueryRow(t.Context(), "SELECT payload FROM orders.outbox").Scan(&payload))
	require.NoError(t, json.Unmarshal(payload, &event))
	_, _, err = restored.store.Rebuild(t.Context(), uuid.MustParse(o.CreatedEvent), 1, &event)
	require.NoError(t, err)
	got, err := restored.store.Get(t.Context(), o.ID)
	require.NoError(t, err)
	require.Equal(t, n.Lines, got.Lines)
	require.Equal(t, n.Metadata, got.Metadata)

	require.NoError(t, pgx.BeginFunc(t.Context(), b.pool, func(tx pgx.Tx) error {
		_, err := postgres.Retention{}.Erase(t.Context(), tx, o.Number())
		return err
	}))
	got, err = b.store.Get(t.Context(), o.ID)
	require.NoError(t, err)
	require.Empty(t, got.Lines)
	require.Empty(t, got.Metadata)
}
