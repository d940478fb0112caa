package worker

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/process/loop"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// A process that calls a destination sends a heartbeat every heartbeatInterval, and is considered
// dead after heartbeatTimeout without one.
const (
	heartbeatInterval = 3 * time.Second
	heartbeatTimeout  = 10 * time.Second
)

// shared is the state shared by all of a process's calls to one destination.
type shared struct {
	name   string
	limits config.Limits
	worker string
	store  *sagastore.Store
	grace  time.Duration
	log    *slog.Logger

	circuits map[saga.Direction]*circuit
	limiter  *rate.Limiter // nil for no limit
	latency  latencyEstimate
	// claiming makes counting and reserving free slots atomic. Each call then waits on the slots
	// semaphore.
	claiming sync.Mutex
	inFlight *inFlight
	slots    *semaphore

	// sharing guards the fields below, which track the directions of the running callers and their
	// share of the slots.
	sharing sync.Mutex
	running []saga.Direction
	share   int
}

// circuit tracks whether the calls in one direction work. That says nothing about the other direction:
// a credential may be allowed to charge, but not to refund.
type circuit struct {
	breaker *breaker
	outages loop.Failure // while the breaker is open
	health  *health
}

func newCircuit(d Destination) *circuit {
	return &circuit{breaker: newBreaker(d.BreakerThreshold, d.ProbeInterval, d.ProbeMax, d.Concurrency), health: newHealth()}
}

func newShared(cfg ProcessConfig, d Destination) *shared {
	s := &shared{
		name: d.Name, limits: d.Limits, worker: cfg.Worker, store: cfg.Store, grace: cfg.storeGrace(),
		log:      cfg.Logger.With("destination", d.Name),
		circuits: map[saga.Direction]*circuit{saga.Do: newCircuit(d), saga.Undo: newCircuit(d)},
		inFlight: newInFlight(d.Concurrency), slots: newSemaphore(d.Concurrency), share: d.Concurrency,
	}
	if d.RateInterval > 0 {
		s.limiter = rate.NewLimiter(rate.Every(d.RateInterval), max(d.RateBurst, 1))
	}
	return s
}

// join adds a running caller and updates this process's share of the limits.
func (s *shared) join(ctx context.Context, dir saga.Direction) {
	s.sharing.Lock()
	defer s.sharing.Unlock()
	s.running = append(s.running, dir)
	ctx, cancel := context.WithTimeout(ctx, pollTimeout) // heartbeats wait for the lock
	defer cancel()
	seen, err := s.store.Workers.Heartbeat(ctx, s.worker, heartbeatTimeout, s.asCaller())
	if err != nil {
		s.log.DebugContext(ctx, "failed to register process; the next heartbeat will retry", "error", err)
		return
	}
	s.updateShare(ctx, seen[0])
}

// asCaller returns the destination's part of a heartbeat. s.sharing must be held.
func (s *shared) asCaller() sagastore.Caller {
	return sagastore.Caller{Destination: s.name, Directions: s.running, MaxWork: s.limits.Concurrency}
}

// leave removes a caller and deregisters it from the store, so that other processes need not wait
// for the heartbeat timeout.
func (s *shared) leave(ctx context.Context, dir saga.Direction) {
	s.sharing.Lock()
	defer s.sharing.Unlock()
	i := slices.Index(s.running, dir)
	s.running = slices.Delete(s.running, i, i+1)
	if slices.Contains(s.running, dir) {
		return // a newer version's caller is still running
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), s.grace)
	defer cancel()
	if err := s.store.Workers.DeregisterCaller(ctx, s.worker, s.name, dir); err != nil {
		s.log.DebugContext(ctx, "failed to deregister process; its heartbeat will expire", "error", err)
	}
}

// updateShare recomputes this process's share of the destination's limits. s.sharing must be held.
func (s *shared) updateShare(ctx context.Context, seen sagastore.Callers) {
	share := shareOf(s.limits.Concurrency, s.running, seen)
	slots := min(share, s.share) // grow a heartbeat later, after others release slots
	s.share = share
	if s.inFlight.resize(slots) {
		s.log.DebugContext(ctx, "concurrency share changed", "slots", slots, "total", s.limits.Concurrency)
	}
	s.slots.resize(slots)
	if s.limiter != nil {
		share := float64(slots) / float64(s.limits.Concurrency)
		s.limiter.SetLimit(rate.Limit(share) * rate.Every(s.limits.RateInterval))
		s.limiter.SetBurst(max(int(share*float64(s.limits.RateBurst)), 1))
	}
}

// shareOf returns a process's share of a destination's slots for the directions it is running.
func shareOf(slots int, running []saga.Direction, seen sagastore.Callers) int {
	forUndo := slotsForUndo(slots, seen)
	share := 0
	if slices.Contains(running, saga.Do) {
		share += divide(slots-forUndo, seen.Forward)
	}
	if slices.Contains(running, saga.Undo) {
		share += divide(forUndo, seen.Undo)
	}
	return share
}

// slotsForUndo splits a destination's slots between forward and undo calls, which may run in
// different processes, and returns the undo share. Each direction gets what it needs, or half if
// both are saturated. A leftover slot alternates over time, so that even a single slot serves both.
// An idle direction keeps one slot for new work, unless that would cost a saturated direction more
// than a sixteenth of the slots.
func slotsForUndo(slots int, seen sagastore.Callers) int {
	forward := seen.Forward.Work
	undo := seen.Undo.Work
	idle := func(other int) int {
		if other < slots-1 || slots >= 16 {
			return 1
		}
		return 0
	}
	switch {
	case seen.Undo.Workers == 0:
		return 0
	case seen.Forward.Workers == 0:
		return slots
	case undo == 0:
		undo = idle(forward)
	case forward == 0:
		forward = idle(undo)
	}
	half := (slots + int(seen.At.Unix()/15%2)) / 2
	return min(undo, max(half, slots-forward))
}

// divide returns a process's share of one direction's slots. The remainder goes to the first
// processes. If processes outnumber slots, some get none.
func divide(slots int, among sagastore.CallerCount) int {
	share := slots / among.Workers
	if among.Index < slots%among.Workers {
		share++
	}
	return share
}
