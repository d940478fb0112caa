package sagastore

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/schemas"
)

// ReadEventFormat returns the format in which the installation writes Ebb's own events.
func ReadEventFormat(ctx context.Context, db pgsession.Database) (schemas.Format, error) {
	const undefinedTable = "42P01"
	var format schemas.Format
	err := db.QueryRow(ctx, "SELECT name FROM ebb.event_format").Scan(&format)
	if pgsession.ErrorCode(err) == undefinedTable {
		return "", ErrNoEventFormat
	}
	if err != nil {
		return "", fmt.Errorf("read ebb.event_format: %w", err)
	}
	return format, nil
}

// ErrNoEventFormat reports that a database lacks the migration that stores its event format.
var ErrNoEventFormat = errors.New("table ebb.event_format is missing; run `ebb admin migrate`")

// SchemaCache returns the table in which the installation keeps the registry's answers. If pool is nil, it keeps nothing.
func SchemaCache(pool *pgxpool.Pool) schemas.Cache {
	return schemas.Cache{Pool: pool, Table: "ebb.schemas"}
}
