package audit_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/cdc/relay"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/recovery/audit"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/producer/outbox"
	"github.com/ebbline/ebb/test/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }

// bundle is a migrated database, a broker, and a relay between them that can be stopped.
type bundle struct {
	t      *testing.T
	pool   *pgxpool.Pool
	client *kgo.Client
	relay  relay.Config
	cfg    audit.Config
	from   time.Time
}

func setup(t *testing.T) *bundle {
	t.Helper()
	dsn := testkit.DB(t, sagastore.Migrate)
	b := &bundle{t: t, pool: testkit.Pool(t, dsn), from: time.Now().Add(-time.Hour)}
	brokers := testkit.Kafka(t, map[string]int32{"outbox.event.step": 3, "outbox.event.saga": 2, names.Default.RelayStateTopic(): 1})
	slot := testkit.Name(t, "slot")
	conn, err := pgx.Connect(t.Context(), dsn)
	require.NoError(t, err)
	_, err = cdc.Setup(t.Context(), conn, cdc.Config{Slot: slot})
	require.NoError(t, err)
	require.NoError(t, conn.Close(t.Context()))
	b.client, err = kgo.NewClient(kgo.SeedBrokers(brokers...))
	require.NoError(t, err)
	t.Cleanup(b.client.Close)
	env := testkit.Env(b.pool, brokers...)
	env.Slot = slot
	b.relay = relay.Config{Env: env}
	b.cfg = audit.Config{Env: env, Wait: time.Minute}
	return b
}

// stream runs the relay until stop is called.
func (b *bundle) stream() (stop func()) {
	b.t.Helper()
	r, err := relay.New(b.relay)
	require.NoError(b.t, err)
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- r.Run(ctx) }()
	stopped := false
	stop = func() {
		if !stopped {
			stopped = true
			cancel()
			require.NoError(b.t, testkit.Receive(b.t, ended, "the relay to exit"))
		}
	}
	b.t.Cleanup(stop)
	return stop
}

// write commits the given number of events for each of two topics.
func (b *bundle) write(n int) (ids []uuid.UUID) {
	b.t.Helper()
	for _, aggregate := range []string{"step", "saga"} {
		for i := range n {
			require.NoError(b.t, pgx.BeginFunc(b.t.Context(), b.pool, func(tx pgx.Tx) error {
				got, err := sagastore.Outbox.Write(b.t.Context(), tx, outbox.Event{
					AggregateType: aggregate, AggregateID: fmt.Sprint(i), Type: "T",
					Payload: []byte{0, byte(i)}, Version: int64(i), SchemaVersion: 1,
				})
				ids = append(ids, got...)
				return err
			}))
		}
	}
	return ids
}

// lose advances the slot past the written rows, as recreating it would. The relay must be stopped.
func (b *bundle) lose() {
	b.t.Helper()
	b.exec("SELECT pg_replication_slot_advance($1, pg_current_wal_lsn())", b.cfg.Slot)
	require.NoError(b.t, relay.Accept(b.t.Context(), b.relay))
}

func (b *bundle) exec(sql string, args ...any) {
	b.t.Helper()
	_, err := b.pool.Exec(b.t.Context(), sql, args...)
	require.NoError(b.t, err, sql)
}

func (b *bundle) run() *audit.Report {
	b.t.Helper()
	report, err := audit.Run(b.t.Context(), b.cfg, b.from)
	require.NoError(b.t, err)
	return report
}

func missingIDs(missing []audit.Missing) (out []uuid.UUID) {
	for _, m := range missing {
		out = append(out, uuid.MustParse(m.ID))
	}
	return out
}

// Rows lost by the stream are reported until they are republished.
func TestRun_FindsLostRows(t *testing.T) {
	t.Parallel()
	b := setup(t)
	stop := b.stream()
	there := b.write(5)
	require.Empty(t, b.run().Missing)
	stop()
	lost := b.write(4)
	b.lose()
	stop = b.stream()
	there = append(there, b.write(3)...)

	report := b.run()
	require.ElementsMatch(t, lost, missingIDs(report.Missing))
	require.Equal(t, len(there)+len(lost), report.Rows)
	stop()
	conn, err := pgx.Connect(t.Context(), b.relay.DSN)
	require.NoError(t, err)
	defer conn.Close(t.Context())
	publisher, err := relay.NewRepublisher(b.relay, conn)
	require.NoError(t, err)
	defer publisher.Close()
	sent, err := publisher.SendTable(t.Context(), cdc.OwnOutbox, "true")
	require.NoError(t, err)
	require.Equal(t, report.Rows, sent)
	b.stream()
	report = b.run()
	require.Empty(t, report.Missing)
}

