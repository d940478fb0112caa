package relay_test

import (
	"context"
	"log/slog"
	"os"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/embedded/pgserver"
	"github.com/ebbline/ebb/test/testkit"
)

func containsAll(s string, parts ...string) bool {
	for _, p := range parts {
		if !strings.Contains(s, p) {
			return false
		}
	}
	return true
}

// blockProduce blocks produce requests, and therefore all other requests, until release is called.
func blockProduce(b *fixture) (release func()) {
	held := make(chan struct{})
	b.cluster.ControlKey(int16(kmsg.Produce), func(kmsg.Request) (kmsg.Response, error, bool) {
		<-held
		return nil, nil, false
	})
	return sync.OnceFunc(func() { close(held) })
}

func TestRun_PartitionsLikeJavaClient(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t, goldenTable, map[string]int32{"outbox.event.o": 12})
	b.start(t)
	b.exec(t, "INSERT INTO outbox (id, aggregatetype, aggregateid) SELECT gen_random_uuid(), 'o', "+
		"repeat(chr(1 + i * 37), i % 40) || i FROM generate_series(1, 300) i")
	for _, r := range b.read(t, "outbox.event.o", 300) {
		require.Equal(t, javaPartition(r.Key, 12), r.Partition, "key %q", r.Key)
	}
}

// The slot must not retain WAL for writes to unpublished tables.
func TestRun_AdvancesIdleSlot(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t, goldenTable, map[string]int32{"outbox.event.o": 1})
	b.start(t)
	b.exec(t, "CREATE TABLE other AS SELECT generate_series(1, 10000)")
	require.Zero(t, b.countAfterConfirm(t, "outbox.event.o"))
}

// This scenario loses rows with Debezium 3.6: a transaction starts before the relay's last
// position, writes again immediately after it, and commits after a restart.
func TestRun_InterleavedTransactionsAcrossRestart(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	ctx := context.Background()
	b := setup(t, goldenTable, map[string]int32{"outbox.event.o": 1})
	r := b.start(t)
	insert := "INSERT INTO outbox (id, aggregatetype, aggregateid, type, payload) VALUES (gen_random_uuid(), 'o', 'k', $1, '')"
	long, err := b.pool.Begin(ctx)
	require.NoError(t, err)
	_, err = long.Exec(ctx, insert, "b1")
	require.NoError(t, err)
	b.exec(t, insert, "a1")
	_, err = long.Exec(ctx, insert, "b2")
	require.NoError(t, err)
	require.EqualValues(t, 1, b.countAfterConfirm(t, "outbox.event.o"))
	require.NoError(t, r.stop())
	b.start(t)
	require.NoError(t, long.Commit(ctx))
	require.EqualValues(t, 3, b.countAfterConfirm(t, "outbox.event.o"))
	var types []string
	for _, r := range b.read(t, "outbox.event.o", 3) {
		types = append(types, string(r.Headers[1].Value))
	}
	require.Equal(t, []string{"a1", "b1", "b2"}, types)
}

// The first event of an aggregate type creates its topic.
func TestRun_CreatesMissingTopic(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t, goldenTable, map[string]int32{"outbox.event.other": 1})
	b.start(t)
	b.exec(t, row)
	require.Len(t, b.read(t, "outbox.event.o", 1), 1)
}

func TestShutdown_ConfirmsSentRecords(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t, goldenTable, map[string]int32{"outbox.event.o": 1})
	for range 3 {
		r := b.start(t)
		b.exec(t, row)
		n := len(b.read(t, "outbox.event.o", 1))
		require.NoError(t, r.stop())
		require.Positive(t, n)
	}
	r := b.start(t)
	require.EqualValues(t, 3, b.countAfterConfirm(t, "outbox.event.o"), "a clean stop and start sends nothing twice")
	require.NoError(t, r.stop())
	require.Error(t, r.Healthy())
}

func TestBrokerRestart(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	dir := t.TempDir()
	port := testkit.Port(t)
	b := setup(t, goldenTable, map[string]int32{"outbox.event.o": 4}, kfake.DataDir(dir), kfake.Ports(port))
	r := b.start(t)
	var writing sync.WaitGroup
	writing.Go(func() { b.write(t, 0, 3000) })
	b.read(t, "outbox.event.o", 200)
	b.cluster.Close()
	var err error
	b.cluster, err = kfake.NewCluster(kfake.NumBrokers(1), kfake.Ports(port), kfake.DataDir(dir))
	require.NoError(t, err)
	t.Cleanup(b.cluster.Close)
	writing.Wait() // each of its 1,500 statements has a timeout, and a busy machine can need longer than that for all
	total := int(b.countAfterConfirm(t, "outbox.event.o"))
	b.checkDelivered(t, "outbox.event.o", total, 3000)
	require.NoError(t, r.stop())
}

