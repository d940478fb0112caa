package loop

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

// Failure tracks an operation that fails repeatedly. A [Loop] has its own, so it is needed only for
// retries outside one. The zero value means no failure.
type Failure struct {
	mu       sync.Mutex
	since    time.Time // zero if not failing
	failures int
}

// Observe records the result of an attempt; a nil err means success. It ignores errors once ctx is
// canceled. A persistent failure is also reported to the context's Health.
func (s *Failure) Observe(ctx context.Context, log *slog.Logger, err error, msg string, args ...any) {
	s.report(ctx, err, msg)
	s.Log(ctx, log, err, msg, args...)
}

// Log is like Observe for a failure that does not affect the service's own health, such as an
// outage of a destination.
func (s *Failure) Log(ctx context.Context, log *slog.Logger, err error, msg string, args ...any) {
	if ctx.Err() != nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case err == nil && s.since.IsZero():
	case err == nil:
		log.InfoContext(ctx, "resolved: "+msg,
			append(args, "duration", time.Since(s.since).Round(time.Millisecond).String(), "failures", s.failures)...)
		s.since = time.Time{}
		s.failures = 0
	case s.since.IsZero():
		log.WarnContext(ctx, msg+"; retrying", append(args, "error", err)...)
		s.since = time.Now()
		s.failures = 1
	default:
		s.failures++
	}
}
