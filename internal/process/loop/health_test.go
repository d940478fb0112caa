package loop_test

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/process/loop"
)

func TestHealth_ListsOnlyPersistentFailures(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var health loop.Health
		var claims, calls loop.Failure
		ctx, cancel := context.WithCancel(loop.WithHealth(t.Context(), &health))
		defer cancel()
		log := slog.New(slog.DiscardHandler)
		denied := errors.New("denied")
		observe := func(err error) []string {
			claims.Observe(ctx, log, err, "claim")
			calls.Log(ctx, log, err, "call")
			<-time.After(10 * time.Second)
			return health.Failures()
		}
		require.Empty(t, observe(denied), "a single failure")
		require.Equal(t, []string{"claim: denied"}, observe(denied))
		require.Empty(t, observe(nil))
		require.Empty(t, observe(denied))
		require.NotEmpty(t, observe(denied))
		<-time.After(time.Hour)
		require.Empty(t, health.Failures(), "no longer retried")
		require.NotEmpty(t, observe(denied))
		cancel()
		require.Empty(t, health.Failures(), "the loop has exited")
	})
}
