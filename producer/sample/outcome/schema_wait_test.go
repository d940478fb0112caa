package outcome

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
)

type countingStore struct {
	Store
	letters int
}

func (s *countingStore) SaveDeadLetter(context.Context, *kgo.Record, error) error {
	s.letters++
	return nil
}

// A permanently missing schema must not block the partition forever. Its records are dead-lettered,
// while records with other missing schemas are still retried.
func TestConsumer_WaitsOncePerMissingSchema(t *testing.T) {
	t.Parallel()
	store := &countingStore{}
	c := &consumer{missing: map[int]time.Time{7: time.Now().Add(-schemaWait)}, cfg: Config{Env: testkit.Env(nil), Store: store}}
	for range 2 {
		require.NoError(t, c.undecodable(t.Context(), &kgo.Record{}, &schemas.UnknownSchemaError{ID: 7}))
		require.Error(t, c.undecodable(t.Context(), &kgo.Record{}, &schemas.UnknownSchemaError{ID: 8}))
	}
	require.Equal(t, 2, store.letters)
}
