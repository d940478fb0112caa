package reconcile

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ebbline/ebb/debezium/cdc"
)

// Skipped is a published outbox that cannot be compared. Its rows may or may not be in Kafka.
type Skipped struct {
	Table  string `json:"table"`
	Reason string `json:"reason"`
}

// tables returns the outboxes to compare, and the published ones that cannot be compared.
func (c Config) tables(ctx context.Context, from time.Time) (compared []string, skipped []Skipped, err error) {
	published, err := cdc.PublishedTables(ctx, c.Pool, cdc.DefaultPublication)
	if err != nil {
		return nil, nil, err
	}
	skipped = []Skipped{} // never null in JSON
	for _, table := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(c.Outboxes, published)))) {
		reason, err := c.skipReason(ctx, table, from)
		switch {
		case err != nil:
			return nil, nil, fmt.Errorf("inspect outbox %s: %w", table, err)
		case reason == "":
			compared = append(compared, table)
		case slices.Contains(c.Outboxes, table):
			return nil, nil, fmt.Errorf("cannot compare outbox %s: %s", table, reason)
		default:
			skipped = append(skipped, Skipped{table, reason})
		}
	}
	return compared, skipped, nil
}

// layoutSQL reports whether a table exists, whether it has the columns that a comparison reads, and
// whether the current role may read it.
const layoutSQL = `SELECT count(*) > 0, coalesce(bool_and((
		SELECT count(*) = 6 FROM pg_attribute WHERE attrelid = c.oid AND attnotnull AND (
			attname = 'id' AND atttypid = 'uuid'::regtype
			OR attname IN ('aggregatetype', 'aggregateid', 'type') AND atttypid IN ('text'::regtype, 'varchar'::regtype)
			OR attname = 'version' AND atttypid IN ('int'::regtype, 'bigint'::regtype)
			OR attname = 'created_at' AND atttypid = 'timestamptz'::regtype))), false),
	coalesce(bool_and(has_schema_privilege(n.oid, 'USAGE') AND has_table_privilege(c.oid, 'SELECT')), false)
FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE n.nspname || '.' || c.relname = $1`

// skipReason returns the reason a table cannot be compared, or "".
func (c Config) skipReason(ctx context.Context, table string, from time.Time) (string, error) {
	if slices.Contains(cdc.DefaultTables(), table) {
		return "", nil
	}
	var exists, layout, readable, unordered bool
	switch err := c.Pool.QueryRow(ctx, layoutSQL, table).Scan(&exists, &layout, &readable); {
	case err != nil:
		return "", err
	case !exists:
		return "it does not exist", nil
	case !layout:
		return "it lacks the columns of a producer/outbox table, such as a UUIDv7 id, version and created_at", nil
	case !readable:
		return "this database role cannot read it; use the role for ebb migrate", nil
	}
	err := c.Pool.QueryRow(ctx, "SELECT EXISTS (SELECT FROM "+quote(table)+" WHERE id >= $1 AND substr(id::text, 15, 1) <> '7')",
		lowestID(from)).Scan(&unordered)
	if err != nil || !unordered {
		return "", err
	}
	return "its IDs are not UUIDv7, so its rows cannot be selected by time", nil
}
