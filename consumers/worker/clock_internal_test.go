package worker

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestDBConnectivity_ClockJumpPostponesLeaseExpiry(t *testing.T) {
	t.Parallel()
	db := newDBConnectivity()
	start := db.since
	read := func(elapsed, skew time.Duration) time.Duration {
		now := start.Add(elapsed)
		db.observeClock(now.Add(skew), now, now)
		return db.connectedFor(now)
	}
	require.Equal(t, time.Minute, read(time.Minute, time.Hour))
	require.Equal(t, 2*time.Minute, read(2*time.Minute, time.Hour), "constant skew is not a jump")
	require.Zero(t, read(3*time.Minute, 2*time.Hour))
}
