package saga

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/wording"
)

func TestSkipLeavesEffect(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		state State
		step  Step
		want  bool
	}{
		"undo":                      {Compensating, Step{Dir: Undo, Rules: &Rules{}}, true},
		"undo of a redo":            {Completed, Step{Dir: Undo, Rules: &Rules{}}, false},
		"call without effect":       {Running, Step{Dir: Do, Rules: &Rules{}}, false},
		"call in doubt":             {Running, Step{Dir: Do, Doubt: AttemptInDoubt, Rules: &Rules{}}, true},
		"call in doubt, undo: none": {Running, Step{Dir: Do, Doubt: AttemptInDoubt, Rules: &Rules{UndoNone: true}}, true},
		"call with a late success":  {Running, Step{Dir: Do, Conflict: ConflictOpen, Rules: &Rules{}}, true},
	} {
		s := Saga{State: c.state, Steps: []*Step{{Dir: Do, State: Succeeded}}}
		if c.step.Dir == Undo {
			s.skipUndo(&c.step, "")
		} else {
			new(Aggregate).skipCall(Env{}, &s, &c.step, "")
		}
		require.Equal(t, c.want, c.step.EffectRemains, name)
	}
}

func TestSkipStep_UnreadEventKeepsOrderOfSteps(t *testing.T) {
	t.Parallel()
	o := newShopOrder(t)
	event := Event{ID: ID{1}, Kind: Create, Version: 1}
	plan := []Planned{
		{Dest: "pay", Rules: &Rules{}},
		{Dest: "pack", Rules: &Rules{After: []string{"pay"}}},
		{Dest: "ship", Rules: &Rules{After: []string{"pack"}}},
	}
	o.Ingest(o.env, event, plan, "pay", 0)
	o.Ingest(o.env, event, plan, "ship", 0)
	require.ErrorIs(t, o.SkipStep(o.env, event.ID, "pack", Do, "removed"), ErrInProgress, "the order could then ship unpaid")

	o.run(wording.InProgress, "do pay")
	require.NoError(t, o.SkipStep(o.env, event.ID, "pack", Do, "removed"))
	require.NoError(t, o.ResolveNotNeeded(o.env, event.ID, "pack", Do))
	o.run(wording.Completed, "do ship")
}
