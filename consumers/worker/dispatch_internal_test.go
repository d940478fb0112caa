package worker

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/endpoint"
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

// Without the version, the store would hand this caller the requests of a newer file.
func TestClaimRequest_NamesTheVersionOfTheEndpoint(t *testing.T) {
	t.Parallel()
	file, err := config.Parse("pay.yaml", []byte("{ destination: pay, on: placed, handler: go, undo: none }"))
	require.NoError(t, err)
	ep, err := endpoint.New(endpoint.Config{Live: file})
	require.NoError(t, err)
	defer ep.Close()

	c := &caller{dest: DestinationOf(ep, 7)}
	require.Equal(t, 7, c.claimRequest(1).Version)
}
