package e2e

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/harness"
)

// shop is a service with its own outbox. Each event causes one call, whose path is the event's name.
type shop struct {
	*stack
	api    *fakeAPI
	server *databaseServer // holds the outbox
	own    *databaseServer // holds Ebb's database
}

const (
	randomID = "id uuid PRIMARY KEY DEFAULT gen_random_uuid()"
	serialID = "id bigserial PRIMARY KEY"
)

// shopOptions describes a shop's outbox.
type shopOptions struct {
	columns  string   // in addition to the required ones; created_at is mapped as the time
	prior    []string // events written before the source is added
	remote   bool     // the outbox is on another server than Ebb's database
	deleted  bool     // the source declares that rows are deleted
	lossless bool     // the source declares that its failovers are lossless
}

// startShop starts a shop whose outbox is in Ebb's database.
func startShop(t *testing.T, columns string, prior ...string) (shop, string) {
	t.Helper()
	return startShopWith(t, shopOptions{columns: columns, prior: prior})
}

// startShopWith also returns the output of adding the source.
func startShopWith(t *testing.T, o shopOptions) (shop, string) {
	t.Helper()
	own := startServer(t)
	s := shop{server: own, own: own, api: startFakeAPI(t, func(apiRequest) apiResponse { return respondWith(http.StatusOK, "{}") })}
	outbox := "table: public.outbox"
	fields := "key: cart, type: kind, payload: body, aggregate: entity"
	if o.remote {
		s.server = startServer(t)
		outbox += `, database: "${env:SHOP_DSN}"`
	}
	if o.deleted {
		outbox += ", rows: deleted"
	}
	if o.lossless {
		outbox += ", failover: lossless"
	}
	if strings.Contains(o.columns, "created_at") {
		fields += ", time: created_at"
	}
	sourceDir := harness.WriteDestinations(t, map[string]string{"orders": harness.SampleSourceFile(t)})
	s.stack = startWith(t, chain(), harness.Options{
		DSN: own.DSN(), Partitions: 1, Env: []string{"SHOP_DSN=" + s.server.DSN(), "EBB_SOURCES=" + sourceDir},
	})
	s.sourceDir = sourceDir
	s.sql("CREATE TABLE public.outbox (" + o.columns + ", entity text NOT NULL, cart text, kind text, body jsonb)")
	s.write(o.prior...)
	file := filepath.Join(t.TempDir(), "shop.yaml")
	require.NoError(t, os.WriteFile(file, fmt.Appendf(nil, "aggregate: shop\noutbox: {%s}\nfields: {%s}\n"+
		"created_by: Placed\nunique_by: {Placed: id}\nignore: [invoice, Viewed]\n"+
		"amount: $.total\ncurrency: {const: EUR}\n", outbox, fields), 0o600))
	out := s.applySource(file)
	save(t, s.dir, "psp", fmt.Sprintf("destination: psp\naggregate: shop\non: [Placed, Due]\nbase_url: %s\nidempotent: false\nundo: none\n"+
		"request: { url: \"/{{ event.name }}\" }\n%s\n", s.api.url, okResult))
	s.awaitRows(1, "ebb.destinations WHERE name = 'psp'")
	return s, out
}

// trySQL runs a statement in the shop's database.
func (s shop) trySQL(sql string, args ...any) error {
	conn, err := pgx.Connect(s.t.Context(), s.server.DSN())
	if err != nil {
		return err
	}
	defer conn.Close(s.t.Context())
	_, err = conn.Exec(s.t.Context(), sql, args...)
	return err
}

