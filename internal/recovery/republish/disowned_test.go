package republish

import (
	"crypto/sha256"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/cdc/relay"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

// shopVersion returns a version of the source shop that was applied at the given second.
func shopVersion(t *testing.T, second int64, ownership string) *sources.Version {
	t.Helper()
	const rest = "aggregate: shop\noutbox: {table: public.log}\ncreated_by: Placed\nunique_by: {Placed: id}\n"
	spec, err := sources.Parse("shop.yaml", []byte(rest+ownership))
	require.NoError(t, err)
	return &sources.Version{Spec: spec, AppliedAt: time.Unix(second, 0)}
}

func TestLastDisowned(t *testing.T) {
	t.Parallel()
	const orders = "fields: {aggregate: kind}\naggregate_value: Order"
	for name, c := range map[string]struct {
		before, after string
		want          time.Time
	}{
		"unchanged":      {before: orders, after: orders},
		"takes all rows": {before: orders},
		"had all rows":   {after: orders, want: time.Unix(2, 0)},
		"other value":    {before: "fields: {aggregate: kind}", after: orders, want: time.Unix(2, 0)},
		"other column":   {before: "fields: {aggregate: class}\naggregate_value: Order", after: orders, want: time.Unix(2, 0)},
	} {
		set := sources.Set{shopVersion(t, 1, c.before), shopVersion(t, 2, c.after), shopVersion(t, 3, c.after)}
		require.Equal(t, c.want, lastDisowned("shop", set), name)
	}
}

func TestComparison_DisownedRowsAreNotLost(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	dsn := testkit.DB(t, sagastore.Migrate)
	env := testkit.Env(testkit.Pool(t, dsn))
	env.DSN = dsn
	_, err := env.Pool.Exec(ctx, `CREATE TABLE public.log (n bigint, kind text, aggregateid text, type text, payload text);
		INSERT INTO public.log VALUES
			(1, 'Order', 'a', 'Placed', '{}'),
			(2, 'Customer', 'a', 'Placed', '{"name": "reuses the ID of an event from before the rename"}'),
			(3, 'Customer', 'a', 'Registered', '{}'),
			(4, 'Customer', 'a', 'Placed', '{}'), -- reuses the ID of an event from after the rename
			(5, 'Purchase', 'a', 'Placed', '{}'),
			(6, 'Order', 'b', 'Placed', '{}')`)
	require.NoError(t, err)
	renamed := shopVersion(t, 4, "fields: {id: n, aggregate: kind}\naggregate_value: Purchase")
	f := newFixture(t, dsn, "int8")
	f.outbox.Spec = renamed.Spec
	f.disownedAt = renamed.AppliedAt
	mapping := inbox.NewMapping(env.Namespace, renamed.Spec, nil)
	digest := sha256.Sum256([]byte("{}"))
	for n := 1; n <= 5; n++ {
		f.addEvent(n)
		id := strconv.Itoa(n)
		f.exec("UPDATE sightings SET event = $2, digest = $3 WHERE id = $1", id, [16]byte(mapping.EventID(id)), digest[:])
	}

	require.NoError(t, f.loadRows(ctx, relay.Config{Env: env}, mapping))
	require.NoError(t, f.match(ctx))
	found, err := f.findLosses(ctx, true)
	require.NoError(t, err)
	events, err := f.listLost(ctx, found)
	require.NoError(t, err)
	var lost []string
	for _, e := range events {
		lost = append(lost, e.ID)
	}
	require.Equal(t, []string{"2", "3", "4"}, lost)

	plan := newPlan(f.outbox, time.Time{})
	p := planner{Plan: &plan, ebb: f.db.Conn}
	require.NoError(t, p.run(ctx, f.comparison))
	require.Zero(t, p.sent, "row 6 is not the source's")
}
