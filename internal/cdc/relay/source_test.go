package relay_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/cdc/relay"
	"github.com/ebbline/ebb/internal/kafka/topicread"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/test/testkit"
)

// describe formats records as "key value header=value ...", with "-" for null.
func describe(records []*kgo.Record) (out []string) {
	text := func(v []byte) string {
		if v == nil {
			return "-"
		}
		return string(v)
	}
	for _, r := range records {
		parts := []string{text(r.Key), text(r.Value)}
		for _, h := range r.Headers {
			parts = append(parts, h.Key+"="+text(h.Value))
		}
		out = append(out, strings.Join(parts, " "))
	}
	return out
}

func TestSource_StreamsAndRepublishesMappedColumns(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for name, test := range map[string]struct {
		ddl, table, fields, rows string
		want                     []string
	}{
		"quoted names and partitions": {
			`CREATE TYPE kind AS ENUM ('Placed'); CREATE DOMAIN ref AS numeric; CREATE SCHEMA "Shop";
			CREATE TABLE "Shop"."Out Box" (n serial, "Id" numeric(30), "Order" ref, "Kind" kind, "Data" jsonb, "At" timestamptz, key point)
				PARTITION BY RANGE (n);
			CREATE TABLE part PARTITION OF "Shop"."Out Box" DEFAULT`,
			"Shop.Out Box", "id: Id, key: Order, type: Kind, payload: Data, time: At",
			`(1, 123456789012345678901234567890, 10000, 'Placed', '{"a":1.50}', '2031-02-03 06:05:06.5+02'), (2, 0, 1.50, NULL, NULL, 'infinity')`,
			[]string{
				`10000 {"a": 1.50} id=123456789012345678901234567890 eventType=Placed eventTime=2031-02-03T04:05:06.500000Z`,
				"1.50 - id=0 eventType=- eventTime=infinity",
			},
		},
		"key path and incomplete rows": {
			"CREATE TABLE t (n int, id text, body text, at timestamp)",
			"public.t", "key: $.ref, type: {const: Placed}, payload: body, time: at",
			`(1, 'a', '{"ref":9007199254740993}', '2031-02-03 04:05:06.000007'), (2, NULL, '{}', NULL), (3, 'c', 'oops', NULL)`,
			[]string{
				`9007199254740993 {"ref":9007199254740993} id=a eventTime=1927857906000007`, "- {} id=- eventTime=-", "- oops id=c eventTime=-",
			},
		},
		"standard layout with another aggregate type": {
			`CREATE TABLE t (n int, id uuid, aggregatetype text, aggregateid text, type text, payload bytea, version bigint,
				schema_version int, traceparent text, created_at timestamptz)`,
			"public.t", "aggregate: aggregatetype, version: version",
			`(1, '00000000-0000-7000-8000-000000000001', 'o', 'k', 'Placed', 'p', 4, 2),
				(2, '00000000-0000-7000-8000-000000000002', 'other', 'k', 'Placed', 'q', 1, 3)`,
			[]string{
				"k p id=00000000-0000-7000-8000-000000000001 eventType=Placed aggregateVersion=4 aggregateType=o schemaVersion=2",
				"k q id=00000000-0000-7000-8000-000000000002 eventType=Placed aggregateVersion=1 aggregateType=other schemaVersion=3",
			},
		},
		"key in a base64 envelope": {
			"CREATE TABLE t (n int, payload json)", "public.t", "id: $.id, type: $.type, key: $.body.k",
			`(1, '{"body":"eyJrIjoieCJ9"}')`, []string{`x {"body":"eyJrIjoieCJ9"}`},
		},
		"no headers": {
			"CREATE TABLE t (n int, meta json, payload bytea)", "public.t", "id: $.id, type: $.type, key: 'meta:$.k'",
			`(1, '{"k":"x"}', '{}')`, []string{"x {}"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := setup(t, goldenTable+";"+test.ddl, map[string]int32{topic: 1})
			b.cfg.Source = source(t, test.table, test.fields)
			table := b.cfg.Source.Outbox.Identifier()
			b.exec(t, "ALTER PUBLICATION pub ADD TABLE "+table)
			r := b.start(t)
			b.exec(t, row) // not the source's table
			b.exec(t, "INSERT INTO "+table+" VALUES "+test.rows)
			require.Equal(t, test.want, describe(b.read(t, topic, len(test.want))))
			require.NoError(t, r.stop())

			conn, err := b.pool.Acquire(t.Context())
			require.NoError(t, err)
			defer conn.Release()
			var first relay.SelectedRow
			require.NoError(t, conn.QueryRow(t.Context(), "SELECT "+cdc.RowKeySQL(b.cfg.Source)+", ctid::text FROM "+table+" WHERE n = 1").
				Scan(&first.Key, &first.Location))
			publisher, err := relay.NewRepublisher(b.cfg, conn.Conn())
			require.NoError(t, err)
			defer publisher.Close()
			require.NoError(t, publisher.SendRows(t.Context(), []relay.SelectedRow{first}))
			require.Equal(t, append(test.want, test.want[0]), describe(b.read(t, topic, len(test.want)+1)))
		})
	}
}

