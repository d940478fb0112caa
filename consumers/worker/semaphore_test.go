package worker

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func isGranted(in chan struct{}) bool {
	select {
	case <-in:
		return true
	default:
		return false
	}
}

func TestSemaphore_GrantsInOrder(t *testing.T) {
	t.Parallel()
	g := newSemaphore(1)
	a := g.acquire()
	b := g.acquire()
	c := g.acquire()
	d := g.acquire()
	require.True(t, isGranted(a))
	require.False(t, isGranted(b))
	require.True(t, g.cancel(b))
	require.False(t, g.cancel(a), "a granted slot cannot be canceled")
	g.release()
	require.True(t, isGranted(c))
	require.False(t, isGranted(b))
	g.resize(2)
	require.True(t, isGranted(d))
	e := g.acquire()
	g.resize(0)
	g.release()
	g.release()
	require.False(t, isGranted(e), "the limit is 0")
	g.resize(1)
	require.True(t, isGranted(e))
}

// G10: no call starts during shutdown, even if a slot is freed.
func TestG10_GrantsNoSlotAfterShutdown(t *testing.T) {
	t.Parallel()
	stopping := make(chan struct{})
	c := &caller{shared: &shared{slots: newSemaphore(1)}, stopping: stopping}
	soon := time.Now().Add(time.Minute)
	require.True(t, c.acquireSlot(soon))
	c.slots.release()
	close(stopping)
	for range 3 { // repeat to detect a leaked slot
		require.False(t, c.acquireSlot(soon))
	}
	require.Zero(t, c.slots.block)
}
