package worker

import (
	"context"
	"errors"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// recheck polls a finished request that a webhook has named, and stores the result. It takes a slot like any call. The
// breaker does not learn of it, because a poll that keeps failing must not slow down new orders.
//
// If the result cannot be stored, the poll is repeated when its lease expires.
func (c *caller) recheck(ctx context.Context, m sagastore.Claimed, from claimSource) {
	result := sagastore.AttemptResult{Released: true}
	acquired := c.acquireSlot(m.Deadline)
	if acquired {
		result = c.call(ctx, m)
		c.slots.release()
	}
	result.Claimed = m
	defer c.unreserve(from, 1)

	storing, cancel := context.WithTimeout(context.WithoutCancel(ctx), c.cfg.storeGrace())
	defer cancel()
	err := c.cfg.Store.Steps.RecordRecheck(storing, result)
	if err != nil && !errors.Is(err, saga.ErrFenced) {
		c.log.WarnContext(ctx, "failed to store the result of a recheck", "saga", m.Saga.String(), "direction", m.Dir.String(), "error", err)
	}
}
