package consumers

import (
	"errors"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// recheckOf returns the claim for a webhook about a step that has succeeded with an output.
func recheckOf(step sagastore.Claimed, vendorID, output string) sagastore.Claimed {
	step.LookingUp = true
	step.Stored.Kind = saga.Polled
	step.Recheck = &sagastore.Recheck{VendorID: vendorID, Accepted: sagastore.Exchange{Status: http.StatusOK, Body: []byte(output)}}
	return step
}

func TestRecheck_PollsFinishedCallAndUndo(t *testing.T) {
	t.Parallel()
	f, h := setupAsync(t, "poll: true, callback: { id: response.id }, undo: { poll: true, callback: { id: response.id } }")
	do := recheckOf(f.step, "7", `{"id":7}`)
	undoStep := sagastore.Claimed{Dest: "vault", Dir: saga.Undo, Content: f.Attempt(t.Context(), do).Undo}
	undo := recheckOf(undoStep, "re_1", `{"id":"re_1","amount":50}`)

	for result, want := range map[error]saga.Outcome{
		nil:                 saga.OutcomeSucceeded,
		ErrPending:          saga.OutcomePending,
		Reject(nil):         saga.OutcomeRejected,
		errors.New("reset"): saga.OutcomeUnknown,
	} {
		h.result = result
		h.log = nil
		require.Equal(t, want, f.Attempt(t.Context(), do).Result.Outcome)
		require.Equal(t, want, f.Attempt(t.Context(), undo).Result.Outcome)
		require.Equal(t, []string{"Poll {7 <nil>}", "PollUndo 8, re_1"}, h.log)
	}
}
