package postgres_test

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDocumentedErasure_RemovesCustomer(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../README.md")
	require.NoError(t, err)
	_, rest, _ := strings.Cut(string(page), "```sql\n")
	statements, _, _ := strings.Cut(rest, "```")
	b := setup(t)
	for _, customer := range []string{"c-1", "c-2"} {
		o := newOrder(t)
		o.CustomerID = customer
		_, err := b.store.Create(t.Context(), o, keyed(customer, "a"))
		require.NoError(t, err)
	}

	_, err = b.pool.Exec(t.Context(), statements)
	require.NoError(t, err)

	var remaining string
	require.NoError(t, b.pool.QueryRow(t.Context(), `SELECT concat_ws('; ',
		(SELECT string_agg(customer_id, ' ' ORDER BY id) FROM orders.orders),
		(SELECT string_agg(aggregateid, ' ') FROM orders.outbox),
		(SELECT string_agg(key, ' ') FROM orders.request_keys))`).Scan(&remaining))
	require.Equal(t, "erased c-2; 2; c-2", remaining)
}
