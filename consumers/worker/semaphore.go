package worker

import "sync"

// semaphore is a FIFO semaphore that can be resized while callers are waiting.
type semaphore struct {
	mu      sync.Mutex
	limit   int
	block   int
	waiting []chan struct{}
}

func newSemaphore(limit int) *semaphore { return &semaphore{limit: limit} }

// acquire returns a channel that is closed when a slot is granted. The caller must then call
// release, or call cancel to stop waiting.
func (g *semaphore) acquire() chan struct{} {
	g.mu.Lock()
	defer g.mu.Unlock()
	in := make(chan struct{})
	g.waiting = append(g.waiting, in)
	g.grant()
	return in
}

// cancel abandons a pending acquire. It returns false if the slot was already granted.
func (g *semaphore) cancel(in chan struct{}) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	for i, w := range g.waiting {
		if w == in {
			g.waiting = append(g.waiting[:i:i], g.waiting[i+1:]...)
			return true
		}
	}
	return false
}

func (g *semaphore) release() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.block--
	g.grant()
}

// resize sets the limit. It does not revoke granted slots.
func (g *semaphore) resize(limit int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.limit = limit
	g.grant()
}

func (g *semaphore) grant() {
	for g.block < g.limit && len(g.waiting) > 0 {
		close(g.waiting[0])
		g.waiting = g.waiting[1:]
		g.block++
	}
}
