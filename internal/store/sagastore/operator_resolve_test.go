package sagastore

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

var by = Action{Who: "operator", Reason: "seen at the destination"}

// inDoubtAt returns a store with a parked, in-doubt step at the named destination.
func inDoubtAt(t *testing.T, name string) *testBundle {
	t.Helper()
	once := dest(name)
	once.Rules.Idempotency = saga.NotIdempotent
	b := setup(t, once, dest("z", name))
	b.read(name, event(1, "OrderCreated", "7", 1))
	b.read("z", event(1, "OrderCreated", "7", 1))
	b.do(name, saga.Result{Outcome: saga.OutcomeUnknown, Reason: "no answer"})
	require.Equal(t, "PARKED", b.saga(1).state(name, "do"))
	return b
}

// compensator delivers the compensation request for saga n.
func (b *testBundle) compensator(n int) {
	b.t.Helper()
	s := Signal{Position: Position{"comp", 0, int64(n)}, Begin: &Begin{Saga: eventID(n)}}
	require.NoError(b.t, b.Compensations.Compensate(b.t.Context(), Reader{Name: "ebb.compensator"}, []Signal{s}))
}

func TestResolveHappened_UsesSuppliedResponse(t *testing.T) {
	t.Parallel()
	b := inDoubtAt(t, "a")
	u, err := b.Steps.OpenStep(t.Context(), eventID(1), "a", saga.Do)
	require.NoError(t, err)
	require.True(t, u.Sent)
	require.True(t, u.InDoubt)
	require.Equal(t, "call a", string(u.Content))
	require.Equal(t, int64(1), u.Epoch)

	proof := Resolution{Response: &Response{Status: 201, Body: []byte("what it made")}, UndoMode: saga.UndoPinned, Undo: []byte("undo a")}
	require.NoError(t, b.Operator.ResolveHappened(t.Context(), eventID(1), "a", saga.Do, proof, by))
	require.Equal(t, []string{"operator: record a do as happened: seen at the destination"}, b.actions())
	require.Contains(t, b.published(), "StepSucceeded")
	o := &fakeReserver{slots: 1}
	got, err := b.Steps.Claim(t.Context(), o.reserve("z", 1))
	require.NoError(t, err)
	require.Len(t, got.Claimed, 1)
	require.Equal(t, map[string]Response{"a": *proof.Response}, o.responses[0])

	require.NoError(t, b.finish(got.Claimed[0], saga.Result{Outcome: saga.OutcomeRejected, Reason: "no"}))
	b.compensator(1)
	undo := b.claim("a")
	require.Len(t, undo, 1)
	require.Equal(t, "undo a", string(undo[0].Content))
}

func TestResolveNotHappened_ResendsStep(t *testing.T) {
	t.Parallel()
	b := inDoubtAt(t, "a")
	require.NoError(t, b.Operator.ResolveNotHappened(t.Context(), eventID(1), "a", saga.Do, by))
	again := b.claim("a")
	require.Len(t, again, 1)
	require.Equal(t, 1, again[0].Attempt)
	require.Equal(t, int64(2), again[0].Epoch)
	require.ErrorIs(t, b.Operator.ResolveNotHappened(t.Context(), eventID(1), "a", saga.Do, by), saga.ErrInProgress)
	require.Len(t, b.actions(), 1, "a rejected action is not recorded")
}

func TestResolveByHand_ParksUndoWithoutRequest(t *testing.T) {
	t.Parallel()
	b := inDoubtAt(t, "a")
	withoutUndo := Resolution{UndoMode: saga.UndoBroken}
	require.NoError(t, b.Operator.ResolveManually(t.Context(), eventID(1), "a", saga.Do, "ticket 7", withoutUndo, by))
	require.Equal(t, "SUCCEEDED", b.saga(1).state("a", "do"))
	require.NoError(t, b.Operator.CompensateSaga(t.Context(), eventID(1), by))
	require.ErrorIs(t, b.Operator.CompensateSaga(t.Context(), eventID(1), by), saga.ErrAlreadyCompensated)
	b.compensator(1)
	require.Equal(t, "PARKED", b.saga(1).state("a", "undo"))
	require.NoError(t, b.Operator.ResolveManually(t.Context(), eventID(1), "a", saga.Undo, "ticket 8", Resolution{}, by))
	require.Equal(t, "COMPENSATED", b.saga(1).State)
	require.Equal(t, "operator: complete a undo manually, ticket 8: seen at the destination", b.actions()[2])
}

