package relay_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/test/testkit"
)

const topic = "outbox.event.o"

// awaitRowError waits until the relay reports that a row is blocking the stream.
func (r *running) awaitRowError(t *testing.T, parts ...string) {
	t.Helper()
	testkit.Eventually(t, func() (bool, string) {
		err := r.Healthy()
		return err != nil && containsAll(err.Error(), parts...), fmt.Sprint(err)
	})
}

// A typical third-party outbox has integer IDs, a JSON payload and none of the Ebb-specific
// columns.
func TestRun_ThirdPartyOutbox(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t, `
		CREATE TYPE kind AS ENUM ('order.created', 'order.paid');
		CREATE DOMAIN number AS bigint CHECK (VALUE > 0);
		CREATE TABLE outbox (id bigserial PRIMARY KEY, aggregatetype varchar(255) NOT NULL, aggregateid number NOT NULL, type kind NOT NULL,
			payload jsonb NOT NULL, created_at timestamptz(3) DEFAULT now())`, map[string]int32{topic: 1})
	b.start(t)
	b.exec(t, `INSERT INTO outbox (aggregatetype, aggregateid, type, payload)
		VALUES ('o', 9007199254740993, 'order.paid', '{"total": 12.30}')`)
	r := b.read(t, topic, 1)[0]
	require.Equal(t, "9007199254740993", string(r.Key))
	require.JSONEq(t, `{"total": 12.30}`, string(r.Value))
	require.Equal(t, []kgo.RecordHeader{{Key: "id", Value: []byte("1")}, {Key: "eventType", Value: []byte("order.paid")}}, r.Headers)
}

// Rows from every published table reach Kafka, even if the table is altered while the relay is
// running.
func TestRun_NoRowsSkippedAcrossDDL(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	const shop = `CREATE TABLE shop (id text PRIMARY KEY, aggregatetype text, aggregateid text, type text, payload text)`
	row := func(table, id string) string {
		return "INSERT INTO " + table + " (id, aggregatetype, aggregateid, type, payload) VALUES ('" + id + "', 'o', 'k', 't', '{}')"
	}
	const leaves = `CREATE TABLE shop (id text, aggregatetype text, aggregateid text, type text, payload text) PARTITION BY LIST (id);
		CREATE TABLE shop_1 PARTITION OF shop FOR VALUES IN ('1')`
	for name, sql := range map[string][]string{
		"published while the relay runs": {shop, row("shop", "0"), "ALTER PUBLICATION pub ADD TABLE shop", row("shop", "1"), row("shop", "2")},
		"renamed": {
			shop, "ALTER PUBLICATION pub ADD TABLE shop", row("shop", "1"), "ALTER TABLE shop RENAME TO events", row("events", "2"),
		},
		"moved to another schema": {
			shop, "ALTER PUBLICATION pub ADD TABLE shop", row("shop", "1"), "CREATE SCHEMA s; ALTER TABLE shop SET SCHEMA s", row("s.shop", "2"),
		},
		"dropped": {
			shop, "ALTER PUBLICATION pub ADD TABLE shop", row("shop", "1") + ";" + row("shop", "2") + "; DROP TABLE shop",
		},
		"truncated": {shop, "ALTER PUBLICATION pub ADD TABLE shop", row("shop", "1"), "TRUNCATE shop", row("shop", "2")},
		"column added": {
			shop, "ALTER PUBLICATION pub ADD TABLE shop", row("shop", "1"), "ALTER TABLE shop ADD COLUMN more int DEFAULT 7", row("shop", "2"),
		},
		"partition attached": {leaves, "ALTER PUBLICATION pub ADD TABLE shop", row("shop", "1"),
			"CREATE TABLE shop_2 (LIKE shop); ALTER TABLE shop ATTACH PARTITION shop_2 FOR VALUES IN ('2')", row("shop", "2")},
		"published per partition": {leaves, "ALTER PUBLICATION pub SET (publish_via_partition_root = false)",
			"ALTER PUBLICATION pub ADD TABLE shop", row("shop", "1"),
			"CREATE TABLE shop_2 PARTITION OF shop FOR VALUES IN ('2')", row("shop", "2")},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := setup(t, goldenTable, map[string]int32{topic: 1})
			b.start(t)
			for _, s := range sql {
				b.exec(t, s)
			}
			require.EqualValues(t, 2, b.countAfterConfirm(t, topic))
			for i, r := range b.read(t, topic, 2) {
				require.Equal(t, fmt.Sprint(i+1), string(r.Headers[0].Value))
			}
		})
	}
}

