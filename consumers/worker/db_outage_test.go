package worker

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
)

// noEndpoint is never called.
type noEndpoint struct{ Endpoint }

type noEncoder struct{}

func (noEncoder) Encode(context.Context, schemas.Event) ([]byte, error) {
	return nil, errors.New("unexpected Encode call")
}

// The dispatcher must poll an unavailable database at a fixed interval instead of spinning.
func TestDispatcher_BacksOffDuringDatabaseOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var asked atomic.Int64
		cfg, err := pgxpool.ParseConfig("postgres://localhost/away")
		require.NoError(t, err)
		cfg.BeforeConnect = func(context.Context, *pgx.ConnConfig) error {
			asked.Add(1)
			return errors.New("away")
		}
		pool, err := pgxpool.NewWithConfig(t.Context(), cfg)
		require.NoError(t, err)
		defer pool.Close()
		store, err := sagastore.Open(sagastore.Config{Env: testkit.Env(pool), Encoder: noEncoder{}})
		require.NoError(t, err)
		logs := &testkit.Log{}
		env := testkit.Env(pool)
		env.Logger = slog.New(slog.NewTextHandler(logs, nil))
		p := NewProcess(ProcessConfig{Env: env, Store: store, Worker: "w1"})
		calls := p.caller(Destination{
			Name: "billing", Endpoint: noEndpoint{}, Timeout: time.Second, LeaseMargin: time.Second,
			Limits: config.Limits{Concurrency: 16, BreakerThreshold: 3, ProbeInterval: time.Second, ProbeMax: time.Second},
		}, saga.Do)
		const away = time.Minute
		ctx, cancel := context.WithTimeout(t.Context(), away) // synctest's fake clock
		defer cancel()
		before := asked.Load()
		calls.dispatch(ctx)
		require.LessOrEqual(t, asked.Load()-before, int64(away/claimRetryDelay)+1)
		require.Greater(t, asked.Load()-before, int64(away/claimRetryDelay)/2)
		require.Equal(t, 1, strings.Count(logs.String(), "\n"), "the failure must be logged once: %s", logs)
	})
}
