package worker

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ebbline/ebb/internal/saga"
)

// callerSet holds the running callers of a process, oldest first. Reading it takes no lock.
type callerSet struct {
	mu    sync.Mutex
	list  atomic.Pointer[[]*caller]
	added chan struct{}
}

func (s *callerSet) all() []*caller {
	if list := s.list.Load(); list != nil {
		return *list
	}
	return nil
}

func (s *callerSet) add(c *caller) (remove func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.list.Store(new(append(slices.Clone(s.all()), c)))
	select {
	case s.added <- struct{}{}:
	default:
	}
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.list.Store(new(slices.DeleteFunc(slices.Clone(s.all()), func(other *caller) bool { return other == c })))
	}
}

// setAccepting controls whether reserve may choose c. Steps claimed for slots that are already
// reserved still start.
func (s *callerSet) setAccepting(c *caller, accepting bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c.accepting = accepting
}

// reserve reserves up to n slots of the destination's latest forward caller, so that the steps a
// result unblocks can be claimed in the transaction that stores it. It returns nil if there is no
// such caller.
func (s *callerSet) reserve(destination string, n int) (*caller, int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range slices.Backward(s.all()) {
		if !c.accepting || c.dir != saga.Do || c.dest.Name != destination {
			continue
		}
		got, _ := c.reserve(fromResult, n)
		if got < n {
			c.inFlight.noteDemand(time.Now(), fromResult)
		}
		return c, got
	}
	return nil, 0
}
