package worker

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ebbline/ebb/internal/process/loop"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// The loops in this file run once per process and cover all of its destinations, so that an idle
// destination costs no statements.

// pollTimeout keeps a dead connection from stopping a loop.
const pollTimeout = 10 * time.Second

// pollDue wakes the dispatchers that have missed a wakeup. It includes the steps that become due
// before the next poll, so that their dispatchers can set a timer.
func (p *Process) pollDue(ctx context.Context) {
	polls := loop.Loop{Name: "poll for due steps", Interval: p.cfg.PollInterval, Timeout: pollTimeout, WaitFirst: true, Logger: p.cfg.Logger}
	polls.Run(ctx, func(ctx context.Context) error { return p.cfg.Store.Workers.WakeDue(ctx, p.cfg.PollInterval) })
}

// pollLeases signals the callers that have expired leases. When the process is idle, only this
// statement shows that the database is reachable.
func (p *Process) pollLeases(ctx context.Context) {
	polls := loop.Loop{
		Name:    "check leases",
		Timeout: time.Minute,
		Wake:    p.callers.added, // its lease may be shorter
		Logger:  p.cfg.Logger,
	}
	polls.Run(ctx, func(ctx context.Context) error {
		polls.Interval = time.Second
		within := polls.Timeout
		for _, c := range p.callers.all() {
			polls.Interval = min(polls.Interval, c.dest.leaseCheckInterval())
			within = min(within, c.dest.maxStall())
		}
		return p.checkLeases(ctx, within)
	})
}

func (p *Process) checkLeases(ctx context.Context, within time.Duration) error {
	callers := p.callers.all()
	if len(callers) == 0 {
		return nil // the database may not have been verified yet
	}
	bounded, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	sent := time.Now()
	leases, err := p.cfg.Store.Workers.CheckLeases(bounded)
	p.record.db.observe(err)
	if err != nil {
		return err
	}
	p.record.db.observeClock(leases.At, sent, time.Now())
	for _, c := range callers {
		if !leases.Expired(c.dest.Name, c.dir) {
			c.leases.Observe(ctx, c.log, nil, msgExpireFailed)
			continue
		}
		select {
		case c.expired <- struct{}{}:
		default: // still busy; the next check tries again
		}
	}
	return nil
}

const msgExpireFailed = "failed to expire leases"

// expire releases claims with expired leases when pollLeases finds any. It does nothing until the
// database has been continuously reachable for a full lease.
func (c *caller) expire(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.expired:
		}
		if c.record.db.connectedFor(time.Now()) < c.dest.lease() {
			continue
		}
		lost, err := c.cfg.Store.Steps.Expire(ctx, c.dest.Name, c.dir, c.cfg.Batch, c.dest.maxStall())
		c.record.db.observe(err)
		c.leases.Observe(ctx, c.log, err, msgExpireFailed)
		if len(lost) > 0 {
			c.log.InfoContext(ctx, "leases expired", "steps", len(lost))
		}
		for i := range lost {
			logLost(ctx, c.log, &lost[i], "lease expired")
		}
	}
}

// sendHeartbeats updates the process's share of each destination's limits until ctx is canceled.
func (p *Process) sendHeartbeats(ctx context.Context) {
	heartbeats := loop.Loop{
		Name: "count destination workers", Interval: heartbeatInterval, Timeout: pollTimeout, WaitFirst: true, Logger: p.cfg.Logger,
	}
	heartbeats.Run(ctx, p.updateShares)
}

// repair cleans up after a clock change or a frozen process until ctx is canceled. It is independent
// of the heartbeats, which a frozen process can block by exhausting the pool.
func (p *Process) repair(ctx context.Context) {
	repairs := loop.Loop{
		Name: "repair sessions and timers", Interval: heartbeatInterval, Timeout: pollTimeout, WaitFirst: true, LogOnly: true,
		Logger: p.cfg.Logger,
	}
	repairs.Run(ctx, p.repairOnce)
}

func (p *Process) repairOnce(ctx context.Context) error {
	var destinations []string
	for _, c := range p.callers.all() {
		destinations = append(destinations, c.name)
	}
	if len(destinations) == 0 {
		return nil
	}
	slices.Sort(destinations)
	// First, because it is the only statement that runs while the pool is exhausted.
	sessions, terminateErr := p.cfg.Store.Workers.TerminateStalledSessions(ctx, pgsession.IdleInTransaction)
	if terminateErr == nil && sessions > 0 {
		p.cfg.Logger.WarnContext(ctx, "terminated sessions of a process frozen mid-transaction", "sessions", sessions)
	}
	steps, rebaseErr := p.cfg.Store.Workers.RebaseTimers(ctx, slices.Compact(destinations)...)
	if rebaseErr == nil && steps > 0 {
		p.cfg.Logger.WarnContext(ctx, "the database clock was set back; rescheduled steps", "steps", steps)
	}
	return errors.Join(terminateErr, rebaseErr)
}

// updateShares sends one heartbeat for all running destinations. The shares are unchanged if the
// database is unavailable.
func (p *Process) updateShares(ctx context.Context) error {
	var running []*shared
	var callers []sagastore.Caller
	locked := map[*shared]bool{}
	for _, c := range p.callers.all() {
		if locked[c.shared] {
			continue
		}
		locked[c.shared] = true
		c.sharing.Lock() // so that the heartbeat does not register a caller again after it has left
		defer c.sharing.Unlock()
		if len(c.running) > 0 {
			running = append(running, c.shared)
			callers = append(callers, c.asCaller())
		}
	}
	if len(running) == 0 {
		return nil
	}
	seen, err := p.cfg.Store.Workers.Heartbeat(ctx, p.cfg.Worker, heartbeatTimeout, callers...)
	for i := range seen {
		running[i].updateShare(ctx, seen[i])
	}
	return err
}
