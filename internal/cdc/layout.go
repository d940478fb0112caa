package cdc

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/sources"
)

// Layout is a source's mapping together with the columns of its table.
type Layout struct {
	Spec *sources.Spec
	// Columns maps column names to base type names. It is empty if the table does not exist.
	Columns map[string]string
	// NotNull lists the columns that have a NOT NULL constraint.
	NotNull []string
	// Sequenced lists the columns whose default is the next value of an uncached sequence, and Clocked
	// those whose default is clock_timestamp(). Both are evaluated at the insert, and so after the
	// service has locked the aggregate. In contrast, now() is the start of the transaction.
	Sequenced, Clocked []string
}

// Each session takes its own range from a cached sequence, and so does an ORM from one with a larger
// increment.
var layoutSQL = `SELECT jsonb_object_agg(attname, coalesce(b.typname, t.typname)),
	array_agg(attname::text) FILTER (WHERE attnotnull),
	array_agg(attname::text) FILTER (WHERE EXISTS (SELECT FROM pg_sequence WHERE seqcache = 1 AND seqincrement = 1 AND (
		pg_get_expr(adbin, adrelid) = format('nextval(%L::regclass)', seqrelid::regclass)
		OR attidentity <> '' AND seqrelid IN (SELECT objid FROM pg_depend
			WHERE classid = 'pg_class'::regclass AND refobjid = attrelid AND refobjsubid = attnum AND deptype = 'i')))),
	array_agg(attname::text) FILTER (WHERE pg_get_expr(adbin, adrelid) = 'clock_timestamp()')
FROM pg_attribute JOIN pg_type t ON t.oid = atttypid LEFT JOIN pg_type b ON b.oid = t.typbasetype
	LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum
WHERE attnum > 0 AND attrelid = ` + pgsession.TableOID("$1")

// ReadLayout reads the columns of a source's table. It requires no privileges.
func ReadLayout(ctx context.Context, conn pgsession.Database, spec *sources.Spec) (Layout, error) {
	l := Layout{Spec: spec}
	err := conn.QueryRow(ctx, layoutSQL, spec.Outbox.Table).Scan(&l.Columns, &l.NotNull, &l.Sequenced, &l.Clocked)
	if err != nil {
		return l, fmt.Errorf("read columns of %s: %w", spec.Outbox.Table, err)
	}
	return l, nil
}

// Exists reports whether the table exists.
func (l Layout) Exists() bool { return len(l.Columns) > 0 }

// Timed reports whether rows record when they were written.
func (l Layout) Timed() bool { return !l.Spec.Fields.Time.IsZero() }

// Zoneless reports whether times are in an unknown time zone.
func (l Layout) Zoneless() bool { return l.Columns[l.Spec.Fields.Time.Name] == "timestamp" }

// Dated reports whether rows record an absolute time.
func (l Layout) Dated() bool { return l.Timed() && !l.Zoneless() }

// Serial reports whether IDs are integers, which a restored database may issue again.
func (l Layout) Serial() bool {
	return slices.Contains([]string{"int2", "int4", "int8"}, l.Columns[l.Spec.Fields.ID.Name])
}

// OrderedByID reports whether IDs increase in the commit order of an aggregate's rows.
func (l Layout) OrderedByID() bool {
	return l.Serial() && slices.Contains(l.Sequenced, l.Spec.Fields.ID.Name)
}

// OrderedByTime reports whether times increase in the commit order of an aggregate's rows. A time
// without a zone does not, because it depends on the session and goes back in the fall.
func (l Layout) OrderedByTime() bool {
	column := l.Spec.Fields.Time.Name
	return l.Columns[column] == "timestamptz" && slices.Contains(l.Clocked, column)
}

// ClockAge returns how many transactions ago the time column got its current default, or [math.MaxInt32] if it has
// no default.
//
// Only the rows written since then are ordered by their time. For example, a service may change the default from
// now() to clock_timestamp(), but its older rows still hold the time at which their transaction began. A row is
// one of those if its age(xmin) is at least the result. Compare the two in one transaction, because ages grow.
func (l Layout) ClockAge(ctx context.Context, conn pgsession.Database) (age int, err error) {
	// A negative age has wrapped around, so that default is older than any row of interest.
	query := `SELECT coalesce(min(age(d.xmin)), $3) FROM pg_attrdef d JOIN pg_attribute ON attrelid = adrelid AND attnum = adnum
		WHERE adrelid = ` + pgsession.TableOID("$1") + ` AND attname = $2 AND age(d.xmin) >= 0`
	err = conn.QueryRow(ctx, query, l.Spec.Outbox.Table, l.Spec.Fields.Time.Name, math.MaxInt32).Scan(&age)
	if err != nil {
		return 0, fmt.Errorf("read the default of the time column of %s: %w", l.Spec.Outbox.Table, err)
	}
	return age, nil
}

