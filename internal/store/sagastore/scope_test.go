package sagastore

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/test/testkit"
)

// compensate starts all requested compensations.
func (b *testBundle) compensate() {
	b.t.Helper()
	_, err := b.Compensations.Sweep(b.t.Context(), 0, 100)
	require.NoError(b.t, err)
}

// Steps belong to events rather than event types, so an order's repeated events of one type are all
// executed.
func TestIngest_RepeatedEventType(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"), dest("n").on("OrderStatusUpdated"))
	b.read("a", event(1, "OrderCreated", "o-1", 1))
	b.do("a", succeeded)
	keys := map[saga.ID]bool{}
	for n := 2; n <= 4; n++ {
		b.read("n", event(n, "OrderStatusUpdated", "o-1", int64(n)))
		keys[b.do("n", succeeded).Saga] = true
		require.Equal(t, "COMPLETED", b.saga(n).State)
	}
	require.Len(t, keys, 3)
}

// A rejected change undoes its own steps but not those of earlier events.
func TestRecord_RejectedChangeCompensatesOnlyItself(t *testing.T) {
	t.Parallel()
	types := []string{"OrderCreated", "OrderStatusUpdated"}
	b := setup(t, dest("a").on(types...), dest("b", "a").on("OrderStatusUpdated"))
	b.read("a", event(1, "OrderCreated", "o-1", 1))
	b.do("a", succeeded)
	b.read("a", event(2, "OrderStatusUpdated", "o-1", 2))
	b.read("b", event(2, "OrderStatusUpdated", "o-1", 2))
	b.do("a", succeeded)
	b.do("b", saga.Result{Outcome: saga.OutcomeRejected, Reason: "no"})
	b.compensate()
	undo := b.do("a", saga.Result{Outcome: saga.OutcomeSucceeded})
	require.Equal(t, eventID(2), undo.Saga)
	require.Equal(t, saga.Undo, undo.Dir)
	b.compensate()
	require.Empty(t, b.claim("a"))
	require.Equal(t, "COMPENSATED", b.saga(2).State)
	require.Equal(t, "COMPLETED", b.saga(1).State)
}

// A cancel that arrives during compensation reuses the existing undo steps, so nothing is undone
// twice.
func TestG11_CancelDuringCompensationUndoesOnce(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"), dest("b", "a"), dest("c", "b"))
	for _, d := range []string{"a", "b", "c"} {
		b.read(d, event(1, "OrderCreated", "o-1", 1))
	}
	b.do("a", succeeded)
	b.do("b", succeeded)
	b.do("c", saga.Result{Outcome: saga.OutcomeRejected, Reason: "no"})
	b.compensate()
	cancel := func() {
		b.cancelBelow("o-1", 2)
		b.compensate()
	}
	inFlight := b.claim("b") // b's undo is in flight
	require.Len(t, inFlight, 1)
	cancel()
	require.Empty(t, b.claim("b"))
	require.Empty(t, b.claim("a"))
	require.NoError(t, b.finish(inFlight[0], saga.Result{Outcome: saga.OutcomeSucceeded}))
	b.do("a", saga.Result{Outcome: saga.OutcomeSucceeded})
	require.Equal(t, "COMPENSATED", b.saga(1).State)
	cancel()
	require.Empty(t, append(b.claim("a"), b.claim("b")...))
	var undone int
	require.NoError(t, b.pool.QueryRow(t.Context(), "SELECT count(*) FROM ebb.outbox WHERE type = 'StepUndone'").Scan(&undone))
	require.Equal(t, 2, undone)
}

// Concurrent workers claim each step exactly once.
func TestG05_ClaimsAreExclusive(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"))
	const orders, workers = 60, 8
	for n := range orders {
		b.read("a", event(n+1, "OrderCreated", fmt.Sprint("o-", n+1), 1))
	}
	other, err := Open(Config{Env: testkit.Env(b.pool), Encoder: typeEncoder{}})
	require.NoError(t, err)
	var mu sync.Mutex
	by := map[saga.ID][]string{}
	errs := make([]error, workers)
	testkit.Concurrently(t, workers, func(w int) {
		store := []*Store{b.Store, other}[w%2]
		name := fmt.Sprint("w", w)
		for all := false; !all; {
			got, err := store.Steps.Claim(t.Context(), ClaimRequest{Destination: "a", Direction: saga.Do, Worker: name, Limit: 5, Lease: time.Minute,
				Prepare: func(_ context.Context, c Claimed, _ map[string]Response) Prepared {
					return Prepared{Content: []byte(c.Dest)}
				}})
			errs[w] = err
			if err != nil {
				return
			}
			mu.Lock()
			for _, c := range got.Claimed {
				by[c.Saga] = append(by[c.Saga], name)
			}
			all = len(by) == orders
			mu.Unlock()
		}
	})
	require.NoError(t, errors.Join(errs...))
	for id, names := range by {
		require.Len(t, names, 1, "%s by %v", id, names)
	}
}
