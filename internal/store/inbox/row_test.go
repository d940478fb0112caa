package inbox_test

import (
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/cdc/relay"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
)

// outboxHotel is a hotel whose source is a table. The test streams its rows.
type outboxHotel struct {
	*hotel
	spec *sources.Spec
	conn *pgx.Conn
}

// newOutboxHotel adds a source whose table already has a booking and a cancel, with the IDs 1 and 2.
func newOutboxHotel(t *testing.T, fields string) outboxHotel {
	t.Helper()
	return newOutboxHotelWithRules(t, fields, "Placed: id, Canceled: id")
}

// newOutboxHotelWithRules is like newOutboxHotel, with the given entries in unique_by.
func newOutboxHotelWithRules(t *testing.T, fields, rules string) outboxHotel {
	t.Helper()
	ctx := t.Context()
	dsn := testkit.DB(t)
	slot := testkit.Name(t, "slot")
	spec, err := sources.Parse("booking.yaml", []byte("aggregate: booking\noutbox: {table: public.log}\nfields: {"+fields+"}\n"+
		"created_by: Placed\ncanceled_by: Canceled\nunique_by: {"+rules+"}"))
	require.NoError(t, err)
	conn, err := pgx.Connect(ctx, dsn)
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close(ctx) })
	_, err = conn.Exec(ctx, "CREATE TABLE log (id bigint, aggregateid text, type text, payload jsonb, bytes bytea, at timestamptz);"+
		cdc.CreatePublicationSQL(spec.Stream(slot).Publication, spec.Outbox.Table))
	require.NoError(t, err)
	h := outboxHotel{hotel: newHotel(t), spec: spec, conn: conn}
	h.topic = spec.Topic(names.Default)
	_, err = h.kafka.Admin.CreateTopic(ctx, 1, 1, nil, h.topic)
	require.NoError(t, err)
	h.insert(1, "old", "Placed", time.Now())
	h.insert(2, "old", "Canceled", time.Now())
	_, err = cdc.StartSource(ctx, h.pool, spec, dsn, slot)
	require.NoError(t, err)
	_, err = h.store.Definitions.RegisterSource(ctx, spec)
	require.NoError(t, err)
	h.applyDestinations("Placed", "payment")
	return h
}

func (h outboxHotel) insert(id int, key, eventType string, at time.Time) {
	h.t.Helper()
	_, err := h.conn.Exec(h.t.Context(), `INSERT INTO log SELECT $1, $2, $3, body, convert_to(body::text, 'UTF8'), $4
		FROM jsonb_build_object('id', $1::bigint, 'ref', $2::text) AS body`, id, key, eventType, at)
	require.NoError(h.t, err)
}

// stream publishes the rows that satisfy a condition, after change has edited each record, and ingests them.
func (h outboxHotel) stream(condition string, change func(*kgo.Record)) {
	h.t.Helper()
	query := relay.Query{Tail: "WHERE " + condition + " ORDER BY id"}
	err := relay.ReadRecords(h.t.Context(), h.conn, names.Default, h.spec, query, func(r *kgo.Record, _ []pgtype.Text) error {
		change(r)
		h.kafka.Write(r)
		return nil
	})
	require.NoError(h.t, err)
	h.read("payment")
	h.read(sourceReader)
}

func unchanged(*kgo.Record) {}

// results lists the sagas, the applied cancels and the dead letters.
func (h outboxHotel) results() []string {
	h.t.Helper()
	rows, _ := h.pool.Query(h.t.Context(), `SELECT 'saga ' || aggregate_id FROM ebb.sagas
		UNION ALL SELECT 'cancel ' || aggregate_id FROM ebb.cancels
		UNION ALL SELECT coalesce(nullif(code, ''), 'dead letter') || ' ' || convert_from(key, 'UTF8') FROM ebb.dead_letters`)
	results, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(h.t, err)
	return results
}

