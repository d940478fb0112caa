package worker

import (
	"sync"
	"time"

	"github.com/ebbline/ebb/saga/sagastore"
)

// localCallers tracks this process's forward callers by destination, so that the steps a result
// unblocks can be claimed in the transaction that stores it.
type localCallers struct {
	mu      sync.Mutex
	running map[string]*caller
}

// join adds a caller, allowing other callers' transactions to claim its steps.
func (r *localCallers) join(c *caller) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.running == nil {
		r.running = map[string]*caller{}
	}
	r.running[c.dest.Name] = c
}

// leave removes a caller. Steps claimed for slots that are already reserved still start.
func (r *localCallers) leave(c *caller) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.running[c.dest.Name] == c {
		delete(r.running, c.dest.Name)
	}
}

// reserve reserves up to n of the destination's slots. It returns nil if this process has no
// forward caller for it.
func (r *localCallers) reserve(destination string, n int) (*caller, int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	c := r.running[destination]
	if c == nil {
		return nil, 0
	}
	got, _ := c.reserve(fromResult, n)
	if got < n {
		c.inFlight.noteDemand(time.Now(), fromResult)
	}
	return c, got
}

// reservation holds the slots reserved for one transaction.
type reservation struct {
	callers *localCallers
	started time.Time
	slots   map[*caller]int
}

func (r *localCallers) newReservation() *reservation {
	return &reservation{callers: r, started: time.Now(), slots: map[*caller]int{}}
}

// reserve is a sagastore.ReserveFunc.
func (o *reservation) reserve(destination string, n int) sagastore.ClaimRequest {
	c, slots := o.callers.reserve(destination, n)
	if c == nil {
		return sagastore.ClaimRequest{}
	}
	o.slots[c] += slots
	return c.claimRequest(slots)
}

// start starts the claimed steps and releases the unused slots.
func (o *reservation) start(claimed []sagastore.Claimed) {
	for c, slots := range o.slots {
		var mine []sagastore.Claimed
		for _, m := range claimed {
			if m.Dest == c.dest.Name {
				mine = append(mine, m)
			}
		}
		c.start(fromResult, mine, o.started)
		c.unreserve(fromResult, slots-len(mine))
	}
}
