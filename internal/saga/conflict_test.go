package saga

import (
	"testing"

	"github.com/ebbline/ebb/internal/wording"
	"github.com/stretchr/testify/require"
)

// The destination has reported that a refund failed. An operator may have accepted that before, in the lost period.
func TestAcceptFailure_OfAnUndoFromBeforeALossIsInDoubt(t *testing.T) {
	t.Parallel()
	for sentUntil, want := range map[Instant]StepState{5: Parked, 25: Ready} {
		env := Env{Now: 30}
		rules := &Rules{Idempotency: NotIdempotent}
		do := &Step{Dest: "A", Dir: Do, State: Succeeded, Seq: 1, UndoMode: UndoPinned, Rules: rules}
		undo := &Step{Dest: "A", Dir: Undo, State: Succeeded, Seq: 1, SentUntil: sentUntil, Conflict: ConflictOpen, Rules: rules}
		s := &Saga{ID: ID{1}, Kind: Create, State: Compensated, LostFrom: 10, LostUntil: 20, Steps: []*Step{do, undo}}
		a := &Aggregate{Sagas: []*Saga{s}}

		require.NoError(t, a.AcceptFailure(env, s.ID, "A", Undo, "failed"))
		require.Equal(t, want, undo.State)
		require.Equal(t, want == Parked, undo.InDoubt())
	}
}

func TestResolveManually_OpensConflictWhileOwnRequestIsPending(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		dest  string
		dir   Direction
		skips bool
	}{
		"call":                      {"pay", Do, false},
		"skipped call":              {"pay", Do, true},
		"skipped call with no undo": {"void", Do, true},
		"undo":                      {"pay", Undo, false},
		"skipped undo":              {"pay", Undo, true},
	} {
		for _, outcome := range []Outcome{OutcomePending, OutcomeUnknown} {
			t.Run(name+", "+outcome.String(), func(t *testing.T) {
				o := newShopOrder(t)
				placed := o.write(Create, 1, c.dest)
				ending := wording.Completed
				if c.dir == Undo {
					o.run(wording.Completed, "do pay")
					o.Cancel(o.env, CancelLimit(2), "canceled")
					o.StartCompensation(o.env, placed.ID)
					ending = wording.Undone
				}
				o.answer(placed, c.dest, c.dir, outcome)
				if c.skips {
					require.NoError(t, o.SkipStep(o.env, placed.ID, c.dest, c.dir, "by phone"))
				}

				impact, err := o.ApplyWithImpact(o.env, func() error {
					return o.ResolveManually(o.env, placed.ID, c.dest, c.dir, UndoPinned, "ticket 7")
				})
				require.NoError(t, err)
				require.Len(t, impact.Work, 1)
				require.Equal(t, checkOwnRequest, impact.Work[0].Manual)
				require.Contains(t, placed.Attention, ReasonOwnRequest)
				o.run(wording.NeedsAction)

				require.NoError(t, o.DismissConflict(o.env, placed.ID, c.dest, c.dir))
				o.run(ending)
			})
		}
	}
}

func TestResolveManually_OpensNoConflictOnceOwnRequestHasEnded(t *testing.T) {
	t.Parallel()
	o := newShopOrder(t)
	placed := o.write(Create, 1, "pay")
	o.answer(placed, "pay", Do, OutcomePending)
	require.NoError(t, o.SkipStep(o.env, placed.ID, "pay", Do, "by phone"))
	require.NoError(t, o.ResolveNotHappened(o.env, placed.ID, "pay", Do))
	require.NoError(t, o.ResolveManually(o.env, placed.ID, "pay", Do, UndoPinned, "ticket 7"))
	o.run(wording.Completed)
}

func TestSkipStep_ReportsCallInDoubtThatHasNoUndo(t *testing.T) {
	t.Parallel()
	o := newShopOrder(t)
	placed := o.write(Create, 1, "void")
	o.answer(placed, "void", Do, OutcomeUnknown)
	require.NoError(t, o.SkipStep(o.env, placed.ID, "void", Do, "no answer"))
	require.Equal(t, []string{"void"}, placed.RemainingEffects())
	require.ErrorIs(t, o.ResolveNotNeeded(o.env, placed.ID, "void", Do), ErrEffectUnknown)

	require.NoError(t, o.ResolveNotHappened(o.env, placed.ID, "void", Do))
	require.Empty(t, placed.RemainingEffects())
}

