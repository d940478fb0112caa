package saga

import (
	"testing"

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
