package sagastore

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/saga"
)

func TestSagaEvent_ReportsUnknownResult(t *testing.T) {
	t.Parallel()
	abandoned := &saga.Step{Dest: "sms", Dir: saga.Do, State: saga.Abandoned, Doubt: saga.AttemptInDoubt}
	completed := saga.Saga{State: saga.Completed, Steps: []*saga.Step{abandoned}}
	got := sagaEvent(Key{Type: "order", ID: "7"}, saga.Emission{Kind: saga.SagaCompleted, Saga: completed})
	require.Equal(t, "UNKNOWN", got.Destinations[0].State)
}