const sourceTable = "CREATE TYPE kind AS ENUM ('t'); CREATE TABLE outbox (id serial, aggregateid text, type kind, payload text)"

// After each VACUUM or ANALYZE, the server describes the table and its partition again. Rows would wait for every
// connection that the relay opens to interpret that.
func TestSource_NeedsNoConnectionAfterMaintenance(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	const insert = "INSERT INTO outbox VALUES (DEFAULT, 'k', 't', 'p')"
	b := setup(t, sourceTable+" PARTITION BY RANGE (id); CREATE TABLE part PARTITION OF outbox DEFAULT", map[string]int32{topic: 1})
	b.cfg.Source = source(t, "public.outbox", "")
	b.start(t)
	b.exec(t, insert)
	b.read(t, topic, 1)

	session, err := b.pool.Acquire(t.Context())
	require.NoError(t, err)
	defer session.Release()
	server := testkit.Pool(t, pgsession.WithDatabase(b.dsn, "postgres"))
	database := pgx.Identifier{b.pool.Config().ConnConfig.Database}.Sanitize()
	_, err = server.Exec(t.Context(), "ALTER DATABASE "+database+" ALLOW_CONNECTIONS false")
	require.NoError(t, err)
	for _, sql := range []string{"VACUUM ANALYZE outbox", insert} {
		_, err := session.Exec(t.Context(), sql)
		require.NoError(t, err)
	}
	require.Equal(t, []string{"k p id=1 eventType=t", "k p id=2 eventType=t"}, describe(b.read(t, topic, 2)))
	_, err = server.Exec(t.Context(), "ALTER DATABASE "+database+" ALLOW_CONNECTIONS true")
	require.NoError(t, err)
}

func TestSource_ResumesAfterSchemaChange(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	const rename, insert = "ALTER TABLE outbox RENAME payload TO body", "INSERT INTO outbox VALUES (DEFAULT, 'k', 't', 'p')"
	const complete = "k p id=2 eventType=t"
	for name, test := range map[string]struct{ change, row, fix, want, advice string }{
		"column renamed back": {rename, insert, "ALTER TABLE outbox RENAME body TO payload", complete, "o.yaml"},
		"table renamed back": {
			"ALTER TABLE outbox RENAME TO x", "INSERT INTO x VALUES (DEFAULT, 'k', 't', 'p')", "ALTER TABLE x RENAME TO outbox", complete,
			"rename it back",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := setup(t, sourceTable, map[string]int32{topic: 1})
			b.cfg.Source = source(t, "public.outbox", "")
			r := b.startWith(t, (*relay.Relay).Serve) // as in production, because Run returns if the table is missing
			for _, sql := range []string{insert, test.change, test.row} {
				b.exec(t, sql)
			}
			r.awaitRowError(t, "table public.outbox", test.advice)
			b.exec(t, test.fix)
			b.exec(t, insert)
			require.Equal(t, []string{"k p id=1 eventType=t", test.want, "k p id=3 eventType=t"}, describe(b.read(t, topic, 3)))
			testkit.Eventually(t, func() (bool, string) { err := r.Healthy(); return err == nil, fmt.Sprint(err) })
		})
	}
	t.Run("column replaced and enum dropped", func(t *testing.T) {
		t.Parallel()
		b := setup(t, sourceTable, map[string]int32{topic: 1})
		b.exec(t, insert)
		b.exec(t, "ALTER TABLE outbox DROP payload, ADD body varchar, ALTER type TYPE text; DROP TYPE kind")
		b.exec(t, insert)
		b.cfg.Source = source(t, "public.outbox", "payload: body")
		b.cfg.Earlier = []*sources.Spec{source(t, "public.outbox", "")}
		b.start(t)
		require.Equal(t, []string{"k p id=1 eventType=t", complete}, describe(b.read(t, topic, 2)))
	})
}

