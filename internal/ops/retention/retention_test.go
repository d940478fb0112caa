package retention_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/ops/retention"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/producer/outbox"
	"github.com/ebbline/ebb/test/testkit"
)

func TestMain(m *testing.M) {
	if dsn := os.Getenv(crashEnv); dsn != "" {
		os.Exit(crashChild(dsn))
	}
	testkit.Main(m)
}

// bundle is a migrated database with its slot.
type bundle struct {
	t    *testing.T
	pool *pgxpool.Pool
	cfg  retention.Config
}

func setup(t *testing.T) *bundle {
	t.Helper()
	return setupWith(t, sagastore.Migrate, testkit.OrderSource)
}

func setupWith(t *testing.T, migrations ...testkit.Migration) *bundle {
	t.Helper()
	testkit.AvoidMidnight(t)
	dsn := testkit.DB(t, migrations...)
	pool := testkit.Pool(t, dsn)
	env := testkit.Env(pool)
	env.Slot = testkit.Name(t, "slot")
	b := &bundle{t: t, pool: pool, cfg: retention.Config{Env: env, Keep: 7 * 24 * time.Hour}}
	b.createSlot()
	return b
}

func (b *bundle) createSlot() {
	b.t.Helper()
	conn, err := b.pool.Acquire(b.t.Context())
	require.NoError(b.t, err)
	defer conn.Release()
	_, err = cdc.StartOwn(b.t.Context(), conn.Conn(), b.cfg.Slot)
	require.NoError(b.t, err)
}

// recoverStream closes the gaps of Ebb's own stream, as `ebb recover` would.
func (b *bundle) recoverStream() {
	b.t.Helper()
	now, err := cdc.Observe(b.t.Context(), b.pool, cdc.OwnStream(b.cfg.Slot))
	require.NoError(b.t, err)
	require.NoError(b.t, cdc.Accept(b.t.Context(), b.pool, now, cdc.Repaired))
	require.NoError(b.t, cdc.CloseGapsOf(b.t.Context(), b.pool, "", cdc.Repaired))
}

// confirm advances the slot to the end of the WAL, as its consumer would.
func (b *bundle) confirm() {
	b.t.Helper()
	b.exec("SELECT pg_replication_slot_advance($1, pg_current_wal_lsn())", b.cfg.Slot)
}

func (b *bundle) exec(sql string, args ...any) {
	b.t.Helper()
	_, err := b.pool.Exec(b.t.Context(), sql, args...)
	require.NoError(b.t, err, sql)
}

// day creates the partition for the given number of days ago and returns its name.
func (b *bundle) day(table string, ago int) string {
	b.t.Helper()
	start := today().AddDate(0, 0, -ago)
	name := table + "_" + start.Format("20060102")
	b.exec(fmt.Sprintf("CREATE TABLE %s PARTITION OF %s FOR VALUES FROM ('%s') TO ('%s')",
		name, table, bound(start), bound(start.AddDate(0, 0, 1))))
	return name
}

func today() time.Time { return time.Now().UTC().Truncate(24 * time.Hour) }

// bound returns the lowest UUIDv7 with the given timestamp. Like partition bounds, it has no
// version or variant bits.
func bound(at time.Time) uuid.UUID {
	var id uuid.UUID
	binary.BigEndian.PutUint64(id[:8], uint64(at.UnixMilli())<<16)
	return id
}

// idOf returns an ID dated the given number of days ago.
func idOf(ago int) uuid.UUID {
	id := bound(today().AddDate(0, 0, -ago).Add(time.Hour))
	random := uuid.New()
	copy(id[6:], random[6:])
	id[6] = 0x70 | id[6]&0x0f
	return id
}

// write inserts an event dated the given number of days ago.
func (b *bundle) write(tx pgx.Tx, ago int) error {
	_, err := sagastore.Outbox.Write(b.t.Context(), tx, outbox.Event{
		ID: idOf(ago), AggregateType: "saga", AggregateID: "1", Type: "SagaCompleted", Payload: []byte("x"), Version: 1, SchemaVersion: 1,
	})
	return err
}

