package console_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/console"
	"github.com/ebbline/ebb/internal/console/signin"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

// BenchmarkListBesideWaitingRequests times an operator's page while services wait for outcomes that do not come.
func BenchmarkListBesideWaitingRequests(b *testing.B) {
	pool := testkit.Pool(b, testkit.DB(b, sagastore.Migrate, testkit.OrderSource)+"&pool_max_conns=8")
	store, err := sagastore.Open(sagastore.Config{Env: testkit.Env(pool), Encoder: encoder{}})
	require.NoError(b, err)
	c := newConsole(b, console.Config{StatusConfig: inspect.StatusConfig{Env: testkit.Env(pool), Store: store}})
	get := func(ctx context.Context, path string) int {
		w := httptest.NewRecorder()
		c.ServeHTTP(w, httptest.NewRequestWithContext(signin.WithUser(ctx, signin.User{Name: "test", Role: signin.Admin}), "GET", path, nil))
		return w.Code
	}
	for name, waiting := range map[string]int{"none": 0, "500": 500} {
		b.Run(name, func(b *testing.B) {
			var services sync.WaitGroup
			b.Cleanup(services.Wait)
			for range waiting {
				services.Go(func() {
					for b.Context().Err() == nil {
						get(b.Context(), "/api/aggregates/order/1?eventId=1&wait=2s")
					}
				})
			}
			for b.Loop() {
				require.Equal(b, http.StatusOK, get(b.Context(), "/aggregates"))
			}
		})
	}
}
