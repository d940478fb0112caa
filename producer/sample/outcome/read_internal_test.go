package outcome

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/schemas"
)

type compensatedDecoder struct{}

func (compensatedDecoder) DecodeMessage(context.Context, []byte) (schemas.Event, error) {
	return &schemas.SagaEvent{Type: "SagaCompensated", AggregateID: "1"}, nil
}

func TestRead_RejectsReassignedSchemaID(t *testing.T) {
	t.Parallel()
	record := &kgo.Record{Headers: []kgo.RecordHeader{{Key: schemas.HeaderEventType, Value: []byte("SagaCompleted")}}}
	_, err := Read(t.Context(), compensatedDecoder{}, record)
	require.ErrorContains(t, err, "schema ID refers to SagaCompensated")
}

func TestFromMessage_IgnoresOtherAggregates(t *testing.T) {
	t.Parallel()
	for aggregate, want := range map[string]int64{schemas.AggregateOrder: 1, "": 1, "booking": 0} {
		out, err := FromMessage(&schemas.SagaEvent{Type: "SagaCompensated", AggregateType: aggregate, AggregateID: "1"})
		require.NoError(t, err)
		require.Equal(t, want, out.OrderID, aggregate)
	}
}
