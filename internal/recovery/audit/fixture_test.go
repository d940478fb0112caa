package audit_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/cdc/relay"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/sleep"
	"github.com/ebbline/ebb/internal/recovery/audit"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
)

const (
	source = "trip"
	topic  = "outbox.event.trip"
)

// layout is an outbox table named trips. Every column but aggregateid has a default.
type layout struct {
	ddl    string
	fields string
}

const commonColumns = "aggregateid text, type text DEFAULT 'Booked', payload jsonb DEFAULT '{}'"

var (
	serialID = layout{ddl: "CREATE TABLE trips (id bigserial PRIMARY KEY, " + commonColumns + ")"}
	randomID = layout{ddl: "CREATE TABLE trips (id uuid PRIMARY KEY DEFAULT gen_random_uuid(), " + commonColumns + ")"}

	unindexedTime = randomID.with("ALTER TABLE trips ADD at timestamptz DEFAULT clock_timestamp()", "time: at")
	indexedTime   = unindexedTime.with("CREATE INDEX ON trips (at)", "")
)

// with returns the layout after a further statement, with further lines of the source's fields.
func (l layout) with(sql, field string) layout {
	return layout{ddl: l.ddl + "; " + sql, fields: l.fields + "\n  " + field}
}

// service is a registered source in a database of its own. The test plays its stream: publish writes
// a row's record as the relay does, and confirm advances the slot whether or not it did.
type service struct {
	t       *testing.T
	env     process.Env
	db      *pgxpool.Pool
	dsnFile string
	spec    *sources.Spec
	store   *sagastore.Store
	kafka   *kgo.Client
	cfg     audit.Config
	// lastTurn is when the latest turn began.
	lastTurn time.Time
}

type noEncoder struct{ sagastore.Encoder }

func newService(t *testing.T, l layout) *service {
	t.Helper()
	return newServiceAt(t, testkit.DB(t), l)
}

func newServiceAt(t *testing.T, dsn string, l layout) *service {
	t.Helper()
	brokers := testkit.Kafka(t, map[string]int32{topic: 3})
	s := &service{t: t, db: testkit.Pool(t, dsn), dsnFile: filepath.Join(t.TempDir(), "dsn")}
	s.env = testkit.Env(testkit.Pool(t, testkit.DB(t, sagastore.Migrate)), brokers...)
	s.env.Slot = testkit.Name(t, "slot")
	s.cfg = audit.Config{Env: s.env, Decoder: schemas.NewCodec(nil), BatchSize: 3}
	var err error
	s.kafka, err = kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.ProducerLinger(0))
	require.NoError(t, err)
	t.Cleanup(s.kafka.Close)
	s.store, err = sagastore.Open(sagastore.Config{Env: s.env, Encoder: noEncoder{}})
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(s.dsnFile, []byte(dsn), 0o600))
	s.spec = s.parse(l.fields)
	s.exec(l.ddl)
	s.exec("CREATE PUBLICATION " + s.spec.Stream(s.env.Slot).Publication +
		" FOR TABLE trips WITH (publish = 'insert', publish_via_partition_root = true)")
	_, err = cdc.StartSource(t.Context(), s.env.Pool, s.spec, dsn, s.env.Slot)
	require.NoError(t, err)
	s.register(s.spec)
	return s
}

func (s *service) parse(fields string) *sources.Spec {
	s.t.Helper()
	spec, err := sources.Parse("trip.yaml", fmt.Appendf(nil,
		"aggregate: trip\noutbox: {table: public.trips, database: '${file:%s}'}\ncreated_by: Booked\nfields:\n  key: aggregateid%s\n",
		s.dsnFile, fields))
	require.NoError(s.t, err)
	return spec
}

func (s *service) register(spec *sources.Spec) {
	s.t.Helper()
	_, err := s.store.Definitions.RegisterSource(s.t.Context(), spec)
	require.NoError(s.t, err)
	s.spec = spec
}

func (s *service) exec(sql string, args ...any) {
	s.t.Helper()
	_, err := s.db.Exec(s.t.Context(), sql, args...)
	require.NoError(s.t, err, sql)
}

// insert commits one row for each aggregate, without publishing it.
func (s *service) insert(aggregates ...string) {
	s.t.Helper()
	for _, id := range aggregates {
		s.exec("INSERT INTO trips (aggregateid) VALUES ($1)", id)
	}
}

// publish writes the records of the aggregates' rows.
func (s *service) publish(aggregates ...string) {
	s.t.Helper()
	for _, id := range aggregates {
		for _, r := range s.records(id) {
			require.NoError(s.t, s.kafka.ProduceSync(s.t.Context(), r).FirstErr())
		}
	}
}

