package republish

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/cdc/relay"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/stream"
)

// Debezium writes a record without a value if the publication omits the payload.
func TestComparison_ReplacesRecordsWithoutPayload(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	dsn := testkit.DB(t, sagastore.Migrate)
	kafka := stream.New(t, 1)
	cfg := Config{Env: testkit.Env(testkit.Pool(t, dsn), kafka.Brokers...)}
	cfg.DSN = dsn
	spec, err := sources.Parse("shop.yaml", []byte("aggregate: shop\noutbox: {table: public.log}\nfields: {id: n}\n"+
		"created_by: Placed\ncanceled_by: Canceled\nunique_by: {Placed: id, Canceled: id}"))
	require.NoError(t, err)
	topic := spec.Topic(cfg.Namespace)
	_, err = kafka.Admin.CreateTopic(ctx, 1, 1, nil, topic)
	require.NoError(t, err)
	_, err = cfg.Pool.Exec(ctx, "CREATE TABLE public.log (n bigint, aggregateid text, type text, payload text)")
	require.NoError(t, err)
	f := newFixture(t, dsn, "int8")
	f.outbox.Spec = spec

	const payload = `{"total": 1}`
	for n, row := range []struct {
		key, eventType string
		payload        any
		resolution     any // of its dead letter, if it has one
	}{
		{"dead letter", "Placed", payload, ""},
		{"unread", "Placed", payload, nil},
		{"dismissed", "Placed", payload, "dismissed"},
		{"null in the table", "Placed", nil, ""},
		{"unread cancel", "Canceled", payload, nil},
		{"applied cancel", "Canceled", payload, nil},
	} {
		_, err = cfg.Pool.Exec(ctx, "INSERT INTO public.log VALUES ($1, $2, $3, $4)", n, row.key, row.eventType, row.payload)
		require.NoError(t, err)
		kafka.Write(&kgo.Record{Topic: topic, Key: []byte(row.key), Headers: []kgo.RecordHeader{
			{Key: schemas.HeaderID, Value: []byte(strconv.Itoa(n))}, {Key: schemas.HeaderEventType, Value: []byte(row.eventType)},
		}})
		if row.resolution != nil {
			f.exec(`INSERT INTO ebb.dead_letters (topic, topic_id, partition, record_offset, reason, headers, resolution)
				VALUES ($1, gen_random_uuid(), 0, $2, 'no payload', '[]', $3)`, topic, n, row.resolution)
		}
	}

	mapping := inbox.NewMapping(cfg.Namespace, spec, kafka.Codec)
	require.NoError(t, f.loadTopic(ctx, cfg, mapping))
	f.exec(`INSERT INTO sightings (event, aggregate_id, id, type, at, place)
		SELECT event, aggregate_id, '', '', at, 'cancels' FROM sightings WHERE aggregate_id = 'applied cancel'`)
	require.NoError(t, f.loadRows(ctx, relay.Config{Env: cfg.Env}, mapping))
	require.NoError(t, f.match(ctx))
	found, err := f.findLosses(ctx, false)
	require.NoError(t, err)
	require.Zero(t, found.count)
	require.Zero(t, found.updated.total, "no row was updated")
	plan := newPlan(f.outbox, time.Time{})
	p := planner{Plan: &plan, ebb: f.db.Conn}
	require.NoError(t, p.run(ctx, f.comparison))
	var sent []string
	require.NoError(t, f.db.QueryRow(ctx, `SELECT array_agg(aggregate_id ORDER BY aggregate_id)
		FROM sends JOIN table_rows USING (key) WHERE hold_reason = ''`).Scan(&sent))
	require.Equal(t, []string{"dead letter", "unread", "unread cancel"}, sent)
}
