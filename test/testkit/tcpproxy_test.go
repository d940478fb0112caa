package testkit_test

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/testkit"
)

func TestTCPProxy_KeepsDeadConnectionsOpen(t *testing.T) {
	t.Parallel()
	proxy, dsn := testkit.ProxyDSN(t, testkit.DB(t))
	briefly := func() context.Context {
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		t.Cleanup(cancel)
		return ctx
	}
	conn, err := pgx.Connect(t.Context(), dsn)
	require.NoError(t, err)

	proxy.Freeze()
	require.ErrorIs(t, conn.Ping(briefly()), context.DeadlineExceeded)
	_, err = pgx.Connect(briefly(), dsn)
	require.ErrorIs(t, err, context.DeadlineExceeded)

	proxy.Thaw()
	conn, err = pgx.Connect(t.Context(), dsn)
	require.NoError(t, err)
	require.NoError(t, conn.Ping(t.Context()))

	proxy.Disconnect()
	require.Error(t, conn.Ping(t.Context()))
}
