package sagastore

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/test/testkit"
)

const updated = "OrderStatusUpdated"

// enqueue makes dest read updates 2 to n of one order, one transaction each.
func (b *testBundle) enqueue(dest string, n int) {
	for v := 2; v <= n; v++ {
		b.read(dest, event(v, updated, "o-1", int64(v)))
	}
}

// Destination a runs far ahead of b, so that the queue holds sagas in every stage.
func TestLoad_ReadsOnlyQueueHeads(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	const n = 150
	b := setup(t, dest("a").on("OrderCreated", updated), dest("b").on(updated))
	for _, d := range []string{"a", "b"} {
		b.enqueue(d, n)
		for v := 2; v <= n; v++ {
			require.Equal(t, eventID(v), b.do(d, succeeded).Saga)
		}
	}
	require.Equal(t, "COMPLETED", b.saga(n).State)
	require.Less(t, b.loadedRows.Load()/n, int64(100), "rows per event")
}

func TestLoad_SkipsQueueBehindParkedCreate(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	const n = 150
	b := setup(t, dest("a").on("OrderCreated", updated))
	b.read("a", event(1, "OrderCreated", "o-1", 1))
	b.do("a", saga.Result{Outcome: saga.OutcomeParked, Reason: "no"})
	b.enqueue("a", n)
	require.Less(t, b.loadedRows.Load()/n, int64(10), "rows per event")
	require.Empty(t, b.claim("a"))

	require.NoError(t, b.Retry(t.Context(), eventID(1), "a", saga.Do, by))
	for v := 1; v <= n; v++ {
		require.Equal(t, eventID(v), b.do("a", succeeded).Saga)
	}
}

func TestLoad_SkipsQueueBehindRetryingCreate(t *testing.T) {
	t.Parallel()
	const n = 60
	b := setup(t, dest("a").on("OrderCreated", updated))
	b.read("a", event(1, "OrderCreated", "o-1", 1))
	b.enqueue("a", n)
	before := b.loadedRows.Load()
	b.do("a", saga.Result{Outcome: saga.OutcomeRetry, Reason: "429"})
	require.Less(t, b.loadedRows.Load()-before, int64(10))
}

func TestRejectedCreate_FailsWholeQueue(t *testing.T) {
	t.Parallel()
	const n = 12
	noRoute := Prepared{Outcome: saga.OutcomeRejected, Reason: "no route"}
	for name, reject := range map[string]func(b *testBundle, update Claimed){
		"by the destination": func(b *testBundle, update Claimed) {
			b.recordAndClaim(&fakeReserver{}, success(update))
			b.do("a", saga.Result{Outcome: saga.OutcomeRejected, Reason: "declined"})
		},
		"when claimed": func(b *testBundle, update Claimed) {
			b.recordAndClaim(&fakeReserver{}, success(update))
			req := (&fakeReserver{slots: 1, result: noRoute}).reserve("a", 1)
			req.Direction = saga.Do
			got, err := b.Steps.Claim(b.t.Context(), req)
			require.NoError(b.t, err)
			require.Equal(b.t, 1, got.Settled)
		},
		"when claimed with the previous result": func(b *testBundle, update Claimed) {
			b.recordAndClaim(&fakeReserver{slots: 2, result: noRoute}, success(update))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := partialLoadStore(t, dest("a").on("OrderCreated", updated))
			b.read("a", event(2, updated, "o-1", 2))
			b.read("a", event(3, "OrderCreated", "o-1", 3))
			for v := 4; v <= n; v++ {
				b.read("a", event(v, updated, "o-1", int64(v)))
			}
			reject(b, b.claim("a")[0])
			require.Equal(t, "COMPLETED", b.saga(2).State)
			for v := 3; v <= n; v++ {
				require.Equal(t, "FAILING", b.saga(v).State, "version %d", v)
			}
		})
	}
}

// A load that returns few rows could still scan many: the queue, or the creates of other aggregates.
func TestLoad_ScansOnlyRequiredSagas(t *testing.T) {
	t.Parallel()
	const n = 30
	b := setupFresh(t, dest("a").on("OrderCreated", updated))
	// If autovacuum told the planner how small the table is, a wider scan would be as good a plan.
	_, err := b.pool.Exec(t.Context(), "ALTER TABLE ebb.sagas SET (autovacuum_enabled = false)")
	require.NoError(t, err)
	for i := n + 1; i <= 2*n; i++ {
		b.read("a", event(i, "OrderCreated", fmt.Sprint("o-", i), 1))
		b.do("a", succeeded)
	}
	b.read("a", event(1, "OrderCreated", "o-1", 1))
	b.enqueue("a", n)

	tx, err := b.pool.Begin(t.Context())
	require.NoError(t, err)
	defer func() { _ = tx.Rollback(t.Context()) }()
	fetched := func() (rows int) {
		require.NoError(t, tx.QueryRow(t.Context(),
			"SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_xact_user_tables WHERE relid = 'ebb.sagas'::regclass").Scan(&rows))
		return rows
	}
	_, err = tx.Exec(t.Context(), plannerSettings+"; DISCARD PLANS")
	require.NoError(t, err)
	before := fetched()
	_, err = tx.Exec(t.Context(), partialLoadSQL, []string{"order"}, []string{"o-1"}, []int64{noHistory}, []string{}, nil, nil, nil, nil)
	require.NoError(t, err)
	require.Less(t, fetched()-before, n/2)
}

// One transaction finishes two steps of a queue, and must still unblock the third.
func TestRecordAndClaimNext_SkippedStepUnblocksQueue(t *testing.T) {
	t.Parallel()
	b := partialLoadStore(t, dest("a").on("OrderCreated", updated))
	b.enqueue("a", 6)
	skip := &fakeReserver{slots: 1, result: Prepared{Outcome: saga.OutcomeSkipped}}
	b.recordAndClaim(skip, success(b.claim("a")[0]))
	require.Equal(t, "SKIPPED", b.saga(3).state("a", "do"))
	require.Equal(t, "READY", b.saga(4).state("a", "do"))
}

func TestSweep_IgnoresEventsUnreadBecauseOfBackpressure(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"), dest("b"))
	b.read("a", event(1, "OrderCreated", "o-1", 1))
	exec := func(sql string) {
		_, err := b.pool.Exec(t.Context(), sql)
		require.NoError(t, err)
		_, err = b.Compensations.Sweep(t.Context(), time.Minute, 10)
		require.NoError(t, err)
	}
	require.NoError(t, b.Workers.ReportBackpressure(t.Context(), "b"))
	exec("UPDATE ebb.steps SET expect_by = now() - interval '1h' WHERE state = 'EXPECTED'")
	b.do("a", succeeded)
	require.NotContains(t, b.published(), "SagaParked")
	require.Empty(t, b.saga(1).Attention)

	exec("UPDATE ebb.backpressure SET until = now()")
	require.Contains(t, b.saga(1).Attention, "b has not consumed this event")
}
