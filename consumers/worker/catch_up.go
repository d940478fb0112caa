package worker

import (
	"context"
	"time"

	"github.com/ebbline/ebb/internal/store/inbox"
)

// While Ebb is down, a sleeping step can fall due and its order can be canceled. A consumer that starts finds the step
// at once, but the cancel is still in the WAL or in Kafka. It therefore postpones the delayed steps until Ebb has caught up.
// It does the same for the lost calls, which a recovery has left in doubt, because resending one could charge a canceled order.
// The wait has a deadline, or a stopped monitor or stream would also stop the calls of orders that nobody has canceled.
//
// A timer alone would not do, because it can run out before the other services resume. A running
// consumer does not wait like this, because only the monitor can confirm that a stream has caught
// up. If it did wait, every delayed call would be late, and none would be made without a monitor.

// mustCatchUp reports whether a delayed or lost call could overtake a cancel that was written before the process started.
// If the database cannot tell, it assumes so.
func (c *Consumer) mustCatchUp(ctx context.Context) bool {
	left := time.Until(c.peers.catchUpDeadline)
	if left <= 0 || c.peers.caughtUp.Load() {
		return false
	}
	store := c.calls.cfg.Store
	set, err := store.Definitions.Sources(ctx)
	if err != nil {
		return true
	}
	source := set.Get(c.calls.dest.Aggregate)
	if source.Removed || len(source.CanceledBy) == 0 {
		return false
	}
	endsSoon, err := store.Workers.HasDelayEndingWithin(ctx, c.calls.dest.Name, left)
	if err != nil {
		return true
	}
	if endsSoon {
		return true
	}
	mayHaveLostCalls, err := store.Workers.MayHaveLostCalls(ctx, c.calls.dest.Name)
	if err != nil {
		return true
	}
	return mayHaveLostCalls
}

// catchUp waits until Ebb has caught up or the deadline has passed, and lets the postponed steps be claimed.
// [Process.pollDue] then wakes the dispatcher.
func (c *Consumer) catchUp(ctx context.Context) {
	c.calls.log.InfoContext(ctx, "reading earlier cancels before making delayed calls and resends")
	limited, cancel := context.WithDeadline(ctx, c.peers.catchUpDeadline)
	defer cancel()
	err := inbox.AwaitCancels(limited, c.env, c.calls.cfg.Store, c.calls.dest.Aggregate, c.group)
	if ctx.Err() != nil {
		return
	}
	c.calls.catchingUp.Store(false)
	if err != nil {
		c.calls.log.WarnContext(ctx, "making delayed calls and resends although cancels may be unread", "error", err)
		return
	}
	c.peers.caughtUp.Store(true)
}
