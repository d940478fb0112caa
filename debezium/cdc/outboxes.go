package cdc

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/pgsession"
)

// RowKeySQL is an expression that identifies an outbox row. Unlike xmin or ctid, it survives an
// update, a dump and a copy of the table.
const RowKeySQL = `sha256(convert_to(concat_ws('/', id, aggregatetype, aggregateid), 'UTF8'))`

// Outbox is a service's outbox table that is published, or that Ebb has published before.
type Outbox struct {
	// Name has the form schema.table.
	Name string
	// Columns maps column names to type names. It is empty if the table does not exist.
	Columns map[string]string
	// Start is when Ebb first published the table. It is zero if someone else did, in which case the
	// rows that predate the publication are unknown.
	Start time.Time
	// Interrupted reports whether the table has left the publication since the last recovery, even if
	// it was added back.
	Interrupted bool

	membership uint32 // zero if the table is not published
}

// Exists reports whether the table exists.
func (o Outbox) Exists() bool { return len(o.Columns) > 0 }

// Timed reports whether rows record when they were written.
func (o Outbox) Timed() bool {
	return o.Columns["created_at"] == "timestamptz" || o.Columns["created_at"] == "timestamp"
}

// Serial reports whether IDs are integers, which are assumed to increase within an aggregate.
func (o Outbox) Serial() bool {
	return slices.Contains([]string{"int2", "int4", "int8"}, o.Columns["id"])
}

// Versioned reports whether rows carry their aggregate's version.
func (o Outbox) Versioned() bool { return o.Columns["version"] != "" }

// Identifier returns the table name quoted for SQL.
func (o Outbox) Identifier() string { return sanitizeTables([]string{o.Name}) }

// Limitations describes what a recovery cannot determine about the table's rows, and the remedy.
func (o Outbox) Limitations() (out []string) {
	if !o.Timed() {
		out = append(out, "no created_at timestamp: a recovery cannot tell lost rows from those past retention and will hold them; "+
			"add created_at timestamptz DEFAULT clock_timestamp()")
	}
	if !o.Timed() && !o.Serial() && !o.Versioned() {
		out = append(out, "no column orders the rows: a recovery will hold aggregates that lost several events; add created_at or version")
	}
	if o.Start.IsZero() {
		out = append(out, "not published by ebb migrate: a recovery cannot tell lost rows from earlier ones and will hold them")
	}
	return out
}

// Adding a table to a publication creates a pg_publication_rel row, so its OID identifies one
// uninterrupted membership. A table that is published implicitly has only its own OID.
const outboxesSQL = `WITH tables AS (
	SELECT n.nspname || '.' || c.relname AS name, c.oid FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
), published AS (
	SELECT c.name, coalesce(r.oid, c.oid) AS membership
	FROM pg_publication_tables t JOIN tables c ON c.name = t.schemaname || '.' || t.tablename JOIN pg_publication p USING (pubname)
	LEFT JOIN pg_publication_rel r ON r.prpubid = p.oid AND r.prrelid = c.oid
	WHERE t.pubname = $1 AND c.name <> ALL ($2) AND EXISTS (SELECT FROM pg_attribute WHERE attrelid = c.oid AND attname = 'aggregatetype')
)
SELECT name, (SELECT jsonb_object_agg(attname, typname) FROM pg_attribute JOIN pg_type y ON y.oid = atttypid
		WHERE attrelid = c.oid AND attnum > 0),
	o.started_at, o.membership IS NOT NULL AND o.membership IS DISTINCT FROM p.membership, coalesce(p.membership, 0)
FROM published p FULL JOIN ebb.outboxes o USING (name) LEFT JOIN tables c USING (name) ORDER BY name`

// Outboxes returns the published and the remembered outboxes other than DefaultTables, by name. It
// returns none if the database has not been migrated.
func Outboxes(ctx context.Context, db pgsession.Database, publication string) ([]Outbox, error) {
	if missing, err := pgsession.MissingTables(ctx, db, []string{"ebb.outboxes"}); err != nil || len(missing) > 0 {
		return nil, err
	}
	rows, _ := db.Query(ctx, outboxesSQL, Config{Publication: publication}.withDefaults().Publication, DefaultTables())
	out, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (o Outbox, err error) {
		var start *time.Time
		if err = row.Scan(&o.Name, &o.Columns, &start, &o.Interrupted, &o.membership); start != nil {
			o.Start = *start
		}
		return o, err
	})
	if err != nil {
		return nil, fmt.Errorf("list outboxes: %w", err)
	}
	return out, nil
}

// Beginner is a connection or a pool.
type Beginner interface {
	Begin(ctx context.Context) (pgx.Tx, error)
}

// Remember records a published table, unless it is already known. If Setup has just published it,
// pass added to exclude its current rows from recoveries.
func (o Outbox) Remember(ctx context.Context, db Beginner, added bool) error {
	err := pgx.BeginFunc(ctx, db, func(tx pgx.Tx) error {
		tag, err := tx.Exec(ctx, `INSERT INTO ebb.outboxes (name, membership, started_at)
			VALUES ($1, $2, CASE WHEN $3 THEN clock_timestamp() END) ON CONFLICT DO NOTHING`, o.Name, o.membership, added)
		if err != nil || !added || tag.RowsAffected() == 0 {
			return err
		}
		_, err = tx.Exec(ctx, "INSERT INTO ebb.excluded_rows (outbox, key, prior) SELECT DISTINCT $1, "+RowKeySQL+", true FROM "+o.Identifier(),
			o.Name)
		return err
	})
	if err != nil {
		return fmt.Errorf("record outbox %s: %w", o.Name, err)
	}
	return nil
}

// Recovered records that the table's gap was republished, which clears Interrupted. The rows with
// the skipped keys are excluded from later recoveries. If backfilled is set, the rows that predate
// the publication are no longer excluded.
func (o Outbox) Recovered(ctx context.Context, db Beginner, skipped [][]byte, backfilled bool) error {
	err := pgx.BeginFunc(ctx, db, func(tx pgx.Tx) error {
		var b pgx.Batch
		b.Queue("INSERT INTO ebb.outboxes (name, membership) VALUES ($1, $2) ON CONFLICT (name) DO UPDATE SET membership = $2",
			o.Name, o.membership)
		b.Queue(`INSERT INTO ebb.excluded_rows (outbox, key, prior) SELECT DISTINCT $1, unnest($2::bytea[]), false
			ON CONFLICT (outbox, key) DO UPDATE SET prior = false`, o.Name, skipped)
		b.Queue("DELETE FROM ebb.excluded_rows WHERE outbox = $1 AND prior AND $2", o.Name, backfilled)
		return tx.SendBatch(ctx, &b).Close()
	})
	if err != nil {
		return fmt.Errorf("record recovery of outbox %s: %w", o.Name, err)
	}
	return nil
}

// Forget deletes the record of a table that was removed from the publication on purpose.
func Forget(ctx context.Context, db pgsession.Database, table string) error {
	outboxes, err := Outboxes(ctx, db, DefaultPublication)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(outboxes, func(o Outbox) bool { return o.Name == table && o.membership != 0 }) {
		return fmt.Errorf("%s is still published; first run ALTER PUBLICATION %s DROP TABLE %[1]s", table, DefaultPublication)
	}
	rows, _ := db.Query(ctx, "DELETE FROM ebb.outboxes WHERE name = $1", table)
	if rows.Close(); rows.Err() != nil {
		return fmt.Errorf("forget outbox %s: %w", table, rows.Err())
	}
	return nil
}