func (b *bundle) insert(ago int) error {
	return pgx.BeginFunc(b.t.Context(), b.pool, func(tx pgx.Tx) error { return b.write(tx, ago) })
}

// run runs the cleaner once and returns the outcomes by table.
func (b *bundle) run() map[string]retention.Outcome {
	b.t.Helper()
	j, err := retention.New(b.cfg)
	require.NoError(b.t, err)
	list, err := j.Run(b.t.Context())
	require.NoError(b.t, err)
	out := map[string]retention.Outcome{}
	for _, o := range list {
		out[o.Table] = o
	}
	return out
}

func (b *bundle) exists(table string) bool {
	b.t.Helper()
	var existing bool
	require.NoError(b.t, b.pool.QueryRow(b.t.Context(), "SELECT to_regclass($1) IS NOT NULL", table).Scan(&existing))
	return existing
}

func TestCleaner_DropsExpiredConfirmedPartition(t *testing.T) {
	t.Parallel()
	b := setup(t)
	old := b.day("ebb.outbox", 9)
	recent := b.day("ebb.outbox", 6)
	require.NoError(t, b.insert(9))
	require.NoError(t, b.insert(6))
	require.NoError(t, b.insert(400), "the row belongs in the default partition")
	b.confirm()

	require.Equal(t, map[string]retention.Action{old: retention.Closed}, actions(b.run()),
		"a confirmed partition must be closed before it is dropped")
	require.Equal(t, map[string]retention.Action{old: retention.Held}, actions(b.run()), "the slot has not confirmed the close")
	require.True(t, b.exists(old))
	b.confirm()
	require.Equal(t, map[string]retention.Action{old: retention.Dropped}, actions(b.run()))
	require.False(t, b.exists(old))
	require.True(t, b.exists(recent), "unexpired partitions are kept")
	require.Empty(t, b.run())

	var rows int
	require.NoError(t, b.pool.QueryRow(t.Context(), "SELECT count(*) FROM ebb.outbox_default").Scan(&rows))
	require.Equal(t, 1, rows, "the default partition is never dropped")
	require.NoError(t, b.insert(0), "writers are not blocked")
}

func actions(done map[string]retention.Outcome) map[string]retention.Action {
	out := map[string]retention.Action{}
	for name, o := range done {
		out[name] = o.Action
	}
	return out
}

// A row committed late into an expired partition either precedes the position that the slot must
// confirm or is rejected.
func TestCleaner_LateRowIsConfirmedOrRejected(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	b := setup(t)
	old := b.day("ebb.outbox", 8)
	tx, err := b.pool.Begin(ctx)
	require.NoError(t, err)
	require.NoError(t, b.write(tx, 8))
	held := b.run()[old]
	require.Equal(t, retention.Held, held.Action, "an insert is in flight")
	require.Contains(t, held.Reason, "in use")
	require.NoError(t, tx.Commit(ctx))
	require.Equal(t, retention.Closed, b.run()[old].Action)
	var before bool
	require.NoError(t, b.pool.QueryRow(ctx,
		"SELECT confirmed_flush_lsn < (SELECT lsn FROM ebb.closed_partitions) FROM pg_replication_slots WHERE slot_name = $1",
		b.cfg.Slot).Scan(&before))
	require.True(t, before)

	var rejected *pgconn.PgError
	require.ErrorAs(t, b.insert(8), &rejected)
	require.Equal(t, "23001", rejected.Code)
	require.Equal(t, retention.Held, b.run()[old].Action)
	b.confirm()
	require.Equal(t, retention.Dropped, b.run()[old].Action)
}

// Outbox writers are blocked only briefly, because the cleaner times out and retries.
func TestCleaner_DoesNotBlockWriters(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	b := setup(t)
	old := b.day("ebb.outbox", 8)
	require.Equal(t, retention.Closed, b.run()[old].Action)
	b.confirm()
	tx, err := b.pool.Begin(ctx)
	require.NoError(t, err)
	require.NoError(t, b.write(tx, 0), "long-running transaction")
	done := make(chan map[string]retention.Outcome, 1)
	go func() { done <- b.run() }()
	for written := 0; ; written++ {
		select {
		case out := <-done:
			require.Equal(t, retention.Held, out[old].Action)
			require.NoError(t, tx.Commit(ctx))
			require.Equal(t, retention.Dropped, b.run()[old].Action)
			return
		default:
			require.NoError(t, b.insert(0), "after %d others", written)
		}
	}
}

