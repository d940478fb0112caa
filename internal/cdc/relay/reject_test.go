package relay_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/cdc/relay"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/test/testkit"
)

const row = `INSERT INTO outbox (id, aggregatetype, aggregateid, type, payload) VALUES (gen_random_uuid(), 'o', 'k', 't', '\x01')`

// runOnce streams one row and stops, leaving a position for the slot in the state topic.
func (b *fixture) runOnce(t *testing.T) {
	t.Helper()
	r := b.start(t)
	b.exec(t, row)
	b.countAfterConfirm(t, "outbox.event.o")
	require.NoError(t, r.stop())
}

func (b *fixture) walEnd(t *testing.T) uint64 {
	t.Helper()
	slot, err := cdc.ReadSlot(t.Context(), b.pool, b.cfg.Slot)
	require.NoError(t, err)
	return slot.Current
}

func (b *fixture) storeState(t *testing.T, slot, value string) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(b.cfg.Kafka.Brokers...), kgo.AllowAutoTopicCreation())
	require.NoError(t, err)
	defer client.Close()
	require.NoError(t, client.ProduceSync(context.Background(),
		&kgo.Record{Topic: names.Default.RelayStateTopic(), Key: []byte(slot), Value: []byte(value)}).FirstErr())
}

func requireGap(t *testing.T, err error, want cdc.Cause) {
	t.Helper()
	var rejected *cdc.GapError
	require.ErrorAs(t, err, &rejected)
	require.True(t, rejected.Gaps.Has(want), err.Error())
}

func TestRun_RejectsUnsafeState(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	topics := map[string]int32{"outbox.event.o": 1, names.Default.RelayStateTopic(): 1}
	tests := map[string]struct {
		prepare func(t *testing.T, b *fixture)
		want    cdc.Cause
	}{
		"missing slot": {func(t *testing.T, b *fixture) {
			b.cfg.Slot = testkit.Name(t, "other")
		}, cdc.SlotLost},
		"recreated slot": {func(t *testing.T, b *fixture) {
			b.runOnce(t)
			b.exec(t, "SELECT pg_drop_replication_slot($1)", b.cfg.Slot)
			b.exec(t, row)
			b.exec(t, "SELECT pg_create_logical_replication_slot($1, 'pgoutput')", b.cfg.Slot)
		}, cdc.SlotLost},
		"advanced slot": {func(t *testing.T, b *fixture) {
			b.runOnce(t)
			b.exec(t, row)
			b.exec(t, "SELECT pg_replication_slot_advance($1, pg_current_wal_lsn())", b.cfg.Slot)
		}, cdc.SlotLost},
		"wrong plugin": {func(t *testing.T, b *fixture) {
			b.exec(t, "SELECT pg_drop_replication_slot($1)", b.cfg.Slot)
			b.exec(t, "SELECT pg_create_logical_replication_slot($1, 'test_decoding')", b.cfg.Slot)
		}, cdc.SlotLost},
		"different server": {func(t *testing.T, b *fixture) {
			b.storeState(t, b.cfg.Slot, `{"slot":"s","systemId":"1","timeline":1,"databaseOid":1,"lsn":64424509440,"at":"2026-01-01T00:00:00Z"}`)
		}, cdc.Moved},
		"missing publication": {func(_ *testing.T, b *fixture) {
			b.cfg.Publication = "none"
		}, cdc.Unpublished},
		"publication newer than rows": {func(t *testing.T, b *fixture) {
			b.exec(t, "DROP PUBLICATION pub")
			b.exec(t, row)
			b.exec(t, "CREATE PUBLICATION pub FOR TABLE outbox WITH (publish = 'insert')")
		}, cdc.Unpublished},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := setup(t, goldenTable, topics)
			test.prepare(t, b)
			requireGap(t, b.runToError(t), test.want)
		})
	}
}

func TestAccept_ClearsRejection(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t, goldenTable, map[string]int32{"outbox.event.o": 1})
	b.runOnce(t)
	b.exec(t, row)
	b.exec(t, "SELECT pg_replication_slot_advance($1, pg_current_wal_lsn())", b.cfg.Slot)
	requireGap(t, relay.Preflight(t.Context(), b.cfg), cdc.SlotLost)
	afterDebezium, err := relay.Check(t.Context(), b.cfg, b.walEnd(t))
	require.NoError(t, err)
	require.Empty(t, afterDebezium.Gaps, "a connector has published what the slot has passed")
	require.NoError(t, relay.Accept(t.Context(), b.cfg))
	b.runOnce(t)
}

