package recovery

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/recovery/republish"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/keyring"
	"github.com/ebbline/ebb/test/testkit"
)

func TestRecovery_RequiresKeyOfLostResults(t *testing.T) {
	t.Parallel()
	const used = "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA="
	other := strings.Replace(used, "A", "B", 1)
	b := setup(t)
	useKeys := func(text string) {
		var err error
		b.keys, err = keyring.Parse(text)
		require.NoError(t, err)
		b.open()
	}
	useKeys(used)
	b.run("billing create")
	backup := b.snapshot()
	b.run("call")
	records := b.restore(backup, b.snapshot())

	assess := func(keys string) *Report {
		useKeys(keys)
		r := &Recovery{cfg: Config{Env: testkit.Env(b.pool), Store: b.store, Codec: b.codec}}
		out := &Report{lost: newHistory(), From: time.Now()}
		for _, rec := range records {
			require.NoError(t, r.addRecord(t.Context(), out.lost, rec))
		}
		r.assessKeys(out)
		return out
	}
	require.NoError(t, assess(other+","+used).Err())
	for _, keys := range []string{"", other} {
		out := assess(keys)
		require.ErrorAs(t, out.Err(), new(*MissingKeyError))
		requireLosses(t, out, "identifiers and error names of 1 result")
	}
}

func TestRecovery_RequiresKeyOfNewestEvent(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	b := setup(t)
	var err error
	b.keys, err = keyring.Parse(strings.Repeat("A", 43) + "=")
	require.NoError(t, err)
	b.open()
	b.run("billing create")
	b.keys = keyring.Keyring{}
	b.open()
	r := &Recovery{cfg: Config{Store: b.store}}

	healthy := &Report{}
	require.NoError(t, r.assessEventKey(ctx, healthy))
	require.NoError(t, healthy.Err())
	restored := &Report{Reason: "the database was restored"}
	require.NoError(t, r.assessEventKey(ctx, restored))
	require.ErrorAs(t, restored.Err(), new(*MissingKeyError))

	spec, err := sources.Parse("trip.yaml", []byte("aggregate: trip\noutbox: {table: public.log}"))
	require.NoError(t, err)
	stream := republish.ForSource(republish.Config{Sources: sources.Set{{Spec: spec}}}, "trip")
	plan := &streamPlan{cfg: r.cfg, stream: stream}
	stream.Report.Reasons = []string{"its slot is lost"}
	require.ErrorContains(t, plan.apply(ctx, Decisions{}), keyring.Env)
	require.NoError(t, plan.checkEventKey(ctx, Decisions{AcceptLoss: true}))
}
