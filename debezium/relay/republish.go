package relay

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/internal/failpoint"
	"github.com/ebbline/ebb/internal/kafkaclient"
	"github.com/ebbline/ebb/internal/pgsession"
	"github.com/ebbline/ebb/kafka/topics"
	"github.com/ebbline/ebb/schemas"
)

// Selection lists the rows to republish from one table, in the order in which they are sent.
type Selection struct {
	Table string // schema.table
	Rows  []SelectedRow
}

// SelectedRow is a row to republish.
type SelectedRow struct {
	// Key is the row's value of [cdc.RowKeySQL].
	Key []byte
	// Time is sent in the header [schemas.HeaderRowTime], unless it is zero.
	Time time.Time
}

// Republish resends to Kafka all events created in published outboxes since the given time, and
// returns the number sent. The records and their IDs are identical to those written by Run and the
// Debezium connector, so consumers can deduplicate them.
//
// Republish restores events lost from a slot or topic. Call it after creating the new slot, so that
// every committed row is either visible or captured by the slot. It returns an error if the slot is
// in use, because concurrent streaming could reorder an aggregate's events. It does not modify the
// database and is safe to repeat.
//
// For a table that has a selection, the selected rows are sent instead.
func Republish(ctx context.Context, cfg Config, since time.Time, selections ...Selection) (int, error) {
	cfg = cfg.withDefaults()
	if err := cfg.validate(); err != nil {
		return 0, err
	}
	conn, err := pgsession.Connect(ctx, cfg.DSN, "ebb-republish")
	if err != nil {
		return 0, fmt.Errorf("connect to PostgreSQL: %w", err)
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }()
	var holder int
	err = conn.QueryRow(ctx, "SELECT active_pid FROM pg_replication_slots WHERE slot_name = $1 AND active", cfg.Slot).Scan(&holder)
	if err == nil {
		return 0, fmt.Errorf("republish events: stop the slot's reader first: %w", &slotBusyError{slot: cfg.Slot, holder: holder})
	}
	if !errors.Is(err, pgx.ErrNoRows) {
		return 0, fmt.Errorf("read slot %q: %w", cfg.Slot, err)
	}
	outboxes, err := publishedOutboxes(ctx, conn, cfg.Publication)
	if err != nil {
		return 0, err
	}
	client, err := kafkaclient.New(cfg.Brokers, eventOptions(cfg))
	if err != nil {
		return 0, fmt.Errorf("kafka client: %w", err)
	}
	defer client.Close()
	r := &republisher{cfg, conn, client, kgo.AbortingFirstErrPromise(client), map[string]bool{}}
	total := 0
	for _, o := range outboxes {
		n, err := r.send(ctx, o, since, selections)
		total += n
		if err = errors.Join(err, r.acked.Err()); err != nil {
			return total, fmt.Errorf("republish events from %s.%s: %w", o.Namespace, o.RelationName, err)
		}
	}
	return total, nil
}

// republisher sends outbox rows to Kafka.
type republisher struct {
	cfg    Config
	conn   *pgx.Conn
	client *kgo.Client
	acked  *kgo.FirstErrPromise // shared by all records
	topics map[string]bool      // topics known to exist
}

// republishQuery returns the query for the outbox's columns, followed by the row time header.
// Without a selection, it returns the rows created since the given time, oldest first, or all rows
// if the outbox has no created_at column.
func republishQuery(outbox *pglogrepl.RelationMessage, since time.Time, selections []Selection) (sql string, args []any) {
	columns := make([]string, len(outbox.Columns))
	for i, c := range outbox.Columns {
		columns[i] = c.Name
	}
	list, table := strings.Join(columns, ", "), pgx.Identifier{outbox.Namespace, outbox.RelationName}.Sanitize()
	if i := slices.IndexFunc(selections, func(s Selection) bool { return s.Table == outbox.Namespace+"."+outbox.RelationName }); i >= 0 {
		var keys [][]byte
		var times []pgtype.Text
		for _, row := range selections[i].Rows {
			keys = append(keys, row.Key)
			times = append(times, pgtype.Text{String: row.Time.UTC().Format(time.RFC3339Nano), Valid: !row.Time.IsZero()})
		}
		return "SELECT " + list + ", s.at FROM " + table + " JOIN unnest($1::bytea[], $2::text[]) WITH ORDINALITY AS s (key, at, n) " +
			"ON s.key = " + cdc.RowKeySQL + " ORDER BY s.n", []any{keys, times}
	}
	sql = "SELECT " + list + ", NULL::text FROM " + table
	if slices.Contains(columns, "created_at") {
		sql, args = sql+" WHERE created_at >= $1", []any{since}
	}
	return sql + " ORDER BY " + RowOrder(outbox.Namespace, columns), args
}

