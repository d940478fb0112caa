package worker

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

// unlimited is the limit returned by a closed breaker.
const unlimited = math.MaxInt

func TestInFlight_SharesSlotsUnderContention(t *testing.T) {
	t.Parallel()
	now := time.Now()
	f := newInFlight(5)
	require.Equal(t, 5, f.grant(now, fromQueue, 9, 0, unlimited), "an uncontended cause gets every slot")
	require.Equal(t, 5, f.grant(now, fromResult, 9, 0, unlimited))
	f.add(fromQueue, 5)
	require.Zero(t, f.grant(now, fromResult, 1, 0, unlimited))
	f.noteDemand(now, fromResult)
	f.add(fromQueue, -1)
	require.Zero(t, f.grant(now, fromQueue, 1, 0, unlimited), "the queue holds 4 slots, above its share of 3")
	require.Equal(t, 1, f.grant(now, fromResult, 2, 0, unlimited))
	f.add(fromResult, 1)
	f.add(fromQueue, -2)
	require.Equal(t, 1, f.grant(now, fromQueue, 9, 0, unlimited))
	f.noteDemand(now, fromQueue)
	require.Equal(t, 1, f.grant(now, fromResult, 9, 0, unlimited), "results hold 1 of their 2 slots")
	require.Equal(t, 2, f.grant(now.Add(demandWindow), fromResult, 9, 0, unlimited), "demand expires")
}

func TestInFlight_SingleSlotGoesToQueue(t *testing.T) {
	t.Parallel()
	now := time.Now()
	f := newInFlight(1)
	f.noteDemand(now, fromQueue)
	f.noteDemand(now, fromResult)
	require.Equal(t, 1, f.grant(now, fromQueue, 1, 0, unlimited))
	require.Zero(t, f.grant(now, fromResult, 1, 0, unlimited))
}

// Neither direction may starve the other, even with a single slot or a single rate limit token.
func TestInFlight_AlternatesDirections(t *testing.T) {
	t.Parallel()
	for name, limits := range map[string]struct{ places, allowed int }{"one slot": {1, unlimited}, "one call allowed": {9, 1}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			now := time.Now()
			f := newInFlight(limits.places)
			var made [numSources]int
			for range 20 {
				out := 0
				who := claimSource(0)
				for _, by := range []claimSource{fromResult, fromQueue, fromUndo} {
					f.noteDemand(now, by) // unlimited backlog
					if n := f.grant(now, by, 9, 0, limits.allowed-out); n > 0 {
						require.Equal(t, 1, n)
						f.add(by, n)
						out += n
						who = by
						made[by]++
					}
				}
				require.Equal(t, 1, out)
				f.add(who, -1)
				now = now.Add(time.Minute) // slow calls
			}
			require.Positive(t, made[fromQueue])
			require.InDelta(t, made[fromQueue], made[fromUndo], 1)
		})
	}
}

// A finished call frees its slot, but the number of unstored results is bounded.
func TestReserve_BoundsUnstoredResults(t *testing.T) {
	t.Parallel()
	p := NewProcess(ProcessConfig{Env: testkit.Env(nil), Store: &sagastore.Store{}, Worker: "w1", Batch: 1})
	c := p.caller(Destination{Name: "billing", Endpoint: noEndpoint{}, Limits: config.Limits{Concurrency: 2}}, saga.Undo)
	reserve := func() int {
		n, _ := c.reserve(fromUndo, 9)
		return n
	}
	for range 3 { // two slots, and a batch of one
		require.Equal(t, 1, reserve())
		c.inFlight.add(fromUndo, -1)
	}
	require.Zero(t, reserve())
	c.unstored.Add(-1)
	require.Equal(t, 1, reserve())
	c.unreserve(fromUndo, 1)
	c.awaitStored(0)
	c.unstored.Add(-2)
	c.awaitStored(time.Minute)
}

func TestClaimAhead_AdaptsToLatency(t *testing.T) {
	t.Parallel()
	var p latencyEstimate
	require.Zero(t, p.within(time.Second, 4, 99), "no latency samples yet")
	p.observe(100 * time.Millisecond)
	require.Equal(t, 40, p.within(time.Second, 4, 99))
	require.Equal(t, 9, p.within(time.Second, 4, 9))
	for range 99 {
		p.observe(8 * time.Second)
	}
	require.Zero(t, p.within(time.Second, 4, 99), "a slow destination does not claim ahead")
	require.Equal(t, 7, newInFlight(2).grant(time.Now(), fromQueue, 7, 5, unlimited))
}
