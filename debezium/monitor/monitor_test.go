package monitor_test

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/debezium/monitor"
	"github.com/ebbline/ebb/debezium/relay"
	"github.com/ebbline/ebb/embedded/pgserver"
	"github.com/ebbline/ebb/internal/names"
	"github.com/ebbline/ebb/producer/outbox"
	"github.com/ebbline/ebb/test/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }

func exec(t *testing.T, pool *pgxpool.Pool, sql string, args ...any) {
	t.Helper()
	_, err := pool.Exec(t.Context(), sql, args...)
	require.NoError(t, err, sql)
}

func TestRead_ReturnsSlotState(t *testing.T) {
	t.Parallel()
	pool := testkit.Pool(t, testkit.DB(t))
	name := testkit.Name(t, "slot")
	s, err := monitor.Read(t.Context(), pool, name)
	require.NoError(t, err)
	require.False(t, s.Exists)
	exec(t, pool, "SELECT pg_create_logical_replication_slot($1, 'pgoutput')", name)
	exec(t, pool, "CREATE TABLE t AS SELECT generate_series(1, 1000)")
	s, err = monitor.Read(t.Context(), pool, name)
	require.NoError(t, err)
	require.True(t, s.Exists)
	require.True(t, s.SameDatabase)
	require.Zero(t, s.ActivePID)
	require.Positive(t, s.LagBytes())
	problems := monitor.FindProblems(s, monitor.Progress{})
	require.Len(t, problems, 1)
	require.Equal(t, monitor.Inactive, problems[0].ID)
	elsewhere, err := monitor.Read(t.Context(), testkit.Pool(t, testkit.DB(t)), name)
	require.NoError(t, err)
	require.Equal(t, monitor.Foreign, monitor.FindProblems(elsewhere, monitor.Progress{})[0].ID)
}

// This test exceeds the WAL retention limit, so it uses a dedicated server to avoid invalidating
// other tests' slots.
func TestRead_DetectsInvalidatedSlot(t *testing.T) {
	t.Parallel()
	server, err := pgserver.Start(t.Context(), pgserver.Config{
		DataDir: testkit.ServerDir(t), Ephemeral: true, Logger: slog.New(slog.DiscardHandler),
		Settings: map[string]string{"max_slot_wal_keep_size": "1MB", "min_wal_size": "32MB", "max_wal_size": "32MB"},
	})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, server.Stop(context.Background())) })
	pool := testkit.Pool(t, server.DSN("postgres"))
	exec(t, pool, "SELECT pg_create_logical_replication_slot('s', 'pgoutput')")
	exec(t, pool, "CREATE TABLE t (x int)")
	var s monitor.Slot
	testkit.Eventually(t, func() (bool, string) {
		for _, sql := range []string{"INSERT INTO t VALUES (1)", "SELECT pg_switch_wal()", "CHECKPOINT"} {
			exec(t, pool, sql)
		}
		s, err = monitor.Read(t.Context(), pool, "s")
		require.NoError(t, err)
		return s.Lost(), fmt.Sprintf("%+v", s)
	})
	require.Equal(t, monitor.Lost, monitor.FindProblems(s, monitor.Progress{})[0].ID)
}

// path is a test pipeline consisting of an outbox, its slot, a relay and a broker.
type path struct {
	pool    *pgxpool.Pool
	brokers []string
	cfg     relay.Config
}

func newPath(t *testing.T) path {
	t.Helper()
	dsn := testkit.DB(t)
	p := path{pool: testkit.Pool(t, dsn), brokers: testkit.Kafka(t, map[string]int32{names.Default.Topic(monitor.CanaryAggregate): 1})}
	exec(t, p.pool, outbox.Table{Schema: "o", Name: "outbox"}.DDL())
	conn, err := p.pool.Acquire(t.Context())
	require.NoError(t, err)
	defer conn.Release()
	slot := testkit.Name(t, "slot")
	_, err = cdc.Setup(t.Context(), conn.Conn(), cdc.Config{Publication: "pub", Slot: slot, Table: "o.outbox"})
	require.NoError(t, err)
	env := testkit.Env(p.pool, p.brokers...)
	env.Slot = slot
	p.cfg = relay.Config{Env: env, Publication: "pub"}
	return p
}

// start calls run in the background and cancels it when the test finishes.
func start(t *testing.T, run func(ctx context.Context) error) {
	t.Helper()
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- run(ctx) }()
	t.Cleanup(func() {
		stop()
		require.NoError(t, testkit.Receive(t, ended, "graceful shutdown"))
	})
}

