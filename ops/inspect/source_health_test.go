package inspect_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/internal/heartbeat"
	"github.com/ebbline/ebb/internal/lifecycle"
	"github.com/ebbline/ebb/internal/names"
	"github.com/ebbline/ebb/ops/health"
	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/sources"
	"github.com/ebbline/ebb/test/testkit"
)

// newSourceFixture returns a fixture without sources or destinations.
func newSourceFixture(t *testing.T, files ...string) *healthFixture {
	t.Helper()
	f := &healthFixture{T: t, dsn: testkit.DB(t, sagastore.Migrate)}
	f.brokers = testkit.KafkaCluster(t, map[string]int32{
		"outbox.event.booking": 1, "Trips": 1, testkit.TopicCompensation: 1, testkit.TopicSaga: 1, testkit.TopicStep: 1, testkit.TopicJournal: 1,
	}).ListenAddrs()
	f.Pool = testkit.Pool(t, f.dsn)
	f.KafkaClient = f.client()
	f.Slot = testkit.Name(t, "slot")
	var err error
	f.Store, err = sagastore.Open(sagastore.Config{Env: testkit.Env(f.Pool), Encoder: encoder{}})
	require.NoError(t, err)
	f.exec("CREATE PUBLICATION " + cdc.DefaultPublication + " FOR TABLE ebb.outbox")
	for _, text := range files {
		spec, err := sources.Parse("file.yaml", []byte(text))
		require.NoError(t, err)
		_, err = f.Store.RegisterSource(t.Context(), spec)
		require.NoError(t, err)
	}
	return f
}