func TestIngest_DoesNotApplyReinsertedPriorRows(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for name, fields := range map[string]string{
		"no time":                  "",
		"time":                     "time: at",
		"paths":                    "id: $.id, key: $.ref",
		"paths in a binary column": "id: $.id, key: $.ref, payload: bytes",
		"paths in another column":  "id: 'bytes:$.id', key: 'bytes:$.ref'",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := newOutboxHotel(t, fields)
			h.insert(3, "new", "Placed", time.Now())
			h.stream("true", unchanged)
			require.ElementsMatch(t, []string{"doubtful_event old", "doubtful_cancel old", "saga new"}, h.results())
		})
	}
}

func TestIngest_TellsPriorRowsFromOthersWithTheirID(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	later := time.Now().Add(2 * cdc.MaxZoneOffset)
	backfill := func(r *kgo.Record) {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: schemas.HeaderRowTime, Value: []byte(time.Now().Format(time.RFC3339Nano))})
	}
	for name, c := range map[string]struct {
		key    string
		at     time.Time
		change func(*kgo.Record)
		want   string
	}{
		"key erased":                {"erased", time.Now(), unchanged, "doubtful_event erased"},
		"reloaded with a new time":  {"old", later, unchanged, "doubtful_event old"},
		"ID reused":                 {"new", later, unchanged, "saga new"},
		"backfill":                  {"old", time.Now(), backfill, "saga old"},
		"record of an older stream": {"old", time.Now(), func(r *kgo.Record) { r.Timestamp = time.Now().Add(-time.Minute) }, "saga old"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := newOutboxHotel(t, "time: at")
			_, err := h.conn.Exec(t.Context(), "DELETE FROM log")
			require.NoError(t, err)
			h.insert(1, c.key, "Placed", c.at)
			h.stream("true", c.change)
			require.Equal(t, []string{c.want}, h.results())
		})
	}
}

// Debezium writes a record without a value if the publication omits the payload.
func TestIngest_LetsRowReplaceRecordWithoutPayload(t *testing.T) {
	t.Parallel()
	h := newOutboxHotel(t, "")
	omitPayload := func(r *kgo.Record) { r.Value = nil }
	h.insert(3, "new", "Placed", time.Now())
	h.stream("id = 3", omitPayload)
	require.Equal(t, []string{"dead letter new"}, h.results())
	h.stream("id = 3", unchanged)
	require.ElementsMatch(t, []string{"dead letter new", "saga new"}, h.results())

	h.insert(4, "new", "Canceled", time.Now())
	h.stream("id = 4", omitPayload)
	require.Contains(t, h.results(), "cancel new", "a cancel needs no payload")
}

func TestIngest_WaitsForPayloadOfCancelThatNamesItsAttempt(t *testing.T) {
	t.Parallel()
	h := newOutboxHotelWithRules(t, "", "Placed: $.ref, Canceled: $.ref")
	h.insert(3, "new", "Placed", time.Now())
	h.stream("id = 3", unchanged)
	h.insert(4, "new", "Canceled", time.Now())
	h.stream("id = 4", func(r *kgo.Record) { r.Value = nil })
	require.ElementsMatch(t, []string{"saga new", "dead letter new"}, h.results())
	h.stream("id = 4", unchanged)
	require.ElementsMatch(t, []string{"saga new", "dead letter new", "cancel new"}, h.results())
}

func TestMayPredateSource_FindsPriorRowOfAnyType(t *testing.T) {
	t.Parallel()
	h := newOutboxHotel(t, "")
	for id, want := range map[string]bool{"1": true, "3": false} {
		e, err := inbox.NewMapping(names.Default, h.spec, nil).Event(t.Context(), &kgo.Record{
			Key: []byte("old"), Headers: []kgo.RecordHeader{
				{Key: schemas.HeaderID, Value: []byte(id)}, {Key: schemas.HeaderEventType, Value: []byte("Legacy")},
			},
		})
		require.NoError(t, err)
		got, err := h.store.Inbox.MayPredateSource(t.Context(), e)
		require.NoError(t, err)
		require.Equal(t, want, got, id)
	}
}