// A row whose record Kafka has deleted is not necessarily lost.
func TestRun_FlagsExpiredRecords(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.stream()
	old := b.write(6)
	require.Empty(t, b.run().Missing)
	admin := kadm.NewClient(b.client)
	ends, err := admin.ListEndOffsets(t.Context(), "outbox.event.step", "outbox.event.saga")
	require.NoError(t, err)
	_, err = admin.DeleteRecords(t.Context(), ends.Offsets())
	require.NoError(t, err)
	report := b.run()
	require.ElementsMatch(t, old, missingIDs(report.Missing))
	for _, m := range report.Missing {
		require.True(t, m.Expired)
	}
}

// Rows that may still be published are not reported as lost.
func TestRun_LaggingOrMissingSlot(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.write(1)
	b.cfg.Wait = 10 * time.Millisecond
	_, err := audit.Run(t.Context(), b.cfg, b.from)
	var behind *audit.SlotBehindError
	require.ErrorAs(t, err, &behind)
	b.cfg.Slot = testkit.Name(t, "none")
	_, err = audit.Run(t.Context(), b.cfg, b.from)
	var none *audit.NoSlotError
	require.ErrorAs(t, err, &none)
}

// All rows for a nonexistent topic are reported as missing.
func TestRun_MissingTopic(t *testing.T) {
	t.Parallel()
	b := setup(t)
	require.NoError(t, pgx.BeginFunc(t.Context(), b.pool, func(tx pgx.Tx) error {
		_, err := sagastore.Outbox.Write(t.Context(), tx,
			outbox.Event{AggregateType: "nowhere", AggregateID: "1", Type: "T", Payload: []byte{1}, Version: 1, SchemaVersion: 1})
		return err
	}))
	b.lose()
	b.stream()
	require.Len(t, b.run().Missing, 1)
}

func TestAuditor_FindsLostRowsOfOwnOutbox(t *testing.T) {
	t.Parallel()
	b := setup(t)
	auditor, err := audit.New(b.cfg, time.Hour)
	require.NoError(t, err)
	stop := b.stream()
	b.write(2)
	require.Empty(t, b.run().Missing)
	require.NoError(t, auditor.RunOnce(t.Context(), ""))
	stop()
	b.write(1)
	b.lose()
	b.stream()
	var gaps cdc.Gaps
	testkit.Eventually(t, func() (bool, string) {
		require.NoError(t, auditor.RunOnce(t.Context(), ""))
		gaps, err = cdc.OpenGaps(t.Context(), b.pool)
		require.NoError(t, err)
		return len(gaps) > 0, "no gap"
	})
	require.Equal(t, cdc.RowsMissing, gaps[0].Cause)
	require.Empty(t, gaps[0].Source)
	require.Equal(t, []string{"0"}, gaps[0].Aggregates)
}

// A dry run also compares a table that the continuous audit cannot follow.
func TestRun_ComparesSources(t *testing.T) {
	t.Parallel()
	for name, l := range map[string]layout{"ordered": indexedTime, "serial": serialID, "unordered": randomID} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newService(t, l.with("INSERT INTO trips (aggregateid) VALUES ('prior')", ""))
			s.deliver("a", "b", "c")
			s.insert("lost")
			s.deliver("d", "e", "f")
			defer s.confirm()()
			s.cfg.Source = source
			report, err := audit.Run(t.Context(), s.cfg, time.Now().Add(-time.Hour))
			require.NoError(t, err)
			require.Empty(t, report.Skipped)
			require.Equal(t, 7, report.Rows)
			require.Len(t, report.Missing, 1)
			require.Equal(t, "lost", report.Missing[0].AggregateID)
			require.Empty(t, s.gaps())
		})
	}
}
