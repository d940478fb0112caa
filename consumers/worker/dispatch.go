package worker

import (
	"cmp"
	"context"
	"errors"
	"math"
	"sync"
	"time"

	"github.com/ebbline/ebb/internal/process/failpoint"
	"github.com/ebbline/ebb/internal/process/sleep"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// dispatch claims due steps and starts their attempts until ctx is canceled.
func (c *caller) dispatch(ctx context.Context) {
	wakeups, unsubscribe := c.cfg.Store.Workers.Subscribe(c.dest.Name, c.dir)
	defer unsubscribe()
	defer c.inFlight.leave(c.queue)
	maxCandidates := 0
	turn := 1 // advances with each claim that takes a step
	for ctx.Err() == nil {
		slots, wait := c.reserve(c.queue, c.cfg.Batch)
		if slots == 0 {
			c.sleep(ctx, nil, wait)
			continue
		}
		started := time.Now()
		batch, err := c.claim(ctx, slots, maxCandidates, turn%oldestFirstEvery == 0)
		c.unreserve(c.queue, slots-len(batch.Claimed))
		c.claims.Observe(ctx, c.log, err, "failed to claim steps")
		if err != nil {
			sleep.For(ctx, claimRetryDelay) // c.sleep would wake on the slots just released
			continue
		}
		c.start(c.queue, batch.Claimed, started)
		if len(batch.Claimed) > 0 {
			turn++
		}
		if len(batch.Unread) > 0 {
			c.retryDecode(ctx, batch.Unread)
			continue
		}
		// Widen the search after a miss, so that the single probe of a recovering destination does
		// not depend on the first due step.
		if missed := batch.More && len(batch.Claimed)+batch.Settled == 0; missed {
			maxCandidates = candidatesAfterMiss
		} else {
			maxCandidates = 0
		}
		if batch.More {
			c.inFlight.noteDemand(time.Now(), c.queue)
		}
		if !batch.More || len(batch.Claimed)+batch.Settled == 0 {
			c.sleep(ctx, wakeups, c.untilDue(batch))
		}
	}
}

// oldestFirstEvery is how often a claim takes the oldest due steps rather than first attempts, so
// that a backlog of new events cannot starve polls and retries.
const oldestFirstEvery = 4

// candidatesAfterMiss is how many due steps are considered after a claim that returned none.
const candidatesAfterMiss = 16

// claimRetryDelay is the delay before retrying a failed claim, for example during a database
// outage.
const claimRetryDelay = 200 * time.Millisecond

// claim claims up to slots steps. It ignores cancellation because a claim that commits without this
// process knowing would be stuck until its lease expires.
func (c *caller) claim(ctx context.Context, slots, maxCandidates int, oldestFirst bool) (sagastore.ClaimBatch, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), c.dest.lease())
	defer cancel()
	req := c.claimRequest(slots)
	req.MaxCandidates = maxCandidates
	req.OldestFirst = oldestFirst
	return observed(c.record.db, c.cfg.Store.Steps.Claim)(ctx, req)
}

func (c *caller) claimRequest(slots int) sagastore.ClaimRequest {
	req := sagastore.ClaimRequest{
		Destination: c.dest.Name, Direction: c.dir, Worker: c.cfg.Worker, Limit: slots, Lease: c.dest.lease(), Prepare: c.prepare,
		Version: c.dest.Version, LookupLease: c.dest.LookupLease, CatchingUp: c.catchingUp.Load(),
		TestConditions: c.dest.Endpoint.TestConditions,
	}
	if c.dest.Connection != nil {
		req.Connection = c.dest.Connection()
	}
	return req
}

// prepare renders a request; see [Endpoint.Prepare].
func (c *caller) prepare(ctx context.Context, m sagastore.Claimed, responses map[string]sagastore.Response) sagastore.Prepared {
	c.size.observeUpstream(responses)
	return c.dest.Endpoint.Prepare(ctx, m, responses)
}

// reserve reserves slots, limited by most. It returns the number reserved and how long to wait if
// that is zero. Release unused slots with unreserve.
func (c *caller) reserve(by claimSource, limit int) (int, time.Duration) {
	c.claiming.Lock()
	defer c.claiming.Unlock()
	n, wait := c.freeSlots(by, limit)
	c.inFlight.add(by, n)
	c.unstored.Add(int64(n))
	return n, wait
}

// unreserve releases slots that were not used.
func (c *caller) unreserve(by claimSource, n int) {
	c.unstored.Add(int64(-n))
	c.inFlight.add(by, -n)
}