func (s shop) sql(sql string, args ...any) {
	s.t.Helper()
	require.NoError(s.t, s.trySQL(sql, args...))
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

// dropSlot drops the shop's slot while Ebb is running.
func (s shop) dropSlot() {
	s.t.Helper()
	s.until(func() (bool, string) {
		err := s.trySQL(`SELECT pg_terminate_backend(active_pid, 1000), pg_drop_replication_slot(slot_name)
			FROM pg_replication_slots WHERE slot_name LIKE '%shop'`)
		return err == nil, fmt.Sprint(err)
	})
}

func (s shop) recover(want int, args ...string) string {
	s.t.Helper()
	return s.exits(want, append([]string{"recover", "--source", "shop"}, args...)...)
}

func TestPriorRows_AreSentOnlyAsBackfill(t *testing.T) {
	t.Parallel()
	s, _ := startShopWith(t, shopOptions{columns: serialID, prior: []string{"old1", "old2"}, remote: true})
	s.requireCalls("live")
	require.Contains(t, s.exits(0, "recover", "--dry-run", "--source", "shop"), "no missing rows")
	require.Contains(t, s.recover(0), "nothing to recover")
	s.dropSlot()
	s.write("lost1", "lost2")
	s.sql(`INSERT INTO public.outbox (entity, cart, kind, body) VALUES ('invoice', 'a', 'Due', '{"name": "foreign"}');
		UPDATE public.outbox SET kind = kind`) // old rows now look new to PostgreSQL
	for _, preview := range []string{s.exits(harness.ExitFailed, "recover", "--dry-run"), s.recover(harness.ExitFailed, "--dry-run")} {
		require.Contains(t, preview, "2 missing, 2 confirmed lost")
		require.Contains(t, preview, "2 new events that can cause calls; not sent: 2 from before")
		require.Contains(t, preview, "rerun the command without --dry-run")
		require.NotContains(t, preview, "--since", "the recovery from the gap is enough")
	}
	_, code := s.ebb.CLIWith([]string{"EBB_FAILPOINTS=relay.republished=kill@1"}, "recover", "--source", "shop")
	require.NotZero(t, code)
	s.write("meanwhile") // is in the new slot, and must not overtake the lost rows
	s.recover(0)
	s.requireCalls("live", "lost1", "lost2", "meanwhile", "next")

	_, code = s.ebb.CLIWith([]string{"EBB_FAILPOINTS=republish.recorded=kill"}, "recover", "--source", "shop", "--backfill", "shop")
	require.Equal(t, -1, code)
	require.Contains(t, s.recover(harness.ExitHeld), "a later event of the aggregate has been processed") // finishes the backfill
	s.decide(0, "retry", "old1", "old2")
	s.requireCalls("live", "lost1", "lost2", "meanwhile", "next", "old1", "old2", "last")
}

func TestPriorRows_AreHeldIfTheirKeyWasOverwritten(t *testing.T) {
	t.Parallel()
	s, _ := startShop(t, randomID, "old")
	s.requireCalls("live")
	s.sql("UPDATE public.outbox SET cart = 'erased' WHERE body ->> 'name' = 'old'")
	s.dropSlot()
	s.write("lost")
	require.Regexp(t, "HELD .* shop/erased .* may predate the source", s.recover(harness.ExitHeld))
	s.exits(0, "dlq", "dismiss", "--cause", "held", "--reason", "sent before", "--yes")
	s.requireCalls("live", "lost", "last")
}

func TestRecoverSource_ListsEventsLostInRestore(t *testing.T) {
	t.Parallel()
	for name, backUp := range map[string]func(*databaseServer) (restore func()){
		"files": (*databaseServer).keepSnapshot,
		"dump":  (*databaseServer).keepDump,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, _ := startShopWith(t, shopOptions{columns: serialID + ", created_at timestamptz DEFAULT now()", remote: true})
			s.write("pruned")
			s.requireCalls("pruned", "kept")
			s.sql("DELETE FROM public.outbox WHERE id = 1")
			restore := backUp(s.server)
			s.sql(`INSERT INTO public.outbox (entity, cart, kind, body) VALUES ('shop', '77', 'Placed', '{"name": "forgotten", "total": 12.5}')`)
			s.awaitCharges(3)
			restore()

			out := s.recover(harness.ExitFailed)
			require.Equal(t, 1, strings.Count(out, "LOST"), out)
			require.Contains(t, out, "event 3  shop/77  Placed  order total 12.50 EUR  completed")
			require.Contains(t, out, "highest shop ID: 77")
			s.sql(regexp.MustCompile(`SELECT setval.*`).FindString(out))
			s.write("waiting")
			require.Contains(t, s.recover(harness.ExitFailed), "shop/77")
			require.Contains(t, s.recover(0, "--accept-loss"), "outcomes resent: 3")
			s.requireCalls("pruned", "kept", "forgotten", "waiting", "last")
			require.Contains(t, s.recover(0), "nothing to recover")
		})
	}
}

