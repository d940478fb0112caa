package sagastore

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

func with(d Destination, change func(*saga.Rules)) Destination {
	change(&d.Rules)
	return d
}

func isPivot(r *saga.Rules) { r.Pivot = true }

// cancelBelow cancels the order's events below version, as the compensator does.
func (b *testBundle) cancelBelow(order string, version int64) {
	b.t.Helper()
	cancel := event(900+int(version), "OrderCanceled", order, version-1)
	cancel.Body = []byte(`{"reason":"changed their mind"}`)
	records := []Record{{Position: Position{"orders", 0, b.offset.Add(1)}, Event: cancel}}
	_, err := b.Inbox.Ingest(b.t.Context(), Poll{Reader: Reader{Name: "ebb.compensator.order"}, Records: records})
	require.NoError(b.t, err)
}

// beginAll delivers the compensation requests of the sagas.
func (b *testBundle) beginAll(sagas ...int) {
	b.t.Helper()
	var signals []Signal
	for _, n := range sagas {
		signals = append(signals, Signal{Position: Position{"comp", 0, b.offset.Add(1)}, Begin: &Begin{Saga: eventID(n)}})
	}
	require.NoError(b.t, b.Compensations.Compensate(b.t.Context(), Reader{Name: "ebb.compensator"}, signals))
}

func TestG09_CancelAfterPivotRequiresDecision(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"), with(dest("ship", "a"), isPivot), dest("bill", "ship"))
	for _, d := range []string{"a", "ship", "bill"} {
		b.read(d, event(1, "OrderCreated", "o-1", 1))
	}
	b.do("a", succeeded)
	b.do("ship", succeeded)
	b.cancelBelow("o-1", 2)
	v := b.saga(1)
	require.Equal(t, "RUNNING", v.State)
	require.Contains(t, v.Attention, "changed their mind, after the pivot")
	b.do("bill", saga.Result{Outcome: saga.OutcomeRejected, Reason: "card declined"})
	v = b.saga(1)
	require.Equal(t, "RUNNING", v.State, "a rejection after the pivot parks")
	require.Equal(t, "PARKED", v.state("bill", "do"))
	require.NoError(t, b.Retry(t.Context(), eventID(1), "bill", saga.Do, by))
	b.do("bill", succeeded)
	require.Equal(t, "COMPLETED", b.saga(1).State)

	require.ErrorIs(t, b.Operator.KeepPastPivot(t.Context(), eventID(1), Action{}), ErrNoReason)
	require.NoError(t, b.Operator.KeepPastPivot(t.Context(), eventID(1), by))
	require.ErrorIs(t, b.Operator.KeepPastPivot(t.Context(), eventID(1), by), saga.ErrNoPendingDecision)
	require.Empty(t, b.saga(1).Attention)
	published := b.published()
	require.Equal(t, []string{"SagaKept", "SagaCompleted", "SagaResumed"}, published[len(published)-3:], "the order service gets both")
	b.cancelBelow("o-1", 2)
	require.Empty(t, b.saga(1).Attention, "a duplicate cancel does not reopen the decision")
	require.Equal(t, "operator: keep: seen at the destination", b.actions()[1])
}

func TestG09_OperatorCompensatesPastPivot(t *testing.T) {
	t.Parallel()
	b := setup(t, with(dest("ship"), isPivot))
	b.read("ship", event(1, "OrderCreated", "o-1", 1))
	b.do("ship", succeeded)
	require.Equal(t, "COMPLETED", b.saga(1).State)
	b.cancelBelow("o-1", 2)
	require.NotEmpty(t, b.saga(1).Attention)
	require.NoError(t, b.Operator.CompensateSaga(t.Context(), eventID(1), by))
	b.beginAll(1)
	b.do("ship", saga.Result{Outcome: saga.OutcomeSucceeded})
	v := b.saga(1)
	require.Equal(t, "COMPENSATED", v.State)
	require.Empty(t, v.Attention)
	var limit int64
	require.NoError(t, b.pool.QueryRow(t.Context(), "SELECT cancel_limit FROM ebb.sagas").Scan(&limit))
	require.Equal(t, int64(2), limit, "the saga is compensated by the cancel")
}

