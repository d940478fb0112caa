package worker

import (
	"time"

	"github.com/ebbline/ebb/internal/store/sagastore"
)

// reservation holds the slots reserved for one transaction.
type reservation struct {
	callers *callerSet
	started time.Time
	slots   map[*caller]int
}

func (s *callerSet) newReservation() *reservation {
	return &reservation{callers: s, started: time.Now(), slots: map[*caller]int{}}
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
