package inbox_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/test/testkit"
)

func TestAwaitCancels_NeedsOneReaderAtTheEnd(t *testing.T) {
	t.Parallel()
	h := newHotel(t)
	env := testkit.Env(h.pool, h.kafka.Brokers...)
	await := func(ctx context.Context) error {
		return inbox.AwaitCancels(ctx, env, h.store, "booking", names.Default.Group("room"))
	}
	h.publish("booking", "Placed", "1")
	h.applySource("created_by: Placed")
	h.applyDestinations("Placed", "room")
	require.NoError(t, await(testkit.Context(t)), "the only record predates the source")

	for _, reader := range []string{"room", sourceReader} {
		h.publish("booking", "Canceled", "1")
		brief, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
		require.Error(t, await(brief))
		cancel()
		h.read(reader)
		require.NoError(t, await(testkit.Context(t)), reader)
	}
}
