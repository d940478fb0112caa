package inbox

import (
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/schemas"
)

func TestCheckOwner_KeepsRecordsFromBeforeTheColumnWasMapped(t *testing.T) {
	t.Parallel()
	spec, err := sources.Parse("trip.yaml", []byte("{aggregate: trip, outbox: {table: public.outbox}, fields: {aggregate: shard}}"))
	require.NoError(t, err)
	check := func(headers ...kgo.RecordHeader) error {
		return NewMapping(names.Default, spec, nil).parser(&kgo.Record{Headers: headers}).checkOwner(t.Context())
	}
	require.ErrorContains(t, check(), "is missing", "the column has always been mapped")

	spec.OwnedAllRows = true
	require.NoError(t, check())
	require.ErrorContains(t, check(kgo.RecordHeader{Key: schemas.HeaderAggregateType}), "is missing", "the column is null")
	require.ErrorIs(t, check(kgo.RecordHeader{Key: schemas.HeaderAggregateType, Value: []byte("other")}), ErrNoEvent)
}
