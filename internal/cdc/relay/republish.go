package relay

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/process/failpoint"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/schemas"
)

// SelectedRow is a row to republish.
type SelectedRow struct {
	// Key is the row's value of [cdc.RowKeySQL].
	Key []byte
	// Location is the row's ctid.
	Location string
	// Time is sent in the header [schemas.HeaderRowTime], unless it is zero.
	Time time.Time
	// InDoubt and HoldReason are sent in the headers [schemas.HeaderInDoubt] and
	// [schemas.HeaderHoldReason], unless they are zero.
	InDoubt    bool
	HoldReason string
}

// headers returns the headers that a recovery adds to the row's record.
func (r SelectedRow) headers() []kgo.RecordHeader {
	var headers []kgo.RecordHeader
	if !r.Time.IsZero() {
		headers = append(headers, kgo.RecordHeader{Key: schemas.HeaderRowTime, Value: []byte(r.Time.UTC().Format(time.RFC3339Nano))})
	}
	if r.InDoubt {
		headers = append(headers, kgo.RecordHeader{Key: schemas.HeaderInDoubt, Value: []byte("true")})
	}
	if r.HoldReason != "" {
		headers = append(headers, kgo.RecordHeader{Key: schemas.HeaderHoldReason, Value: []byte(r.HoldReason)})
	}
	return headers
}

// Republisher sends outbox rows to Kafka, as the records that the relay and Debezium write. Nothing may
// read the slot meanwhile, because that could reorder an aggregate's events.
type Republisher struct {
	cfg    Config
	conn   *pgx.Conn
	client *producer
	acked  *kgo.FirstErrPromise // shared by all records
	topics map[string]bool      // topics known to exist
}

// NewRepublisher returns a Republisher that reads rows through conn.
func NewRepublisher(cfg Config, conn *pgx.Conn) (*Republisher, error) {
	cfg = cfg.withDefaults()
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	cfg.MaxBufferedBytes = min(cfg.MaxBufferedBytes, maxRepublishedBytes)
	client, err := newProducer(cfg)
	if err != nil {
		return nil, fmt.Errorf("kafka client: %w", err)
	}
	return &Republisher{cfg, conn, client, kgo.AbortingFirstErrPromise(client.Client), map[string]bool{}}, nil
}

// maxRepublishedBytes limits the unacknowledged records of a Republisher, which reads faster than any
// service writes.
const maxRepublishedBytes = 16 << 20

// Close closes the Kafka client.
func (r *Republisher) Close() { r.client.Close() }

// Query selects rows for ReadRecords.
type Query struct {
	// Extra lists SQL expressions whose values are returned as text with each record.
	Extra []string
	// Tail follows the table name in the statement, for example "WHERE id > $1 ORDER BY id".
	Tail string
	Args []any
}

// ReadRecords calls each with the record that the relay would write for each selected row of a
// source's table. It returns a *TableError if the table does not match the mapping. each must not
// use conn or retain extra.
func ReadRecords(
	ctx context.Context, conn *pgx.Conn, ns names.Namespace, spec *sources.Spec, q Query, each func(r *kgo.Record, extra []pgtype.Text) error,
) error {
	t, err := checkedTable(ctx, conn, spec)
	if err != nil {
		return err
	}
	// Select only mapped columns, because others may have no binary format or be unreadable.
	fields := mappedFields(spec, t.columns)
	columns := slices.DeleteFunc(slices.Clone(t.columns), func(c tableColumn) bool {
		return !slices.ContainsFunc(fields, func(f mappedField) bool { return f.Name == c.Name })
	})
	p, _ := newPlan(ns, spec, t.columns, func(f mappedField) (column, bool) { return f.find(columns) })
	list := make([]string, len(columns))
	for i, c := range columns {
		list[i] = c.Name
	}
	err = readRows(ctx, conn, spec.Outbox.Identifier(), list, q, func(row []cell, extra []pgtype.Text) error {
		record, err := p.record(row)
		if err != nil {
			return err
		}
		return each(record, extra)
	})
	return cdc.ExplainDenied(ctx, conn, spec.Outbox, err)
}

// readRows calls each with the binary values of the given columns. It turns off row security for
// the session.
func readRows(ctx context.Context, conn *pgx.Conn, table string, columns []string, q Query, each func([]cell, []pgtype.Text) error) error {
	if _, err := conn.Exec(ctx, cdc.NoRowSecuritySQL); err != nil {
		return err
	}
	var list []string
	for _, name := range columns {
		list = append(list, table+"."+pgx.Identifier{name}.Sanitize())
	}
	for i, expr := range q.Extra {
		// The alias keeps ORDER BY from resolving a column's name to its text.
		list = append(list, fmt.Sprintf("(%s)::text AS ebb_extra_%d", expr, i))
	}
	sql := "SELECT " + strings.Join(list, ", ") + " FROM " + table + " " + q.Tail
	rows, err := conn.Query(ctx, sql, append([]any{pgx.QueryResultFormats{pgx.BinaryFormatCode}}, q.Args...)...)
	if err != nil {
		return err
	}
	defer rows.Close()
	row := make([]cell, len(columns))
	extra := make([]pgtype.Text, len(q.Extra))
	for rows.Next() {
		for i, value := range rows.RawValues() {
			switch {
			case i >= len(row):
				extra[i-len(row)] = pgtype.Text{String: string(value), Valid: value != nil}
			case value == nil:
				row[i] = cell{kind: cellNull}
			default:
				row[i] = cell{cellBinary, bytes.Clone(value)}
			}
		}
		if err := each(row, extra); err != nil {
			return err
		}
	}
	return rows.Err()
}