func TestRecoverSource_OmitsRowsPastRetention(t *testing.T) {
	t.Parallel()
	s, added := startShop(t, randomID+", created_at timestamptz DEFAULT clock_timestamp()")
	require.NotContains(t, added, "a recovery")
	s.requireCalls("live")
	s.dropSlot()
	s.write("purged", "lost1", "lost2", "lost3")
	s.sql(`UPDATE public.outbox SET created_at = now() - interval '10 days' WHERE body ->> 'name' = 'purged';
		UPDATE ebb.retention SET horizon = now() - interval '7 days'`)
	require.Contains(t, s.exits(0, "recover"), "1 past retention")
	s.requireCalls("live", "lost1", "lost2", "lost3", "last")
}

func TestRecoverSource_HoldsRowsOfUnknownOrder(t *testing.T) {
	t.Parallel()
	s, added := startShop(t, randomID)
	require.Contains(t, added, "no column orders the rows")
	s.requireCalls("live")
	s.dropSlot()
	s.write("e1", "e2", "e3", "e4", "e5")
	require.Equal(t, 5, strings.Count(s.recover(harness.ExitHeld), "HELD"))
	s.write("e6") // must not overtake the held events
	s.charge("b", "other")
	s.awaitCharges(2)
	require.Regexp(t, `HELD .* shop/a  Due  waits`, s.recover(harness.ExitHeld, "--dry-run"))
	s.decide(0, "retry", "e1", "e2", "e3", "e4", "e5")
	s.requireCalls("live", "other", "e1", "e2", "e3", "e4", "e5", "e6", "next")

	s.dropSlot()
	s.write("released", "skipped")
	s.recover(harness.ExitHeld)
	s.decide(0, "dismiss", "skipped")
	s.decide(0, "retry", "released")
	s.requireCalls("live", "other", "e1", "e2", "e3", "e4", "e5", "e6", "next", "released", "last")
	require.Contains(t, s.recover(0, "--dry-run", "--since", "1h"), "0 new events")
}

func TestRecoverSource_SendsGapOfRecreatedOutbox(t *testing.T) {
	t.Parallel()
	s, _ := startShop(t, randomID, "old")
	s.requireCalls("live")
	// No column orders the rows, so the missed one would be held if the gap could have begun before the last event.
	s.awaitRows(1, "ebb.streams WHERE source = 'shop' AND streamed_until > (SELECT max(created_at) FROM ebb.events)")
	s.sql(`CREATE TABLE public.copy (LIKE public.outbox INCLUDING ALL); INSERT INTO public.copy SELECT * FROM public.outbox;
		DROP TABLE public.outbox; ALTER TABLE public.copy RENAME TO outbox`)
	s.write("gap")
	s.awaitStatus(harness.ExitFailed, "ebb recover --source shop")
	s.recover(0)
	s.requireCalls("live", "gap", "last")
	s.awaitStatus(0, "")

	// A restore of Ebb's database to before the source was added loses the record of its start.
	s.sql("DELETE FROM ebb.streams WHERE source <> ''")
	s.dropSlot()
	require.Regexp(t, "HELD .* may predate the source", s.recover(harness.ExitHeld))
	s.sql("DROP TABLE public.outbox")
	require.Contains(t, s.recover(harness.ExitFailed), "`ebb source remove shop --force`")
}

func TestRecoverSource_RestoresLostTopicWhileRunning(t *testing.T) {
	t.Parallel()
	const topic = "outbox.event.shop"
	s, _ := startShop(t, serialID, "old")
	s.requireCalls("live")
	_, admin := s.ebb.Kafka()
	s.delete(admin, topic)
	s.write("lost")
	require.Contains(t, s.recover(0), topic)
	s.requireCalls("live", "lost", "last")
	s.await(s.create(), "CONFIRMED")
}

func TestRecoverSource_NamesPeriodOfDeletedRows(t *testing.T) {
	t.Parallel()
	s, _ := startShopWith(t, shopOptions{columns: randomID, deleted: true})
	s.requireCalls("live")
	s.sql("DELETE FROM public.outbox")
	require.Contains(t, s.exits(0, "recover", "--dry-run"), "source shop was not compared: its rows are deleted")
	s.dropSlot()
	for range 2 {
		require.Regexp(t, `LOSS +from \d.* to .* keeps no rows`, s.recover(harness.ExitFailed))
	}
	s.write("republished")
	s.sql("DELETE FROM public.outbox")
	s.recover(0, "--accept-loss")
	s.requireCalls("live", "republished", "last")

	// The slot has the only copy of the backlog, and can still be read.
	publication := s.text("SELECT pubname::text FROM pg_publication WHERE pubname LIKE '%shop'")
	s.sql("DROP PUBLICATION " + publication + "; CREATE PUBLICATION " + publication + " FOR TABLE public.outbox")
	s.awaitRows(1, "ebb.gaps WHERE source = 'shop' AND resolution IS NULL")
	s.write("kept")
	s.sql("DELETE FROM public.outbox")
	s.recover(harness.ExitFailed)
	s.recover(0, "--accept-loss")
	s.requireCalls("live", "republished", "last", "kept", "end")
}

