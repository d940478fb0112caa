package health_test

import (
	"context"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/ops/health"
	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/process/lifecycle"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

// newSourceFixture returns a fixture without sources or destinations.
func newSourceFixture(t *testing.T, files ...string) *healthFixture {
	t.Helper()
	f := &healthFixture{T: t, dsn: testkit.DB(t, sagastore.Migrate)}
	f.brokers = testkit.KafkaCluster(t, map[string]int32{
		"outbox.event.booking": 1, "Trips": 1, testkit.TopicCompensation: 1, testkit.TopicSaga: 1, testkit.TopicStep: 1, testkit.TopicJournal: 1,
	}).ListenAddrs()
	f.Env = testkit.Env(testkit.Pool(t, f.dsn), f.brokers...)
	f.KafkaClient = f.client()
	f.Slot = testkit.Name(t, "slot")
	f.Store = openStore(t, f.Pool)
	f.exec("CREATE PUBLICATION " + cdc.DefaultPublication + " FOR TABLE ebb.outbox")
	for _, text := range files {
		spec, err := sources.Parse("file.yaml", []byte(text))
		require.NoError(t, err)
		_, err = f.Store.Definitions.RegisterSource(t.Context(), spec)
		require.NoError(t, err)
	}
	return f
}

// source returns the status line of a source, followed by its problems and their next steps.
func (f *healthFixture) source(aggregate string) (text string) {
	f.Helper()
	s := f.status()
	for _, part := range s.Pipeline {
		if part.Name == "source "+aggregate {
			text = fmt.Sprintf("%s unhealthy=%t\n", part.State, part.Unhealthy)
		}
	}
	for _, p := range s.Findings {
		require.NotContains(f, p.Message, "order")
		if p.Subject == "source "+aggregate {
			text += p.Message + " -> " + p.Fix.String() + "\n"
		}
	}
	return text
}

func (f *healthFixture) awaitSource(aggregate, pattern string) {
	f.Helper()
	testkit.Eventually(f, func() (bool, string) { text := f.source(aggregate); return strings.Contains(text, pattern), text })
}

func TestStatus_ReportsTableSource(t *testing.T) {
	t.Parallel()
	f := newSourceFixture(t, "aggregate: booking\noutbox: {table: public.Events}\nfields: {key: ref, type: name, payload: body}")
	stream := f.Slot + "_booking"
	f.exec(`CREATE TABLE public."Events" (id int, ref text, name text, body jsonb); CREATE PUBLICATION ` +
		stream + ` FOR TABLE public."Events"`)
	require.Regexp(t, "does not exist.*-> ebb recover --source booking", f.source("booking"))

	f.exec("SELECT pg_create_logical_replication_slot($1, 'pgoutput')", stream)
	require.Regexp(t, "(?s)^table public.Events, slot .* has no reader, .* behind, no events in Kafka.*-> ebb run relay",
		f.source("booking"))

	stop := f.startService(heartbeat.Relay, "none", "source booking: the database was restored")
	f.awaitSource("booking", "ebb run relay reports: the database was restored")
	require.NotContains(t, f.source("booking"), "-> ebb run relay")
	require.Empty(t, f.problems(health.ServiceUnready), "the failure is reported once")
	stop(nil)

	f.exec("ALTER PUBLICATION " + stream + ` DROP TABLE public."Events"`)
	require.Regexp(t, "left its publication.* -> ebb recover --source booking", f.source("booking"))
	f.exec(`ALTER TABLE public."Events" DROP ref`)
	require.Contains(t, f.source("booking"), "column ref (fields.key) does not exist -> change the table back")
	f.exec(`ALTER TABLE public."Events" RENAME TO renamed`)
	require.Contains(t, f.source("booking"), "rename it back to public.Events")
}

func TestStatus_GivesNewSourceTimeToStart(t *testing.T) {
	t.Parallel()
	f := newSourceFixture(t, "aggregate: booking\noutbox: {table: public.events}\nfields: {key: ref, type: name, payload: body}")
	stream := f.Slot + "_booking"
	f.exec("CREATE TABLE public.events (id int, ref text, name text, body jsonb); CREATE PUBLICATION " + stream + " FOR TABLE public.events")
	f.exec("SELECT pg_create_logical_replication_slot($1, 'pgoutput')", stream)
	pretendApplied := func(ago time.Duration) {
		f.exec(`SET LOCAL session_replication_role = replica;
			UPDATE ebb.sources SET applied_at = now() - interval '` + ago.String() + `'`)
	}
	startProblems := func() string { return f.problems(health.SlotInactive, health.RelayStopped, health.ServiceUnready) }

	f.startService(heartbeat.Relay, "none", heartbeat.CheckSource("booking")+": "+heartbeat.ErrStarting.Error())
	testkit.Eventually(t, func() (bool, string) {
		pretendApplied(0)
		problems := startProblems()
		return problems == "", problems
	})

	pretendApplied(time.Minute)
	f.exec("UPDATE ebb.services SET started_at = now() - interval '1 min'")
	require.Contains(t, startProblems(), "has no reader")
}

func TestStatus_NamesInvalidConnectionStringWithoutQuotingIt(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "dsn")
	require.NoError(t, os.WriteFile(path, []byte("postgres://u:hunter2@hunter2@127.0.0.1/db"), 0o600))
	f := newSourceFixture(t, "aggregate: booking\noutbox: {table: public.t, database: '${file:"+path+"}'}")
	require.Contains(t, f.requireFinding(health.SourceUnreachable).Message, "${file:"+path+"} is not a valid PostgreSQL connection string")
	require.NotContains(t, text(f.status().Findings), "hunter2")
}

