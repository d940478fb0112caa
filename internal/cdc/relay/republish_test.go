package relay_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/cdc/relay"
	"github.com/ebbline/ebb/test/testkit"
)

// republish sends the rows of the outbox that satisfy an SQL condition.
func (b *fixture) republish(t *testing.T, condition string) (int, error) {
	t.Helper()
	conn, err := b.pool.Acquire(t.Context())
	require.NoError(t, err)
	defer conn.Release()
	var table string
	require.NoError(t, conn.QueryRow(t.Context(), "SELECT current_schema || '.outbox'").Scan(&table))
	publisher, err := relay.NewRepublisher(b.cfg, conn.Conn())
	require.NoError(t, err)
	defer publisher.Close()
	return publisher.SendTable(t.Context(), table, condition)
}

// Regardless of the outbox schema, a Republisher sends the same records as the relay, in the same
// order.
func TestRepublish_SendsIdenticalRecords(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for name, ddl := range map[string]string{
		"Ebb outbox": goldenTable,
		"third-party outbox": `CREATE TYPE kind AS ENUM ('paid'); CREATE DOMAIN number AS bigint;
			CREATE TABLE outbox (payload jsonb, id bigserial PRIMARY KEY, aggregatetype varchar(255), aggregateid number, type kind, dropped int);
			ALTER TABLE outbox DROP COLUMN dropped`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := setup(t, ddl, map[string]int32{topic: 3})
			r := b.start(t)
			const n = 50
			if ddl == goldenTable {
				b.exec(t, `INSERT INTO outbox SELECT gen_random_uuid(), 'o', i % 7, 'paid', decode('00ff', 'hex'),
					now() - interval '1 hour', NULL, i, 3 FROM generate_series(1, 50) i`)
			} else {
				b.exec(t, `INSERT INTO outbox (aggregatetype, aggregateid, type, payload)
					SELECT 'o', i % 7, 'paid', '{"total": 12.30}' FROM generate_series(1, 50) i`)
			}
			require.EqualValues(t, n, b.countAfterConfirm(t, topic))
			require.NoError(t, r.stop())

			sent, err := b.republish(t, "true")
			require.NoError(t, err)
			require.Equal(t, n, sent)
			byPartition := map[int32][]string{}
			for _, r := range b.read(t, topic, 2*n) {
				byPartition[r.Partition] = append(byPartition[r.Partition], fmt.Sprintf("%q %q %q", r.Key, r.Value, r.Headers))
			}
			for _, records := range byPartition {
				half := len(records) / 2
				require.Equal(t, records[:half], records[half:])
			}
		})
	}
}

// Only the selected rows are sent. An invalid row causes an error that includes its ID.
func TestRepublish_Condition(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t, goldenTable, map[string]int32{topic: 1})
	b.exec(t, `INSERT INTO outbox (id, aggregatetype, aggregateid, type, payload, created_at) VALUES
		('00000000-0000-0000-0000-000000000001', 'o', 'k', 't', '', now() - interval '2 days'),
			('00000000-0000-0000-0000-000000000002', 'o', 'k', 't', '', now())`)
	sent, err := b.republish(t, "created_at >= now() - interval '1 day'")
	require.NoError(t, err)
	require.Equal(t, 1, sent)
	require.Equal(t, kgo.RecordHeader{Key: "id", Value: []byte("00000000-0000-0000-0000-000000000002")}, b.read(t, topic, 1)[0].Headers[0])
	b.exec(t, `INSERT INTO outbox (id, aggregatetype, aggregateid, type, payload)
		VALUES ('00000000-0000-0000-0000-000000000003', 'a b', 'k', 't', '')`)
	_, err = b.republish(t, "true")
	require.ErrorContains(t, err, "00000000-0000-0000-0000-000000000003")
}
