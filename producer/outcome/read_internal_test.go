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