// Only the monitor can resolve the source's connection string.
func TestStatus_UsesMonitorResultsWithoutAccess(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "dsn")
	f := newSourceFixture(t, "aggregate: booking\noutbox: {table: public.t, database: '${file:"+path+"}'}")
	require.Regexp(t, "^failed to check source booking: [^\n]*\n$", f.problems(health.CheckFailed))

	require.NoError(t, os.WriteFile(path, []byte("postgres://u:secret@/db?host="+t.TempDir()), 0o600))
	ops := lifecycle.NewOps()
	watcher := health.NewWatcher(f.Config, ops.SetReport)
	ops.Metrics.MustRegister(watcher)
	_, err := watcher.RunOnce(t.Context())
	require.NoError(t, err)
	require.NoError(t, os.Remove(path))
	reporter := &heartbeat.Reporter{Env: f.Env, Service: heartbeat.Monitor, Failures: ops.Failures, Report: ops.Report}
	reporter.DSN = f.dsn
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- reporter.Run(ctx) }()

	f.awaitSource("booking", "its database is unreachable")
	status := f.status()
	found := withCode(status.Findings, health.SourceUnreachable)
	require.Len(t, found, 1)
	require.NotContains(t, found[0].Message, "secret")
	require.True(t, found[0].CheckedAt.Before(status.CheckedAt), "the result shows its age")
	require.Empty(t, withCode(status.Findings, health.CheckFailed))
	require.Contains(t, scrape(t, ops), `ebb_findings{code="source.unreachable",severity="error",subject="source booking"} 1`)

	stop()
	require.NoError(t, testkit.Receive(t, done, "reporter exit"))
	require.NotEmpty(t, f.problems(health.CheckFailed), "a stopped monitor vouches for nothing")
}

func scrape(t *testing.T, ops *lifecycle.Ops) string {
	w := httptest.NewRecorder()
	ops.Handler().ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), "GET", "/metrics", nil))
	return w.Body.String()
}

func TestStatus_ReportsExternalTopic(t *testing.T) {
	t.Parallel()
	f := newSourceFixture(t, "aggregate: trip\ntopic: Trips\ncreated_by: Booked\nunique_by: {Booked: once}", "aggregate: ride\ntopic: Rides")
	require.Contains(t, f.source("ride"), "topic Rides does not exist")
	require.Contains(t, f.source("trip"), "no destination subscribes to Booked")

	f.exec(`INSERT INTO ebb.destinations (name, version, hash, spec, aggregate, event_types, rules)
		VALUES ('pay', 1, '', '', 'trip', '{Booked}', '{}')`)
	record := &kgo.Record{Topic: "Trips", Timestamp: time.Now().Add(time.Hour)}
	require.NoError(t, f.KafkaClient.ProduceSync(t.Context(), record).FirstErr())
	const coverage = "not audited: it is an external topic, so Ebb has no table to compare it with"
	lastEvent := record.Timestamp.UTC().Format(time.DateTime)
	require.Equal(t, "topic Trips, last event "+lastEvent+"Z, "+coverage+" unhealthy=false\n", f.source("trip"))
	snapshot, err := health.ReadLag(t.Context(), f.Env, f.Store.Definitions, f.KafkaClient)
	require.NoError(t, err)
	require.Empty(t, snapshot.Missing)
	require.NotEmpty(t, snapshot.Lags)
	require.Equal(t, "Trips", snapshot.Lags[0].Topic)
}

func TestStatus_ReportsGapWithoutActiveSource(t *testing.T) {
	t.Parallel()
	f := newSourceFixture(t)
	gap := cdc.Gap{Source: "trip", Cause: cdc.RecordsExpired, Reason: "Kafka deleted records"}
	require.NoError(t, cdc.RecordGap(t.Context(), f.Pool, gap))
	require.Contains(t, f.source("trip"), "Kafka deleted records; events may not have been delivered -> ebb recover --source trip")
}