func TestSkip_ParksDependents(t *testing.T) {
	t.Parallel()
	b := inDoubtAt(t, "a")
	require.NoError(t, b.Operator.Skip(t.Context(), eventID(1), "a", saga.Do, by))
	require.Equal(t, "SKIPPED", b.saga(1).state("a", "do"))
	require.Equal(t, "PARKED", b.saga(1).state("z", "do"))
	require.NoError(t, b.Retry(t.Context(), eventID(1), "z", saga.Do, by))
	b.do("z", succeeded)
	view, err := b.Views.SagaOf(t.Context(), eventID(1))
	require.NoError(t, err)
	require.Equal(t, saga.PartiallyCompleted, view.ReportedState())
}

func TestOperatorActions_ValidateInput(t *testing.T) {
	t.Parallel()
	b := inDoubtAt(t, "a")
	require.ErrorIs(t, b.Operator.Skip(t.Context(), eventID(1), "a", saga.Do, Action{Who: "operator"}), ErrNoReason)
	require.ErrorIs(t, b.Operator.Skip(t.Context(), eventID(9), "a", saga.Do, by), ErrNoSaga)
	require.ErrorIs(t, b.Operator.Skip(t.Context(), eventID(1), "x", saga.Do, by), saga.ErrNoStep)
	_, err := b.Steps.OpenStep(t.Context(), eventID(1), "x", saga.Do)
	require.ErrorIs(t, err, saga.ErrNoStep)
}

// Steps are listed in the order in which they are done and undone.
func TestSagaOf_OrdersSteps(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a", "c"), dest("b", "a", "c"), dest("c"))
	for _, name := range []string{"a", "b", "c"} {
		b.read(name, event(1, "OrderCreated", "7", 1))
	}
	b.do("c", succeeded)
	b.do("a", succeeded)
	shown := func() (out []string) {
		for _, step := range b.saga(1).Steps {
			out = append(out, step.Destination+" "+step.Direction)
		}
		return out
	}
	require.Equal(t, []string{"c do", "a do", "b do"}, shown())
	b.do("b", saga.Result{Outcome: saga.OutcomeRejected, Reason: "no"})
	b.compensator(1)
	require.Equal(t, []string{"c do", "a do", "b do", "a undo", "c undo"}, shown())
}

// FindSucceededCall picks a call to validate a lookup against. It prefers a later call and skips
// calls that were undone.
func TestKnownDone(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"))
	_, _, err := b.Steps.FindSucceededCall(t.Context(), "a", saga.Do, time.Hour)
	require.ErrorIs(t, err, saga.ErrNoStep)
	for n := 1; n <= 2; n++ {
		b.read("a", event(n, "OrderCreated", strconv.Itoa(n), 1))
		b.do("a", saga.Result{Outcome: saga.OutcomeSucceeded, UndoMode: saga.UndoPinned})
	}
	step, later, err := b.Steps.FindSucceededCall(t.Context(), "a", saga.Do, time.Hour)
	require.NoError(t, err)
	require.True(t, later)
	require.Equal(t, eventID(1), step.Saga)
	require.Equal(t, "call a", string(step.Content))
	step, later, err = b.Steps.FindSucceededCall(t.Context(), "a", saga.Do, 0)
	require.NoError(t, err)
	require.False(t, later)
	require.Equal(t, eventID(2), step.Saga, "the latest")
	_, _, err = b.Steps.FindSucceededCall(t.Context(), "a", saga.Undo, time.Hour)
	require.ErrorIs(t, err, saga.ErrNoStep)
}
