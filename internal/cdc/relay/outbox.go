package relay

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/sources"
)

// TableError indicates that a table does not match a source's mapping.
type TableError struct {
	Table    string // schema.table
	Problems []string
	// Missing reports whether no logged table has the name.
	Missing bool
}

func (e *TableError) Error() string {
	return fmt.Sprintf("table %s cannot be streamed: %s", e.Table, strings.Join(e.Problems, "; "))
}

// table describes a table in the catalog.
type table struct {
	oid     uint32
	columns []tableColumn
}

// tableColumn describes a column. A Relation message provides only the first three fields.
type tableColumn struct {
	Name      string
	OID       uint32 // wire type; see baseTypeSQL
	Modifier  int32
	Number    int
	Type      string
	Generated bool
}

func columnIndex(columns []tableColumn, name string) int {
	return slices.IndexFunc(columns, func(c tableColumn) bool { return c.Name == name })
}

// CheckTable returns a *TableError if the relay could not convert the rows of a source's table to
// records. conn must be connected to the table's database. It changes nothing and needs no
// privileges.
func CheckTable(ctx context.Context, conn pgsession.Database, spec *sources.Spec) error {
	_, err := checkedTable(ctx, conn, spec)
	return err
}

func checkedTable(ctx context.Context, conn pgsession.Database, spec *sources.Spec) (*table, error) {
	t, err := readTable(ctx, conn, spec.Outbox.Table)
	if err != nil {
		return nil, err
	}
	var problems []string
	for _, f := range mappedFields(spec, t.columns) {
		i := columnIndex(t.columns, f.Name)
		switch {
		case i < 0:
			problems = append(problems, fmt.Sprintf("column %s (fields.%s) does not exist", f.Name, f.key))
		case t.columns[i].Generated:
			problems = append(problems, fmt.Sprintf("column %s (fields.%s) is generated, so PostgreSQL does not publish it", f.Name, f.key))
		case f.converter(t.columns[i]) == nil:
			problems = append(problems,
				fmt.Sprintf("column %s (fields.%s) has unsupported type %s (use %s)", f.Name, f.key, t.columns[i].Type, f.supportedTypes()))
		}
	}
	if len(problems) > 0 {
		return nil, &TableError{Table: spec.Outbox.Table, Problems: problems}
	}
	return t, nil
}

func readTable(ctx context.Context, conn pgsession.Database, name string) (*table, error) {
	var t table
	err := conn.QueryRow(ctx, `SELECT c.oid FROM pg_class c
		WHERE c.oid = `+pgsession.TableOID("$1")+` AND c.relkind IN ('r', 'p') AND c.relpersistence = 'p'`, name).Scan(&t.oid)
	if errors.Is(err, pgx.ErrNoRows) {
		return nil, &TableError{Table: name, Problems: []string{"expected an existing, logged table (names are case-sensitive)"}, Missing: true}
	}
	if err != nil {
		return nil, fmt.Errorf("look up table %s: %w", name, err)
	}
	// CollectRows returns the error
	rows, _ := conn.Query(ctx, `SELECT attname, atttypid, atttypmod, attnum, format_type(atttypid, atttypmod), attgenerated <> ''
		FROM pg_attribute WHERE attrelid = $1 AND attnum > 0 AND NOT attisdropped ORDER BY attnum`, t.oid)
	t.columns, err = pgx.CollectRows(rows, pgx.RowToStructByPos[tableColumn])
	if err != nil {
		return nil, fmt.Errorf("read columns of %s: %w", name, err)
	}
	for i, c := range t.columns {
		if c.OID < firstUserOID {
			continue
		}
		if err := conn.QueryRow(ctx, baseTypeSQL, c.OID, uint32(pgtype.TextOID)).Scan(&t.columns[i].OID); err != nil {
			return nil, fmt.Errorf("read type of column %s: %w", c.Name, err)
		}
	}
	return &t, nil
}
