package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ebbline/ebb/internal/destinations"
	"github.com/ebbline/ebb/internal/process/loop"
	"github.com/ebbline/ebb/internal/process/sleep"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/inbox"
)

// caller makes the calls to one destination in one direction.
type caller struct {
	*shared
	*circuit
	cfg    ProcessConfig
	dest   Destination
	dir    saga.Direction
	record *recorder
	log    *slog.Logger
	// decoder retries events that could not be decoded at ingestion. It is nil for undo calls,
	// which do not need it.
	decoder inbox.Decoder
	// queue is the cause to which dispatch attributes its claims.
	queue claimSource
	// unstored counts attempts that are claimed and have no stored result yet, including those
	// whose call has finished.
	unstored atomic.Int64
	// catchingUp is set while delayed and lost calls wait for unread cancels.
	catchingUp atomic.Bool
	// calling is Process.calling.
	calling *atomic.Int64
	// peers holds the running callers of the process.
	peers *callerSet
	// accepting is set while other transactions may claim steps for c. It is guarded by peers.mu.
	accepting bool
	// budget limits the bytes of all peers' unstored attempts, and size estimates those of one.
	budget int64
	size   claimSize
	// expired is signaled when leases have expired. It is unbuffered, so that a signal always follows
	// a successful check of the database.
	expired chan struct{}
	// Repeated failures are logged once, for example while the database is unavailable.
	claims, leases loop.Failure
	attempts       goroutines
	// calls is the context for attempts. It is set by run.
	calls context.Context
	// stopping is closed when shutdown starts. It is set by run.
	stopping <-chan struct{}
}

func (p *Process) caller(d Destination, dir saga.Direction) *caller {
	c := &caller{
		shared:   p.sharedBy(d),
		cfg:      p.cfg,
		dest:     d,
		dir:      dir,
		record:   p.record,
		log:      p.cfg.Logger.With("destination", d.Name),
		calling:  &p.calling,
		peers:    p.callers,
		budget:   p.claims,
		expired:  make(chan struct{}),
		attempts: make(goroutines),
	}
	c.circuit = c.circuits[dir]
	if dir == saga.Undo {
		c.queue = fromUndo
	}
	return c
}

// errShutdown is the cancellation cause for calls still running when the grace period expires.
var errShutdown = errors.New("shutting down")

// run makes calls until ctx is canceled or the optional read function returns. read ingests records
// and may claim their steps.
func (c *caller) run(ctx context.Context, read func(context.Context) error) error {
	// Require only version 1, because a removed destination still finishes and undoes its existing
	// steps.
	if _, err := c.cfg.Store.Definitions.VersionOf(ctx, c.dest.Name, 1); err != nil {
		return fmt.Errorf("destination %s: %w", c.dest.Name, err)
	}
	grace := cmp.Or(c.cfg.Grace, c.dest.lease())
	if grace < c.dest.Timeout {
		c.log.WarnContext(ctx, "the grace period is shorter than the timeout, so a shutdown can leave calls in doubt",
			"grace", grace, "timeout", c.dest.Timeout)
	}
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	calls, cancelCalls := context.WithCancelCause(context.WithoutCancel(ctx))
	defer cancelCalls(nil)
	c.calls = calls
	c.stopping = ctx.Done()

	var loops sync.WaitGroup
	defer c.peers.add(c)()
	c.join(ctx, c.dir) // before claiming, so other processes release slots
	loops.Go(func() {
		<-ctx.Done()
		// Another process must not take the slots of calls that are still running. A newer version in this process keeps them.
		if !errors.Is(context.Cause(ctx), destinations.ErrReplaced) {
			<-calls.Done()
		}
		c.leave(ctx, c.dir)
	})
	c.peers.setAccepting(c, true)
	if read != nil {
		loops.Go(func() { stop(read(ctx)) })
	}
	loops.Go(func() { c.expire(ctx) })
	loops.Go(func() { c.dispatch(ctx) })

	<-ctx.Done()
	c.peers.setAccepting(c, false)
	cause := context.Cause(ctx)
	if errors.Is(cause, destinations.ErrReplaced) {
		c.awaitStored(math.MaxInt64)
	} else {
		c.awaitStored(grace)
	}
	cancelCalls(errShutdown)
	loops.Wait()
	c.awaitStored(math.MaxInt64)
	if errors.Is(cause, context.Canceled) || errors.Is(cause, destinations.ErrReplaced) {
		return nil
	}
	return cause
}

// awaitStored waits up to d for all outstanding results to be stored.
func (c *caller) awaitStored(d time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), d)
	defer cancel()
	for c.unstored.Load() > 0 && sleep.For(ctx, time.Millisecond) {
	}
}
