package explain

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
	"github.com/ebbline/ebb/internal/wording/suggest/suggesttest"
)

// declaredCodes returns the values of a file's constants of a type. Unlike a list, it cannot omit a new code.
func declaredCodes[Code ~string](t *testing.T, path, typeName string) (codes []Code) {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
	require.NoError(t, err)
	for n := range ast.Preorder(file) {
		spec, ok := n.(*ast.ValueSpec)
		if !ok || spec.Type == nil || types.ExprString(spec.Type) != typeName {
			continue
		}
		value, err := strconv.Unquote(spec.Values[0].(*ast.BasicLit).Value)
		require.NoError(t, err)
		codes = append(codes, Code(value))
	}
	require.NotEmpty(t, codes)
	return codes
}

// advised returns the views of an aggregate with their advice.
func advised(a *saga.Aggregate) []sagastore.SagaView {
	views := viewsWithAmounts(payLabels, a)
	Surroundings{Words: Vocabulary{Labels: payLabels}}.Annotate(views)
	return views
}

// parkedVariants returns a saga for each way in which a step can be parked with a code.
func parkedVariants(code saga.ReasonCode) (sagas []*saga.Saga) {
	done := with(doStep("pay", saga.Succeeded), func(t *saga.Step) {
		t.Seq = 1
		t.UndoMode = saga.UndoPinned
	})
	for _, change := range []func(*saga.Step){
		func(*saga.Step) {},
		func(t *saga.Step) { t.Doubt = saga.AttemptInDoubt },
		func(t *saga.Step) {
			t.Doubt = saga.AttemptInDoubt
			t.Rules.Idempotency = saga.Idempotent
		},
		func(t *saga.Step) {
			t.Doubt = saga.AttemptInDoubt
			t.Response.Kind = saga.Awaited
		},
		func(t *saga.Step) { t.Superseded = t.Dir == saga.Do },
		func(t *saga.Step) { t.SetAside = t.Dir == saga.Do },
		func(t *saga.Step) { t.Rules.ParkRejections = true },
		func(t *saga.Step) { t.Conflict = saga.ConflictOpen },
	} {
		park := func(t *saga.Step) {
			t.Code = code
			change(t)
		}
		do := with(doStep("pay", saga.Parked), park)
		undo := with(undoStep("pay", saga.Parked), park)
		undo.Seq = done.Seq
		sagas = append(sagas, createSaga(saga.Running, do), createSaga(saga.Completed, do), createSaga(saga.Compensating, done, undo))
	}
	return sagas
}

func TestAdvice_IsSafeForEveryReasonCode(t *testing.T) {
	t.Parallel()
	for _, code := range append(declaredCodes[saga.ReasonCode](t, "../../saga/reason.go", "ReasonCode"), "") {
		for _, s := range parkedVariants(code) {
			v := advised(aggregateOf(s))[0]
			step := v.Steps[slices.IndexFunc(v.Steps, IsParked)]
			for _, fix := range []suggest.Fix{v.Next.Fix, step.Next.Fix, step.NextForAll} {
				require.NoError(t, suggesttest.Check(fix), "%+v", step.Step)
			}
			require.False(t, step.Next.Choice.IsZero(), "no way to resolve %+v", step.Step)
			require.Equal(t, step.NextIsRetry, suggesttest.MovesMoney(step.NextForAll.Command()), "%+v", step.Step)
		}
	}
}

func TestAdvice_IsSafeForEveryDeadLetterCode(t *testing.T) {
	t.Parallel()
	for _, code := range declaredCodes[sagastore.DeadLetterCode](t, "../../store/sagastore/deadletters.go", "DeadLetterCode") {
		one := DeadLetterAdvice(7, code)
		if code == sagastore.DeadLetterHeld {
			require.Equal(t, "ebb dlq show 7", one.String())
			one = DeadLettersAdvice(code, "")
		}
		for _, fix := range []suggest.Fix{one, DeadLettersAdvice(code, "bookings")} {
			require.NoError(t, suggesttest.Check(fix), code)
			require.False(t, suggesttest.MovesMoney(fix.Command()), "%s: %s", code, fix)
			require.Contains(t, fix.Choice.String(), "ebb dlq dismiss", code)
		}
	}
}

