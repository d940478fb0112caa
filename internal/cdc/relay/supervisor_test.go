package relay_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/cdc/relay"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
)

// noEncoder is the encoder of a store that only registers sources.
type noEncoder struct{}

func (noEncoder) Encode(context.Context, schemas.Event) ([]byte, error) {
	return nil, errors.New("unexpected event")
}

func TestSupervisor_FollowsAndIsolatesSources(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	ctx := t.Context()
	b := setup(t, goldenTable, map[string]int32{"outbox.event.a": 1, "outbox.event.b": 1}) // the services' database
	ownDSN := testkit.DB(t, sagastore.Migrate)
	own := testkit.Pool(t, ownDSN)
	store, err := sagastore.Open(sagastore.Config{Env: testkit.Env(own), Encoder: noEncoder{}})
	require.NoError(t, err)
	dir := t.TempDir()
	resolve := func(name string) { require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(b.dsn), 0o600)) }
	register := func(name, payload string) *sources.Spec {
		spec, err := sources.Parse(name+".yaml", fmt.Appendf(nil,
			"aggregate: %s\noutbox: {table: public.%[1]s, database: '${file:%s}'}\nfields: {key: id, type: id, payload: %s}",
			name, filepath.Join(dir, name), payload))
		require.NoError(t, err)
		_, err = store.Definitions.RegisterSource(ctx, spec)
		require.NoError(t, err)
		return spec
	}
	slot := func(name string) string { return b.cfg.Slot + "_" + name }
	for _, name := range []string{"a", "b"} {
		b.exec(t, fmt.Sprintf("CREATE TABLE %s (id serial, body text DEFAULT 'p'); CREATE PUBLICATION %s FOR TABLE %[1]s", name, slot(name)))
		b.exec(t, "SELECT pg_create_logical_replication_slot($1, 'pgoutput')", slot(name))
	}

	var admitted atomic.Bool
	s := &relay.Supervisor{Config: b.cfg}
	s.Config.Pool = own
	s.Sources = sources.NewFollower(own, 20*time.Millisecond, slog.New(slog.DiscardHandler))
	s.Config.DSN = ownDSN
	s.Config.Admit = func(context.Context) error {
		if !admitted.Load() {
			return errors.New("not admitted")
		}
		return nil
	}
	runCtx, stop := context.WithCancel(ctx)
	done := make(chan error, 1)
	go func() { done <- s.Run(runCtx) }()
	defer func() {
		stop()
		require.NoError(t, testkit.Receive(t, done, "supervisor exit"))
	}()
	await := func(name, want string) {
		t.Helper()
		testkit.Eventually(t, func() (bool, string) { got := fmt.Sprint(s.Healthy(name)); return strings.Contains(got, want), got })
	}
	const healthy = "<nil>"
	counts := map[string]int{}
	insert := func(name string) { b.exec(t, "INSERT INTO "+name+" DEFAULT VALUES"); counts[name]++ }
	received := func(name string) {
		t.Helper()
		require.Equal(t, fmt.Sprintf("%d p id=%[1]d eventType=%[1]d", counts[name]),
			describe(b.read(t, "outbox.event."+name, counts[name]))[counts[name]-1])
	}

	resolve("a")
	register("a", "body")
	spec := register("b", "body")
	await("a", "not admitted")
	admitted.Store(true)
	await("b", "outbox.database")
	insert("a")
	insert("b")
	received("a")
	resolve("b")
	received("b")

	b.exec(t, "ALTER TABLE b RENAME body TO data")
	insert("b")
	await("b", "column body (fields.payload) does not exist")
	insert("a")
	received("a")
	register("b", "data")
	received("b")

	b.awaitConfirmed(t, slot("b"))
	require.NoError(t, cdc.RecordGap(ctx, own, cdc.Gap{Source: "b", Cause: cdc.Requested, Reason: "a recovery is unfinished"}))
	await("b", "a recovery is unfinished")
	b.exec(t, "SELECT pg_terminate_backend(active_pid, 60000) FROM pg_replication_slots WHERE slot_name = $1", slot("b"))
	b.exec(t, "SELECT pg_drop_replication_slot($1)", slot("b"))
	await("b", "does not exist; run `ebb recover --source b`")
	insert("a")
	received("a")
	b.exec(t, "SELECT pg_create_logical_replication_slot($1, 'pgoutput')", slot("b"))
	cfg, err := b.cfg.ForSource(spec)
	require.NoError(t, err)
	require.NoError(t, relay.Accept(ctx, cfg))
	gaps, err := cdc.OpenGaps(ctx, own)
	require.NoError(t, err)
	require.True(t, gaps.Of("b").Has(cdc.SlotLost), "the relay has stored what it saw")
	now, err := cdc.Observe(ctx, b.pool, cfg.Stream())
	require.NoError(t, err)
	require.NoError(t, cdc.Accept(ctx, own, now, cdc.Repaired))
	require.NoError(t, cdc.CloseGaps(ctx, own, gaps, cdc.Repaired))
	insert("b")
	received("b")

	_, err = store.Definitions.RemoveSource(ctx, "b")
	require.NoError(t, err)
	testkit.Eventually(t, func() (bool, string) {
		_, err := b.pool.Exec(ctx, "SELECT pg_drop_replication_slot($1)", slot("b"))
		return err == nil, fmt.Sprint(err)
	})
	await("a", healthy)
}

// awaitConfirmed waits until a slot has passed the current end of the WAL.
func (b *fixture) awaitConfirmed(t *testing.T, slot string) {
	t.Helper()
	other := *b
	other.cfg.Slot = slot
	other.countAfterConfirm(t, names.Default.RelayStateTopic())
}

func TestSource_LostTailIsRejectedUntilAccepted(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t, goldenTable, map[string]int32{topic: 1})
	b.cfg.Source = source(t, "public.outbox", "")
	b.runOnce(t)
	require.NoError(t, relay.Preflight(t.Context(), b.cfg))

	client, err := kgo.NewClient(kgo.SeedBrokers(b.cfg.Kafka.Brokers...))
	require.NoError(t, err)
	defer client.Close()
	_, err = kadm.NewClient(client).DeleteTopic(t.Context(), topic)
	require.NoError(t, err)
	_, err = kadm.NewClient(client).CreateTopic(t.Context(), 1, 1, nil, topic)
	require.NoError(t, err)
	require.ErrorContains(t, relay.Preflight(t.Context(), b.cfg), "ends at offset 0")
	requireGap(t, b.runToError(t), cdc.TopicLost)
	require.NoError(t, relay.Accept(t.Context(), b.cfg))
	b.runOnce(t)
}
