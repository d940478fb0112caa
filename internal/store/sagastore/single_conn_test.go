package sagastore

import (
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/test/testkit"
)

// newSingleConnStore simulates another process, with an empty catalog cache and a single
// connection.
func (b *testBundle) newSingleConnStore() *testBundle {
	b.t.Helper()
	cfg := b.pool.Config()
	cfg.MaxConns = 1
	pool, err := pgxpool.NewWithConfig(b.t.Context(), cfg)
	require.NoError(b.t, err)
	b.t.Cleanup(pool.Close)
	s, err := Open(Config{Env: testkit.Env(pool), Encoder: typeEncoder{}})
	require.NoError(b.t, err)
	out := &testBundle{Store: s, t: b.t, pool: b.pool}
	out.offset.Store(b.offset.Add(10))
	return out
}

// A transaction must run all queries on its own connection. Two transactions that each wait for a
// second connection while holding locks can deadlock.
func TestTransitions_UseOneConnection(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"), dest("b", "a"))
	e := event(1, "OrderCreated", "o-1", 1)
	b.newSingleConnStore().read("a", e)
	b.newSingleConnStore().read("b", e)
	for _, step := range []struct {
		dest   string
		result saga.Result
	}{{"a", succeeded}, {"b", saga.Result{Outcome: saga.OutcomeRejected, Reason: "no"}}} {
		claimed := b.newSingleConnStore().claim(step.dest)
		require.Len(t, claimed, 1)
		require.NoError(t, b.newSingleConnStore().finish(claimed[0], step.result))
	}
	require.NoError(t, b.newSingleConnStore().Compensations.Compensate(t.Context(), Reader{Name: "ebb.compensator"}, []Signal{
		{Position: Position{"comp", 0, 0}, Begin: &Begin{Saga: eventID(1)}},
	}))
	undo := b.newSingleConnStore().claim("a")
	require.Len(t, undo, 1)
	errs, err := b.newSingleConnStore().Steps.Record(t.Context(), []AttemptResult{{Claimed: undo[0], Worker: "w1", Released: true}})
	require.NoError(t, err)
	require.NoError(t, errs[0])
	b.newSingleConnStore().do("a", saga.Result{Outcome: saga.OutcomeSucceeded})
	require.Equal(t, "COMPENSATED", b.saga(1).State)
}
