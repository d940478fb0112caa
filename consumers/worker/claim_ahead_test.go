package worker_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

// claimedAhead sends ten orders to a consumer with two slots, whose previously fast destination now
// hangs.
func claimedAhead(t *testing.T, change func(*settings)) (*fixture, *running) {
	t.Helper()
	b := setup(t)
	run := b.start(func(c *settings) {
		c.Concurrency = 2
		c.ClaimAhead = time.Minute
		change(c)
	})
	b.createOrders(1, 1)
	b.awaitCompleted(1)
	b.fakeEndpoint.on(func(ctx context.Context, c sagastore.Claimed, _ int) sagastore.AttemptResult {
		if b.fakeEndpoint.block(ctx) != nil {
			return sagastore.AttemptResult{
				Result:   saga.Result{Outcome: saga.OutcomeUnknown, Reason: "cut off"},
				Exchange: sagastore.Exchange{Sent: true},
			}
		}
		return b.fakeEndpoint.succeed(c)
	})
	b.createOrders(2, 11)
	return b, run
}

func (b *fixture) awaitAllClaimed() {
	b.t.Helper()
	b.until(func() (bool, string) {
		claimed := b.count("SELECT count(*) FROM ebb.steps WHERE state = 'CALLING'")
		out, _ := b.fakeEndpoint.inFlight()
		return claimed == 10 && out == 2, fmt.Sprintf("%d claimed, %d called", claimed, out)
	})
}

func TestClaimAhead_WaitsForSlot(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b, run := claimedAhead(t, func(c *settings) { c.LeaseMargin = time.Hour })
	b.awaitAllClaimed()
	b.fakeEndpoint.unblock()
	b.awaitCompleted(11)
	run.end()
	_, limit := b.fakeEndpoint.inFlight()
	require.Equal(t, 2, limit)
	require.Equal(t, 11, b.fakeEndpoint.count())
	require.Equal(t, 11, b.count("SELECT count(*) FROM ebb.steps WHERE epoch = 1"), "each was claimed once")
}

// G10: steps that are waiting for a slot at shutdown are not sent, and the attempt is not counted.
func TestG10_ReleasesWaitingClaimsOnShutdown(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b, run := claimedAhead(t, func(c *settings) {
		c.LeaseMargin = time.Hour
		c.Grace = time.Minute
	})
	b.awaitAllClaimed()
	run.stop()
	b.until(func() (bool, string) {
		back := b.count("SELECT count(*) FROM ebb.steps WHERE state = 'READY' AND attempt = 0 AND epoch = 1 AND doubt = ''")
		return back == 8, fmt.Sprintf("%d released", back)
	})
	b.fakeEndpoint.unblock()
	run.end()
	require.Equal(t, 3, b.fakeEndpoint.count())
}

// A claim that gets no slot in time is released so that another process can take it.
func TestDispatcher_ReleasesUnusedClaims(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b, run := claimedAhead(t, func(c *settings) { c.LeaseMargin = 300 * time.Millisecond })
	b.until(func() (bool, string) {
		back := b.count("SELECT count(*) FROM ebb.steps WHERE epoch > 1 OR epoch = 1 AND attempt = 0")
		return back == 8, fmt.Sprintf("%d released", back)
	})
	b.fakeEndpoint.unblock()
	b.awaitCompleted(11)
	run.end()
	require.Equal(t, 11, b.fakeEndpoint.count())
}
