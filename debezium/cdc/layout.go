package cdc

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/pgsession"
	"github.com/ebbline/ebb/sources"
)

// Layout is a source's mapping together with the columns of its table.
type Layout struct {
	Spec *sources.Spec
	// Columns maps column names to base type names. It is empty if the table does not exist.
	Columns map[string]string
	// NotNull lists the columns that have a NOT NULL constraint.
	NotNull []string
}

// ReadLayout reads the columns of a source's table. It requires no privileges.
func ReadLayout(ctx context.Context, conn pgsession.Database, spec *sources.Spec) (Layout, error) {
	l := Layout{Spec: spec}
	err := conn.QueryRow(ctx, `SELECT jsonb_object_agg(attname, coalesce(b.typname, t.typname)),
			array_agg(attname::text) FILTER (WHERE attnotnull)
		FROM pg_attribute JOIN pg_type t ON t.oid = atttypid LEFT JOIN pg_type b ON b.oid = t.typbasetype
		WHERE attnum > 0 AND attrelid = `+pgsession.TableOID("$1"), spec.Outbox.Table).Scan(&l.Columns, &l.NotNull)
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

// Serial reports whether IDs are integers, which are assumed to increase within an aggregate.
func (l Layout) Serial() bool {
	return slices.Contains([]string{"int2", "int4", "int8"}, l.Columns[l.Spec.Fields.ID.Name])
}

// Versioned reports whether rows carry their aggregate's version.
func (l Layout) Versioned() bool { return !l.Spec.Fields.Version.IsZero() }

// Limitations describes the guarantees that the table cannot support, each with its remedy.
func (l Layout) Limitations() (out []string) {
	const addTime = "add `created_at timestamptz DEFAULT clock_timestamp()` and map it as fields.time"
	switch {
	case l.Spec.Outbox.RowsDeleted():
		out = append(out, "rows are deleted: Ebb cannot audit them, and after a lost slot or topic the service must publish them again; "+
			"keep rows for a few days and remove outbox.rows")
	case !l.Timed():
		out = append(out, "no time column: a recovery cannot tell lost rows from those past retention and will hold them; "+addTime)
		if !l.Serial() && !l.Versioned() {
			out = append(out, "no column orders the rows: a recovery will hold aggregates that lost several events; "+addTime)
		}
	case l.Zoneless():
		out = append(out, "the time column has no time zone: a recovery will hold rows within a day of the retention horizon; "+
			"change its type to timestamptz")
	}
	if f := l.Spec.Fields; !l.Spec.Outbox.RowsDeleted() && (f.ID.Path != nil || f.Key.Path != nil) {
		out = append(out, "the ID or key is a path: if its column is updated in a row that predates the source, a recovery will send that row; "+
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

// RowKeySQL returns an expression that identifies a row of a source's table by the columns of its ID
// and its key. Unlike xmin or ctid, it survives an update, a dump and a copy of the table.
func RowKeySQL(spec *sources.Spec) string {
	return fmt.Sprintf("sha256(convert_to(concat_ws('/', %s, %s), 'UTF8'))", columnOf(spec, spec.Fields.ID), columnOf(spec, spec.Fields.Key))
}

// MaxZoneOffset bounds the error of a time that was written in an unknown time zone.
const MaxZoneOffset = 26 * time.Hour
