package bulk

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

func TestDescribeLaterEvent_TellsOfACallThatMayBeOwed(t *testing.T) {
	t.Parallel()
	returned := &saga.Saga{ID: saga.ID{2}, Steps: []*saga.Step{
		{Dest: "refund", Dir: saga.Do, State: saga.Ready},
		{Dest: "email", Dir: saga.Do, State: saga.Ready},
	}}
	impact := saga.Impact{Consequences: []saga.Consequence{{Kind: saga.CallMayBeOwed, Saga: returned.ID, Dest: "refund"}}}
	const want = "its call to refund may still be owed, and is left to you; its call to email waits for your decision"
	require.Equal(t, want, describeLaterEvent(returned, true, impact))
}
