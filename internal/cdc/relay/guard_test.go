package relay

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/testkit"
)

// The stream must stay open while the relay is blocked on Kafka and not reading, because a new
// stream would resend the open transaction's events.
func TestConnect_SetsSessionTimeouts(t *testing.T) {
	t.Parallel()
	conn, err := connect(t.Context(), testkit.DB(t))
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close(t.Context()) })
	for name, want := range map[string]string{"tcp_user_timeout": "0", "wal_sender_timeout": "15s", "statement_timeout": "0"} {
		var value string
		require.NoError(t, conn.QueryRow(t.Context(), "SHOW "+name).Scan(&value))
		require.Equal(t, want, value, name)
	}
}