// Shutdown completes while Kafka is down, and the slot retains the unacknowledged rows.
func TestShutdown_BoundedWhileKafkaDown(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	dir := t.TempDir()
	port := testkit.Port(t)
	b := setup(t, goldenTable, map[string]int32{"outbox.event.o": 1}, kfake.DataDir(dir), kfake.Ports(port))
	b.cfg.Grace = 50 * time.Millisecond
	r := b.start(t)
	b.exec(t, row)
	b.countAfterConfirm(t, "outbox.event.o")
	b.cluster.Close()
	b.exec(t, row)
	testkit.Eventually(t, func() (bool, string) {
		return r.Progress().Records > 0, "no records are pending"
	})
	require.NoError(t, r.stop())

	var err error
	b.cluster, err = kfake.NewCluster(kfake.NumBrokers(1), kfake.Ports(port), kfake.DataDir(dir))
	require.NoError(t, err)
	t.Cleanup(b.cluster.Close)
	again := b.start(t)
	require.EqualValues(t, 2, b.countAfterConfirm(t, "outbox.event.o"))
	require.NoError(t, again.stop())
}

// onOwnServer moves the bundle to a dedicated server that the test may restart or crash. start
// restarts it on the same port.
func (b *fixture) onOwnServer(t *testing.T) (server *pgserver.Server, start func() *pgserver.Server) {
	t.Helper()
	dir := testkit.ServerDir(t)
	port := testkit.Port(t)
	start = func() *pgserver.Server {
		s, err := pgserver.Start(context.Background(), pgserver.Config{
			DataDir: dir, Port: port, Logger: slog.New(slog.DiscardHandler), Settings: map[string]string{"shared_buffers": "32MB"}})
		require.NoError(t, err)
		t.Cleanup(func() { _ = s.Stop(context.Background()) }) // fails if the test killed the server
		b.dsn = s.DSN("postgres")
		b.pool = testkit.Pool(t, b.dsn)
		return s
	}
	server = start()
	b.dir = dir
	b.cfg.DSN = b.dsn
	b.exec(t, goldenTable)
	b.exec(t, "CREATE PUBLICATION pub FOR TABLE outbox WITH (publish = 'insert')")
	b.exec(t, "SELECT pg_create_logical_replication_slot($1, 'pgoutput')", b.cfg.Slot)
	return server, start
}

// TestServerRestart restarts PostgreSQL under write load, first cleanly and then with kill -9.
func TestServerRestart(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	ctx := context.Background()
	b := setup(t, goldenTable, map[string]int32{"outbox.event.o": 4})
	server, start := b.onOwnServer(t)
	b.start(t)
	b.write(t, 0, 500)

	require.NoError(t, server.Stop(ctx), "a running relay must not block shutdown")
	server = start()
	require.EqualValues(t, 500, b.countAfterConfirm(t, "outbox.event.o"), "a clean restart of the server sends nothing twice")
	b.exec(t, "DELETE FROM outbox")
	b.write(t, 0, 500)

	require.NoError(t, syscall.Kill(postmaster(t, b.dir), syscall.SIGKILL))
	testkit.Receive(t, server.Done(), "server exit")
	start()
	b.exec(t, "DELETE FROM outbox")
	b.write(t, 0, 500)
	total := int(b.countAfterConfirm(t, "outbox.event.o"))
	require.GreaterOrEqual(t, total, 1500)
	b.checkDelivered(t, "outbox.event.o", total, 500)
}

func postmaster(t *testing.T, dir string) int {
	t.Helper()
	text, err := os.ReadFile(dir + "/data/postmaster.pid")
	require.NoError(t, err)
	line, _, _ := strings.Cut(string(text), "\n")
	pid, err := strconv.Atoi(line)
	require.NoError(t, err)
	return pid
}

// TestLostSlot makes the server remove WAL that the slot needs.
func TestLostSlot(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t, goldenTable, map[string]int32{"outbox.event.o": 1})
	b.onOwnServer(t)
	b.exec(t, "ALTER SYSTEM SET max_slot_wal_keep_size = '1MB'")
	b.exec(t, "ALTER SYSTEM SET max_wal_size = '32MB'")
	b.exec(t, "ALTER SYSTEM SET min_wal_size = '32MB'")
	b.exec(t, "SELECT pg_reload_conf()")
	testkit.Eventually(t, func() (bool, string) {
		b.exec(t, "SELECT pg_logical_emit_message(false, 'x', repeat('x', 1000000)), pg_switch_wal()")
		b.exec(t, "CHECKPOINT")
		var status string
		err := b.pool.QueryRow(context.Background(), "SELECT wal_status FROM pg_replication_slots").Scan(&status)
		return err == nil && status == "lost", status
	})
	requireGap(t, b.runToError(t), cdc.SlotLost)
}