// SendRows sends rows of the table of Config.Source in order, and waits for Kafka to acknowledge them.
// The connection must still have the snapshot in which their locations were read.
func (r *Republisher) SendRows(ctx context.Context, rows []SelectedRow) error {
	var keys [][]byte
	var locations []string
	for _, row := range rows {
		keys = append(keys, row.Key)
		locations = append(locations, row.Location)
	}
	// Locations avoid a scan of the table. The partitions of a table share them, so keys are compared too.
	spec := r.cfg.Source
	ctid := spec.Outbox.Identifier() + ".ctid"
	q := Query{
		Extra: []string{"ebb_n"},
		Tail: `JOIN unnest($1::bytea[], $2::text[]::tid[]) WITH ORDINALITY AS ebb_selected (ebb_key, ebb_ctid, ebb_n)
			ON ebb_ctid = ` + ctid + " AND ebb_key = " + cdc.RowKeySQL(spec) + " WHERE " + ctid + " = ANY ($2::text[]::tid[]) ORDER BY ebb_n",
		Args: []any{keys, locations},
	}
	sent := 0
	err := ReadRecords(ctx, r.conn, r.cfg.Namespace, spec, q, func(record *kgo.Record, extra []pgtype.Text) error {
		n, err := strconv.Atoi(extra[0].String)
		if err != nil {
			return err
		}
		record.Headers = append(record.Headers, rows[n-1].headers()...)
		return r.publish(ctx, spec.Outbox.Table, record, &sent)
	})
	err = errors.Join(err, r.acked.Err())
	if err != nil {
		return fmt.Errorf("republish events from %s: %w", spec.Outbox.Table, err)
	}
	if sent < len(rows) {
		return fmt.Errorf("republish events from %s: %d of the rows are gone", spec.Outbox.Table, len(rows)-sent)
	}
	return nil
}

// SendTable sends the rows of a published outbox with the fixed layout that satisfy an SQL condition,
// oldest first, and returns their number once Kafka has acknowledged them. table is in schema.table form.
func (r *Republisher) SendTable(ctx context.Context, table, condition string) (sent int, err error) {
	outbox, err := publishedOutbox(ctx, r.conn, r.cfg.Publication, table)
	if err != nil {
		return 0, err
	}
	sent, err = r.send(ctx, outbox, condition)
	err = errors.Join(err, r.acked.Err())
	if err != nil {
		return sent, fmt.Errorf("republish events from %s: %w", table, err)
	}
	return sent, nil
}

func (r *Republisher) send(ctx context.Context, outbox *pglogrepl.RelationMessage, condition string) (sent int, err error) {
	router := newRouter(r.cfg, r.baseType)
	if err := router.relation(outbox); err != nil {
		return 0, err
	}
	p := router.plans[outbox.RelationID]
	columns := make([]string, len(outbox.Columns))
	for i, c := range outbox.Columns {
		columns[i] = c.Name
	}
	order := slices.DeleteFunc([]string{"created_at", "version", "id"}, func(name string) bool { return !slices.Contains(columns, name) })
	q := Query{Tail: "WHERE " + condition + " ORDER BY " + strings.Join(order, ", ")}
	table := pgx.Identifier{outbox.Namespace, outbox.RelationName}.Sanitize()
	err = readRows(ctx, r.conn, table, columns, q, func(row []cell, _ []pgtype.Text) error {
		record, err := router.validate(p, row)
		if err != nil {
			return err
		}
		return r.publish(ctx, p.table, record, &sent)
	})
	return sent, err
}

// publish sends a record and counts it in sent.
func (r *Republisher) publish(ctx context.Context, table string, record *kgo.Record, sent *int) error {
	if !r.topics[record.Topic] {
		if err := topics.EnsureDefault(ctx, r.client.Client, r.cfg.Namespace, record.Topic); err != nil {
			return err
		}
		r.topics[record.Topic] = true
	}
	r.client.produce(ctx, table, record, r.acked.Promise())
	*sent++
	return failpoint.Hit("relay.republished")
}

func (r *Republisher) baseType(oid uint32) (base uint32, err error) {
	err = r.conn.QueryRow(context.Background(), baseTypeSQL, oid, uint32(pgtype.TextOID)).Scan(&base)
	return base, err
}

// publishedOutbox describes a published table that has an aggregatetype column, including only the
// columns that the relay uses.
func publishedOutbox(ctx context.Context, conn *pgx.Conn, publication, table string) (*pglogrepl.RelationMessage, error) {
	names := []string{"id", "aggregatetype", "aggregateid", "payload", "created_at"}
	for _, h := range headers {
		names = append(names, h.column)
	}
	tables, err := cdc.PublishedTables(ctx, conn, publication)
	if err != nil {
		return nil, err
	}
	for _, t := range tables {
		if t.Schema+"."+t.Name != table || !slices.Contains(t.Columns, "aggregatetype") {
			continue
		}
		m := &pglogrepl.RelationMessage{RelationID: t.OID, Namespace: t.Schema, RelationName: t.Name}
		for i, name := range t.Columns {
			if slices.Contains(names, name) {
				m.Columns = append(m.Columns, &pglogrepl.RelationMessageColumn{Name: name, DataType: t.Types[i]})
			}
		}
		return m, nil
	}
	return nil, fmt.Errorf("publication %s does not include outbox %s", publication, table)
}
