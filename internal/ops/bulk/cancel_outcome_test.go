package bulk

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

func TestCancelOutcome(t *testing.T) {
	t.Parallel()
	charged := func(seq int64, undo saga.StepState) []*saga.Step {
		return []*saga.Step{
			{Dest: "billing", Dir: saga.Do, State: saga.Succeeded, Seq: seq, UndoMode: saga.UndoPinned, Rules: &saga.Rules{}},
			{Dest: "billing", Dir: saga.Undo, State: undo, Seq: seq, Rules: &saga.Rules{}},
		}
	}
	inDoubt := &saga.Step{Dest: "shipping", Dir: saga.Do, State: saga.Parked, Doubt: saga.AttemptInDoubt, Rules: &saga.Rules{}}
	undoing := func(attention string, steps ...*saga.Step) *saga.Saga {
		return &saga.Saga{State: saga.Compensating, Attention: attention, Steps: steps}
	}
	for name, tt := range map[string]struct {
		earlier, create, later *saga.Saga
		want                   cancelOutcome
	}{
		"compensated": {create: &saga.Saga{State: saga.Compensated}, want: cancelOutcome{"SUCCEEDED", "", true}},
		"kept":        {create: &saga.Saga{State: saga.Completed}, want: cancelOutcome{"SKIPPED", "an operator chose to keep it", true}},
		"past its pivot": {
			create: &saga.Saga{State: saga.Completed, PendingDecision: "x", Attention: "decide"}, want: cancelOutcome{"FAILED", "decide", true},
		},
		"not started": {create: &saga.Saga{State: saga.Failing}, want: cancelOutcome{"RELEASED", "", false}},
		"undo parked": {create: undoing("refund", charged(1, saga.Parked)...), want: cancelOutcome{"FAILED", "refund", false}},
		"undo due beside a call in doubt": {
			create: undoing("doubt", append(charged(1, saga.Ready), inDoubt)...), want: cancelOutcome{"RELEASED", "", false},
		},
		"only a call in doubt": {create: undoing("doubt", inDoubt), want: cancelOutcome{"FAILED", "doubt", true}},
		"behind the parked undo of a later event": {
			create: undoing("", charged(1, saga.Waiting)...), later: undoing("refund", charged(2, saga.Parked)...),
			want: cancelOutcome{"FAILED", "refund", false},
		},
		"beside the parked undo of an earlier lifecycle": {
			earlier: undoing("refund", charged(1, saga.Parked)...), create: undoing("", charged(2, saga.Ready)...),
			want: cancelOutcome{"RELEASED", "", false},
		},
	} {
		a := &saga.Aggregate{}
		for i, s := range []*saga.Saga{tt.earlier, tt.create, tt.later} {
			if s != nil {
				s.Version = int64(i + 1)
				a.Sagas = append(a.Sagas, s)
			}
		}
		require.Equal(t, tt.want, cancelOutcomeOf(a, tt.create), name)
	}
}
