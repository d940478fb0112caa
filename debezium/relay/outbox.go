package relay

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
)

// TableError indicates that a table cannot be streamed as an outbox.
type TableError struct {
	Table    string // schema.table
	Problems []string
}

func (e *TableError) Error() string {
	return fmt.Sprintf("table %s cannot be streamed: %s; see docs/reference/cdc-contract.md", e.Table, strings.Join(e.Problems, "; "))
}

// requiredColumns lists the columns without which a row cannot become a record.
var requiredColumns = []string{"id", "aggregatetype", "aggregateid", "payload"}

// tableColumn describes a column in the catalog.
type tableColumn struct {
	Name      string
	OID       uint32
	Type      string
	Generated bool
}

// CheckTable returns a *TableError if the relay or Debezium could not convert the rows of table,
// given as schema.table, to records. It changes nothing.
func CheckTable(ctx context.Context, conn *pgx.Conn, table string) error {
	var oid uint32
	err := conn.QueryRow(ctx, `SELECT c.oid FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
		WHERE n.nspname || '.' || c.relname = $1 AND c.relkind IN ('r', 'p') AND c.relpersistence = 'p'`, table).Scan(&oid)
	if errors.Is(err, pgx.ErrNoRows) {
		return &TableError{table, []string{"expected an existing, logged table in schema.table form"}}
	}
	if err != nil {
		return fmt.Errorf("look up table %s: %w", table, err)
	}
	used := slices.Clone(requiredColumns)
	for _, h := range headers {
		used = append(used, h.column)
	}
	// CollectRows returns the error
	rows, _ := conn.Query(ctx, `SELECT attname, atttypid, format_type(atttypid, atttypmod), attgenerated <> '' FROM pg_attribute
		WHERE attrelid = $1 AND attname = ANY($2) ORDER BY attnum`, oid, used)
	columns, err := pgx.CollectRows(rows, pgx.RowToStructByPos[tableColumn])
	if err != nil {
		return fmt.Errorf("read columns of %s: %w", table, err)
	}
	for i, c := range columns {
		if c.OID < firstUserOID {
			continue
		}
		if err := conn.QueryRow(ctx, baseTypeSQL, c.OID, uint32(pgtype.TextOID)).Scan(&columns[i].OID); err != nil {
			return fmt.Errorf("read type of column %s: %w", c.Name, err)
		}
	}
	if problems := columnProblems(columns); len(problems) > 0 {
		return &TableError{table, problems}
	}
	return nil
}

func columnProblems(columns []tableColumn) (problems []string) {
	missing := slices.DeleteFunc(slices.Clone(requiredColumns), func(name string) bool {
		return slices.ContainsFunc(columns, func(c tableColumn) bool { return c.Name == name })
	})
	if len(missing) > 0 {
		problems = append(problems, "missing columns: "+strings.Join(missing, ", "))
	}
	for _, c := range columns {
		supported, want := textOf(c.OID) != nil, "text, json, uuid or an integer type"
		switch c.Name {
		case "payload":
			supported, want = payloadOf(c.OID) != nil, "bytea, text, json or jsonb"
		case "aggregatetype": // Debezium routes only by strings
			supported, want = slices.Contains([]uint32{pgtype.TextOID, pgtype.VarcharOID, pgtype.BPCharOID}, c.OID), "text"
		}
		switch {
		case c.Generated:
			problems = append(problems, fmt.Sprintf("column %s is generated, so PostgreSQL does not publish it", c.Name))
		case !supported:
			problems = append(problems, fmt.Sprintf("column %s has unsupported type %s (use %s)", c.Name, c.Type, want))
		}
	}
	return problems
}
