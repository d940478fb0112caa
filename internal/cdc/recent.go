package cdc

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/process/pgsession"
)

// recentPages is the number of pages that are read from the end of a table if no index orders its rows.
const recentPages = 256

// recentSQL returns the columns of a table that lead a B-tree index, followed by the table's OID and size
// in pages. For a partitioned table, the last two describe its newest partition that is not empty.
var recentSQL = `SELECT ARRAY(SELECT attname::text FROM pg_index
		JOIN pg_class c ON c.oid = indexrelid JOIN pg_am am ON am.oid = relam
		JOIN pg_attribute ON attrelid = indrelid AND attnum = indkey[0]
		WHERE indrelid = t.oid AND amname = 'btree' AND indisvalid AND indpred IS NULL),
	leaf.oid, pg_relation_size(leaf.oid) / current_setting('block_size')::int
FROM pg_class t, LATERAL (
	SELECT oid FROM (SELECT t.oid UNION SELECT relid::oid FROM pg_partition_tree(t.oid)) tree
	ORDER BY pg_relation_size(oid) > 0 DESC, oid DESC LIMIT 1
) leaf
WHERE t.oid = ` + pgsession.TableOID("$1")

// RecentRowClauses returns clauses that follow the name of a source's table in a query, and select at
// most limit recent rows, newest first, without scanning the table. Use the first that yields any rows.
// It requires no privileges.
//
// Only an index on the ID or the time finds exactly the latest rows. The end of the table is an
// approximation, because PostgreSQL reuses the space of deleted rows.
func RecentRowClauses(ctx context.Context, conn pgsession.Database, l Layout, limit int) ([]string, error) {
	var indexed []string
	var leaf uint32
	var pages int64
	if err := conn.QueryRow(ctx, recentSQL, l.Spec.Outbox.Table).Scan(&indexed, &leaf, &pages); err != nil {
		return nil, fmt.Errorf("read size and indexes of %s: %w", l.Spec.Outbox.Table, err)
	}
	var clauses []string
	var order string
	for _, name := range l.increasingColumns() {
		column := pgx.Identifier{name}.Sanitize()
		order += column + " DESC NULLS LAST, "
		if slices.Contains(indexed, name) {
			clauses = append(clauses, fmt.Sprintf("WHERE %s IS NOT NULL ORDER BY %[1]s DESC LIMIT %d", column, limit))
		}
	}
	// The range applies to every partition, so it needs an end as well.
	end := fmt.Sprintf("WHERE tableoid = %d::oid AND ctid >= '(%d,0)' AND ctid < '(%d,0)' ORDER BY %sage(xmin), ctid DESC LIMIT %d",
		leaf, max(pages-recentPages, 0), pages, order, limit)
	return append(clauses, end, fmt.Sprintf("LIMIT %d", limit)), nil
}

// increasingColumns returns the mapped columns whose values grow over time, the most reliable first.
func (l Layout) increasingColumns() []string {
	var columns []string
	if l.OrderedByID() {
		columns = append(columns, l.Spec.Fields.ID.Name)
	}
	if name := l.Spec.Fields.Time.Name; slices.Contains([]string{"timestamptz", "timestamp", "int8"}, l.Columns[name]) {
		columns = append(columns, name)
	}
	return columns
}
