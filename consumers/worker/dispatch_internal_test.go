package worker

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// A claim that returns after its deadline is released without affecting the claim-ahead estimate.
func TestAwaitSlot_ExcludesSlowClaimFromLatency(t *testing.T) {
	t.Parallel()
	c := &caller{shared: &shared{slots: newSemaphore(1)}}
	c.latency.observe(100 * time.Millisecond)
	require.True(t, c.awaitSlot(time.Now().Add(time.Hour)))

	require.False(t, c.awaitSlot(time.Now().Add(-time.Minute)))
	require.Equal(t, 10, c.latency.within(time.Second, 1, 100))
}