// busyRetryDelay is the delay before claiming again if a due step was skipped, usually because its
// aggregate was locked. After a shorter delay, a claim often finds the same lock.
const busyRetryDelay = 6 * time.Millisecond

// untilDue returns how long to wait before the next claim, based on the last batch.
func (c *caller) untilDue(b sagastore.ClaimBatch) time.Duration {
	switch {
	case b.Busy > 0:
		return busyRetryDelay
	case b.Next >= 0:
		return b.Next + time.Millisecond
	default:
		return math.MaxInt64 // Process.pollDue makes up for a lost wakeup
	}
}

// freeSlots returns the number of claims permitted now, and how long to wait if that is zero.
func (c *caller) freeSlots(by claimSource, limit int) (int, time.Duration) {
	now := time.Now()
	allowed, wait := c.breaker.allow(now, c.inFlight.count(c.dir))
	if allowed == 0 {
		c.inFlight.leave(by) // the other direction need not leave it a share
		return 0, wait
	}
	if c.limiter != nil {
		if tokens := max(int(c.limiter.Tokens()), 0); tokens < allowed {
			allowed = tokens
			wait = c.limits.RateInterval
		}
	}
	slots := c.inFlight.slots()
	ahead := c.latency.within(c.dest.ClaimAhead, slots, 2*c.cfg.Batch)
	unstored := slots + ahead + c.cfg.Batch - int(c.unstored.Load()) // allow one batch of unstored results
	return c.inFlight.grant(now, by, min(limit, c.cfg.Batch, unstored, c.affordable()), ahead, allowed), wait
}

// sleep waits up to d for a wakeup or, if wakes is nil, for a free slot.
func (c *caller) sleep(ctx context.Context, wakeups <-chan struct{}, d time.Duration) {
	t := time.NewTimer(d)
	defer t.Stop()
	freed := c.inFlight.freed[c.queue]
	if wakeups != nil {
		freed = nil // waiting for work, not for a slot
	}
	select {
	case <-ctx.Done():
	case <-wakeups:
	case <-freed:
	case <-t.C:
	}
}

// start launches an attempt for each claim. The slots must already be reserved.
func (c *caller) start(from claimSource, claimed []sagastore.Claimed, started time.Time) {
	if c.limiter != nil {
		// Both claim loops may have counted the same tokens. ReserveN makes up for any excess by
		// delaying later calls.
		c.limiter.ReserveN(time.Now(), len(claimed))
	}
	c.size.observeClaims(claimed)
	deadline := started.Add(c.dest.LeaseMargin)
	announceRedos := sync.OnceValue(func() bool { return c.announceRedos(c.calls, claimed, deadline) })
	for _, m := range claimed {
		m.Deadline = deadline
		if m.Recheck != nil {
			c.attempts.Go(c.stopping, func() { c.recheck(c.calls, m, from) })
			continue
		}
		c.record.open.add(m)
		c.attempts.Go(c.stopping, func() { c.attempt(c.calls, m, from, announceRedos) })
	}
}

// announceRedos announces the redos among the claims, and reports whether they may be sent.
func (c *caller) announceRedos(ctx context.Context, claimed []sagastore.Claimed, deadline time.Time) bool {
	announcing, cancel := context.WithTimeout(ctx, time.Until(deadline)/2) // leave time for the calls
	defer cancel()
	if err := c.cfg.Store.Compensations.AnnounceRedos(announcing, claimed); err != nil {
		c.log.WarnContext(ctx, "failed to announce a redo in Kafka; retrying", "error", err)
		sleep.For(ctx, claimRetryDelay) // a released step is due at once
		return false
	}
	return true
}

// attempt makes one call and submits its result, or releases the claim. The attempts of a batch share announceRedos.
func (c *caller) attempt(ctx context.Context, m sagastore.Claimed, from claimSource, announceRedos func() bool) {
	result := sagastore.AttemptResult{Released: true}
	maySend := m.Redo == nil || announceRedos()
	acquired := maySend && c.acquireSlot(m.Deadline)
	if acquired {
		result = c.call(ctx, m)
		c.slots.release()
		interrupted := ctx.Err() != nil && !processed(result.Result.Outcome)
		result.Released = result.Released || interrupted
		if result.Released {
			logLost(ctx, c.log, &m, "claim released")
		}
	}
	result.Claimed = m
	result.Worker = c.cfg.Worker
	if !result.Released {
		c.reportHealth(ctx, &result)
		result.TruncateResponse()
	}
	// Free the slot now. The attempt stays outstanding, protected by its lease, until its result is
	// stored.
	c.inFlight.add(from, -1)
	stored := c.onStored(ctx, m)
	if err := c.record.results.Submit(context.WithoutCancel(ctx), result, stored); err != nil {
		stored(err)
	}
}

