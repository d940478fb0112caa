package relay

import (
	"context"
	"slices"

	"github.com/jackc/pglogrepl"

	"github.com/ebbline/ebb/internal/process/pgsession"
)

// HasIncompleteRows reports whether the slot has yet to deliver a row in which the relay cannot read a mapped column.
// It consumes nothing, and returns false if the slot is missing or in use. conn is connected to the table's database.
func HasIncompleteRows(ctx context.Context, cfg Config, conn pgsession.Database) (bool, error) {
	stream := cfg.withDefaults().Stream()
	relations, types, err := stream.PendingLayouts(ctx, conn)
	if err != nil {
		return false, err
	}
	if cfg.Source == nil {
		return slices.ContainsFunc(relations, func(m *pglogrepl.RelationMessage) bool { return len(stream.MissingColumns(m)) > 0 }), nil
	}
	now, err := checkedTable(ctx, conn, cfg.Source)
	if err != nil {
		return false, err
	}
	query := func(sql string, args []any, into ...any) error { return conn.QueryRow(ctx, sql, args...).Scan(into...) }
	for _, m := range relations {
		owned, err := cfg.ownsRelation(query, m, now)
		if err != nil {
			return false, err
		}
		columns, err := relationColumns(query, types, m)
		if err != nil {
			return false, err
		}
		if _, lacking := cfg.earlierPlan(columns, now); owned && len(lacking) > 0 {
			return true, nil
		}
	}
	return false, nil
}
