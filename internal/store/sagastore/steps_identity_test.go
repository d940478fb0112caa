package sagastore

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/test/testkit"
)

func setupLabels(t *testing.T) *testBundle {
	t.Helper()
	labels := dest("labels").on("OrderCreated", "OrderChanged")
	labels.Rules.Idempotency = saga.NotIdempotent
	return setup(t, labels)
}

// receive starts saga n, whose call succeeds with a response that has the values.
func (b *testBundle) receive(n int, eventType, order string, values ...string) {
	b.t.Helper()
	b.read("labels", event(n, eventType, order, int64(n)))
	result := saga.Result{Outcome: saga.OutcomeSucceeded, UndoMode: saga.UndoNone}
	_, err := b.Steps.Record(b.t.Context(), []AttemptResult{{Claimed: b.claim("labels")[0], Result: result, Identity: Identity{values}}})
	require.NoError(b.t, err)
}

// lose starts saga n, whose call is parked in doubt.
func (b *testBundle) lose(n int, eventType, order string) {
	b.t.Helper()
	b.read("labels", event(n, eventType, order, int64(n)))
	b.do("labels", saga.Result{Outcome: saga.OutcomeUnknown})
}

func (b *testBundle) paste(n int, by Action, values ...string) error {
	p := Resolution{Response: &Response{Status: 200, Body: []byte("{}")}, UndoMode: saga.UndoNone, Identity: Identity{values}}
	return b.Operator.ResolveHappened(b.t.Context(), eventID(n), "labels", saga.Do, p, by)
}

func TestResolveHappened_AcceptsValuesThatOrdersShare(t *testing.T) {
	t.Parallel()
	b := setupLabels(t)
	b.receive(1, "OrderCreated", "1", "depot=D1", "id=L1")
	b.receive(2, "OrderCreated", "2", "depot=D1", "id=L2")
	b.lose(3, "OrderCreated", "3")
	b.lose(4, "OrderCreated", "4")
	require.ErrorContains(t, b.paste(3, by, "depot=D1", "id=L2"), "order/2")
	require.Equal(t, "PARKED", b.saga(3).state("labels", "do"))
	require.NoError(t, b.paste(3, by, "depot=D1", "id=L3"))
	require.NoError(t, b.paste(4, by, "depot=D1"))
}

func TestResolveHappened_ComparesStepsOfOneOrder(t *testing.T) {
	t.Parallel()
	b := setupLabels(t)
	b.receive(1, "OrderCreated", "1", "id=L1")
	b.receive(2, "OrderChanged", "1", "id=L2")
	b.lose(3, "OrderChanged", "1")
	require.ErrorIs(t, b.paste(3, by, "id=L2"), ErrForeignResponse, "each event of this type has created a label")
	require.NoError(t, b.paste(3, by, "id=L1"), "the edit may have updated the first label")
}

func TestResolveHappened_RefusesTheSecondOfTwoOperators(t *testing.T) {
	t.Parallel()
	b := setupLabels(t)
	b.lose(1, "OrderCreated", "1")
	b.lose(2, "OrderCreated", "2")
	second := make(chan error, 1)
	first := by
	first.BeforeCommit = func(context.Context, pgx.Tx, []Released) error {
		go func() { second <- b.paste(2, by, "id=L1") }()
		testkit.Eventually(t, func() (bool, string) {
			waiting := b.texts(`SELECT pid::text FROM pg_stat_activity WHERE datname = current_database() AND wait_event = 'advisory'`)
			return len(waiting) > 0 || len(second) > 0, "the second operator has neither finished nor started to wait"
		})
		return nil
	}
	require.NoError(t, b.paste(1, first, "id=L1"))
	require.ErrorIs(t, <-second, ErrForeignResponse)
}

func TestResponseOwners_AreFoundByIndex(t *testing.T) {
	t.Parallel()
	b := setupLabels(t)
	conn, err := b.pool.Acquire(t.Context())
	require.NoError(t, err)
	defer conn.Release()
	_, err = conn.Exec(t.Context(), plannerSettings)
	require.NoError(t, err)
	plan := genericPlan(t, conn.Conn(), "owners", responseOwnersSQL)
	require.Contains(t, plan, "Bitmap Index Scan on calls_default_identifiers_idx")
	require.Contains(t, plan, "Index Cond: (id = found.saga_id)")
	require.NotContains(t, plan, "Seq Scan")
}
