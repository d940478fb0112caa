package recovery

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/recovery/republish"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/test/testkit"
)

// divertedSource registers the source trip with the given outbox, starts its stream, and then diverts its new rows.
func divertedSource(t *testing.T, outbox string) (Config, *sources.Spec) {
	t.Helper()
	ctx := t.Context()
	b := setup(t)
	spec, err := sources.Parse("trip.yaml", []byte("aggregate: trip\noutbox: "+outbox))
	require.NoError(t, err)
	env := testkit.Env(b.pool, testkit.Kafka(t, map[string]int32{"outbox.event.trip": 1})...)
	env.Slot = testkit.Name(t, "slot")
	_, err = b.pool.Exec(ctx, "CREATE TABLE public.log (id uuid PRIMARY KEY, aggregateid text, type text, payload jsonb);"+
		cdc.CreatePublicationSQL(spec.Stream(env.Slot).Publication, "public.log"))
	require.NoError(t, err)
	_, err = cdc.StartSource(ctx, b.pool, spec, env.DSN, env.Slot)
	require.NoError(t, err)
	_, err = b.store.Definitions.RegisterSource(ctx, spec)
	require.NoError(t, err)
	_, err = b.pool.Exec(ctx, `CREATE TABLE public.recent () INHERITS (public.log);
		CREATE RULE route AS ON INSERT TO public.log DO INSTEAD INSERT INTO public.recent VALUES (NEW.*)`)
	require.NoError(t, err)
	set, err := sources.Load(ctx, b.pool)
	require.NoError(t, err)
	own := []topics.Spec{{Name: testkit.TopicCompensation, Partitions: 1}}
	stream := republish.Config{Env: env, Store: b.store, Decoder: b.codec, Sources: set, Topics: own}
	return Config{Env: env, Store: b.store, Codec: b.codec, Stream: stream}, spec
}

func TestDiversion_FailsRecoveryOfAllSourcesWithoutAGap(t *testing.T) {
	t.Parallel()
	cfg, _ := divertedSource(t, "{table: public.log}")
	previewed, err := previewSources(t.Context(), cfg)
	require.NoError(t, err)
	repaired, err := repairSources(t.Context(), cfg, Decisions{}, false)
	require.NoError(t, err)
	for _, results := range [][]*StreamResult{previewed, repaired} {
		require.Len(t, results, 1)
		require.Empty(t, results[0].Reasons)
		require.ErrorContains(t, results[0].Err(), "new events are still being lost")
	}
}

func TestDiversion_OfDeletedRowsIsALossToAccept(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	cfg, spec := divertedSource(t, "{table: public.log, rows: deleted}")
	seen, err := cdc.Track(ctx, cfg.Pool, cfg.Pool, cdc.SourceStream(spec, cfg.Slot), nil)
	require.NoError(t, err)
	require.NoError(t, seen.Err(), "the stream keeps running")
	_, err = cfg.Pool.Exec(ctx, "ALTER TABLE public.log DISABLE RULE route")
	require.NoError(t, err)
	repair := func(d Decisions) *StreamResult {
		plan := planSourceStream(ctx, cfg, "trip")
		return plan.close(plan.apply(ctx, d))
	}

	refused := repair(Decisions{})
	require.ErrorContains(t, refused.Err(), "--accept-loss")
	require.Len(t, refused.Periods, 1)
	require.NotZero(t, refused.Periods[0].From)
	require.NoError(t, repair(Decisions{AcceptLoss: true}).Err())
	require.Empty(t, repair(Decisions{}).Reasons)
}
