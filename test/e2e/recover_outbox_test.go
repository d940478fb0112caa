package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/harness"
)

// shop is a service with its own outbox. Each event causes one call, whose path is the event's name.
type shop struct {
	*stack
	api *fakeAPI
}

const (
	randomID = "id uuid PRIMARY KEY DEFAULT gen_random_uuid()"
	serialID = "id bigserial PRIMARY KEY"
)

// startShop creates an outbox with the given columns in addition to the required ones, writes the
// prior events and publishes it. It returns the output of the migration.
func startShop(t *testing.T, columns string, prior ...string) (shop, string) {
	t.Helper()
	s := shop{
		startWith(t, chain(), harness.Options{DSN: startServer(t).DSN(), Partitions: 1}),
		startFakeAPI(t, func(apiRequest) apiResponse { return respondWith(http.StatusOK, "{}") }),
	}
	s.sql("CREATE TABLE public.outbox (" + columns + ", aggregatetype text NOT NULL, aggregateid text, type text, payload jsonb)")
	s.write(prior...)
	out := s.exits(0, "migrate", "--outbox", "public.outbox", "--aggregate", "shop")
	save(t, s.dir, "psp", fmt.Sprintf("destination: psp\naggregate: shop\non: Due\nbase_url: %s\nidempotent: false\nundo: none\n"+
		"request: { url: \"/{event:$.name}\" }\n", s.api.url))
	s.until(func() (bool, string) {
		return s.text("SELECT count(*)::text FROM ebb.destinations WHERE name = 'psp'") == "1", "psp is not registered"
	})
	return s, out
}

func (s shop) sql(sql string, args ...any) {
	s.t.Helper()
	_, err := s.ebb.DB().Exec(s.t.Context(), sql, args...)
	require.NoError(s.t, err)
}

// write commits the events in turn. They all belong to one aggregate, so a call for the last one
// shows that the others have been processed.
func (s shop) write(names ...string) {
	s.t.Helper()
	for _, name := range names {
		s.charge("a", name)
	}
}

// requireCalls writes the last of the events, and requires calls for exactly these events.
func (s shop) requireCalls(names ...string) {
	s.t.Helper()
	last := names[len(names)-1]
	s.write(last)
	var got string
	s.until(func() (bool, string) {
		got = strings.Join(s.charges(), " ")
		return strings.HasSuffix(got, last) && s.text("SELECT count(*)::text FROM ebb.sagas WHERE state <> 'COMPLETED'") == "0", got
	})
	require.Equal(s.t, strings.Join(names, " "), got)
}

func (s shop) stopAndDropSlot() {
	s.t.Helper()
	require.Zero(s.t, s.ebb.Stop())
	s.until(func() (bool, string) {
		_, err := s.ebb.DB().Exec(s.t.Context(), "SELECT pg_drop_replication_slot($1)", s.ebb.Slot())
		return err == nil, fmt.Sprint(err)
	})
}

func TestRecover_SendsPriorRowsOnlyAsBackfill(t *testing.T) {
	t.Parallel()
	s, _ := startShop(t, serialID, "old1", "old2")
	s.requireCalls("live")
	s.stopAndDropSlot()
	s.write("lost")
	s.sql("UPDATE public.outbox SET type = type") // old rows now look new to PostgreSQL
	require.Contains(t, s.exits(exitFailed, "recover", "--dry-run"), "1 new events that can cause calls; not sent: 2 from before")
	s.exits(0, "recover")
	s.ebb.Restart()
	s.requireCalls("live", "lost", "next")

	require.Zero(t, s.ebb.Stop())
	require.Contains(t, s.exits(exitFailed, "recover", "--backfill", "public.outbox"), "a later event of the aggregate has been processed")
	s.exits(0, "recover", "--backfill", "public.outbox", "--release", "public.outbox")
	s.ebb.Restart()
	s.requireCalls("live", "lost", "next", "old1", "old2", "last")
}

func TestRecover_OmitsRowsPastRetention(t *testing.T) {
	t.Parallel()
	s, migrated := startShop(t, randomID+", created_at timestamptz DEFAULT clock_timestamp()")
	require.NotContains(t, migrated, "warning")
	s.requireCalls("live")
	s.stopAndDropSlot()
	s.write("purged", "lost1", "lost2", "lost3")
	s.sql(`UPDATE public.outbox SET created_at = now() - interval '10 days' WHERE payload ->> 'name' = 'purged';
		UPDATE ebb.retention SET horizon = now() - interval '7 days'`)
	require.Contains(t, s.exits(0, "recover", "--since", "720h"), "1 past retention")
	s.ebb.Restart()
	s.requireCalls("live", "lost1", "lost2", "lost3", "last")
}

func TestRecover_HoldsRowsOfUnknownOrder(t *testing.T) {
	t.Parallel()
	s, migrated := startShop(t, randomID)
	require.Contains(t, migrated, "no column orders the rows")
	s.requireCalls("live")
	s.stopAndDropSlot()
	s.write("e1", "e2", "e3", "e4", "e5")
	require.Equal(t, 5, strings.Count(s.exits(exitFailed, "recover"), "HELD"))
	s.ebb.Launch()
	require.NotZero(t, s.ebb.Wait(), "newer events would overtake the held rows")
	s.exits(0, "recover", "--release", "public.outbox")
	s.ebb.Restart()
	s.requireCalls("live", "e1", "e2", "e3", "e4", "e5", "next")

	s.stopAndDropSlot()
	s.write("released", "skipped")
	id := s.text("SELECT id::text FROM public.outbox WHERE payload ->> 'name' = 'released'")
	s.exits(0, "recover", "--release", "public.outbox:"+id, "--skip-held")
	s.ebb.Restart()
	s.requireCalls("live", "e1", "e2", "e3", "e4", "e5", "next", "released", "last")
	require.Contains(t, s.exits(exitFailed, "recover", "--dry-run", "--since", "1h"), "0 new events")
}

func TestRecover_SendsGapOfRecreatedOutbox(t *testing.T) {
	t.Parallel()
	s, _ := startShop(t, randomID, "old")
	s.requireCalls("live")
	s.sql(`CREATE TABLE public.copy (LIKE public.outbox INCLUDING ALL); INSERT INTO public.copy SELECT * FROM public.outbox;
		DROP TABLE public.outbox; ALTER TABLE public.copy RENAME TO outbox`)
	s.write("gap")
	require.Contains(t, s.exits(exitFailed, "status"), "outbox public.outbox left publication")
	require.Zero(t, s.ebb.Stop())
	s.exits(0, "recover")
	s.ebb.Restart()
	s.requireCalls("live", "gap", "last")
	s.awaitStatus(0, "")

	s.sql("ALTER PUBLICATION ebb_outbox_pub DROP TABLE public.outbox")
	require.Contains(t, s.exits(0, "migrate", "--outbox", "public.outbox"), "left the publication", "adding it back must not hide the gap")
	s.exits(exitFailed, "migrate", "--forget-outbox", "public.outbox")
	s.sql("DROP TABLE public.outbox")
	require.Contains(t, s.exits(exitFailed, "status"), "`ebb migrate --forget-outbox public.outbox`")
	s.exits(0, "migrate", "--forget-outbox", "public.outbox")
	s.awaitStatus(0, "")
}
