package worker

import (
	"context"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
)

// BreakerState is the state of a destination's breaker.
type BreakerState uint8

// The states.
const (
	BreakerClosed BreakerState = iota
	BreakerRamping
	BreakerOpen
)

// breaker holds claims back while a destination is down (G10).
type breaker struct {
	after    int
	every    time.Duration
	most     time.Duration
	capacity int

	mu     sync.Mutex
	at     BreakerState
	faults []saga.ID // the different sagas of consecutive faults, unless open
	slots  int       // while ramping
	wait   time.Duration
	next   time.Time // of the next probe
}

func newBreaker(after int, every, most time.Duration, capacity int) *breaker {
	return &breaker{after: after, every: every, most: most, capacity: capacity}
}

// allow returns how many claims may be made while the given number of calls is in flight, and how long to wait if there are none.
func (b *breaker) allow(now time.Time, inFlight int) (int, time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch b.at {
	case BreakerOpen:
		if inFlight > 0 {
			return 0, b.every
		}
		if wait := b.next.Sub(now); wait > 0 {
			return 0, wait
		}
		return 1, 0
	case BreakerRamping:
		return max(b.slots-inFlight, 0), b.every
	default:
		return math.MaxInt, b.every
	}
}

// closed reports whether the breaker is closed.
func (b *breaker) closed() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.at == BreakerClosed
}

// healthSignal is what the result of an attempt says about its destination.
type healthSignal uint8

// The signals.
const (
	signAnswer  healthSignal = iota // a normal answer: success, refusal or not now
	signFault                       // a fault of the destination, not of the request
	signSilence                     // no answer: a single call may be lost, but it does not prove a recovery
)

func healthSignalOf(e *sagastore.AttemptResult) healthSignal {
	switch {
	case e.Fault:
		return signFault
	case e.Result.Class == saga.ClassUnknown && e.Exchange.Status == 0, e.Result.Class == saga.ClassParked:
		return signSilence
	default:
		return signAnswer
	}
}

// result records the result of an attempt, and returns the state after it.
func (b *breaker) result(now time.Time, id saga.ID, s healthSignal) BreakerState {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case s == signFault, s == signSilence && b.at != BreakerClosed:
		b.fault(now, id)
	case s == signAnswer:
		b.answer()
	}
	return b.at
}

// fault records a fault. Enough consecutive ones open the breaker; before that each halves the slots of a ramping one. A destination that
// fails one call in three is not down, and would get hardly any calls if each fault opened the breaker again.
func (b *breaker) fault(now time.Time, id saga.ID) {
	if b.at == BreakerOpen {
		b.open(now, min(2*b.wait, b.most))
		return
	}
	b.slots = max(b.slots/2, 1)
	if !slices.Contains(b.faults, id) {
		b.faults = append(b.faults, id)
	}
	if len(b.faults) >= b.after {
		b.open(now, b.every)
	}
}

func (b *breaker) open(now time.Time, wait time.Duration) {
	b.at, b.faults, b.wait = BreakerOpen, nil, wait
	b.next = now.Add(wait)
}

func (b *breaker) answer() {
	b.faults = nil
	switch b.at {
	case BreakerClosed:
	case BreakerOpen:
		b.at, b.slots = BreakerRamping, 1
	case BreakerRamping:
		if b.slots++; b.slots >= b.capacity {
			b.at = BreakerClosed
		}
	}
}

// health distinguishes a step's own faults from those of its destination.
type health struct {
	mu     sync.Mutex
	latest [2]answer // normal answers to two different sagas, the newer first
	faults map[stepID]time.Time
}

type answer struct {
	id saga.ID
	at time.Time
}

type stepID struct {
	saga saga.ID
	dir  saga.Direction
}

// maxFaults bounds the faults that are remembered. A step whose fault is forgotten gets another attempt before a fault counts as its own.
const maxFaults = 10_000

func newHealth() *health { return &health{faults: map[stepID]time.Time{}} }

func (h *health) answered(id stepID, now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.faults, id)
	if h.latest[0].id != id.saga {
		h.latest[1] = h.latest[0]
	}
	h.latest[0] = answer{id.saga, now}
}

// faulted records a fault and reports whether it is the step's own: another saga got a normal answer since this step's first fault. Earlier
// answers prove nothing: the destination may have failed in between.
func (h *health) faulted(id stepID, now time.Time) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	since, known := h.faults[id]
	if !known {
		if len(h.faults) >= maxFaults {
			clear(h.faults)
		}
		h.faults[id] = now
		return false
	}
	for _, a := range h.latest {
		if a.id != id.saga && a.at.After(since) {
			return true
		}
	}
	return false
}

// dbConnectivity records since when the database has been available to this process without interruption.
type dbConnectivity struct {
	mu    sync.Mutex
	since time.Time
	// clock is the last reading of the database's clock, requested at the local time clockSent.
	clock, clockSent time.Time
}

func newDBConnectivity() *dbConnectivity { return &dbConnectivity{since: time.Now()} }

// observe records the outcome of a call of the store.
func (l *dbConnectivity) observe(err error) {
	if !sagastore.Retryable(err) {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.since = time.Now()
}

// observeClock records a reading of the database's clock taken between two local times. A forward
// jump counts as an interruption: it makes the leases of calls in flight look expired.
func (l *dbConnectivity) observeClock(clock, sent, received time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.clock.IsZero() && clock.Sub(l.clock) > received.Sub(l.clockSent)+time.Second {
		l.since = received
	}
	l.clock, l.clockSent = clock, sent
}

func (l *dbConnectivity) connectedFor(now time.Time) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return now.Sub(l.since)
}

// watched returns f with its outcomes observed by l.
func watched[A, B any](l *dbConnectivity, f func(context.Context, A) (B, error)) func(context.Context, A) (B, error) {
	return func(ctx context.Context, a A) (B, error) {
		out, err := f(ctx, a)
		l.observe(err)
		return out, err
	}
}
