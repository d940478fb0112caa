package gocall

import (
	"fmt"
	"sync/atomic"
	"time"
)

// hungAfter is how long a call may keep running after its timeout before it is reported.
const hungAfter = 15 * time.Second

// Hung counts the calls that ignore their timeout. Each holds a concurrency slot until it returns,
// so enough of them stop a destination. The zero value is ready to use.
type Hung struct{ calls, running atomic.Int64 }

// Running reports whether any call has not returned, however long it has run.
func (h *Hung) Running() bool { return h.running.Load() > 0 }

// Err returns an error while any call is hung.
func (h *Hung) Err() error {
	if n := h.calls.Load(); n > 0 {
		return fmt.Errorf("handler calls ignore their timeout (%d still running); restart this process "+
			"and make the handler return when its context is done", n)
	}
	return nil
}

// watch counts a call as hung from hungAfter past its timeout until done is called. A nil Hung
// counts nothing.
func (h *Hung) watch(timeout time.Duration) (done func()) {
	if h == nil {
		return func() {}
	}
	h.running.Add(1)
	timer := time.AfterFunc(timeout+hungAfter, func() { h.calls.Add(1) })
	return func() {
		h.running.Add(-1)
		if !timer.Stop() {
			h.calls.Add(-1)
		}
	}
}
