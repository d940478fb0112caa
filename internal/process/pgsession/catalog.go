package pgsession

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// Database is a connection, a pool or a transaction.
type Database interface {
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
	QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
}

// Execer executes statements on a pool, a connection or a transaction.
type Execer interface {
	Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error)
}

// ErrorCode returns the SQLSTATE code of an error that the server has sent, or "" for any other error.
func ErrorCode(err error) string {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return e.Code
	}
	return ""
}

// QuoteTable quotes schema.table as an identifier.
func QuoteTable(table string) string { return pgx.Identifier(strings.SplitN(table, ".", 2)).Sanitize() }

// MissingTables returns the subset of tables that do not exist.
func MissingTables(ctx context.Context, db Database, tables []string) ([]string, error) {
	// CollectRows returns the error
	rows, _ := db.Query(ctx, "SELECT t FROM unnest($1::text[]) AS t WHERE "+TableOID("t")+" IS NULL", tables)
	return pgx.CollectRows(rows, pgx.RowTo[string])
}

// TableOID returns an SQL expression for the oid of a table named schema.table, or NULL. Unlike
// to_regclass it needs no privilege on the schema.
func TableOID(expression string) string {
	// Without the second condition, PostgreSQL would read all of pg_class. Like QuoteTable, it splits at the first dot.
	return fmt.Sprintf(`(SELECT named.oid FROM pg_class named JOIN pg_namespace home ON home.oid = named.relnamespace
	WHERE home.nspname || '.' || named.relname = %[1]s AND named.relname = substr(%[1]s, strpos(%[1]s, '.') + 1)::name)`, expression)
}
