package explain

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// After a restore, an undo can be in doubt while it waits for another. Ebb will still send it, so it is not skipped.
func TestMarkOf_WaitingStep(t *testing.T) {
	t.Parallel()
	for doubt, want := range map[saga.Doubt]wording.Mark{
		saga.NoDoubt:        wording.MarkNotStarted,
		saga.AttemptInDoubt: wording.MarkWaiting,
		saga.SuccessInDoubt: wording.MarkWaiting,
		saga.ResendInDoubt:  wording.MarkWaiting,
		saga.HistoryInDoubt: wording.MarkWaiting,
	} {
		step := sagastore.StepView{Step: &saga.Step{Dir: saga.Undo, State: saga.Waiting, Doubt: doubt}}
		assert.Equal(t, want, MarkOf(step), doubt)
	}
}
