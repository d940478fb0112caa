package sagastore

import (
	"sync"
	"time"
)

// scanStarts remembers the head of each queue in steps_due and steps_delayed, so that a claim does not walk
// the entries of finished steps. PostgreSQL cannot skip those while an older snapshot is open, such
// as that of pg_dump.
//
// A start is only a hint, because a slow transaction can commit a step that is due before it. WakeDue
// scans the whole index and moves the start back. A queue that it has not checked has no start.
type scanStarts struct {
	mu sync.Mutex
	at map[queue]time.Time
}

// scanMarginSQL covers the time from a transaction's timestamp to its commit.
const scanMarginSQL = "interval '1 second'"

// get returns the start of the queue, or the zero time.
func (s *scanStarts) get(q queue) time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.at[q]
}

// advance records the head that a scan from start found, unless the start has been moved since.
func (s *scanStarts) advance(q queue, start, head time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if at, ok := s.at[q]; ok && at.Equal(start) {
		s.at[q] = head
	}
}

// reset replaces all starts with the results of full scans.
func (s *scanStarts) reset(at map[queue]time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.at = at
}