// acquireSlot waits for a slot and reports whether it got one. If not, the claim must be released.
// It fails if the breaker opens or the budget is overdrawn while it waits, if no slot is freed in time
// for the call, or if shutdown has started, even when a slot is free.
func (c *caller) acquireSlot(deadline time.Time) bool {
	if !c.awaitSlot(deadline) {
		return false
	}
	select {
	case <-c.stopping:
		c.slots.release()
		return false
	default:
		return true
	}
}

func (c *caller) awaitSlot(deadline time.Time) bool {
	in := c.slots.acquire()
	select {
	case <-in:
		return true
	default:
	}
	timeout := time.Until(deadline) / 2
	if timeout <= 0 { // a slow claim is not destination latency
		return c.releaseLate(in)
	}
	t := time.NewTimer(timeout)
	defer t.Stop()
	select {
	case <-in:
	case <-c.stopping:
		return c.releaseLate(in)
	case <-t.C:
		c.latency.observe(timeout) // latency was underestimated
		return c.releaseLate(in)
	}
	if !c.breaker.closed() || c.isOverdrawn() {
		c.slots.release()
		return false
	}
	return true
}

// releaseLate stops waiting for a slot, releases it if it has just been acquired, and returns
// false.
func (c *caller) releaseLate(in chan struct{}) bool {
	withdrawn := c.slots.cancel(in)
	if !withdrawn {
		c.slots.release()
	}
	return false
}

// call makes the call between two failpoints.
func (c *caller) call(ctx context.Context, m sagastore.Claimed) sagastore.AttemptResult {
	if failpoint.HitIn("worker.before-send", m.Dest) != nil {
		return sagastore.AttemptResult{Released: true}
	}
	c.calling.Add(1)
	defer c.calling.Add(-1)
	started := time.Now()
	result := c.dest.Endpoint.Attempt(ctx, m)
	c.latency.observe(time.Since(started))
	c.size.response.observe(len(result.Exchange.Body)+len(result.Undo), 1)
	result.Released = result.Released || failpoint.HitIn("worker.after-response", m.Dest) != nil
	return result
}

// processed reports whether the destination has processed the call or the lookup.
func processed(c saga.Outcome) bool {
	return c == saga.OutcomeSucceeded || c == saga.OutcomeRejected || c == saga.OutcomePending || c == saga.OutcomeNotFound
}

// reportHealth feeds the result to the breaker and health tracker, and marks a failure as
// step-specific or part of an outage.
func (c *caller) reportHealth(ctx context.Context, result *sagastore.AttemptResult) {
	now := time.Now()
	call := callKeyOf(&result.Claimed)
	blamed := blameDestination
	abortAccepted := result.Result.Outcome == saga.OutcomeAbort && result.Exchange.Status/100 == 2
	if processed(result.Result.Outcome) || abortAccepted {
		c.health.recordResponse(call, cmp.Or(result.Exchange.Started, now), !c.breaker.closed())
	} else {
		blamed = c.health.recordFailure(call, result.Exchange.Status, now)
	}
	signal := healthSignalOf(result, blamed)
	after := c.breaker.result(now, result.Saga, signal)
	switch after {
	case BreakerOpen:
		c.health.recordOutage()
		c.outages.Log(ctx, c.log, errors.New(result.Result.Reason), "destination unavailable")
	case BreakerClosed:
		c.outages.Log(ctx, c.log, nil, "destination unavailable")
	}
	c.cfg.Metrics.observeCall(result)
	suggestsOutage := signal == signalFailure || signal == signalNoResponse
	result.Result.Outage = after == BreakerOpen || after == BreakerRamping && suggestsOutage
	result.Result.Healthy = blamed != blameDestination && !result.Result.Outage
}

// onStored returns the callback that finishes an attempt after its result is written. If the write
// failed, the step resumes when its lease expires.
func (c *caller) onStored(ctx context.Context, m sagastore.Claimed) func(error) {
	return func(err error) {
		c.record.open.remove(m)
		c.unstored.Add(-1)
		c.inFlight.wake()
		if err != nil {
			c.log.WarnContext(ctx, "failed to store result", "saga", m.Saga.String(), "direction", m.Dir.String(), "epoch", m.Epoch, "error", err)
		}
	}
}
