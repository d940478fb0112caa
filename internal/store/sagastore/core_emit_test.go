package sagastore

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

func TestSagaEvent_ReportsUnknownResult(t *testing.T) {
	t.Parallel()
	abandoned := &saga.Step{Dest: "sms", Dir: saga.Do, State: saga.Abandoned, Doubt: saga.AttemptInDoubt}
	completed := saga.Saga{State: saga.Completed, Steps: []*saga.Step{abandoned}}
	got := sagaEvent(Key{Type: "order", ID: "7"}, saga.Emission{Kind: saga.SagaCompleted, Saga: completed})
	require.Equal(t, "UNKNOWN", got.Destinations[0].State)
}

func TestSagaEvent_HasItsOwnTypeIfACallWasGivenUp(t *testing.T) {
	t.Parallel()
	skipped := &saga.Step{Dest: "capture", Dir: saga.Do, State: saga.Skipped, GivenUp: true}
	completed := saga.Saga{State: saga.Completed, Steps: []*saga.Step{skipped}}
	for kind, want := range map[saga.EmissionKind]string{saga.SagaCompleted: "SagaPartiallyCompleted", saga.SagaResumed: "SagaResumed"} {
		got := sagaEvent(Key{Type: "order", ID: "7"}, saga.Emission{Kind: kind, Saga: completed})
		require.Equal(t, want, got.Type)
		require.Equal(t, []string{"capture"}, got.GivenUp)
	}
}