func TestRecoverSource_RepairsPublicationAndReportsPrunedRows(t *testing.T) {
	t.Parallel()
	s, _ := startShop(t, serialID)
	s.requireCalls("live")
	s.sql("ALTER PUBLICATION " + s.text("SELECT pubname::text FROM pg_publication WHERE pubname LIKE '%shop'") + " SET (publish = 'update')")
	s.write("withheld", "pruned")
	s.sql(`UPDATE public.outbox SET body = body || '{"done": true}' WHERE id = 1; DELETE FROM public.outbox WHERE id = 3`)
	s.awaitStatus(harness.ExitFailed, "does not publish the table's inserts")
	for range 2 {
		out := s.recover(harness.ExitFailed)
		require.Regexp(t, "LOSS .* IDs 3 are unaccounted for", out)
		require.NotContains(t, out, "LOST")
	}
	require.Contains(t, s.recover(0, "--accept-loss"), "rows republished: 1")
	s.requireCalls("live", "withheld", "last")
}

// A record has only the columns that were mapped when it was published, so a redrive cannot repair it.
func TestRecoverSource_RepublishesRowsOfWrongMapping(t *testing.T) {
	t.Parallel()
	s, _ := startShop(t, serialID)
	s.requireCalls("live")
	mapType := func(field, version string) {
		save(t, s.sourceDir, "shop", "aggregate: shop\noutbox: {table: public.outbox}\ncreated_by: Placed\n"+
			"unique_by: {Placed: id}\nfields: {key: cart, type: "+field+", payload: body, aggregate: entity}\n")
		s.awaitText(version, "SELECT max(version)::text FROM ebb.sources WHERE aggregate = 'shop'")
	}
	mapType("$.absent", "2")
	// The relay switches to the new mapping asynchronously, so write until a record lacks the header.
	written := 0
	s.until(func() (bool, string) {
		written++
		s.charge(fmt.Sprint("probe", written), "probe")
		return s.text("SELECT count(*)::text FROM ebb.dead_letters WHERE position('Due' IN headers) = 0") != "0", "no record lacks its type"
	})
	s.charge("b", "missed")
	s.charge("c", "dismissed")
	s.charge("d", "overtaken")
	s.awaitRows(3, "ebb.dead_letters WHERE key IN ('b', 'c', 'd')")
	s.exits(0, "dlq", "dismiss", s.text("SELECT id::text FROM ebb.dead_letters WHERE key = 'c'"), "--reason", "test", "--yes")

	mapType("kind", "3")
	s.until(func() (bool, string) { // likewise for the corrected mapping
		s.charge("d", "probe")
		return s.text("SELECT count(*)::text FROM ebb.sagas WHERE aggregate_id = 'd'") != "0", "no later event was stored"
	})
	plan, _ := s.run("dlq", "retry", "--dry-run")
	hint := regexp.MustCompile("`ebb recover --source shop (--since \\S+)`").FindStringSubmatch(plan)
	require.NotNil(t, hint, plan)
	require.Regexp(t, "HELD .*shop/d.* a later event", s.recover(harness.ExitHeld, strings.Fields(hint[1])...))
	held := s.text("SELECT string_agg(id::text, ' ' ORDER BY published_id::bigint) FROM ebb.held_events WHERE reason <> ''")
	s.exits(0, append([]string{"dlq", "retry", "--reason", "in the order of their serial IDs", "--yes"}, strings.Fields(held)...)...)
	s.recover(0, strings.Fields(hint[1])...)
	s.charge("b", "after-b")
	s.charge("c", "after-c")
	want := []string{"live", "missed", "overtaken", "after-b", "after-c"}
	var calls []string
	s.until(func() (bool, string) {
		calls = slices.DeleteFunc(s.charges(), func(name string) bool { return name == "probe" })
		return !slices.ContainsFunc(want, func(name string) bool { return !slices.Contains(calls, name) }), fmt.Sprint(calls)
	})
	require.ElementsMatch(t, want, calls)
}