// answersOf returns the actions that the advice for a saga offers, in order.
func answersOf(v sagastore.SagaView) (offered []Action) {
	actions := AllowedActions(v, payLabels, nil)
	for _, answer := range v.Next.Choice.Answers {
		i := slices.IndexFunc(actions, func(a AvailableAction) bool { return slices.Equal(a.Command.Args(), answer.Args) })
		offered = append(offered, actions[i].Action)
	}
	return offered
}

func TestAdvice_DoesNotSkipAnErasedRefundThatWaitsForAnotherUndo(t *testing.T) {
	t.Parallel()
	a := &saga.Aggregate{Type: "order", Key: "1"}
	plan := []saga.Planned{
		{Dest: "pay", SpecVersion: 1, Rules: &saga.Rules{MaxAttempts: 3}},
		{Dest: "ship", SpecVersion: 1, Rules: &saga.Rules{MaxAttempts: 3, After: []string{"pay"}}},
	}
	for _, p := range plan {
		a.Ingest(testEnv, saga.Event{ID: createID, Type: "placed", Kind: saga.Create, Version: 1}, plan, p.Dest, 0)
		epoch, err := a.Claim(testEnv, createID, p.Dest, saga.Do, "w", testEnv.Now+1)
		require.NoError(t, err)
		erased := saga.Result{Outcome: saga.OutcomeSucceeded, UndoMode: saga.UndoErased}
		require.NoError(t, a.Record(testEnv, createID, p.Dest, saga.Do, epoch, erased))
	}
	a.Cancel(testEnv, 9, "canceled")
	a.StartCompensation(testEnv, createID)

	v := advised(a)[0]
	refund := v.FindStep("pay", saga.Undo)
	require.NotContains(t, refund.Next.String(), "saga skip")
	require.Contains(t, refund.Next.Note, "make the refund yourself")
	require.Equal(t, "ship", DecidingStep(v).Dest)

	require.NoError(t, a.ResolveManually(testEnv, createID, "ship", saga.Undo, saga.UndoNone, "ticket 7"))
	v = advised(a)[0]
	require.Equal(t, "pay", DecidingStep(v).Dest)
	require.Equal(t, []Action{Manual, Skip}, answersOf(v))
}

func TestAdvice_OffersCompensationForADeclinedReplay(t *testing.T) {
	t.Parallel()
	o := &order{T: t, aggregate: aggregateOf(createSaga(saga.Completed))}
	pay := saga.Planned{Dest: "pay", SpecVersion: 1, Rules: &saga.Rules{MaxAttempts: 3}}
	require.NoError(t, o.aggregate.Join(testEnv, saga.Event{ID: createID}, pay))
	o.call(saga.Do, saga.Result{Outcome: saga.OutcomeRejected, Status: 402, CodeArg: "declined"})

	v := advised(o.aggregate)[0]
	require.Equal(t, "Can the charge still succeed?", v.Next.Choice.Question)
	require.Equal(t, []Action{Retry, Compensate, Manual, Skip}, answersOf(v))
	require.Contains(t, v.Steps[0].NextForAll.String(), "saga undo")
}

// A renamed create is retried from its dead letter after a change of its order has been sent.
func TestAdvice_DoesNotSkipACreateThatAChangeHasOvertaken(t *testing.T) {
	t.Parallel()
	a := &saga.Aggregate{Type: "order", Key: "1"}
	plan := []saga.Planned{{Dest: "pay", SpecVersion: 1, Rules: &saga.Rules{MaxAttempts: 3}}}
	change := saga.ID{2}
	a.Ingest(testEnv, saga.Event{ID: change, Type: "changed", Kind: saga.Change, Version: 2}, plan, "pay", 0)
	epoch, err := a.Claim(testEnv, change, "pay", saga.Do, "w", testEnv.Now+1)
	require.NoError(t, err)
	succeeded := saga.Result{Outcome: saga.OutcomeSucceeded, UndoMode: saga.UndoPinned}
	require.NoError(t, a.Record(testEnv, change, "pay", saga.Do, epoch, succeeded))
	a.Ingest(testEnv, saga.Event{ID: createID, Type: "placed", Kind: saga.Create, Version: 1}, plan, "pay", 0)

	v := advised(a)[0]
	require.Equal(t, suggest.ShowSaga("order/1").Args(), v.Next.Args)
	require.Equal(t, "Does the order still need the charge?", v.Next.Choice.Question)
	require.Equal(t, []Action{Manual, Compensate, Skip}, answersOf(v))
}

