// Package sleep provides a context-aware sleep.
package sleep

import (
	"context"
	"time"
)

// For waits for d or until ctx is canceled. It reports whether d elapsed.
func For(ctx context.Context, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-t.C:
		return true
	}
}

// Passed reports whether moment, derived from time.Now, has passed on either the monotonic or the
// wall clock. It checks both because the monotonic clock stops while the machine is suspended and
// the wall clock can be set back.
func Passed(deadline time.Time) bool {
	now := time.Now()
	return !now.Before(deadline) || !now.Round(0).Before(deadline.Round(0))
}
