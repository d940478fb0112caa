package outbox_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/producer/outbox"
	"github.com/ebbline/ebb/test/testkit"
)

func TestWrite_ThroughTransactionPooler(t *testing.T) {
	t.Parallel()
	direct := setup(t, orderOutbox)
	dsn := testkit.PgBouncer(t, direct.Config().ConnString(), "pool_mode = transaction")
	for _, events := range [][]outbox.Event{{event(1)}, {event(2), event(3)}} {
		_, err := write(t, testkit.Pool(t, dsn+"&default_query_exec_mode=exec"), orderOutbox, events...)
		require.NoError(t, err)
	}
	written := rows(t, direct, "orders.outbox")
	require.Len(t, written, 3)
	for _, r := range written {
		require.Equal(t, event(1).Payload, r.Payload)
	}
}
