package worker

import (
	"sync"
	"time"

	"github.com/ebbline/ebb/internal/saga"
)

// claimSource identifies what triggered a claim.
type claimSource uint8

// Claim causes.
const (
	fromQueue  claimSource = iota // a forward call was due
	fromResult                    // a result unblocked a forward call
	fromUndo                      // an undo call was due
	numSources
)

// demandWindow is how long unmet demand for slots is remembered.
const demandWindow = 100 * time.Millisecond

// inFlight counts the calls in flight to a destination. Each holds a slot from its claim until it
// finishes.
//
// Causes with unmet demand get equal shares of the slots. Otherwise one could starve, because
// claiming in a result's transaction is much cheaper than claiming from the queue, and many undos
// may be due simultaneously.
type inFlight struct {
	mu           sync.Mutex
	capacity     int
	calling      [numSources]int
	demandAt     [numSources]time.Time
	blocked      [numSources]bool          // last request got no slot
	nextLeftover claimSource               // fromQueue or fromUndo; gets the next leftover slot
	freed        [numSources]chan struct{} // signaled when a slot is freed
}

func newInFlight(capacity int) *inFlight {
	f := &inFlight{capacity: capacity}
	for c := range f.freed {
		f.freed[c] = make(chan struct{}, 1)
	}
	return f
}

// grant returns how many of the wanted claims the cause may make now, and records whether it was
// blocked or has had its turn. ahead is the number of claims permitted beyond capacity, and allowed
// is the limit set by the breaker and rate limiter.
func (f *inFlight) grant(now time.Time, by claimSource, wanted, ahead, allowed int) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	capacity := f.capacity + ahead
	n := min(wanted, capacity-f.total(), f.share(now, by, capacity)-f.calling[by], f.share(now, by, allowed))
	f.blocked[by] = n <= 0
	if n > 0 && by != fromResult {
		f.nextLeftover = fromQueue + fromUndo - by
	}
	return max(n, 0)
}

// share returns the cause's fair share of n slots. Leftover slots alternate between fromQueue and
// fromUndo, and go to fromResult last.
func (f *inFlight) share(now time.Time, by claimSource, n int) int {
	parts := 1
	before := 0
	for c := range numSources {
		if c == by || !f.wants(now, c, by) {
			continue
		}
		parts++
		if by == fromResult || c != fromResult && c == f.nextLeftover {
			before++
		}
	}
	if n%parts > before {
		return n/parts + 1
	}
	return n / parts
}

// wants reports whether c has unmet demand, in which case other must leave it a share.
func (f *inFlight) wants(now time.Time, c, other claimSource) bool {
	return now.Sub(f.demandAt[c]) < demandWindow || f.blocked[c] && (c == fromUndo || other == fromUndo)
}

// resize sets the number of slots and reports whether it changed.
func (f *inFlight) resize(capacity int) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if capacity == f.capacity {
		return false
	}
	f.capacity = capacity
	f.wake()
	return true
}

// slots returns the number of slots.
func (f *inFlight) slots() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.capacity
}

// noteDemand records that the cause wanted more slots than it got.
func (f *inFlight) noteDemand(now time.Time, by claimSource) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.demandAt[by] = now
}

// add adds n, which may be negative, to the cause's calls in flight.
func (f *inFlight) add(by claimSource, n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.calling[by] += n
	if n < 0 {
		f.wake()
	}
}

// wake notifies goroutines waiting for a slot.
func (f *inFlight) wake() {
	for _, freed := range f.freed {
		select {
		case freed <- struct{}{}:
		default:
		}
	}
}

func (f *inFlight) total() int {
	return f.calling[fromQueue] + f.calling[fromResult] + f.calling[fromUndo]
}

// count returns the number of calls in flight in a direction.
func (f *inFlight) count(dir saga.Direction) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	if dir == saga.Undo {
		return f.calling[fromUndo]
	}
	return f.calling[fromQueue] + f.calling[fromResult]
}

// leave records that the cause is no longer waiting for a slot.
func (f *inFlight) leave(by claimSource) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.blocked[by] = false
}

// latencyEstimate is an exponential moving average of call latency.
type latencyEstimate struct {
	mu   sync.Mutex
	mean time.Duration
}

// observe adds the duration of a call.
func (p *latencyEstimate) observe(d time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mean == 0 {
		p.mean = d
		return
	}
	p.mean += (d - p.mean) / 8
}

// within estimates how many calls finish in d at a concurrency of concurrency, capped by most.
func (p *latencyEstimate) within(d time.Duration, concurrency, limit int) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mean <= 0 {
		return 0
	}
	return int(min(int64(concurrency)*int64(d)/int64(p.mean), int64(limit)))
}
