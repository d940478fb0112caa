package cdc

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/pgsession"
)

// PublishedTables returns the outboxes of a publication in schema.table form, sorted by name: the
// tables that it lists, and those that it includes implicitly (FOR ALL TABLES) and that have an
// aggregatetype column. The result is empty if the publication does not exist. No privileges are
// required.
func PublishedTables(ctx context.Context, db pgsession.Database, publication string) ([]string, error) {
	// CollectRows returns the error
	rows, _ := db.Query(ctx, `
		SELECT n.nspname || '.' || c.relname FROM pg_publication p JOIN pg_publication_rel r ON r.prpubid = p.oid
		JOIN pg_class c ON c.oid = r.prrelid JOIN pg_namespace n ON n.oid = c.relnamespace WHERE p.pubname = $1
		UNION
		SELECT n.nspname || '.' || c.relname FROM pg_publication_tables t JOIN pg_namespace n ON n.nspname = t.schemaname
		JOIN pg_class c ON c.relnamespace = n.oid AND c.relname = t.tablename AND NOT c.relispartition
		JOIN pg_attribute a ON a.attrelid = c.oid AND a.attname = 'aggregatetype' WHERE t.pubname = $1
		ORDER BY 1`, publication)
	tables, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return nil, fmt.Errorf("list tables of publication %q: %w", publication, err)
	}
	return tables, nil
}