func TestG10_MassFailureHoldsCompensation(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"), with(dest("b", "a"), func(r *saga.Rules) { r.Hold = saga.HoldPolicy{Count: 3} }))
	fails := func(n int, r saga.Result) {
		order := fmt.Sprint("o-", n)
		b.read("a", event(n, "OrderCreated", order, 1))
		b.read("b", event(n, "OrderCreated", order, 1))
		for _, c := range b.claim("a") { // includes undo steps of earlier sagas
			require.NoError(t, b.finish(c, saga.Result{Outcome: saga.OutcomeSucceeded, UndoMode: saga.UndoNone}))
		}
		b.do("b", r)
	}
	no := saga.Result{Outcome: saga.OutcomeRejected, Reason: "no"}
	fails(1, succeeded)
	for n := 2; n <= 4; n++ {
		fails(n, no)
	}
	b.beginAll(2, 3, 4)
	require.Equal(t, "COMPENSATED", b.saga(4).State, "the limit is not exceeded")
	for n := 11; n <= 13; n++ {
		fails(n, no)
		require.Equal(t, "RUNNING", b.saga(n).State)
		require.Equal(t, "b do needs action: rejected: no (held by compensation_hold)", b.saga(n).Attention)
	}
	activeHolds := func() []string {
		_, err := b.Compensations.Sweep(t.Context(), 0, 100)
		require.NoError(t, err)
		return b.texts("SELECT destination FROM ebb.compensation_holds WHERE active")
	}
	require.Equal(t, []string{"b"}, activeHolds())

	b.cancelBelow("o-13", 2)
	b.beginAll(13)
	require.Equal(t, "COMPENSATED", b.saga(13).State, "a hold does not block a cancel")
	require.Equal(t, "REJECTED", b.saga(13).state("b", "do"))

	held := []HeldSaga{{ID: eventID(11)}, {ID: eventID(12)}, {ID: eventID(13)}}
	changed, err := b.Compensations.ReleaseHold(t.Context(), "b", []HeldSaga{{ID: eventID(11), Fingerprint: "of another preview"}}, by)
	require.NoError(t, err)
	require.Equal(t, HoldRelease{Destination: "b", Held: 2}, changed)
	for _, want := range []HoldRelease{{Destination: "a"}, {Destination: "b", Released: 2}} {
		released, err := b.Compensations.ReleaseHold(t.Context(), want.Destination, held, by)
		require.NoError(t, err)
		require.Equal(t, want, released)
	}
	require.Empty(t, activeHolds())
	for _, n := range []int{11, 12} {
		v := b.saga(n)
		require.Equal(t, []string{"COMPENSATED", "b", "b: no", ""}, []string{v.State, v.Cause, v.Reason, v.Attention})
	}
	fails(14, no)
	b.beginAll(14)
	require.Equal(t, "COMPENSATED", b.saga(14).State, "a release starts a new count")

	for n := 15; n <= 17; n++ {
		fails(n, no)
	}
	require.Equal(t, "PARKED", b.saga(17).state("b", "do"))
	require.NoError(t, b.Retry(t.Context(), eventID(17), "b", saga.Do, by))
	require.Equal(t, []string{"b"}, activeHolds(), "the destination has not recovered yet")
	b.do("b", succeeded)
	require.Empty(t, activeHolds())
}

func TestG03_LooksUpInDoubtUndo(t *testing.T) {
	t.Parallel()
	b := setup(t, with(dest("a"), func(r *saga.Rules) {
		r.Idempotency = saga.NotIdempotent
		r.UndoLookup = true
	}), dest("b", "a"))
	for _, d := range []string{"a", "b"} {
		b.read(d, event(1, "OrderCreated", "o-1", 1))
	}
	b.do("a", succeeded)
	b.do("b", saga.Result{Outcome: saga.OutcomeRejected, Reason: "no"})
	b.beginAll(1)
	b.do("a", saga.Result{Outcome: saga.OutcomeUnknown, Reason: "cut"})
	require.Equal(t, "RESOLVING", b.saga(1).state("a", "undo"))
	asked := b.claim("a")
	require.Len(t, asked, 1)
	require.True(t, asked[0].LookingUp)
	_, err := b.pool.Exec(t.Context(), "UPDATE ebb.steps SET sent_until = clock_timestamp() - interval '1 second'")
	require.NoError(t, err)
	require.NoError(t, b.finish(asked[0], saga.Result{Outcome: saga.OutcomeNotFound}))
	again := b.claim("a")
	require.Len(t, again, 1)
	require.False(t, again[0].LookingUp, "a step with no effect is resent")
	require.NoError(t, b.finish(again[0], saga.Result{Outcome: saga.OutcomeSucceeded}))
	require.Equal(t, "COMPENSATED", b.saga(1).State)
}

// The undo-by-key request is stored with the do request before anything is sent, and is used when
// the saga is compensated.
func TestG09_UndoByKey(t *testing.T) {
	t.Parallel()
	b := setup(t, with(dest("a"), func(r *saga.Rules) {
		r.Idempotency = saga.NotIdempotent
		r.UndoByKey = true
	}))
	b.read("a", event(1, "OrderCreated", "o-1", 1))
	got, err := b.Steps.Claim(t.Context(), ClaimRequest{Destination: "a", Direction: saga.Do, Worker: "w1", Limit: 1, Lease: time.Minute,
		Prepare: func(context.Context, Claimed, map[string]Response) Prepared {
			return Prepared{Content: []byte("call a"), Undo: []byte("undo a by key")}
		}})
	require.NoError(t, err)
	require.NoError(t, b.finish(got.Claimed[0], saga.Result{Outcome: saga.OutcomeUnknown, Reason: "cut"}))
	require.Equal(t, "PARKED", b.saga(1).state("a", "do"), "the step is not abandoned while the saga is running")
	b.cancelBelow("o-1", 2)
	require.Equal(t, "ABANDONED", b.saga(1).state("a", "do"))
	b.beginAll(1)
	undo := b.do("a", saga.Result{Outcome: saga.OutcomeSucceeded})
	require.Equal(t, saga.Undo, undo.Dir)
	require.Equal(t, "undo a by key", string(undo.Content))
	require.Equal(t, "COMPENSATED", b.saga(1).State)
	require.NoError(t, b.finish(got.Claimed[0], succeeded), "a late success is recorded but not undone twice")
	require.Equal(t, "COMPENSATED", b.saga(1).State)
	require.Empty(t, b.claim("a"))
}
