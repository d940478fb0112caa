package console

import (
	"context"
	"sync/atomic"

	"golang.org/x/sync/semaphore"

	"github.com/ebbline/ebb/internal/ops/health"
)

// sharedChecks runs the health checks for one request at a time, and gives the result to the requests
// that have waited meanwhile. Each run connects to every source's database, so the number of
// connections would otherwise grow with the number of open pages.
type sharedChecks struct {
	finishedRuns  atomic.Int64
	invalidations atomic.Int64

	turn   *semaphore.Weighted // guards the fields below
	latest health.Status
	// latestSaw is the value that invalidations had when the latest run began.
	latestSaw int64
}

func newSharedChecks() *sharedChecks { return &sharedChecks{turn: semaphore.NewWeighted(1)} }

// invalidate keeps later requests from sharing a run that has already begun.
func (s *sharedChecks) invalidate() { s.invalidations.Add(1) }

// status returns the result of a run of check that finishes after this call has begun.
func (s *sharedChecks) status(ctx context.Context, check func(context.Context) (health.Status, error)) (health.Status, error) {
	mustSee := s.invalidations.Load()
	runsBefore := s.finishedRuns.Load()
	if err := s.turn.Acquire(ctx, 1); err != nil {
		return health.Status{}, err
	}
	defer s.turn.Release(1)
	if s.finishedRuns.Load() > runsBefore && s.latestSaw >= mustSee {
		return s.latest, nil
	}

	saw := s.invalidations.Load()
	status, err := check(ctx)
	if err != nil {
		return status, err
	}
	s.latest = status
	s.latestSaw = saw
	s.finishedRuns.Add(1)
	return status, nil
}