// source returns the status line of a source, followed by its problems and their next steps.
func (f *healthFixture) source(aggregate string) (text string) {
	f.Helper()
	s, err := inspect.ReadStatus(f.Context(), f.StatusConfig)
	require.NoError(f, err)
	for _, part := range s.Pipeline {
		if part.Name == "source "+aggregate {
			text = fmt.Sprintf("%s unhealthy=%t\n", part.State, part.Unhealthy)
		}
	}
	for _, p := range s.Problems {
		require.NotContains(f, p.What, "order")
		if strings.HasPrefix(p.What, "source "+aggregate+": ") {
			text += p.What + " -> " + p.Next + "\n"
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
	require.Regexp(t, "does not exist.*-> run `ebb recover --source booking`", f.source("booking"))

	f.exec("SELECT pg_create_logical_replication_slot($1, 'pgoutput')", stream)
	require.Regexp(t, "(?s)^table public.Events, slot .* has no reader, .* behind, no events in Kafka.*`ebb run relay --source booking`",
		f.source("booking"))

	stop := f.startService(heartbeat.Relay([]string{"booking"}), "none", "source booking: the database was restored")
	f.awaitSource("booking", "ebb run relay --source booking reports: the database was restored")
	require.NotContains(t, f.source("booking"), "start `ebb run relay")
	require.Empty(t, f.problems(inspect.Service), "the failure is reported once")
	stop(nil)

	f.exec("ALTER PUBLICATION " + stream + ` DROP TABLE public."Events"`)
	require.Contains(t, f.source("booking"), "left its publication -> run `ebb recover --source booking`")
	f.exec(`ALTER TABLE public."Events" DROP ref`)
	require.Contains(t, f.source("booking"), "column ref (fields.key) does not exist -> change the table back")
	f.exec(`ALTER TABLE public."Events" RENAME TO renamed`)
	require.Contains(t, f.source("booking"), "rename it back to public.Events")
}

func TestStatus_ReliesOnHeartbeatsForUnresolvedDatabase(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "dsn")
	f := newSourceFixture(t, "aggregate: booking\noutbox: {table: public.t, database: '${file:"+path+"}'}")
	f.startService(heartbeat.Relay([]string{"other"}), "none")
	require.Contains(t, f.problems(inspect.Unchecked), "no running relay or monitor reports on it")
	stop := f.startService(heartbeat.Relay(nil), "none")
	f.awaitSource("booking", "unhealthy=false")
	require.Contains(t, f.source("booking"), "not checked")
	f.startService(heartbeat.Monitor, "none", "source booking: slot is lost")
	f.awaitSource("booking", "ebb run monitor reports: slot is lost")
	stop(nil)

	require.NoError(t, os.WriteFile(path, []byte("postgres://u:secret@/db?host="+t.TempDir()), 0o600))
	require.Contains(t, f.source("booking"), "its database is unreachable")
	require.NotContains(t, f.source("booking"), "secret")
}

func TestStatus_ReportsExternalTopic(t *testing.T) {
	t.Parallel()
	f := newSourceFixture(t, "aggregate: trip\ntopic: Trips\ncreated_by: Booked", "aggregate: ride\ntopic: Rides")
	require.Contains(t, f.source("ride"), "topic Rides does not exist")
	require.Contains(t, f.source("trip"), "no destination subscribes to Booked")

	f.exec(`INSERT INTO ebb.destinations (name, version, hash, spec, aggregate, event_types, rules)
		VALUES ('pay', 1, '', '', 'trip', '{Booked}', '{}')`)
	record := &kgo.Record{Topic: "Trips", Timestamp: time.Now().Add(time.Hour)}
	require.NoError(t, f.KafkaClient.ProduceSync(t.Context(), record).FirstErr())
	require.Equal(t, "topic Trips, last event "+record.Timestamp.UTC().Format(time.DateTime)+"Z unhealthy=false\n", f.source("trip"))
	snapshot, err := health.ReadLag(t.Context(), f.Pool, f.KafkaClient, names.Default)
	require.NoError(t, err)
	require.Empty(t, snapshot.Missing)
	require.Len(t, snapshot.Lags, 1)
	require.Equal(t, "Trips", snapshot.Lags[0].Topic)
}

func TestSourceWatcher_KeepsCheckAndMetricsPerSource(t *testing.T) {
	t.Parallel()
	f := newSourceFixture(t, "aggregate: trip\ntopic: Trips", "aggregate: booking\noutbox: {table: public.t}")
	f.exec("CREATE TABLE public.t (id int, aggregateid text, type text, payload text); CREATE PUBLICATION " +
		f.Slot + "_booking FOR TABLE public.t")
	f.exec("SELECT pg_create_logical_replication_slot($1, 'pgoutput')", f.Slot+"_booking")
	env := testkit.Env(f.Pool, f.brokers...)
	env.Slot = f.Slot
	w := &health.SourceWatcher{Env: env, WatchTopics: true, Ops: lifecycle.NewOps()}
	w.Sources = f.Store.SourceFollower()
	w.Ops.Registry.MustRegister(w)
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- w.Run(ctx) }()
	defer func() {
		stop()
		require.NoError(t, testkit.Receive(t, done, "watcher exit"))
	}()
	await := func(want string) {
		t.Helper()
		testkit.Eventually(t, func() (bool, string) {
			families, err := w.Ops.Registry.Gather()
			require.NoError(t, err)
			var got []string
			for _, family := range families {
				for _, m := range family.GetMetric() {
					if name := family.GetName(); name == "ebb_source_up" || name == "ebb_ready" {
						got = append(got, fmt.Sprint(m.GetLabel()[0].GetValue(), "=", m.GetGauge().GetValue()))
					} else if name == "ebb_source_slot_lag_bytes" {
						got = append(got, "lag")
					}
				}
			}
			return strings.Join(got, ", ") == want, strings.Join(got, ", ")
		})
	}
	await("source booking=0, source trip=1, lag, booking=0, trip=1")
	require.Contains(t, w.Ops.Failures()[0], "has no reader")
	_, err := f.Store.RemoveSource(t.Context(), "booking")
	require.NoError(t, err)
	await("source trip=1, trip=1")
}