// Versioned reports whether rows carry their aggregate's version.
func (l Layout) Versioned() bool { return !l.Spec.Fields.Version.IsZero() }

// Limitations describes the guarantees that the table cannot support, each with its remedy.
func (l Layout) Limitations() (out []string) {
	const addTime = "map the row's time as fields.time, or first add `created_at timestamptz DEFAULT clock_timestamp()`"
	switch {
	case l.Spec.Outbox.RowsDeleted():
		out = append(out, "rows are deleted: Ebb cannot audit them, and after a lost slot or topic the service must publish them again; "+
			"keep rows for a few days and remove outbox.rows")
	case !l.Timed():
		out = append(out, "no time column: a recovery cannot tell lost rows from those past retention and will hold them; "+addTime)
	case l.Zoneless():
		out = append(out, "the time column has no time zone: a recovery will hold rows within a day of the retention horizon; "+
			"change its type to timestamptz")
	}
	if !l.Spec.Outbox.RowsDeleted() && !l.Versioned() && !l.OrderedByID() && !l.OrderedByTime() {
		remedy := addTime
		if column := l.Spec.Fields.Time.Name; l.Columns[column] == "timestamptz" {
			remedy = fmt.Sprintf("run `ALTER TABLE %s ALTER %s SET DEFAULT clock_timestamp()`, and let the default supply the time",
				l.Spec.Outbox.Identifier(), pgx.Identifier{column}.Sanitize())
		}
		out = append(out, "no column orders the rows: a recovery will hold aggregates that lost several events; "+remedy)
	}
	if f := l.Spec.Fields; !l.Spec.Outbox.RowsDeleted() && (f.ID.Path != nil || f.Key.Path != nil) {
		out = append(out, "the ID or key is a path: if its column is updated in a row that predates the source, a recovery may send that row; "+
			"never update the column, or map plain columns")
	}
	if !l.Versioned() {
		out = append(out,
			"no version column: events are ordered by Kafka offset, so a late event or added partitions can require operator action; "+
				"fields.version (a bigint that increases per aggregate) avoids this, but can be added only before Ebb stores the first event")
	}
	return out
}

// columnOf returns the quoted column from which a field is read.
func columnOf(spec *sources.Spec, f sources.Field) string {
	return pgx.Identifier{cmp.Or(f.Name, spec.Fields.Payload.Name)}.Sanitize()
}

// A row's key is a hash of its ID, followed by a hash of its ID and its aggregate's ID. Sizes are in bytes.
const (
	hashSize   = 8
	rowKeySize = 2 * hashSize
)

// RowKeySQL returns an expression that identifies a row of a source's table by the columns of its ID
// and its key. Unlike xmin or ctid, it survives an update, a dump and a copy of the table.
func RowKeySQL(spec *sources.Spec) string {
	hash := func(columns string) string {
		return fmt.Sprintf("substr(sha256(convert_to(concat_ws('/', %s), 'UTF8')), 1, %d)", columns, hashSize)
	}
	id := columnOf(spec, spec.Fields.ID)
	return "(" + hash(id) + " || " + hash(id+", "+columnOf(spec, spec.Fields.Key)) + ")"
}

// RowKey evaluates [RowKeySQL] for the text of a row's ID column and key column. A null value is nil.
func RowKey(id, key []byte) []byte {
	var hashes []byte
	var parts [][]byte
	for _, value := range [][]byte{id, key} {
		if value != nil {
			parts = append(parts, value)
		}
		sum := sha256.Sum256(bytes.Join(parts, []byte("/")))
		hashes = append(hashes, sum[:hashSize]...)
	}
	return hashes
}

// MaxZoneOffset bounds the error of a time that was written in an unknown time zone.
const MaxZoneOffset = 26 * time.Hour
