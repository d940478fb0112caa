package sagastore_test

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/store/sagastore"
)

func TestBatchWriter_WaitsOnlyForExpectedMembers(t *testing.T) {
	t.Parallel()
	const maxWait = time.Second
	for name, c := range map[string]struct {
		submitted []string
		// waits is set if the batch is stored only after maxWait.
		waits bool
	}{
		"nothing is expected":        {submitted: []string{"other"}},
		"all expected members come":  {submitted: []string{"a", "b", "c"}},
		"another member is waiting":  {submitted: []string{"a", "other"}},
		"an expected member is late": {submitted: []string{"a", "b"}, waits: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				stored := make(chan []string, len(c.submitted))
				w := sagastore.NewBatchWriter(sagastore.BatchConfig[string]{
					Max: 10, MaxWait: maxWait,
					Expected: func(first string) []any { return map[string][]any{"a": {"a", "b", "c"}}[first] },
					Key:      func(member string) any { return member },
					Run: func(_ context.Context, batch []string) ([]error, error) {
						stored <- batch
						return make([]error, len(batch)), nil
					},
				})
				ctx, stop := context.WithCancel(t.Context())
				var running sync.WaitGroup
				defer running.Wait()
				defer stop()
				running.Go(func() { w.Run(ctx, ctx) })

				for _, member := range c.submitted {
					require.NoError(t, w.Submit(ctx, member, func(error) {}))
					synctest.Wait() // the bubble's clock stands still
				}
				require.Equal(t, c.waits, len(stored) == 0)
				require.Equal(t, c.submitted, <-stored)
			})
		})
	}
}
