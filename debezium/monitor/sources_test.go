package monitor_test

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/debezium/monitor"
	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/connecttest"
)

// sourcesFixture monitors two sources: booking, whose database can be replaced, and invoice.
type sourcesFixture struct {
	fake    *connecttest.Server
	client  *connector.Client
	cfg     monitor.SourcesConfig
	set     atomic.Pointer[sources.Set]
	dsnFile string
	log     *testkit.Log // of the latest monitor
	stop    func()
}

type unusedEncoder struct{ sagastore.Encoder }

func newSourcesFixture(t *testing.T) *sourcesFixture {
	t.Helper()
	f := &sourcesFixture{fake: connecttest.Start(t), dsnFile: filepath.Join(t.TempDir(), "dsn")}
	var err error
	f.client, err = connector.NewClient(f.fake.URL, http.DefaultClient)
	require.NoError(t, err)
	env := testkit.Env(testkit.Pool(t, testkit.DB(t, sagastore.Migrate)))
	exec(t, env.Pool, "CREATE SCHEMA a; CREATE TABLE a.b (id int, aggregateid text, type text, payload json)")
	store, err := sagastore.Open(sagastore.Config{Env: env, Encoder: unusedEncoder{}})
	require.NoError(t, err)
	env.Slot = testkit.Name(t, "slot")
	f.cfg = monitor.SourcesConfig{
		Env: env, Client: f.client, Load: func(context.Context) (sources.Set, error) { return *f.set.Load(), nil },
		Rules: connector.Rules{Backoff: time.Millisecond}, Interval: 20 * time.Millisecond,
	}
	require.NoError(t, os.WriteFile(f.dsnFile, []byte(f.cfg.DSN), 0o600))
	var set sources.Set
	for _, text := range []string{
		"aggregate: booking\noutbox: {table: a.b, database: '${file:" + f.dsnFile + "}'}", "aggregate: invoice\noutbox: {table: a.b}",
	} {
		spec, err := sources.Parse("source.yaml", []byte(text))
		require.NoError(t, err)
		stream := cdc.SourceStream(spec, env.Slot)
		exec(t, env.Pool, cdc.CreatePublicationSQL(stream.Publication, stream.Table))
		_, err = cdc.StartSource(t.Context(), env.Pool, spec, env.DSN, env.Slot)
		require.NoError(t, err)
		_, err = store.Definitions.RegisterSource(t.Context(), spec)
		require.NoError(t, err)
		set = append(set, &sources.Version{Spec: spec, Number: 1})
		cfg, err := connector.Settings{Slot: f.cfg.Slot}.ForSource(cdc.Layout{Spec: spec})
		require.NoError(t, err)
		options := cfg.Render()
		_, err = f.client.Put(t.Context(), cfg.Name, options)
		require.NoError(t, err)
	}
	f.set.Store(&set)
	f.start(t)
	f.awaitLog(t, "connector is running")
	return f
}

// start starts a monitor, and waits for its first check.
func (f *sourcesFixture) start(t *testing.T) {
	t.Helper()
	f.cfg.Registerer = prometheus.NewRegistry()
	f.log = &testkit.Log{}
	f.cfg.Logger = slog.New(slog.NewTextHandler(f.log, nil))
	ctx, cancel := context.WithCancel(t.Context())
	var done sync.WaitGroup
	cfg := f.cfg
	done.Go(func() { _ = monitor.WatchSources(ctx, cfg) })
	f.stop = func() { cancel(); done.Wait() }
	t.Cleanup(f.stop)
	set := *f.set.Load()
	status := "GET /connectors/" + f.connector(set[len(set)-1].Aggregate) + "/status"
	before := f.fake.Called(status)
	testkit.Eventually(t, func() (bool, string) { return f.fake.Called(status) > before, "the monitor has not started" })
}

func (f *sourcesFixture) connector(source string) string {
	return f.set.Load().Get(source).Stream(f.cfg.Slot).Connector
}