func (p path) canary(t *testing.T, every time.Duration, options ...kgo.Opt) *monitor.Canary {
	t.Helper()
	env := p.cfg.Env
	env.Kafka.Options = options
	c, err := monitor.NewCanary(monitor.CanaryConfig{
		Env: env, Table: outbox.Table{Schema: "o", Name: "outbox"}, Interval: every, MaxLatency: time.Millisecond,
		Registerer: prometheus.NewRegistry(),
	})
	require.NoError(t, err)
	start(t, c.Run)
	return c
}

func TestCanary_EndToEnd(t *testing.T) {
	t.Parallel()
	p := newPath(t)
	c := p.canary(t, 50*time.Millisecond)
	testkit.Eventually(t, func() (bool, string) {
		err := c.Healthy()
		return err != nil, "canary did not report the stalled stream"
	})
	require.ErrorContains(t, c.Healthy(), "has not reached Kafka")
	r, err := relay.New(p.cfg)
	require.NoError(t, err)
	start(t, r.Run)
	testkit.Eventually(t, func() (bool, string) { return c.Healthy() == nil, "no canary has arrived" })
}

// The canary receives an event that reached Kafka before its consumer connected.
func TestCanary_ReceivesFirstEvent(t *testing.T) {
	t.Parallel()
	p := newPath(t)
	r, err := relay.New(p.cfg)
	require.NoError(t, err)
	start(t, r.Run)
	arrived := make(chan struct{})
	c := p.canary(t, time.Hour, kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		select {
		case <-arrived:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	}))
	client, err := kgo.NewClient(kgo.SeedBrokers(p.brokers...), kgo.ConsumeTopics(names.Default.Topic(monitor.CanaryAggregate)))
	require.NoError(t, err)
	defer client.Close()
	require.NotEmpty(t, client.PollFetches(testkit.Context(t)).Records(), "the first event is in Kafka")
	require.Error(t, c.Healthy())
	close(arrived)
	testkit.Eventually(t, func() (bool, string) { return c.Healthy() == nil, fmt.Sprint(c.Healthy()) })
}

// The canary detects a converter that alters payloads or headers.
func TestCanary_DetectsAlteredRecords(t *testing.T) {
	t.Parallel()
	p := newPath(t)
	c := p.canary(t, 50*time.Millisecond)
	client, err := kgo.NewClient(kgo.SeedBrokers(p.brokers...))
	require.NoError(t, err)
	defer client.Close()
	testkit.Eventually(t, func() (bool, string) {
		var key, id string
		if err := p.pool.QueryRow(t.Context(), "SELECT aggregateid, id::text FROM o.outbox LIMIT 1").Scan(&key, &id); err != nil {
			return false, err.Error()
		}
		require.NoError(t, client.ProduceSync(t.Context(), &kgo.Record{
			Topic: names.Default.Topic(monitor.CanaryAggregate), Key: []byte(key), Value: []byte("x"),
			Headers: []kgo.RecordHeader{{Key: "id", Value: []byte(`"` + id + `"`)}},
		}).FirstErr())
		err := c.Healthy()
		return err != nil && strings.Contains(err.Error(), "SimpleHeaderConverter"), fmt.Sprint(err)
	})
}

// `ebb up` starts the relay shortly after the monitor, so a reader is reported as missing only if
// it is still absent at a later poll.
func TestMonitor_ToleratesStartingReader(t *testing.T) {
	t.Parallel()
	pool := testkit.Pool(t, testkit.DB(t))
	name := testkit.Name(t, "slot")
	exec(t, pool, "SELECT pg_create_logical_replication_slot($1, 'pgoutput')", name)
	watch := func(every time.Duration) *testkit.Log {
		logs := &testkit.Log{}
		env := testkit.Env(pool)
		env.Slot = name
		env.Logger = slog.New(slog.NewTextHandler(logs, nil))
		g := monitor.New(monitor.Config{Env: env, Interval: every, Registerer: prometheus.NewRegistry()})
		start(t, g.Run)
		testkit.Eventually(t, func() (bool, string) { return g.Healthy() == nil, fmt.Sprint(g.Healthy()) })
		return logs
	}
	once := watch(time.Hour)
	often := watch(20 * time.Millisecond)
	testkit.Eventually(t, func() (bool, string) { return strings.Contains(often.String(), "has no reader"), often.String() })
	require.NotContains(t, once.String(), "has no reader")
}
