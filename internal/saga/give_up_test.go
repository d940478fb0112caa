package saga

import (
	"testing"

	"github.com/stretchr/testify/require"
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
		"call in doubt, undo: none": {Running, Step{Dir: Do, Doubt: AttemptInDoubt, Rules: &Rules{UndoNone: true}}, false},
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
