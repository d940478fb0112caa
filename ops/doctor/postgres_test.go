package doctor

import (
	"context"
	"io"
	"maps"
	"net"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/testkit"
)

// Settings that need a restart are tested without a server.
func TestSettings(t *testing.T) {
	t.Parallel()
	good := map[string]string{
		"wal_level": "logical", "synchronous_commit": "on", "fsync": "on", "max_slot_wal_keep_size": "51200",
		"max_locks_per_transaction": "64", "max_connections": "100", "max_prepared_transactions": "0",
	}
	require.Empty(t, checkSettings(good))
	for name, test := range map[string]struct {
		value string
		level Level
	}{
		"wal_level": {"replica", Error}, "synchronous_commit": {"off", Error}, "fsync": {"off", Warn}, "max_slot_wal_keep_size": {"-1", Warn},
		"idle_replication_slot_timeout": {"3600", Warn}, "max_locks_per_transaction": {"10", Warn},
	} {
		settings := maps.Clone(good)
		settings[name] = test.value
		found := checkSettings(settings)
		require.Len(t, found, 1, name)
		require.Equal(t, test.level, found[0].Level, name)
	}
}

func TestDirect_DetectsPooler(t *testing.T) {
	t.Parallel()
	dsn := testkit.DB(t)
	for _, pooled := range []bool{false, true} {
		cfg, err := pgx.ParseConfig(dsn)
		require.NoError(t, err)
		if pooled {
			addr := pooler(t, cfg.Config)
			cfg.DialFunc = func(ctx context.Context, _, _ string) (net.Conn, error) {
				return (&net.Dialer{}).DialContext(ctx, "tcp", addr)
			}
		}
		conn, err := pgx.ConnectConfig(t.Context(), cfg)
		require.NoError(t, err)
		found, err := (&Doctor{conn: conn}).checkPooler(t.Context())
		require.NoError(t, err)
		require.Len(t, found, map[bool]int{true: 1, false: 0}[pooled])
		require.NoError(t, conn.Close(t.Context()))
	}
}

// pooler starts a proxy that rewrites the backend process ID, as connection poolers do.
func pooler(t *testing.T, to pgconn.Config) string {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	network, address := pgconn.NetworkAddress(to.Host, to.Port)
	done := make(chan struct{})
	go func() {
		defer close(done)
		client, err := ln.Accept()
		if err != nil {
			return
		}
		defer client.Close()
		server, err := net.Dial(network, address)
		if err != nil {
			return
		}
		defer server.Close()
		go func() { _, _ = io.Copy(server, client); _ = server.Close() }()
		from := pgproto3.NewFrontend(server, server)
		for {
			msg, err := from.Receive()
			if err != nil {
				return
			}
			if key, ok := msg.(*pgproto3.BackendKeyData); ok {
				key.ProcessID++
			}
			raw, err := msg.Encode(nil)
			if err != nil {
				return
			}
			if _, err := client.Write(raw); err != nil {
				return
			}
		}
	}()
	t.Cleanup(func() {
		_ = ln.Close()
		testkit.Receive(t, done, "the pooler to exit")
	})
	return ln.Addr().String()
}