func (s *service) records(aggregate string) (records []*kgo.Record) {
	s.t.Helper()
	conn, err := s.db.Acquire(s.t.Context())
	require.NoError(s.t, err)
	defer conn.Release()
	q := relay.Query{Tail: "WHERE aggregateid = $1", Args: []any{aggregate}}
	require.NoError(s.t, relay.ReadRecords(s.t.Context(), conn.Conn(), s.env.Namespace, s.spec, q, func(r *kgo.Record, _ []pgtype.Text) error {
		records = append(records, r)
		return nil
	}))
	return records
}

// deliver commits and publishes one row for each aggregate.
func (s *service) deliver(aggregates ...string) {
	s.t.Helper()
	s.insert(aggregates...)
	s.publish(aggregates...)
}

// expireRecords deletes all records of the topic.
func (s *service) expireRecords() {
	s.t.Helper()
	admin := kadm.NewClient(s.kafka)
	ends, err := admin.ListEndOffsets(s.t.Context(), topic)
	require.NoError(s.t, err)
	_, err = admin.DeleteRecords(s.t.Context(), ends.Offsets())
	require.NoError(s.t, err)
}

func (s *service) auditor() *audit.Auditor {
	s.t.Helper()
	a, err := audit.New(s.cfg, time.Hour)
	require.NoError(s.t, err)
	return a
}

// audit runs one turn while a reader confirms everything that the slot holds.
func (s *service) audit() {
	s.t.Helper()
	defer s.confirm()()
	s.lastTurn = time.Now()
	require.NoError(s.t, s.auditor().RunOnce(testkit.Context(s.t), source))
}

// confirm reads the slot and discards its rows, until stop is called.
func (s *service) confirm() (stop func()) {
	s.t.Helper()
	ctx, cancel := context.WithCancel(s.t.Context())
	stream := s.spec.Stream(s.env.Slot)
	conn, err := pgconn.Connect(ctx, s.db.Config().ConnString()+"&replication=database")
	require.NoError(s.t, err)
	options := pglogrepl.StartReplicationOptions{PluginArgs: []string{"proto_version '1'", "publication_names '" + stream.Publication + "'"}}
	testkit.Eventually(s.t, func() (bool, string) {
		slot, err := cdc.ReadSlot(ctx, s.db, stream.Slot)
		return err == nil && !slot.Active(), "the previous reader is connected"
	})
	require.NoError(s.t, pglogrepl.StartReplication(ctx, conn, stream.Slot, 0, options))
	var running sync.WaitGroup
	running.Go(func() {
		for sleep.For(ctx, 10*time.Millisecond) {
			var end pglogrepl.LSN
			if s.db.QueryRow(ctx, "SELECT pg_current_wal_insert_lsn()::text").Scan(&end) == nil {
				_ = pglogrepl.SendStandbyStatusUpdate(ctx, conn, pglogrepl.StandbyStatusUpdate{WALWritePosition: end})
			}
		}
	})
	return func() {
		cancel()
		running.Wait()
		_ = conn.Close(context.WithoutCancel(ctx))
	}
}

// reread runs enough turns to read every row again.
func (s *service) reread() {
	s.t.Helper()
	defer s.confirm()()
	a, err := audit.New(s.cfg, time.Nanosecond)
	require.NoError(s.t, err)
	for range 5 {
		s.lastTurn = time.Now()
		require.NoError(s.t, a.RunOnce(testkit.Context(s.t), source))
	}
}

func (s *service) gaps() cdc.Gaps {
	s.t.Helper()
	gaps, err := cdc.OpenGaps(s.t.Context(), s.env.Pool)
	require.NoError(s.t, err)
	return gaps
}

// requireGap requires one open gap, which names exactly the given aggregates.
func (s *service) requireGap(cause cdc.Cause, aggregates ...string) cdc.Gap {
	s.t.Helper()
	gaps := s.gaps()
	require.Len(s.t, gaps, 1, "%+v", s.coverage())
	require.Equal(s.t, cause, gaps[0].Cause)
	require.ElementsMatch(s.t, aggregates, gaps[0].Aggregates)
	return gaps[0]
}

// requireClean requires that the audit has reached the end of the table, and found nothing.
func (s *service) requireClean() {
	s.t.Helper()
	require.Empty(s.t, s.gaps())
	c := s.coverage()
	require.Empty(s.t, c.Reason)
	require.True(s.t, c.Through.After(s.lastTurn), "%+v", c)
}

func (s *service) coverage() audit.Coverage {
	s.t.Helper()
	coverage, err := audit.ReadCoverage(s.t.Context(), s.env.Pool)
	require.NoError(s.t, err)
	require.Len(s.t, coverage, 2)
	return coverage[1]
}
