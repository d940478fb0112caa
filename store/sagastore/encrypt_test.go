package sagastore

import (
	"encoding/base64"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/keyring"
	"github.com/ebbline/ebb/saga"
)

// A process without the key must not send an empty event or park the order. The step waits for a
// process that has the key.
func TestStore_EncryptsEvents(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"))
	keys, err := keyring.Parse(base64.StdEncoding.EncodeToString([]byte(strings.Repeat("k", 32))))
	require.NoError(t, err)
	b.cfg.Keyring = keys
	b.read("a", event(1, "OrderCreated", "card-4111", 1))
	require.Equal(t, []string{"t"}, b.texts(`SELECT (encrypted AND payload IS NULL
		AND position(convert_to('card-4111', 'UTF8') in body) = 0)::text::"char"::text FROM ebb.events`))

	b.cfg.Keyring = keyring.Keyring{}
	require.Empty(t, b.claim("a"))
	waiting := b.saga(1).Steps[0]
	require.Equal(t, "READY", waiting.State)
	require.Contains(t, waiting.Reason, "not in EBB_ENCRYPTION_KEY")
	_, err = b.OpenStep(t.Context(), eventID(1), "a", saga.Do)
	require.ErrorContains(t, err, "not in EBB_ENCRYPTION_KEY")

	b.cfg.Keyring = keys
	_, err = b.pool.Exec(t.Context(), "UPDATE ebb.steps SET next_attempt_at = clock_timestamp() - $1::interval", time.Second)
	require.NoError(t, err)
	claimed := b.claim("a")
	require.Len(t, claimed, 1)
	require.JSONEq(t, `{"orderId":"card-4111"}`, string(claimed[0].EventBody))
}
