package worker

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ebbline/ebb/internal/kafka/groupconsumer"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/sleep"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// ProcessConfig configures a Process.
type ProcessConfig struct {
	process.Env
	// Store is the saga store. Required.
	Store *sagastore.Store
	// Worker identifies this process in claims. Required.
	Worker string
	// Batch is the maximum number of claims or results per transaction. It may be as low as 1. The
	// default is 256.
	Batch int
	// PollInterval is how often to poll for due steps in the absence of wakeups. The default is 5
	// seconds.
	PollInterval time.Duration
	// MaxCatchUp is how long delayed and lost calls may wait for the cancels that predate the process. It counts from the first
	// consumer of their source. The default is 2 minutes.
	MaxCatchUp time.Duration
	// MemoryBudget limits the bytes held for fetched records, records being stored and claimed steps with
	// their responses, across all destinations. The default is DefaultMemoryBudget.
	MemoryBudget int64
	// Grace is how long calls may continue after shutdown starts. If it is zero, each call may
	// use its whole timeout, because an interrupted call is in doubt.
	Grace time.Duration
	// Metrics receives call and record metrics. Nil disables them.
	Metrics *Metrics
}

// storeGrace returns how long a shutdown waits for the database.
func (c ProcessConfig) storeGrace() time.Duration { return cmp.Or(c.Grace, 10*time.Second) }

// Process holds the state shared by all destinations in a process. It stores their results in
// shared batches, and shares each destination's limits between forward and undo calls.
type Process struct {
	cfg     ProcessConfig
	record  *recorder
	callers *callerSet
	// records and claims are the parts of the memory budget.
	records *groupconsumer.Budget
	claims  int64
	// calling counts the calls in progress.
	calling atomic.Int64

	mu     sync.Mutex
	shared map[string]*shared    // by destination
	peers  map[string]*peerGroup // by aggregate type
}

// NewProcess returns a Process; Start must be called before it is used.
func NewProcess(cfg ProcessConfig) *Process {
	cfg.Batch = cmp.Or(cfg.Batch, 256)
	cfg.PollInterval = cmp.Or(cfg.PollInterval, 5*time.Second)
	cfg.MaxCatchUp = cmp.Or(cfg.MaxCatchUp, 2*time.Minute)
	callers := &callerSet{added: make(chan struct{}, 1)}
	p := &Process{cfg: cfg, callers: callers, shared: map[string]*shared{}, peers: map[string]*peerGroup{}}
	p.record = newRecorder(cfg, callers)
	p.records, p.claims = splitBudget(cmp.Or(cfg.MemoryBudget, DefaultMemoryBudget))
	return p
}

// Start starts storing results and polling the database. Call the returned function after all
// destinations have stopped, to flush the remaining results and stop. Once ctx is canceled and the
// calls have ended, their results have a limited time to be stored, so a database outage cannot
// block shutdown indefinitely.
func (p *Process) Start(ctx context.Context) (stop func()) {
	runCtx, end := context.WithCancel(context.WithoutCancel(ctx))
	retryCtx, abort := context.WithCancel(context.WithoutCancel(ctx))
	context.AfterFunc(ctx, func() {
		p.awaitIdle(retryCtx, p.cfg.storeGrace())
		abort()
	})
	pollCtx, stopPolling := context.WithCancel(ctx)
	var loops sync.WaitGroup
	loops.Go(func() { p.record.run(runCtx, retryCtx) })
	loops.Go(func() { p.pollDue(pollCtx) })
	loops.Go(func() { p.pollLeases(pollCtx) })
	loops.Go(func() { p.sendHeartbeats(runCtx) }) // calls keep their slots during a shutdown
	loops.Go(func() { p.repair(pollCtx) })
	return func() {
		stopPolling()
		end()
		loops.Wait()
		abort()
	}
}

// awaitIdle returns when no call has been in progress for d, or ctx is canceled.
func (p *Process) awaitIdle(ctx context.Context, d time.Duration) {
	busy := time.Now()
	for time.Since(busy) < d && sleep.For(ctx, 10*time.Millisecond) {
		if p.calling.Load() > 0 {
			busy = time.Now()
		}
	}
}

// Undo makes a destination's undo calls until ctx is canceled. It then stops starting calls, waits
// up to the grace period for calls in flight, and releases the claims of interrupted calls. It
// returns nil after a graceful shutdown.
func (p *Process) Undo(ctx context.Context, d Destination) error {
	return p.caller(d, saga.Undo).run(ctx, nil)
}

// sharedBy returns the state shared by the calls to a destination. If the limits have changed, it
// creates new state and leaves the old calls to drain.
func (p *Process) sharedBy(d Destination) *shared {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.shared[d.Name]
	if s == nil || s.limits != d.Limits {
		s = newShared(p.cfg, d)
		p.shared[d.Name] = s
	}
	return s
}

// peersOf returns the state shared by the consumers of an aggregate type.
func (p *Process) peersOf(aggregate string) *peerGroup {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.peers[aggregate] == nil {
		p.peers[aggregate] = newPeerGroup(p.cfg.Store.Definitions)
		p.peers[aggregate].catchUpDeadline = time.Now().Add(p.cfg.MaxCatchUp)
	}
	return p.peers[aggregate]
}