// A reader other than a relay, such as a connector, makes the relay unhealthy.
func TestRun_WaitsForBusySlot(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t, goldenTable, map[string]int32{"outbox.event.o": 1})
	holder, err := pgx.Connect(context.Background(), b.dsn+"&replication=database&default_query_exec_mode=simple_protocol")
	require.NoError(t, err)
	read := holder.PgConn().Exec(context.Background(), fmt.Sprintf(
		`START_REPLICATION SLOT %s LOGICAL 0/0 (proto_version '1', publication_names 'pub')`, b.cfg.Slot))
	testkit.Eventually(t, func() (bool, string) {
		var active bool
		err := b.pool.QueryRow(context.Background(), "SELECT active FROM pg_replication_slots WHERE slot_name = $1", b.cfg.Slot).Scan(&active)
		return active, fmt.Sprint(err)
	})
	r := b.start(t)
	testkit.Eventually(t, func() (bool, string) {
		err := r.Healthy()
		return err != nil && containsAll(err.Error(), "in use", fmt.Sprint(holder.PgConn().PID())), fmt.Sprint(err)
	})
	b.exec(t, row)
	b.exec(t, "SELECT pg_terminate_backend($1)", holder.PgConn().PID())
	require.Len(t, b.read(t, "outbox.event.o", 1), 1)
	testkit.Eventually(t, func() (bool, string) { err := r.Healthy(); return err == nil, fmt.Sprint(err) })
	_ = read.Close()
	_ = holder.Close(context.Background())
}

// TestRun_KeepsConnectionWhileKafkaBlocked blocks Kafka for longer than wal_sender_timeout.
func TestRun_KeepsConnectionWhileKafkaBlocked(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	const timeout = 5 * time.Second // server timeout; allows for 1-2s stalls on a busy machine
	b := setup(t, goldenTable, map[string]int32{"outbox.event.o": 1})
	b.cfg.DSN += fmt.Sprintf("&wal_sender_timeout=%d", timeout.Milliseconds())
	b.cfg.MaxRecordBytes = 1 << 16
	b.cfg.MaxBufferedBytes = 1 << 16
	b.cfg.StatusInterval = 100 * time.Millisecond
	reader := func() (pid int) {
		require.NoError(t,
			b.pool.QueryRow(t.Context(), "SELECT active_pid FROM pg_replication_slots WHERE slot_name = $1", b.cfg.Slot).Scan(&pid))
		return pid
	}
	b.start(t)
	b.exec(t, row)
	b.countAfterConfirm(t, "outbox.event.o")

	first := reader()
	release := blockProduce(b)
	defer release()
	blocked := time.Now()
	b.exec(t, `INSERT INTO outbox (id, aggregatetype, aggregateid, type, payload)
		SELECT gen_random_uuid(), 'o', 'k', 't', decode(repeat('ab', 1000), 'hex') FROM generate_series(1, 999)`)
	testkit.Eventually(t, func() (bool, string) {
		return time.Since(blocked) > timeout+timeout/2, "shutdown would still be blocked"
	})
	require.Equal(t, first, reader(), "the same connection")
	release()
	require.EqualValues(t, 1000, b.countAfterConfirm(t, "outbox.event.o"))
	require.Equal(t, first, reader(), "the same connection")
}

func TestPreflight_DoesNotDisturbRelay(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	topics := map[string]int32{"outbox.event.o": 1}
	b := setup(t, goldenTable, topics)
	require.NoError(t, relay.Preflight(t.Context(), b.cfg), "before the first start")
	r := b.start(t)
	b.exec(t, row)
	b.countAfterConfirm(t, "outbox.event.o")
	require.NoError(t, relay.Preflight(t.Context(), b.cfg), "while streaming")
	require.NoError(t, r.stop())
	require.NoError(t, relay.Preflight(t.Context(), b.cfg), "after stopping")
}