func TestCleaner_KeepsPartitionsWithoutSlot(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.exec("SELECT pg_drop_replication_slot($1)", b.cfg.Slot)
	old := b.day("ebb.outbox", 8)
	held := b.run()[old]
	require.Equal(t, retention.Held, held.Action)
	require.Contains(t, held.Reason, "does not exist")
}

// A recreated slot has skipped rows that it never delivered.
func TestCleaner_KeepsPartitionsUntilGapIsClosed(t *testing.T) {
	t.Parallel()
	gaps := map[string]func(b *bundle){
		"slot dropped and recreated": func(b *bundle) {
			b.exec("SELECT pg_drop_replication_slot($1)", b.cfg.Slot)
			b.createSlot()
		},
		"table left its publication and returned": func(b *bundle) {
			b.exec("ALTER PUBLICATION ebb_outbox_pub DROP TABLE ebb.outbox; ALTER PUBLICATION ebb_outbox_pub ADD TABLE ebb.outbox")
		},
		"rows are missing": func(b *bundle) {
			require.NoError(b.t, cdc.RecordGap(b.t.Context(), b.pool, cdc.Gap{Cause: cdc.RowsMissing, Reason: "rows are missing"}))
		},
	}
	for name, happens := range gaps {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := setup(t)
			old := b.day("ebb.outbox", 8)
			require.NoError(t, b.insert(8))
			happens(b)
			b.run()
			b.confirm()
			held := b.run()[old]
			require.Equal(t, retention.Held, held.Action)
			require.Contains(t, held.Reason, "ebb recover")
			b.recoverStream()
			b.run() // closes the partition if the gap prevented it
			b.confirm()
			b.run()
			require.False(t, b.exists(old))
		})
	}
}

// After a restore to a new server, the old WAL position is meaningless, so the partition is closed
// again.
func TestCleaner_ReclosesPartitionAfterRestore(t *testing.T) {
	t.Parallel()
	b := setup(t)
	old := b.day("ebb.outbox", 8)
	b.run()
	b.exec("UPDATE ebb.closed_partitions SET lsn = 'FFFFFFFF/0'")
	b.confirm()
	require.Equal(t, retention.Closed, b.run()[old].Action)
	b.confirm()
	require.Equal(t, retention.Dropped, b.run()[old].Action)
}

func TestNew_ValidatesConfig(t *testing.T) {
	t.Parallel()
	_, err := retention.New(retention.Config{Keep: time.Hour})
	require.ErrorContains(t, err, "must be at least 24h")
}

// The pipeline's database role may read the tables but not drop them.
func TestCleaner_RequiresTableOwner(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.day("ebb.outbox", 8)
	cfg := b.pool.Config()
	cfg.AfterConnect = func(ctx context.Context, conn *pgx.Conn) error {
		_, err := conn.Exec(ctx, "SET ROLE ebb_pipeline")
		return err
	}
	pool, err := pgxpool.NewWithConfig(t.Context(), cfg)
	require.NoError(t, err)
	defer pool.Close()
	b.cfg.Pool = pool
	c, err := retention.New(b.cfg)
	require.NoError(t, err)
	_, err = c.Run(t.Context())
	require.ErrorContains(t, err, "use the database role that owns the tables")
}

// An error for one table does not block the others.
func TestCleaner_ContinuesAfterTableError(t *testing.T) {
	t.Parallel()
	b := setup(t)
	first := b.day("ebb.outbox", 9)
	second := b.day("ebb.outbox", 8)
	b.exec("DROP FUNCTION ebb.reject_closed() CASCADE")
	j, err := retention.New(b.cfg)
	require.NoError(t, err)
	_, err = j.Run(context.Background())
	require.ErrorContains(t, err, first)
	require.ErrorContains(t, err, second)
}