// Retrying would charge a booking whose cancel is already spent.
func TestAdvice_DoesNotLeadWithRetryAfterCancel(t *testing.T) {
	t.Parallel()
	parked := with(doStep("pay", saga.Parked), func(t *saga.Step) { t.Code = saga.ReasonCanceledFirst })
	v := advised(aggregateOf(createSaga(saga.Running, parked)))[0]
	require.Equal(t, suggest.ShowSaga("order/1").Args(), v.Next.Args)
	require.Equal(t, []Action{Compensate, Retry}, answersOf(v))
	require.False(t, v.Steps[0].NextIsRetry)
}

func TestAdvice_AsksToCancelThePendingRequestOfAManualCall(t *testing.T) {
	t.Parallel()
	o := newOrder(t, saga.Rules{})
	o.call(saga.Do, saga.Result{Outcome: saga.OutcomePending})
	require.NoError(t, o.aggregate.ResolveManually(testEnv, createID, "pay", saga.Do, saga.UndoPinned, "ticket 7"))

	text, _ := o.explain()
	require.Contains(t, text, "Conflicting result. Charge at pay: completed manually, but Ebb's own request may have taken effect too")
	advice := advised(o.aggregate)[0].Next.Fix
	require.NoError(t, suggesttest.Check(advice))
	require.Equal(t, "Is Ebb's own request at pay still open or in effect?", advice.Choice.Question)
}

func TestAdvice_CollectsBeforeTheAuthorizationIsReleased(t *testing.T) {
	t.Parallel()
	a := &saga.Aggregate{Type: "order", Key: "1"}
	call := func(dest string, dir saga.Direction, outcome saga.Outcome) {
		epoch, err := a.Claim(testEnv, createID, dest, dir, "w", testEnv.Now)
		require.NoError(t, err)
		require.NoError(t, a.Record(testEnv, createID, dest, dir, epoch, saga.Result{Outcome: outcome, UndoMode: saga.UndoPinned}))
	}
	plan := []saga.Planned{{Dest: "pay", Rules: &saga.Rules{}}, {Dest: "label", Rules: &saga.Rules{After: []string{"pay"}}}}
	for _, p := range plan {
		a.Ingest(testEnv, saga.Event{ID: createID, Type: "placed", Kind: saga.Create, Version: 1}, plan, p.Dest, 0)
		call(p.Dest, saga.Do, saga.OutcomeSucceeded)
	}
	a.Cancel(testEnv, saga.CancelLimit(2), "canceled")
	a.StartCompensation(testEnv, createID)
	call("label", saga.Undo, saga.OutcomeRejected)
	o := &order{T: t, aggregate: a}
	shipped := o.follow("shipped", "capture", saga.Rules{After: []string{"pay"}, Pivot: true, PivotEvent: true})

	require.ErrorIs(t, a.Clone().RetryAndPark(testEnv, shipped, "capture", saga.Do), saga.ErrBeingUndone)
	text, _ := o.explain()
	require.Contains(t, text, "Ebb undoes pay as soon as nothing blocks that. If the call to capture is owed and has not been made")
	for _, v := range advised(a) {
		require.NoError(t, suggesttest.Check(v.Next.Fix))
		require.Contains(t, v.Next.Fix.Note, "owed", v.EventType)
		require.False(t, DecidingStep(v).NextIsRetry, v.EventType)
	}

	// The operator collects, so the provider refuses the release.
	require.NoError(t, a.SkipStep(testEnv, createID, "label", saga.Undo, "the parcel has left"))
	call("pay", saga.Undo, saga.OutcomeRejected)
	require.Len(t, a.StrandedCalls(), 1, "Ebb cannot know why the release was refused")
	require.NoError(t, a.SkipStep(testEnv, createID, "pay", saga.Undo, "captured"))
	require.NoError(t, a.ResolveManually(testEnv, shipped, "capture", saga.Do, saga.UndoPinned, "dashboard"))
	require.Equal(t, wording.PartlyUndone, a.Status(testEnv))
}
