package cdc

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/process/pgsession"
)

// PublishedTable is a table that a publication includes.
type PublishedTable struct {
	OID          uint32
	Schema, Name string
	// Implicit reports whether the publication is FOR ALL TABLES.
	Implicit bool
	// Columns holds the names of all of the table's columns in order, and Types the OIDs of their types.
	Columns []string
	Types   []uint32
}

// PublishedTables returns the tables of a publication in the order of their OIDs. It returns none if the
// publication does not exist.
func PublishedTables(ctx context.Context, db pgsession.Database, publication string) ([]PublishedTable, error) {
	// CollectRows returns the error
	rows, _ := db.Query(ctx, `SELECT c.oid, t.schemaname::text, t.tablename::text, p.puballtables,
			array_agg(a.attname::text ORDER BY a.attnum), array_agg(a.atttypid ORDER BY a.attnum)
		FROM pg_publication p JOIN pg_publication_tables t USING (pubname) JOIN pg_namespace n ON n.nspname = t.schemaname
		JOIN pg_class c ON c.relnamespace = n.oid AND c.relname = t.tablename
		JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped
		WHERE p.pubname = $1 GROUP BY 1, 2, 3, 4 ORDER BY 1`, publication)
	tables, err := pgx.CollectRows(rows, pgx.RowToStructByPos[PublishedTable])
	if err != nil {
		return nil, fmt.Errorf("list tables of publication %q: %w", publication, err)
	}
	return tables, nil
}