func TestSource_StopsBeforeRowsThatLackAMappedColumn(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	const insert = "INSERT INTO outbox (aggregateid, type, payload) VALUES ('k', 't', 'p')"
	for name, statements := range map[string][]string{
		"omitted by the publication": {
			"ALTER PUBLICATION pub SET TABLE outbox (id, aggregateid, type)", insert, "ALTER PUBLICATION pub SET TABLE outbox",
		},
		"unsupported type for a time": {
			"ALTER TABLE outbox ALTER payload TYPE tsvector USING payload::tsvector", insert, "ALTER TABLE outbox ALTER payload TYPE text",
		},
		"dropped and added": {
			"ALTER TABLE outbox DROP payload", "INSERT INTO outbox VALUES (DEFAULT, 'k', 't')", "ALTER TABLE outbox ADD payload text",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := setup(t, sourceTable, map[string]int32{topic: 1})
			b.cfg.Source = source(t, "public.outbox", "")
			b.exec(t, insert)
			for _, sql := range statements {
				b.exec(t, sql)
			}
			b.exec(t, insert)
			b.cfg.StatusInterval = time.Hour // so that only the end of the stream stores the position
			var stopped *cdc.GapError
			require.ErrorAs(t, b.runToError(t), &stopped)
			require.Contains(t, stopped.Reason, "lack column payload")
			require.Equal(t, []string{"k p id=1 eventType=t"}, describe(b.read(t, topic, 1)))

			require.ErrorAs(t, b.runToError(t), &stopped)
			client, err := b.cfg.Kafka.NewClient()
			require.NoError(t, err)
			defer client.Close()
			records, err := topicread.All(t.Context(), client, topic)
			require.NoError(t, err)
			require.Len(t, records, 1, "the first row was sent again, or a later one was published")

			require.NotZero(t, b.readBacklog(t).Resume)
		})
	}
}

func (b *fixture) readBacklog(t *testing.T) relay.Backlog {
	t.Helper()
	conn, err := b.pool.Acquire(t.Context())
	require.NoError(t, err)
	defer conn.Release()
	backlog, err := relay.ReadBacklog(t.Context(), b.cfg, conn.Conn(), func(relay.BacklogRow) error { return nil })
	require.NoError(t, err)
	return backlog
}

func TestSource_PublishesRowsFromBeforeAFieldWasMapped(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t, sourceTable, map[string]int32{topic: 1})
	b.exec(t, "INSERT INTO outbox VALUES (1, 'k', 't', 'p')")
	b.exec(t, "ALTER TABLE outbox ADD at timestamptz")
	b.cfg.Source = source(t, "public.outbox", "time: at")
	b.cfg.Earlier = []*sources.Spec{source(t, "public.outbox", "")}
	require.Zero(t, b.readBacklog(t).Resume)
	b.start(t)
	require.Equal(t, []string{"k p id=1 eventType=t eventTime=-"}, describe(b.read(t, topic, 1)))
}

func TestSource_PublishesIncompleteRowsIfTheTableKeepsNone(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t, sourceTable, map[string]int32{topic: 1})
	b.cfg.Source = source(t, "public.outbox, rows: deleted", "")
	b.exec(t, "ALTER PUBLICATION pub SET TABLE outbox (id, aggregateid, type)")
	b.exec(t, "INSERT INTO outbox VALUES (1, 'k', 't', 'p')")
	b.exec(t, "ALTER PUBLICATION pub SET TABLE outbox")
	b.exec(t, "INSERT INTO outbox VALUES (2, 'k', 't', 'p')")
	b.start(t)
	require.Equal(t, []string{"k - id=1 eventType=t", "k p id=2 eventType=t"}, describe(b.read(t, topic, 2)))
}

// A column that is copied to a header as well can make a record too large although its payload is not.
func TestSource_OversizedHeaderDoesNotBlock(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t, sourceTable, map[string]int32{topic: 1})
	b.cfg.Source = source(t, "public.outbox", "type: 'payload:$.type'")
	b.cfg.MaxRecordBytes = 600_000
	b.start(t)
	b.exec(t, "INSERT INTO outbox VALUES (1, 'k', 't', repeat('x', 400000)), (2, 'k', 't', 'p')")
	got := describe(b.read(t, topic, 2))
	require.Contains(t, got[0], "id=1 eventType=-")
	require.Equal(t, "k p id=2 eventType=p", got[1])
}
