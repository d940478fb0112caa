package saga

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/wording"
)

func TestAwaitsCompensation(t *testing.T) {
	t.Parallel()
	rejected := []*Step{{Dir: Do, State: Parked, Code: ReasonRejected}}
	withoutCreate := []*Step{{Dir: Do, State: Parked, Code: ReasonCreateCompensated}}
	for name, c := range map[string]struct {
		saga Saga
		want bool
	}{
		"completed":                         {Saga{State: Completed}, false},
		"parked by a rejection":             {Saga{State: Running, Steps: rejected}, true},
		"parked without its create":         {Saga{State: Running, Steps: withoutCreate}, true},
		"parked for another reason":         {Saga{State: Running, Steps: []*Step{{Dir: Do, State: Parked}}}, false},
		"completed, with a rejected replay": {Saga{State: Completed, Steps: rejected}, false},
		"canceled by its service":           {Saga{State: Completed, PendingDecision: "withdrawn", PivotCancelLimit: 2}, true},
		"kept after that cancel":            {Saga{State: Completed, PivotCancelLimit: 2}, false},
		"canceled by an operator":           {Saga{State: Completed, PendingDecision: "fraud", PivotCancelByOperator: true}, false},
	} {
		require.Equal(t, c.want, c.saga.AwaitsCompensation(), name)
	}
}

func TestCompensate_RefusesEventWithIrreversibleCall(t *testing.T) {
	t.Parallel()
	o := newShopOrder(t)
	placed := o.write(Create, 1, "pay")
	edited := o.write(Change, 2, "pay", "void")
	o.run(wording.Completed, "do pay", "do pay", "do void")

	require.ErrorIs(t, o.Compensate(o.env, edited.ID, "the edit was a mistake"), ErrIrreversible)
	o.run(wording.Completed)

	require.NoError(t, o.CancelByOperator(o.env, placed.ID, "the edit was a mistake"))
	o.run(wording.Undone, "undo pay", "undo pay")
}

func TestCompensate_AllowsEventWhoseIrreversibleCallWasNotMade(t *testing.T) {
	t.Parallel()
	o := newShopOrder(t)
	o.write(Create, 1, "pay")
	edited := o.write(Change, 2, "fee", "void")
	o.answer(edited, "void", Do, OutcomeSkipped)
	o.run(wording.Completed, "do pay", "do fee")

	require.NoError(t, o.Compensate(o.env, edited.ID, "the edit was a mistake"))
	o.run(wording.ChangeUndone, "undo fee")
}

func TestCompensate_ExtraCreateBetweenCancelsSparesTheFirstOrder(t *testing.T) {
	t.Parallel()
	o := newShopOrder(t)
	first := o.write(Create, 1, "pay")
	o.write(Change, 2, "capture")
	o.run(wording.Completed, "do pay", "do capture")
	o.write(Canceling, 3)
	second := o.write(Create, 4, "pay")
	o.write(Change, 5, "capture")
	require.NoError(t, o.CancelByOperator(o.env, second.ID, "a mistake"))
	o.write(Canceling, 6)
	require.Equal(t, ExtraCreate, second.Kind)

	require.NoError(t, o.Compensate(o.env, second.ID, "a mistake"))
	require.Equal(t, Completed, first.State)
}