// With FOR ALL TABLES, outboxes are streamed and rows from other tables are ignored.
func TestRun_AllTablesPublication(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t, goldenTable, map[string]int32{topic: 1})
	b.exec(t, "SELECT pg_drop_replication_slot($1)", b.cfg.Slot)
	b.exec(t, "DROP PUBLICATION pub; CREATE PUBLICATION pub FOR ALL TABLES")
	b.exec(t, "SELECT pg_create_logical_replication_slot($1, 'pgoutput')", b.cfg.Slot)
	r := b.start(t)
	b.exec(t, "CREATE TABLE orders (id int PRIMARY KEY, total numeric); INSERT INTO orders VALUES (1, 2.5); UPDATE orders SET total = 3")
	b.exec(t, row)
	require.EqualValues(t, 1, b.countAfterConfirm(t, topic))
	require.NoError(t, r.Healthy())
}

// An unpublishable row is reported as an error until an operator applies the suggested fix. Later
// rows are blocked but not lost.
func TestRun_BadRowBlocksUntilTableUnpublished(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for name, test := range map[string]struct{ table, row, want string }{
		"not an outbox": {"id int", "1", "missing column aggregatetype"},
		"no payload":    {"id int, aggregatetype text, aggregateid text", "1, 'o', 'k'", "column payload does not exist"},
		"float key": {
			"id int, aggregatetype text, aggregateid real, payload text", "1, 'o', 1.5, ''", "column aggregateid has an unsupported type",
		},
		"null ID": {"id int, aggregatetype text, aggregateid text, payload text", "NULL, 'o', 'k', ''", "column id is null"},
		"no aggregate type": {
			"id int, aggregatetype text, aggregateid text, payload text", "1, NULL, 'k', ''", "is not valid in a topic name",
		},
		"invalid aggregate type": {
			"id int, aggregatetype text, aggregateid text, payload text", "1, 'a b', 'k', ''", `"a b" is not valid in a topic name`,
		},
		"oversized payload": {
			"id int, aggregatetype text, aggregateid text, payload text", "1, 'o', 'k', repeat('x', 70000)", "record size of 700",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := setup(t, goldenTable, map[string]int32{topic: 1})
			b.cfg.MaxRecordBytes = 1 << 16
			r := b.start(t)
			b.exec(t, "CREATE TABLE shop ("+test.table+")")
			b.exec(t, "ALTER PUBLICATION pub ADD TABLE shop")
			b.exec(t, row)
			b.exec(t, "INSERT INTO shop VALUES ("+test.row+")")
			b.exec(t, row)
			const fix = "ALTER PUBLICATION pub DROP TABLE public.shop"
			r.awaitRowError(t, test.want, fix)
			require.Len(t, b.read(t, topic, 1), 1)
			b.exec(t, fix)
			require.EqualValues(t, 2, b.countAfterConfirm(t, topic))
			testkit.Eventually(t, func() (bool, string) { err := r.Healthy(); return err == nil, fmt.Sprint(err) })
		})
	}
}

// A rejected record and all later ones are held until the topic accepts it.
func TestRun_RetriesRejectedRecord(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t, goldenTable, map[string]int32{topic: 1})
	setLimit := func(bytes string) { b.topicConfig(t, topic, "max.message.bytes", bytes) }
	setLimit("1000")
	r := b.start(t)
	b.exec(t, "INSERT INTO outbox (id, aggregatetype, payload) SELECT gen_random_uuid(), 'o', "+
		"string_agg(uuid_send(gen_random_uuid()), '') FROM generate_series(1, 200)")
	b.exec(t, row)
	r.awaitRowError(t, "max.message.bytes")
	setLimit("100000")
	require.EqualValues(t, 2, b.countAfterConfirm(t, topic))
}