func TestStatus_NamesWhatDivertsRowsToChildTable(t *testing.T) {
	t.Parallel()
	f := newSourceFixture(t, "aggregate: booking\noutbox: {table: public.Events}\nfields: {key: ref, type: name, payload: body}")
	f.exec(`CREATE TABLE public."Events" (id int, ref text, name text, body jsonb); CREATE TABLE public.recent () INHERITS (public."Events");
		CREATE FUNCTION drop_empty() RETURNS trigger LANGUAGE plpgsql AS
			$$ BEGIN IF NEW.body IS NULL THEN RETURN NULL; END IF; RETURN NEW; END $$;
		CREATE TRIGGER drop_empty BEFORE INSERT ON public."Events" FOR EACH ROW EXECUTE FUNCTION drop_empty()`)
	require.Empty(t, f.problems(health.SourceDiverted), "the child table may be an archive")
	f.exec(`CREATE TABLE public.seen (id int);
		CREATE FUNCTION deduplicate() RETURNS trigger LANGUAGE plpgsql AS $$ DECLARE known bool; BEGIN
			EXECUTE 'SELECT true FROM public.recent WHERE id = $1' INTO known USING NEW.id;
			IF known THEN RETURN NULL; END IF;
			INSERT INTO public.seen VALUES (NEW.id); RETURN NEW; END $$;
		CREATE TRIGGER deduplicate BEFORE INSERT ON public."Events" FOR EACH ROW EXECUTE FUNCTION deduplicate()`)
	require.Empty(t, f.problems(health.SourceDiverted), "the trigger only reads the child table")

	const function = "CREATE OR REPLACE FUNCTION route() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN %s; RETURN NULL; END $$;"
	const trigger = `CREATE OR REPLACE TRIGGER route BEFORE INSERT ON public."Events" FOR EACH ROW EXECUTE FUNCTION route()`
	for _, route := range []string{
		fmt.Sprintf(function, "INSERT INTO public.recent VALUES (NEW.*)") + trigger,
		fmt.Sprintf(function, "EXECUTE 'INSERT INTO public.rec' || 'ent SELECT $1.*' USING NEW") + trigger,
		`CREATE RULE route AS ON INSERT TO public."Events" DO INSTEAD INSERT INTO public.recent VALUES (NEW.*)`,
	} {
		f.exec(route)
		fix := f.requireFinding(health.SourceDiverted).Fix
		require.NotContains(t, fix.SQL, "drop_empty")
		require.Equal(t, []string{"recover", "--source", "booking"}, fix.Args)
		f.exec(fix.SQL)
		f.exec(`INSERT INTO public."Events" (body) VALUES ('{}')`)
		var diverted int
		require.NoError(t, f.Pool.QueryRow(t.Context(), "SELECT count(*) FROM public.recent").Scan(&diverted))
		require.Zero(t, diverted)
		require.Empty(t, f.problems(health.SourceDiverted))
	}

	f.exec(`ALTER TABLE public."Events" ENABLE RULE route, ADD CONSTRAINT stays_empty CHECK (false) NO INHERIT NOT VALID`)
	manual := f.requireFinding(health.SourceDiverted).Fix
	require.Empty(t, manual.SQL, "every insert would fail")
	require.Empty(t, manual.Args)
	require.Contains(t, manual.Note, "stays_empty")
	f.exec(`ALTER TABLE public."Events" DISABLE RULE route`)

	gap := cdc.Gap{Source: "booking", Cause: cdc.RowsMissing, Reason: "rows are missing"}
	require.NoError(t, cdc.RecordGap(t.Context(), f.Pool, gap))
	require.NoError(t, cdc.CloseGapsOf(t.Context(), f.Pool, "booking", cdc.Repaired))
	require.NoError(t, cdc.RecordGap(t.Context(), f.Pool, gap))
	require.Empty(t, f.requireFinding(health.SourceDiverted).Fix.Args, "the service itself may write to the child table")
	require.Regexp(t, "(?s)child tables such as public.recent.*-> ebb recover", f.source("booking"))
}

func TestStatus_NamesRestartedSequence(t *testing.T) {
	t.Parallel()
	f := newSourceFixture(t, "aggregate: booking\noutbox: {table: public.Events}\nfields: {key: ref, type: name, payload: body}")
	f.exec(`CREATE TABLE public."Events" (id bigserial, ref text, name text, body jsonb); INSERT INTO public."Events" DEFAULT VALUES`)
	f.exec(`INSERT INTO ebb.events (id, published_id, aggregate_type, aggregate_id, aggregate_version, type, body, schema_id, encrypted)
		SELECT gen_random_uuid(), n, 'booking', n, 1, 'placed', '{}', 0, false FROM generate_series(1, 12) n`)
	require.Empty(t, f.problems(health.SourceSequence), "no ID was reused")

	f.exec(`INSERT INTO ebb.dead_letters (topic, partition, record_offset, reason, headers, code)
		VALUES ('outbox.event.booking', 0, 1, '', '[]', $1)`, sagastore.DeadLetterReusedID)
	f.exec(f.requireFinding(health.SourceSequence).Fix.SQL)
	require.Empty(t, f.problems(health.SourceSequence))
	var next int
	require.NoError(t, f.Pool.QueryRow(t.Context(), `INSERT INTO public."Events" DEFAULT VALUES RETURNING id`).Scan(&next))
	require.Equal(t, 13, next)
}
