package main

import (
	"context"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/cmd/internal/project"
	"github.com/ebbline/ebb/internal/process/sleep"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

func execSQL(t *testing.T, db *pgxpool.Pool, sql string) {
	t.Helper()
	_, err := db.Exec(t.Context(), sql)
	require.NoError(t, err)
}

func queryBool(t *testing.T, db *pgxpool.Pool, sql string) (result bool) {
	t.Helper()
	require.NoError(t, db.QueryRow(t.Context(), sql).Scan(&result))
	return result
}

func writeTemp(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file.yaml")
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// dirWith returns a new directory with one file.
func dirWith(t *testing.T, text string) string {
	t.Helper()
	return filepath.Dir(writeTemp(t, text))
}

func TestSourceAdd_ExplainsFailedConnection(t *testing.T) {
	t.Parallel()
	for want, database := range map[string]string{
		"secrets/sources.env":  "--database-env=EBB_TEST_NEVER_SET",
		"percent-encode":       "--database-file=" + writeTemp(t, "postgres://app:p@ss/w#1 %x@db/shop"),
		"examples/mysql":       "--database-file=" + writeTemp(t, "mysql://app:s3cret@db:3306/shop"),
		"host.docker.internal": "--database-file=" + writeTemp(t, "postgres://app@127.0.0.1:1/shop"),
	} {
		status, _, stderr := ebb(t, "source", "add", "outbox", database, "--sources", t.TempDir(), "--data", t.TempDir())
		require.NotZero(t, status)
		require.Contains(t, stderr, want)
	}
}

func TestSourceAdd_InfersMapping(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	dsn := testkit.DB(t)
	db := testkit.Pool(t, dsn)
	dsnFile := writeTemp(t, dsn)
	execSQL(t, db, `
		CREATE TABLE "Outbox" ("Id" uuid, "AggregateType" text, "AggregateId" int, "Type" text,
			"Content" bytea, "Version" int, "OccurredOn" timestamptz);
		INSERT INTO "Outbox" VALUES (gen_random_uuid(), 'Acme.Trip', 1, 'Trip: booked', '{}');
		CREATE TABLE message (id text, headers text, payload text);
		INSERT INTO message VALUES ('1', '{"event-aggregate-id":"7","event-type":"Placed"}', '{"type":"large"}');
		CREATE TABLE ambiguous (id int, aggregate_id text, type text, data jsonb, body jsonb);
		CREATE TABLE shared (id int, aggregatetype text, aggregateid text, type text, payload jsonb);
		INSERT INTO shared VALUES (1, 'a'), (2, 'b');
		CREATE TABLE pickled (id int, aggregateid text, type text, payload bytea);
		INSERT INTO pickled VALUES (1, 'a', 'saved', '\x80047d942e');
		CREATE TABLE busy (LIKE shared);
		INSERT INTO busy SELECT n, CASE WHEN n <= 1500 THEN 'other' ELSE 'trip' END, 'k', 'placed', '{}' FROM generate_series(1, 1502) n;
		CREATE TABLE retried (id serial, aggregateid text, type text, payload jsonb);
		INSERT INTO retried (aggregateid, type, payload)
			SELECT 'k', type, jsonb_build_object(member, 'x', 'written', now() + n * interval '1 second')
			FROM (VALUES ('placed', 'card'), ('shipped', 'parcelId'), ('returned', 'returnId')) v (type, member), generate_series(1, 2) n;
		CREATE TABLE unusable (id point, aggregateid text, type text, payload jsonb)`)
	for _, tc := range []struct {
		args   string
		status int
		want   []string
	}{
		{"Outbox", exitOK, []string{
			"aggregate: trip\naggregate_value: Acme.Trip", "key: AggregateId", "payload: Content", "time: OccurredOn",
			`seen in the table: "Trip: booked"`, "# created_by:", "no version column",
			"# unique_by:\n  # \"Trip: booked\": RULE # found no ID", "without created_by, nothing stops a second create",
		}},
		{"message --aggregate trip", exitOK, []string{
			`key: "headers:$[\"event-aggregate-id\"]"`, "seen in the table: Placed", "reader: Ebb's relay, because fields.key",
			"# ignore: Placed\n", "or you list them under canceled_by or ignore: Placed\n",
		}},
		{"message --aggregate trip --connect http://connect.invalid", exitOK, []string{"reader: Ebb's relay, because fields.key"}},
		{"Outbox --connect http://connect.invalid", exitOK, []string{"reader: Debezium\n"}},
		{"message --aggregate trip --json", exitOK, []string{`"rows":[{"eventId":"1","key":"7","eventType":"Placed","result":"change"}]`}},
		{"message --aggregate trip --field key=$.none", exitUsage, []string{"fields.key ($.none)"}},
		{"pickled --aggregate trip", exitUsage, []string{"fields.payload (payload): cannot decode"}},
		{"pickled --aggregate trip --ignore saved", exitOK, []string{"ignore: saved", "skipped"}},
		{"busy --aggregate trip --created-by placed", exitOK, []string{
			"1502  k    placed  create", "\nunique_by:\n  placed: $ # a proposal to verify", "verify the proposal `placed: $`",
			"repeat an earlier payload (key k)", "unless you list them under ignore: other\n",
		}},
		{"busy --aggregate trip --created-by placed --unique-by placed=$.try", exitOK, []string{
			"\nunique_by:\n  placed: $.try\n", "2 of 2 recent rows of placed have no value at $.try",
		}},
		{"busy --aggregate trip --created-by placed --canceled-by dropped --unique-by dropped=once", exitUsage, []string{
			"was not written", "the cancel of a second attempt would be ignored",
		}},
		{"busy --aggregate trip --unique-by placed=RULE", exitUsage, []string{"replace the placeholder RULE"}},
		{"busy --aggregate trip --created-by placed --unique-by placed=try", exitUsage, []string{"expected once, id or a path"}},
		{"retried --aggregate trip --created-by placed", exitOK, []string{
			"\n  placed: once #", "\n  returned: $.returnId #", "# shipped: RULE # found no ID", "candidates: $.parcelId",
			"rows of shipped differ at most in a timestamp", "verify the proposal `returned: $.returnId`",
		}},
		{"ambiguous --aggregate trip", exitUsage, []string{"payload could be body or data: pass --field payload=COLUMN"}},
		{"ambiguous --aggregate trip --field payload=body", exitOK, []string{"payload: body", "no time column"}},
		{"shared", exitUsage, []string{"--aggregate NAME", "a, b"}},
		{"shared --aggregate c", exitUsage, []string{"--aggregate-value"}},
		{"unusable --aggregate trip", exitUsage, []string{"unsupported type point"}},
	} {
		dir := filepath.Join(t.TempDir(), "sources")
		args := append([]string{"source", "add", "--database-file", dsnFile, "--sources", dir, "--data", t.TempDir()}, strings.Fields(tc.args)...)
		if tc.status == exitOK {
			args = append(args, "--dry-run")
		}
		status, stdout, stderr := ebb(t, args...)
		require.Equal(t, tc.status, status, stderr)
		for _, want := range tc.want {
			require.Contains(t, stdout+stderr, want)
		}
		require.NoDirExists(t, dir)
	}
	require.False(t, queryBool(t, db, "SELECT EXISTS (SELECT FROM pg_publication)"))
}

// projectTest is a project created by `ebb init`, and a service with its own database.
type projectTest struct {
	*pipeline
	dir     string
	db      *pgxpool.Pool
	service *pgxpool.Pool
	dsn     string // of the service
}

func (p *projectTest) awaitSaga(aggregate, id, state string) {
	p.t.Helper()
	testkit.Eventually(p.t, func() (bool, string) {
		return queryBool(p.t, p.db, "SELECT EXISTS (SELECT FROM ebb.sagas WHERE (aggregate_type, aggregate_id, state::text) = ('"+
			aggregate+"', '"+id+"', '"+state+"'))"), aggregate + "/" + id + " is not " + state
	})
}

func (p *projectTest) awaitStatus(want string) {
	p.t.Helper()
	testkit.Eventually(p.t, func() (bool, string) { out := p.status(); return strings.Contains(out, want), out })
}

func TestInit_ProjectRunsWithoutSample(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	dir := t.TempDir()
	p := &projectTest{dir: dir, dsn: testkit.DB(t), pipeline: newPipeline(t, harness.Options{
		Embedded: true, Slot: testkit.Name(t, "s"), Destinations: dir + "/consumers", Args: []string{"--sources", dir + "/sources"},
	})}
	p.service = testkit.Pool(t, p.dsn)
	execSQL(t, p.service, `CREATE TABLE outbox (id bigserial, aggregate_type text, aggregate_id text, event_type text, event_data jsonb);
		INSERT INTO outbox VALUES (DEFAULT, 'booking', 'old', 'placed', '{}')`)
	status, _, stderr := ebb(t, "init", p.dir, "--example")
	require.Equal(t, exitOK, status, stderr)
	add := []string{"source", "add", "outbox", "--database-file", writeTemp(t, p.dsn), "--created-by", "placed", "--echo", "--slot", p.slot,
		"--sources", p.dir + "/sources", "--destinations", p.dir + "/consumers"}
	require.Contains(t, p.mustRun(add...), "next: run `ebb up`, which applies the file")
	p.requireExit(exitUsage, add...)
	p.start()
	p.db = p.child.DB()

	execSQL(t, p.db, "INSERT INTO public.example_outbox VALUES (DEFAULT, '1', 'example.created', '{}')")
	execSQL(t, p.service, "INSERT INTO outbox VALUES (DEFAULT, 'booking', 'new', 'placed', '{}')")
	p.awaitSaga("example", "1", "COMPLETED")
	p.awaitSaga("booking", "new", "COMPLETED")
	require.True(t, queryBool(t, p.db,
		"SELECT to_regnamespace('orders') IS NULL AND NOT EXISTS (SELECT FROM ebb.events WHERE aggregate_id = 'old')"))
	p.awaitStatus("already had 1 row")
	p.mustRun("source", "backfill", "booking", "--none", "--reason", "the old code has handled it", "--yes")
	p.awaitStatus("No problems found")
	require.Regexp(t, `(?m)^2 +new +placed +create`, p.mustRun("source", "show", "booking"))
	_, stderr = p.requireExit(exitUsage, "run", "demo")
	require.Contains(t, stderr, "is not a source")

	broken := p.dir + "/sources/broken.yaml"
	require.NoError(t, os.WriteFile(broken, []byte("aggregate: broken\noutbox: {table: public.none}"), 0o600))
	p.awaitStatus("broken.yaml")
	require.NoError(t, os.Remove(broken))
	p.awaitStatus("No problems found")
	p.checkUnsetVariables()
	p.checkOwnerSQL()
	p.checkOrdering()
	p.checkLifecycle()
	p.checkAddWhileWatched()
}

func (p *projectTest) checkAddWhileWatched() {
	execSQL(p.t, p.db, "CREATE TABLE public.visits (id bigserial, aggregate_id text, event_type text, payload jsonb)")
	out := p.mustRun("source", "add", "public.visits", "--aggregate", "visit", "--created-by", "planned", "--unique-by", "planned=once",
		"--echo", "--slot", p.slot, "--sources", p.dir+"/sources", "--destinations", p.dir+"/consumers")
	require.NotContains(p.t, out, "ebb apply")
	p.awaitStatus("visitEcho")
}

func (p *projectTest) checkUnsetVariables() {
	echo := string(project.EchoDestination("unset", "example", "example.canceled")) + "on_rejected: ignore\n"
	for path, text := range map[string]string{
		"sources/unset.yaml":   "aggregate: unset\noutbox: {table: public.outbox, database: '${env:UNSET_IN_TESTS}'}",
		"consumers/unset.yaml": strings.Replace(echo, "http://echo.invalid", `"${env:UNSET_IN_TESTS}"`, 1),
	} {
		require.NoError(p.t, os.WriteFile(filepath.Join(p.dir, path), []byte(text), 0o600))
		p.awaitStatus("${env:UNSET_IN_TESTS} is not set")
		p.requireExit(exitFailed, "status")
		require.NoError(p.t, os.Remove(filepath.Join(p.dir, path)))
		p.mustRun("apply", "--prune", "--sources=", "--destinations", p.dir+"/consumers") // only its consumer needs a destination's variable
		p.awaitStatus("No problems found")
	}
}

func (p *projectTest) checkOwnerSQL() {
	t := p.t
	role := testkit.Name(t, "reader")
	execSQL(t, p.service,
		"CREATE ROLE "+role+" LOGIN PASSWORD 'x'; CREATE SCHEMA app; CREATE TABLE app.t (id int, aggregateid int, type text, payload json); "+
			"ALTER TABLE app.t ENABLE ROW LEVEL SECURITY")
	dsn, err := url.Parse(p.dsn)
	require.NoError(t, err)
	dsn.User = url.UserPassword(role, "x")
	file := dirWith(t, "aggregate: app\noutbox: {table: app.t, database: \"${file:"+writeTemp(t, dsn.String())+"}\"}")
	_, stderr := p.requireExit(exitFailed, "apply", "--sources", file)
	require.NotContains(t, p.mustRun("source", "list"), "app.t")
	_, sql, _ := strings.Cut(stderr, "\n\n")
	sql, _, _ = strings.Cut(sql, "fix:")
	execSQL(t, p.service, sql)
	require.Contains(t, p.mustRun("apply", "--sources", file), "source app added")
	require.Contains(t, p.mustRun("apply", "--sources", file), "source app unchanged")
	execSQL(t, p.service, "ALTER ROLE "+role+" NOBYPASSRLS")
	for _, args := range [][]string{
		{"apply", "--dry-run", "--sources", file}, {"recover", "--source", "app"},
		{"recover", "--dry-run", "--source", "app"}, {"status", "--all"},
	} {
		stdout, stderr := p.requireExit(exitFailed, args...)
		require.Contains(t, stdout+stderr, "ALTER ROLE "+role+" BYPASSRLS", args)
	}
	_, stderr = p.requireExit(exitFailed, "source", "remove", "app")
	require.Contains(t, stderr, "DROP PUBLICATION", "only its owner can drop it")
	require.NotContains(t, stderr, "pg_drop_replication_slot")
}

func (p *projectTest) checkOrdering() {
	t := p.t
	execSQL(t, p.service, "ALTER TABLE outbox ADD seq bigint")
	outbox := "\noutbox: {table: public.outbox, database: \"${file:" + writeTemp(t, p.dsn) + "}\"}\n" +
		"unique_by: {placed: id}\nfields: {key: aggregate_id, type: event_type, payload: event_data"
	versioned := dirWith(t, "aggregate: booking"+outbox+", version: seq}")
	_, stderr := p.requireExit(exitRejected, "apply", "--sources", versioned)
	require.Contains(t, stderr, "fields.version cannot be added or removed")
	require.NoError(t, os.Remove(p.dir+"/sources/booking.yaml"))
	p.awaitStatus("source booking has no file")
	require.NotContains(t, p.mustRun("source", "remove", "booking"), "warning")
	p.requireExit(exitRejected, "apply", "--sources", versioned)
	p.mustRun("apply", "--sources", dirWith(t, "aggregate: stay"+outbox+", version: seq}"))
	p.mustRun("apply", "--sources", dirWith(t, "aggregate: stay"+outbox+"}")) // it has no events yet
}

func (p *projectTest) checkRecoveryAwaitsLock(source string) {
	t := p.t
	conn, err := pgx.Connect(t.Context(), p.run.DSN)
	require.NoError(t, err)
	require.NoError(t, sources.Lock(t.Context(), conn, source))
	var holder sync.WaitGroup
	defer holder.Wait()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var blocked atomic.Bool
	holder.Go(func() {
		defer func() { _ = conn.Close(t.Context()) }()
		for waits := false; !waits && sleep.For(ctx, 10*time.Millisecond); blocked.Store(waits) {
			_ = conn.QueryRow(ctx, "SELECT EXISTS (SELECT FROM pg_locks WHERE NOT granted AND pg_backend_pid() = ANY (pg_blocking_pids(pid)))").
				Scan(&waits)
		}
	})
	report, _ := p.requireExit(exitOK, "recover", "--source", source, "--reason", "publication repaired") // it may log its progress
	require.Contains(t, report, "left its publication")
	require.True(t, queryBool(t, p.db, "SELECT EXISTS (SELECT FROM ebb.operator_actions WHERE action LIKE 'recover%' "+
		"AND target = 'source:"+source+"' AND reason = 'publication repaired')"), "the recovery must be audited")
	require.True(t, blocked.Load(), "a recovery must wait for a change to its source")
}

func (p *projectTest) checkLifecycle() {
	t := p.t
	slot := p.slot + "_trip"
	head := "aggregate: trip\noutbox:\n  database: \"${file:" + writeTemp(t, p.dsn) + "}\"\n  table: "
	file := dirWith(t, head+"public.a")
	execSQL(t, p.service, "CREATE TABLE a (id int, aggregateid int, type text, payload json); CREATE TABLE b (LIKE a); "+
		"CREATE PUBLICATION "+slot+" FOR TABLE a")
	execSQL(t, p.service, "SELECT pg_create_logical_replication_slot('"+slot+"', 'pgoutput')")
	status, offline, stderr := ebb(t, "apply", "--dry-run", "--sources", file, "--slot", p.slot, "--data", t.TempDir())
	require.Zero(t, status, stderr)
	require.Contains(t, offline, "only a running Ebb can tell")
	_, stderr = p.requireExit(exitRejected, "apply", "--sources", file)
	require.Contains(t, stderr, "another Ebb installation", "even a slot without events is not taken over")
	execSQL(t, p.service, "INSERT INTO a VALUES (1)")
	_, stderr = p.requireExit(exitRejected, "apply", "--sources", file)
	execSQL(t, p.service, regexp.MustCompile(`SELECT pg_drop.*?;`).FindString(stderr))
	p.mustRun("apply", "--sources", file)

	moved := dirWith(t, head+"public.b")
	_, stderr = p.requireExit(exitRejected, "apply", "--sources", moved)
	require.Contains(t, stderr, "`ebb source remove trip`")
	p.mustRun("source", "remove", "trip")
	p.mustRun("apply", "--sources", moved)

	// A recovery needs a mapping that matches the table, so a gap must not block the corrected file.
	execSQL(t, p.service, "DROP TABLE b; CREATE TABLE b (id int, aggregateid int, type text, body json)")
	moved = dirWith(t, head+"public.b\nfields: {payload: body}")
	require.Contains(t, p.mustRun("apply", "--sources", moved), "`ebb recover --source trip`")
	p.checkRecoveryAwaitsLock("trip")

	execSQL(t, p.service, "DROP PUBLICATION "+slot)
	_, stderr = p.requireExit(exitRejected, "apply", "--dry-run", "--sources", moved)
	require.Contains(t, stderr, "`ebb recover --source trip`")
	p.requireExit(exitRejected, "source", "remove", "trip")
	p.mustRun("source", "remove", "trip", "--force")
	require.False(t, queryBool(t, p.service, "SELECT EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = '"+slot+"')"))
}
