package apply_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
)

func TestRun_CountsTheRowsWrittenWhileASourceFileWasInvalid(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.saveSource("booking", tableSource("booking")+"craeted_by: placed\n")
	p.saveSource("trip", tableSource("trip"))
	require.Contains(t, p.apply(), "source booking failed")
	_, err := p.cfg.Pool.Exec(t.Context(), "INSERT INTO public.booking VALUES (1, '7', 'placed', '{}'), (2, '8', 'placed', '{}')")
	require.NoError(t, err)

	p.saveSource("booking", tableSource("booking"))
	results, err := apply.Run(t.Context(), p.cfg)
	require.NoError(t, err)
	require.NoError(t, apply.Failures(results))
	require.Regexp(t, "table public.booking already had 2 rows", results[0].Warnings)
	require.NotRegexp(t, "already had", results[1].Warnings, "the table of trip is empty")
}

func TestRun_FirstDestinationsMissNoRowOfARunningService(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	var end atomic.Int64
	growingTopic := func(context.Context, string) (*sagastore.Watermark, error) {
		return &sagastore.Watermark{Ends: map[int32]int64{0: end.Add(10)}}, nil
	}
	var err error
	p.cfg.Store, err = sagastore.Open(sagastore.Config{Env: p.cfg.Env, Encoder: schemas.NewCodec(nil), Watermark: growingTopic})
	require.NoError(t, err)
	p.saveSource("booking", tableSource("booking"))
	p.saveDestination("room", "booking", "/rooms")
	p.apply()
	p.saveDestination("survey", "booking", "/surveys")
	p.apply()

	subscriptions, err := p.cfg.Store.Definitions.Subscriptions(t.Context())
	require.NoError(t, err)
	starts := map[string]int64{}
	for _, sub := range subscriptions {
		starts[sub.Destination], _ = sub.Range(uuid.Nil, 0)
	}
	require.EqualValues(t, 10, starts["room"], "it starts with its source")
	require.Equal(t, end.Load(), starts["survey"], "a later destination receives no history")
}

// missesEventsSinceSource reports whether the first version of a destination counts all events of source booking as missed.
func (p *project) missesEventsSinceSource(name string) bool {
	p.t.Helper()
	set, err := p.cfg.Store.Definitions.Sources(p.t.Context())
	require.NoError(p.t, err)
	versions, err := p.cfg.Store.Definitions.Versions(p.t.Context())
	require.NoError(p.t, err)
	period, found := sagastore.UnroutedPeriodOf(sagastore.Latest(versions)[name], versions)
	return found && period.From.Equal(set.Get("booking").AppliedAt)
}

func TestRun_FirstDestinationsMissTheEventsSinceAnEarlierSource(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.saveSource("booking", tableSource("booking"))
	p.apply()
	p.saveDestination("room", "booking", "/rooms")
	p.saveDestination("charge", "booking", "/charges")
	p.apply()
	p.saveDestination("survey", "booking", "/surveys")
	p.apply()
	require.True(t, p.missesEventsSinceSource("room"))
	require.True(t, p.missesEventsSinceSource("charge"))
	require.False(t, p.missesEventsSinceSource("survey"), "the source has had destinations")
}

func TestRun_FirstRealDestinationMissesTheEventsOfATrial(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.saveSource("booking", tableSource("booking"))
	save(t, p.cfg.Destinations, "trial", strings.Replace(destination("trial", "booking", "/echo"), "//api", "//echo.invalid", 1))
	p.apply()
	require.False(t, p.missesEventsSinceSource("trial"), "it starts with its source")

	p.delete(p.cfg.Destinations, "trial")
	p.saveDestination("charge", "booking", "/charges")
	p.cfg.Prune = true
	require.Contains(t, p.apply(), "destination charge added")
	require.True(t, p.missesEventsSinceSource("charge"))
}

// Release 0.3 has recorded only that the rows were declined.
func TestRun_KeepsTheValuesOfRowsThatWereDeclinedEarlier(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	ctx := t.Context()
	file := strings.Replace(tableSource("booking"), "placed: id", "placed: once", 1)
	_, err := p.cfg.Pool.Exec(ctx, "INSERT INTO public.booking VALUES (1, '7', 'placed', '{}'), (2, '8', 'placed', '{}')")
	require.NoError(t, err)
	p.saveSource("booking", file)
	keptAfterApply := func() (n int) {
		p.apply()
		require.NoError(t, p.cfg.Pool.QueryRow(ctx, "SELECT coalesce(sum(cardinality(keys)), 0) FROM ebb.declined_rows").Scan(&n))
		return n
	}
	require.Zero(t, keptAfterApply())

	require.NoError(t, sagastore.AcceptLoss(ctx, p.cfg.Pool, "source", "booking", sagastore.Action{Who: "operator", Reason: "handled"}))
	require.Equal(t, 2, keptAfterApply())
}

func TestRun_FailsUntilTheDeclinedRowsAreRead(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	exec := func(sql string) {
		_, err := p.cfg.Pool.Exec(t.Context(), sql)
		require.NoError(t, err)
	}
	exec("INSERT INTO public.booking VALUES (1, '7', 'placed', '{}')")
	for _, name := range []string{"booking", "trip"} {
		p.saveSource(name, strings.Replace(tableSource(name), "placed: id", "placed: once", 1))
	}
	p.apply()
	by := sagastore.Action{Who: "operator", Reason: "handled"}
	require.NoError(t, sagastore.AcceptLoss(t.Context(), p.cfg.Pool, "source", "booking", by))

	exec("ALTER TABLE public.booking RENAME payload TO body; ALTER TABLE public.trip RENAME payload TO body")
	for range 2 {
		results, err := apply.Run(t.Context(), p.cfg)
		require.NoError(t, err)
		require.ErrorContains(t, apply.Failures(results), "source booking: if your service writes one of its declined rows again")
		require.Contains(t, p.status(), "source booking: if your service writes one of its declined rows again")
		require.NotContains(t, p.problems(), "trip", "it has never had earlier rows")
	}

	p.watch()
	exec("ALTER TABLE public.booking RENAME body TO payload")
	testkit.Eventually(t, func() (bool, string) {
		problems := p.problems()
		return problems == "", problems
	})
	var kept int
	require.NoError(t, p.cfg.Pool.QueryRow(t.Context(), "SELECT count(*) FROM ebb.declined_rows").Scan(&kept))
	require.Equal(t, 1, kept)
}