func TestCancel_KeepsTheDoubtOfCallThatMayBeOwed(t *testing.T) {
	t.Parallel()
	o := newShopOrder(t)
	placed := o.write(Create, 1, "void")
	o.answer(placed, "void", Do, OutcomeUnmatched)
	o.Cancel(o.env, CancelLimit(2), "canceled")
	o.StartCompensation(o.env, placed.ID)
	o.run(wording.NeedsAction)

	require.NoError(t, o.ResolveHappened(o.env, placed.ID, "void", Do, UndoNone))
	o.run(wording.Undone)
}

// disputeCard returns an order whose card was charged, and then reported as failed.
func disputeCard(t *testing.T) (o *shopOrder, placed *Saga) {
	o = newShopOrder(t)
	placed = o.write(Create, 1, "points", "card")
	o.run(wording.Completed, "do points", "do card")
	_, err := o.Deliver(o.env, placed.ID, "card", Do, Result{Outcome: OutcomeRejected})
	require.NoError(t, err)
	return o, placed
}

func TestConflict_HoldsBackUndos(t *testing.T) {
	t.Parallel()
	t.Run("accepted", func(t *testing.T) {
		t.Parallel()
		o, placed := disputeCard(t)
		o.Cancel(o.env, CancelLimit(2), "canceled")
		o.run(wording.NeedsAction)
		require.NoError(t, o.AcceptFailure(o.env, placed.ID, "card", Do, "failed"))
		o.run(wording.Undone, "undo points")
	})
	t.Run("dismissed", func(t *testing.T) {
		t.Parallel()
		o, placed := disputeCard(t)
		cancel, err := o.ApplyWithImpact(o.env, func() error { return o.CancelByOperator(o.env, placed.ID, "asked") })
		require.NoError(t, err)
		require.Equal(t, awaitsConflict, cancel.Work[0].Manual)
		o.run(wording.NeedsAction)

		dismissal, err := o.ApplyWithImpact(o.env, func() error { return o.DismissConflict(o.env, placed.ID, "card", Do) })
		require.NoError(t, err)
		require.Len(t, dismissal.Work, 2, "the preview lists the undos that it releases")
		o.run(wording.Undone, "undo card", "undo points")
	})
}

func TestConflict_HoldsBackCallsButNotNotices(t *testing.T) {
	t.Parallel()
	o, placed := disputeCard(t)
	shipped := o.write(Change, 2, "seat", "email")
	o.run(wording.NeedsAction, "do email")
	require.Equal(t, placed, o.AwaitedAttention(shipped))

	require.NoError(t, o.DismissConflict(o.env, placed.ID, "card", Do))
	o.run(wording.Completed, "do seat")
}

func TestConflict_StopsACallThatIsAlreadyDue(t *testing.T) {
	t.Parallel()
	o := newShopOrder(t)
	placed := o.write(Create, 1, "card", "seat")
	o.answer(placed, "card", Do, OutcomeSucceeded)
	o.OpenConflict(o.env, placed.ID, "card", Do)

	_, err := o.Claim(o.env, placed.ID, "seat", Do, "worker", o.env.Now)
	require.ErrorIs(t, err, ErrNotClaimable)
}

func TestConflict_LetsACallInDoubtLearnItsResult(t *testing.T) {
	t.Parallel()
	o := newShopOrder(t)
	placed := o.write(Create, 1, "card", "seat")
	o.answer(placed, "card", Do, OutcomeSucceeded)
	epoch, err := o.Claim(o.env, placed.ID, "seat", Do, "worker", o.env.Now)
	require.NoError(t, err)
	o.OpenConflict(o.env, placed.ID, "card", Do)
	require.NoError(t, o.Record(o.env, placed.ID, "seat", Do, epoch, Result{Outcome: OutcomeUnknown}))

	require.False(t, o.awaitsConflict(placed.Step("seat", Do)))
}

func TestConflict_PreviewOfAcceptedFailurePromisesNoCall(t *testing.T) {
	t.Parallel()
	o, placed := disputeCard(t)
	o.write(Change, 2, "seat")

	impact, err := o.ApplyWithImpact(o.env, func() error { return o.AcceptFailure(o.env, placed.ID, "card", Do, "failed") })
	require.NoError(t, err)
	require.Len(t, impact.Work, 1)
	require.Equal(t, awaitsAction, impact.Work[0].Manual)
	o.run(wording.NeedsAction)
}

func TestConflict_AllowsTheRecordOfManualWork(t *testing.T) {
	t.Parallel()
	o := newShopOrder(t)
	placed := o.write(Create, 1, "card", "seat")
	o.answer(placed, "card", Do, OutcomeSucceeded)
	o.OpenConflict(o.env, placed.ID, "card", Do)
	require.NoError(t, o.ResolveManually(o.env, placed.ID, "seat", Do, UndoPinned, "ticket 7"))
}
