package recovery

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/sources"
)

// restartedSource returns a healthy source whose server has restarted since its location was stored.
func restartedSource(t *testing.T) (Config, *sources.Spec) {
	t.Helper()
	ctx := t.Context()
	cfg, _ := divertedSource(t, "{table: public.log}")
	t.Setenv("TRIP_DSN", cfg.DSN)
	spec, err := sources.Parse("trip.yaml", []byte("aggregate: trip\noutbox: {table: public.log, database: '${env:TRIP_DSN}'}"))
	require.NoError(t, err)
	cfg.Stream.Sources.Get("trip").Spec = spec
	_, err = cfg.Pool.Exec(ctx, "DROP RULE route ON public.log; DROP TABLE public.recent")
	require.NoError(t, err)
	_, err = cdc.Track(ctx, cfg.Pool, cfg.Pool, cdc.SourceStream(spec, cfg.Slot), nil)
	require.NoError(t, err)
	_, err = cfg.Pool.Exec(ctx, "UPDATE ebb.streams SET server_started_at = 'epoch' WHERE source = 'trip'")
	require.NoError(t, err)
	return cfg, spec
}

func TestLocation_RecoveryOfAHealthySourceStoresTheRestart(t *testing.T) {
	ctx := t.Context()
	cfg, spec := restartedSource(t)

	plan := planSourceStream(ctx, cfg, "trip")
	out := plan.close(plan.apply(ctx, Decisions{}))
	require.NoError(t, out.Err())
	require.Empty(t, out.Reasons)

	seen, err := cdc.Check(ctx, cfg.Pool, cfg.Pool, cdc.SourceStream(spec, cfg.Slot), nil)
	require.NoError(t, err)
	require.NotZero(t, seen.Location)
	require.Equal(t, seen.Location, seen.Record.Location)
}
