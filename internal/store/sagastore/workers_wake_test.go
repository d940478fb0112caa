package sagastore

import (
	"context"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/test/testkit"
)

// An operator command exits immediately, so it must first wake the processes that have new work.
func TestOperatorActions_WakeOtherProcesses(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		parked func(*testing.T) *testBundle
		wakes  string
		action func(*testBundle) error
	}{
		"retry": {rejected, "a", func(b *testBundle) error { return b.Retry(b.t.Context(), eventID(1), "a", saga.Do, by) }},
		"did not happen": {lost, "a", func(b *testBundle) error {
			return b.Operator.ResolveNotHappened(b.t.Context(), eventID(1), "a", saga.Do, by)
		}},
		"happened": {lost, "z", func(b *testBundle) error {
			return b.Operator.ResolveHappened(b.t.Context(), eventID(1), "a", saga.Do, Resolution{}, by)
		}},
		"completed manually": {lost, "z", func(b *testBundle) error {
			return b.Operator.ResolveManually(b.t.Context(), eventID(1), "a", saga.Do, "ticket 7", Resolution{}, by)
		}},
		"not needed": {lost, "z", func(b *testBundle) error {
			require.NoError(b.t, b.Operator.Skip(b.t.Context(), eventID(1), "a", saga.Do, by))
			require.NoError(b.t, b.Operator.ResolveNotHappened(b.t.Context(), eventID(1), "a", saga.Do, by))
			return b.Operator.ResolveNotNeeded(b.t.Context(), eventID(1), "a", saga.Do, by)
		}},
		"resume": {paused, "z", func(b *testBundle) error { return b.Operator.Resume(b.t.Context(), "z", by) }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := tc.parked(t)
			woken := b.otherProcess(tc.wakes)
			require.NoError(t, tc.action(b))
			testkit.Receive(t, woken, "a wake-up")
		})
	}
}

func lost(t *testing.T) *testBundle {
	t.Helper()
	return inDoubtAt(t, "a")
}

// rejected returns a store in which step a is parked with an unmatched response.
func rejected(t *testing.T) *testBundle {
	t.Helper()
	b := setup(t, dest("a"))
	b.read("a", event(1, "OrderCreated", "7", 1))
	b.do("a", saga.Result{Outcome: saga.OutcomeUnmatched, Reason: "no"})
	return b
}

func paused(t *testing.T) *testBundle {
	t.Helper()
	b := inDoubtAt(t, "a")
	require.NoError(t, b.Operator.Pause(t.Context(), "z", 0, by))
	return b
}

// otherProcess simulates another process and returns its wake-up channel for dest once it is
// listening.
func (b *testBundle) otherProcess(dest string) <-chan struct{} {
	b.t.Helper()
	other, err := Open(Config{Env: testkit.Env(b.pool), Encoder: typeEncoder{}})
	require.NoError(b.t, err)
	woken, _ := other.Workers.Subscribe(dest, saga.Do)
	ctx, stop := context.WithCancel(context.Background())
	var listening sync.WaitGroup
	listening.Go(func() { other.Workers.Listen(ctx) })
	b.t.Cleanup(func() { stop(); listening.Wait() })
	testkit.Receive(b.t, woken, "the first wake-up") // Listen wakes all workers on connect
	return woken
}
