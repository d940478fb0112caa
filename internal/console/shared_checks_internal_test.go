package console

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/health"
)

// slowChecks is a sharedChecks whose runs last until the test finishes them.
type slowChecks struct {
	*sharedChecks
	begun  chan struct{} // has an element for each run
	finish chan struct{}
}

func newSlowChecks() slowChecks {
	return slowChecks{sharedChecks: newSharedChecks(), begun: make(chan struct{}, 10), finish: make(chan struct{})}
}

func (s slowChecks) check(ctx context.Context) (health.Status, error) {
	s.begun <- struct{}{}
	select {
	case <-s.finish:
		return health.Status{}, nil
	case <-ctx.Done():
		return health.Status{}, ctx.Err()
	}
}

// request starts a request, and returns once it waits. The channel receives its error.
func (s slowChecks) request(ctx context.Context) <-chan error {
	result := make(chan error, 1)
	go func() {
		_, err := s.status(ctx, s.check)
		result <- err
	}()
	synctest.Wait()
	return result
}

func TestSharedChecks_ShareOnlyARunThatOverlaps(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSlowChecks()
		first := s.request(t.Context())
		second := s.request(t.Context())
		close(s.finish)
		require.NoError(t, <-first)
		require.NoError(t, <-second)
		require.Len(t, s.begun, 1)

		require.NoError(t, <-s.request(t.Context()))
		require.Len(t, s.begun, 2)
	})
}

func TestSharedChecks_RunAgainAfterAnAction(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSlowChecks()
		before := s.request(t.Context())
		s.invalidate()
		after := s.request(t.Context())
		require.Len(t, s.begun, 1, "the runs overlap")

		close(s.finish)
		require.NoError(t, <-before)
		require.NoError(t, <-after)
		require.Len(t, s.begun, 2)
	})
}

func TestSharedChecks_EndOnlyTheRequestThatIsCanceled(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSlowChecks()
		runningCtx, cancelRunning := context.WithCancel(t.Context())
		running := s.request(runningCtx)
		waitingCtx, cancelWaiting := context.WithCancel(t.Context())
		waiting := s.request(waitingCtx)
		patient := s.request(t.Context())

		cancelWaiting()
		require.ErrorIs(t, <-waiting, context.Canceled)
		cancelRunning()
		require.ErrorIs(t, <-running, context.Canceled)
		close(s.finish)
		require.NoError(t, <-patient)
	})
}
