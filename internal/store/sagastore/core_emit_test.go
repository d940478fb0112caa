package sagastore

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/producer/outbox"
	"github.com/ebbline/ebb/schemas"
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

// A step event that exceeded an outbox row would make it impossible to record its call's result.
func TestStepEvent_FitsOutboxAsJSON(t *testing.T) {
	t.Parallel()
	const (
		encryption = 512 // more than it adds to a body
		maxName    = 1 << 10
		notes      = 512
	)
	escaped := func(n int) string { return strings.Repeat("\x01", n) } // six bytes each in JSON
	payload, err := schemas.EncodeJSON(schemas.StepEvent{
		Type: schemas.EventStepSucceeded, AggregateID: escaped(maxName), AggregateType: strings.Repeat("a", maxName),
		Destination: strings.Repeat("d", maxName), Reason: escaped(maxText + notes),
		Request: make([]byte, maxEventBody+encryption), Response: make([]byte, maxEventBody+encryption),
		UndoRequest: make([]byte, maxEventUndo+encryption),
	})
	require.NoError(t, err)
	require.LessOrEqual(t, len(payload), outbox.MaxPayload)
}
