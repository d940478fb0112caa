package logonce

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"
)

const (
	// persistentAfter is how long attempts must keep failing before they are listed.
	persistentAfter = 5 * time.Second
	// abandonedAfter is how long a failure stays listed without another attempt.
	abandonedAfter = 2 * time.Minute
)

// Registry collects the persistent failures of a service, so that a retry loop cannot fail without
// affecting the service's health. The zero value is ready to use.
type Registry struct {
	failing sync.Map // *Failure to *attempt
}

// attempt is the latest failed attempt of an operation.
type attempt struct {
	message string
	at      time.Time
	stopped func() error // returns non-nil once the retry loop has exited
}

type registryKey struct{}

// WithRegistry returns a context under which Failure.Observe also reports to r.
func WithRegistry(ctx context.Context, r *Registry) context.Context {
	return context.WithValue(ctx, registryKey{}, r)
}

// Failures returns one message for each distinct persistent failure, sorted.
func (r *Registry) Failures() (messages []string) {
	for key, value := range r.failing.Range {
		if a, ok := value.(*attempt); ok && a.stopped() == nil && time.Since(a.at) < abandonedAfter {
			messages = append(messages, a.message)
		} else {
			r.failing.CompareAndDelete(key, value)
		}
	}
	slices.Sort(messages)
	return slices.Compact(messages)
}

// report updates the context's registry, if any.
func (s *Failure) report(ctx context.Context, err error, msg string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r, ok := ctx.Value(registryKey{}).(*Registry)
	switch {
	case !ok || s.since.IsZero():
	case err == nil:
		r.failing.Delete(s)
	case time.Since(s.since) >= persistentAfter:
		r.failing.Store(s, &attempt{fmt.Sprintf("%s: %v", msg, err), time.Now(), ctx.Err})
	}
}