// send sends the rows that republishQuery returns.
func (r *republisher) send(
	ctx context.Context, outbox *pglogrepl.RelationMessage, since time.Time, selections []Selection,
) (sent int, err error) {
	router := &router{baseType: r.baseType, plans: map[uint32]*plan{}, maxBytes: int(r.cfg.MaxRecordBytes) - batchOverhead}
	if err := router.relation(outbox); err != nil {
		return 0, err
	}
	sql, args := republishQuery(outbox, since, selections)
	rows, err := r.conn.Query(ctx, sql, append([]any{pgx.QueryResultFormats{pgx.BinaryFormatCode}}, args...)...)
	if err != nil {
		return 0, err
	}
	defer rows.Close()
	row := make([]cell, len(outbox.Columns))
	for ; rows.Next(); sent++ {
		for i, value := range rows.RawValues()[:len(row)] {
			row[i] = cell{kind: cellNull}
			if value != nil {
				row[i] = cell{cellBinary, bytes.Clone(value)}
			}
		}
		record, err := router.validate(router.plans[outbox.RelationID], row)
		if err != nil {
			return sent, err
		}
		if at := rows.RawValues()[len(row)]; at != nil {
			record.Headers = append(record.Headers, kgo.RecordHeader{Key: schemas.HeaderRowTime, Value: bytes.Clone(at)})
		}
		if !r.topics[record.Topic] {
			if err := topics.EnsureDefault(ctx, r.client, record.Topic); err != nil {
				return sent, err
			}
			r.topics[record.Topic] = true
		}
		produce(ctx, r.client, outbox.Namespace+"."+outbox.RelationName, record, r.acked.Promise())
		if err := failpoint.Hit("relay.republished"); err != nil {
			return sent, err
		}
	}
	return sent, rows.Err()
}

func (r *republisher) baseType(oid uint32) (base uint32, err error) {
	err = r.conn.QueryRow(context.Background(), baseTypeSQL, oid, uint32(pgtype.TextOID)).Scan(&base)
	return base, err
}

// publishedOutboxes returns the published tables that have an aggregatetype column, including only
// the columns that the relay uses.
func publishedOutboxes(ctx context.Context, conn *pgx.Conn, publication string) ([]*pglogrepl.RelationMessage, error) {
	names := []string{"id", "aggregatetype", "aggregateid", "payload", "created_at"}
	for _, h := range headers {
		names = append(names, h.column)
	}
	rows, err := conn.Query(ctx, `
		SELECT c.oid, t.schemaname, t.tablename, array_agg(a.attname ORDER BY a.attnum), array_agg(a.atttypid ORDER BY a.attnum)
		FROM pg_publication_tables t JOIN pg_namespace n ON n.nspname = t.schemaname
			JOIN pg_class c ON c.relnamespace = n.oid AND c.relname = t.tablename
		JOIN pg_attribute a ON a.attrelid = c.oid AND a.attname = ANY($2)
		WHERE t.pubname = $1 GROUP BY 1, 2, 3 HAVING bool_or(a.attname = 'aggregatetype') ORDER BY 1`, publication, names)
	if err != nil {
		return nil, fmt.Errorf("list tables of publication %q: %w", publication, err)
	}
	out, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (*pglogrepl.RelationMessage, error) {
		m := new(pglogrepl.RelationMessage)
		var columns []string
		var types []uint32
		err := row.Scan(&m.RelationID, &m.Namespace, &m.RelationName, &columns, &types)
		for i := range types {
			m.Columns = append(m.Columns, &pglogrepl.RelationMessageColumn{Name: columns[i], DataType: types[i]})
		}
		return m, err
	})
	if err != nil {
		return nil, fmt.Errorf("list tables of publication %q: %w", publication, err)
	}
	return out, nil
}

// RowOrder returns the ORDER BY list for an outbox. A row never sorts before a lower version
// of its aggregate, even if the writer's clock went backward. In Ebb's own outbox the version is
// that of the saga's event, which does not order the rows.
func RowOrder(schema string, columns []string) string {
	has := func(name string) bool { return slices.Contains(columns, name) }
	order := slices.DeleteFunc([]string{"created_at", "version", "id"}, func(name string) bool { return !has(name) })
	if has("created_at") && has("version") && schema != "ebb" {
		// Versions are compared as text, because the column may have any type. Zero means
		// unversioned.
		order[0] = `max(created_at) OVER (PARTITION BY aggregatetype, aggregateid, version::text = '0'
			ORDER BY length(version::text), version::text, created_at)`
	}
	return strings.Join(order, ", ")
}