func (f *sourcesFixture) awaitLog(t *testing.T, want string) {
	t.Helper()
	testkit.Eventually(t, func() (bool, string) { return strings.Contains(f.log.String(), want), f.log.String() })
}

func (f *sourcesFixture) awaitState(t *testing.T, source string, want connector.State) {
	t.Helper()
	testkit.Eventually(t, func() (bool, string) {
		status, err := f.client.Status(t.Context(), f.connector(source))
		return status.OverallState() == want, fmt.Sprint(status, err)
	})
}

const recoverBooking = "`ebb recover --source booking`"

func TestWatchSources_StopsOnlyTheReplacedSource(t *testing.T) {
	t.Parallel()
	f := newSourcesFixture(t)
	f.stop()
	exec(t, f.cfg.Pool, "UPDATE ebb.streams SET system_id = '1' WHERE source = 'booking'") // as if another server had taken its address
	f.start(t)
	f.awaitLog(t, recoverBooking)
	f.awaitState(t, "booking", connector.Stopped)

	f.fake.Fail(f.connector("invoice"), "a transient error")
	f.awaitState(t, "invoice", connector.Running)
}

// The connector still reads from the previous address, where the real service may be.
func TestWatchSources_KeepsConnectorRunningIfSecretNamesACopy(t *testing.T) {
	t.Parallel()
	f := newSourcesFixture(t)
	f.stop()
	require.NoError(t, os.WriteFile(f.dsnFile, []byte(testkit.DB(t)), 0o600))
	f.start(t)
	f.awaitLog(t, "automatic connector restarts suspended")

	gaps, err := cdc.OpenGaps(t.Context(), f.cfg.Pool)
	require.NoError(t, err)
	require.Empty(t, gaps)
	f.awaitState(t, "booking", connector.Running)
}

func TestWatchSources_HoldsAfterWALWentBackUntilAccepted(t *testing.T) {
	t.Parallel()
	f := newSourcesFixture(t)
	booking := f.set.Load().Get("booking")
	f.set.Store(&sources.Set{booking}) // the fake has one offset for all connectors
	f.stop()
	setOffset := func(lsn uint64) {
		f.fake.Lock()
		defer f.fake.Unlock()
		f.fake.LSN = lsn
	}
	setOffset(1 << 60)
	f.start(t)
	f.awaitLog(t, recoverBooking)

	setOffset(0) // as if the WAL had passed the offset
	require.NoError(t, f.client.Resume(t.Context(), f.connector("booking")))
	f.awaitState(t, "booking", connector.Stopped)

	now, err := cdc.Observe(t.Context(), f.cfg.Pool, cdc.SourceStream(booking.Spec, f.cfg.Slot))
	require.NoError(t, err)
	require.NoError(t, cdc.Accept(t.Context(), f.cfg.Pool, now, cdc.Repaired))
	f.stop() // a check that began earlier could still stop the connector
	require.NoError(t, f.client.Resume(t.Context(), f.connector("booking")))
	f.start(t)
	f.awaitLog(t, "connector is running")
}

func TestWatchSources_HoldsAfterRepeatedFailures(t *testing.T) {
	t.Parallel()
	f := newSourcesFixture(t)
	name := f.connector("booking")
	const trace = "x\nCaused by: RecordTooLargeException"
	f.fake.Lock()
	f.fake.StartupTrace = trace
	f.fake.Unlock()
	f.fake.Fail(name, trace)

	f.awaitLog(t, "connector failed 3 times at ")
	require.Contains(t, f.log.String(), "automatic connector restarts suspended")
	require.Equal(t, 2, f.fake.Called("POST /connectors/"+name+"/restart?includeTasks=true&onlyFailed=false"))
}

func TestWatchSources_StoresGapIfConnectorLacksWAL(t *testing.T) {
	t.Parallel()
	f := newSourcesFixture(t)
	f.fake.Fail(f.connector("booking"), "DebeziumException: reading from 0/12 is no longer available on the server")
	f.awaitState(t, "booking", connector.Stopped)

	f.stop()
	f.start(t)
	f.awaitLog(t, recoverBooking) // although the failure is gone
}
