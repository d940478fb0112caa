package sagastore

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/test/testkit"
)

// twin runs the same actions on two stores. One loads aggregates in full, and the other loads only
// the sagas it needs.
type twin struct {
	full, partial *testBundle
}

func newTwin(t *testing.T, dests ...Destination) *twin {
	w := &twin{setup(t, dests...), setup(t, dests...)}
	w.full.histories.whole = 1 << 20
	w.partial.histories.whole = 0
	return w
}

func (w *twin) both(f func(b *testBundle)) {
	f(w.full)
	f(w.partial)
}

// shape formats all of an aggregate's saga state that transitions determine.
func shape(t *testing.T, b *testBundle) string {
	t.Helper()
	list, err := b.Views.SagasOf(t.Context(), Key{"order", "o-1"})
	require.NoError(t, err)
	out := ""
	for _, v := range list {
		out += fmt.Sprintf("%d %s %q %q\n", v.Version, v.State, v.Attention, v.Reason)
		for _, s := range v.JSON().Steps {
			out += fmt.Sprintf("    %s %s %s in doubt %t attempt %d %q %q\n",
				s.Destination, s.Direction, s.State, s.InDoubt, s.Attempt, s.Resolution, s.Reason)
		}
	}
	return out
}

// Loading only part of a long history must not affect any transition, so the same random actions
// must yield the same result on both stores.
func TestG08G09_PartialLoadMatchesFullLoad(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	types := []string{"OrderCreated", "OrderStatusUpdated"}
	for seed := range uint64(12) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			c := dest("c").on("OrderStatusUpdated")
			if seed%3 == 0 {
				c = with(dest("c", "d"), isPivot).on("OrderStatusUpdated")
			}
			w := newTwin(t, dest("a").on(types...), dest("b", "a").on(types...), c)
			r := rand.New(rand.NewPCG(seed, 1))
			for v := 2; v <= 14 && seed%2 == 1; v++ { // start with long queues
				for _, d := range []string{"a", "b", "c"}[:1+v%3] {
					w.both(func(b *testBundle) { b.read(d, event(v, "OrderStatusUpdated", "o-1", int64(v))) })
				}
			}
			for range 60 {
				w.applyRandom(t, r)
				require.Equal(t, shape(t, w.full), shape(t, w.partial))
			}
			require.Equal(t, w.full.published(), w.partial.published())
		})
	}
}

var ends = []saga.Result{
	succeeded, succeeded, succeeded, {Outcome: saga.OutcomeRejected, Reason: "no"},
	{Outcome: saga.OutcomeUnknown, Reason: "cut"}, {Outcome: saga.OutcomeParked, Reason: "odd"},
}

// applyRandom applies one random action to both stores.
func (w *twin) applyRandom(t *testing.T, r *rand.Rand) {
	t.Helper()
	d := []string{"a", "b", "c"}[r.IntN(3)]
	switch n := r.IntN(20); {
	case n < 8:
		v := 1 + r.IntN(15)
		eventType := "OrderStatusUpdated"
		if v == 1 || v == 15 {
			eventType = "OrderCreated"
		}
		w.both(func(b *testBundle) { b.read(d, event(v, eventType, "o-1", int64(v))) })
	case n < 17:
		end := ends[r.IntN(len(ends))]
		var first []Claimed
		w.both(func(b *testBundle) {
			got := b.claim(d)
			slices.SortFunc(got, func(x, y Claimed) int {
				return cmp.Compare(x.Saga.String()+x.Dir.String(), y.Saga.String()+y.Dir.String())
			})
			if b == w.full {
				first = got
			}
			require.Len(t, got, len(first))
			for i, c := range got {
				require.Equal(t, first[i].Saga, c.Saga)
				require.NoError(t, b.finish(c, end))
			}
		})
	case n < 18:
		v := int64(2 + r.IntN(14))
		w.both(func(b *testBundle) {
			b.cancelBelow("o-1", v)
		})
	case n < 19:
		id := eventID(1 + r.IntN(14))
		w.both(func(b *testBundle) {
			// Ignore the error, since most steps are not parked. The caller compares the resulting
			// states.
			_ = b.Retry(t.Context(), id, d, saga.Do, Action{Who: "test", Reason: "again"})
		})
	default:
		w.both(func(b *testBundle) {
			_, err := b.Compensations.Sweep(t.Context(), -time.Minute, 100)
			require.NoError(t, err)
		})
	}
}

func TestLoad_SkipsLongHistory(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a").on("OrderCreated", "OrderStatusUpdated"))
	b.read("a", event(1, "OrderCreated", "o-1", 1))
	first := b.do("a", succeeded)
	for n := 2; n <= 3*longHistory; n++ {
		b.read("a", event(n, "OrderStatusUpdated", "o-1", int64(n)))
		b.do("a", succeeded)
	}
	require.True(t, b.histories.long(Key{"order", "o-1"}))
	conn, err := b.pool.Acquire(t.Context())
	require.NoError(t, err)
	defer conn.Release()
	u, err := b.begin(t.Context(), conn, []loadScope{scopeForSaga(Key{"order", "o-1"}, first.Saga)}, nil)
	require.NoError(t, err)
	defer u.rollback(t.Context())
	require.Len(t, u.aggs[Key{"order", "o-1"}].agg.Sagas, 1, "only the requested finished saga is loaded")
}

// partialLoadStore returns a store that always loads aggregates partially.
func partialLoadStore(t *testing.T, dests ...Destination) *testBundle {
	b := setup(t, dests...)
	b.histories.whole = 0
	return b
}

func TestG08_FinishedSagaSupersedesOlderEvent(t *testing.T) {
	t.Parallel()
	b := partialLoadStore(t, dest("a").on("OrderCreated", "OrderStatusUpdated"))
	b.read("a", event(1, "OrderCreated", "o-1", 1))
	b.do("a", succeeded)
	b.read("a", event(3, "OrderStatusUpdated", "o-1", 3))
	b.do("a", succeeded)
	b.read("a", event(2, "OrderStatusUpdated", "o-1", 2))
	require.Empty(t, b.claim("a"))
	require.Contains(t, b.saga(2).Attention, "superseded")
}

func TestRecord_RejectedCreateCompensatesLaterSagas(t *testing.T) {
	t.Parallel()
	b := partialLoadStore(t, dest("a"), dest("c").on("OrderStatusUpdated"))
	b.read("a", event(1, "OrderCreated", "o-1", 1))
	b.read("c", event(2, "OrderStatusUpdated", "o-1", 2))
	b.do("c", succeeded)
	require.Equal(t, "COMPLETED", b.saga(2).State)
	b.do("a", saga.Result{Outcome: saga.OutcomeRejected, Reason: "no"})
	require.Equal(t, "FAILING", b.saga(2).State)
}

func TestG07_CompletionOrderSpansUnloadedSagas(t *testing.T) {
	t.Parallel()
	b := partialLoadStore(t, dest("a"), dest("c").on("OrderStatusUpdated"))
	b.read("a", event(1, "OrderCreated", "o-1", 1))
	b.do("a", succeeded)
	b.read("c", event(2, "OrderStatusUpdated", "o-1", 2))
	b.do("c", succeeded)
	b.cancelBelow("o-1", 9)
	_, err := b.Compensations.Sweep(t.Context(), -time.Minute, 10)
	require.NoError(t, err)
	require.Empty(t, b.claim("a"), "undo order does not depend on which sagas were loaded")
	b.do("c", saga.Result{Outcome: saga.OutcomeSucceeded})
	b.do("a", saga.Result{Outcome: saga.OutcomeSucceeded})
}
