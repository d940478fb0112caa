package sagastore

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/test/testkit"
)

func TestTruncateResponse_KeepsWhatIsReadLater(t *testing.T) {
	t.Parallel()
	isReadLater := map[saga.Outcome]bool{
		saga.OutcomeSucceeded:     true, // by the undo and by later steps
		saga.OutcomePending:       true, // by polls
		saga.OutcomeUnmatched:     true, // by a new rule
		saga.OutcomeSkipped:       false,
		saga.OutcomeRejected:      false,
		saga.OutcomeRetry:         false,
		saga.OutcomeNotSent:       false,
		saga.OutcomeUnknown:       false,
		saga.OutcomeMisconfigured: false,
		saga.OutcomeParked:        false,
		saga.OutcomeNotFound:      false,
		saga.OutcomeAbort:         false,
	}
	testkit.RequireEveryValue(t, isReadLater)
	body := make([]byte, 2*maxRepeatedResponse)
	isKept := func(c Claimed, outcome saga.Outcome) bool {
		m := AttemptResult{Claimed: c, Result: saga.Result{Outcome: outcome}, Exchange: Exchange{Body: body}}
		m.TruncateResponse()
		return len(m.Exchange.Body) == len(body)
	}
	for outcome, want := range isReadLater {
		for _, dir := range []saga.Direction{saga.Do, saga.Undo} {
			require.True(t, isKept(Claimed{Dir: dir, Epoch: 1}, outcome), "first %s: %s", dir, outcome)
			require.Equal(t, want, isKept(Claimed{Dir: dir, Epoch: 2}, outcome), "second %s: %s", dir, outcome)
		}
	}
}
