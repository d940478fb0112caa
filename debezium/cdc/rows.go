package cdc

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/pgsession"
	"github.com/ebbline/ebb/sources"
)

// Row is a row of a source's table, without its payload. A field that is unmapped, null or
// unreadable has its zero value.
type Row struct {
	// Key is the row's value of [RowKeySQL].
	Key                   []byte
	ID, AggregateID, Type string
	Version               int64
	Time                  time.Time
	// Digest is the SHA-256 of the payload. It is nil if the payload is only part of its column, or is so
	// large that its record may hold a placeholder.
	Digest []byte
	// Prior reports whether the row predates the source, and Skipped whether an operator excluded it.
	Prior, Skipped bool
}

// maxDigested is the size above which the relay may replace a payload.
const maxDigested = 512 << 10

// Rows reads the source's rows through conn, in their most likely commit order. It omits rows of other
// aggregate types, and rows known to be older than since. ebb is Ebb's database.
func (l Layout) Rows(ctx context.Context, ebb, conn pgsession.Database, since time.Time) ([]Row, error) {
	f := l.Spec.Fields
	fields := []sources.Field{f.ID, f.Key, f.Type, f.Version, f.Time, f.Aggregate}
	var key, digest []byte
	cells := make([][]byte, len(fields))
	targets := []any{&key, &digest}
	for i := range cells {
		targets = append(targets, &cells[i])
	}
	var rows []Row
	found, _ := conn.Query(ctx, l.rowsSQL(fields), since) // ForEachRow returns the error
	_, err := pgx.ForEachRow(found, targets, func() error {
		text := func(i int) string { return fieldText(fields[i], cells[i]) }
		r := Row{Key: key, Digest: digest, ID: text(0), AggregateID: text(1), Type: text(2), Time: parseTime(text(4))}
		r.Version, _ = strconv.ParseInt(text(3), 10, 64)
		// Readers decide on a row whose aggregate type is unreadable.
		if owner := text(5); (owner == "" || l.Spec.Owns(owner)) && (r.Time.IsZero() || !r.Time.Before(since)) {
			rows = append(rows, r)
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read rows of %s: %w", l.Spec.Outbox.Table, err)
	}
	l.sort(rows)
	for batch := range slices.Chunk(rows, 10_000) {
		if err := markExcluded(ctx, ebb, l.Spec.Aggregate, batch); err != nil {
			return nil, fmt.Errorf("read excluded rows: %w", err)
		}
	}
	return rows, nil
}

// rowsSQL selects the row key, the digest and the column of each field. Its parameter is the earliest time.
func (l Layout) rowsSQL(fields []sources.Field) string {
	f := l.Spec.Fields
	digest := "NULL::bytea"
	if payload := l.bytesSQL(f.Payload); f.Payload.Path == nil {
		digest = fmt.Sprintf("CASE WHEN length(%s) <= %d THEN sha256(%[1]s) END", payload, maxDigested)
	}
	list := []string{RowKeySQL(l.Spec), digest}
	for _, field := range fields {
		list = append(list, l.bytesSQL(field))
	}
	at := cmp.Or(l.timestampSQL(f.Time), "NULL")
	// Transaction IDs are assigned at the first write, not at commit. They are only good enough to
	// propose an order to the operator.
	return fmt.Sprintf("SELECT %s FROM %s WHERE coalesce(%s >= $1::timestamptz, true) ORDER BY age(xmin) DESC, ctid",
		strings.Join(list, ", "), l.Spec.Outbox.Identifier(), at)
}

// timestampSQL returns a field's column as timestamptz, or "" if it has another type. Like the streams,
// it reads a time without a zone as UTC.
func (l Layout) timestampSQL(f sources.Field) string {
	switch l.Columns[f.Name] {
	case "timestamptz":
		return columnOf(l.Spec, f)
	case "timestamp":
		return "(" + columnOf(l.Spec, f) + " AT TIME ZONE 'UTC')"
	}
	return ""
}

// bytesSQL returns a field's column as the bytes that a stream copies.
func (l Layout) bytesSQL(f sources.Field) string {
	column := columnOf(l.Spec, f)
	switch at := l.timestampSQL(f); {
	case f.IsZero() || f.Const != "":
		return "NULL::bytea"
	case l.Columns[cmp.Or(f.Name, l.Spec.Fields.Payload.Name)] == "bytea":
		return column + "::bytea"
	case at != "":
		column = "to_char(" + at + ` AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"')`
	}
	return "convert_to(" + column + "::text, 'UTF8')"
}

// fieldText evaluates a field, given the content of its column.
func fieldText(f sources.Field, column []byte) string {
	if f.Path == nil {
		return cmp.Or(f.Const, string(column))
	}
	doc, _ := sources.ParseDocument(column) // an invalid document has no values
	text, _ := f.Text(doc)
	return text
}

// parseTime parses RFC 3339, or a Unix time whose unit it infers from the magnitude.
func parseTime(text string) time.Time {
	n, err := strconv.ParseInt(text, 10, 64)
	switch {
	case err != nil:
		at, _ := time.Parse(time.RFC3339Nano, text)
		return at
	case n < 1e11:
		return time.Unix(n, 0)
	case n < 1e14:
		return time.UnixMilli(n)
	case n < 1e17:
		return time.UnixMicro(n)
	}
	return time.Unix(0, n)
}

// sort orders rows by time and serial ID. It then rearranges each aggregate's rows by version, which
// holds even if the writer's clock went backward.
func (l Layout) sort(rows []Row) {
	serial := l.Serial()
	slices.SortStableFunc(rows, func(a, b Row) int {
		if c := a.Time.Compare(b.Time); c != 0 || !serial {
			return c
		}
		return cmp.Or(cmp.Compare(len(a.ID), len(b.ID)), cmp.Compare(a.ID, b.ID))
	})
	versioned := map[string][]Row{}
	for _, r := range rows {
		if r.Version != 0 {
			versioned[r.AggregateID] = append(versioned[r.AggregateID], r)
		}
	}
	for _, own := range versioned {
		slices.SortStableFunc(own, func(a, b Row) int { return cmp.Compare(a.Version, b.Version) })
	}
	for i, r := range rows {
		if own := versioned[r.AggregateID]; r.Version != 0 {
			rows[i], versioned[r.AggregateID] = own[0], own[1:]
		}
	}
}

func markExcluded(ctx context.Context, ebb pgsession.Database, aggregate string, rows []Row) error {
	keys := make([][]byte, len(rows))
	for i, r := range rows {
		keys[i] = r.Key
	}
	found, _ := ebb.Query(ctx, `SELECT r.n - 1, x.prior FROM unnest($2::bytea[]) WITH ORDINALITY AS r (key, n)
		JOIN ebb.excluded_rows x ON x.aggregate = $1 AND x.key = r.key`, aggregate, keys)
	var i int
	var prior bool
	_, err := pgx.ForEachRow(found, []any{&i, &prior}, func() error {
		rows[i].Prior, rows[i].Skipped = prior, !prior
		return nil
	})
	return err
}
