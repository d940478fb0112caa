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
