package relay

import (
	"errors"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
)

// baseTypeSQL selects the wire type of a user-defined type: the base type for a domain, and text
// for enums and string types.
const baseTypeSQL = `WITH RECURSIVE base AS (
		SELECT oid, typtype, typcategory, typbasetype FROM pg_type WHERE oid = $1
		UNION ALL
		SELECT t.oid, t.typtype, t.typcategory, t.typbasetype FROM base b JOIN pg_type t ON t.oid = b.typbasetype WHERE b.typtype = 'd'
	)
	SELECT CASE WHEN typcategory IN ('E', 'S') THEN $2 ELSE oid END FROM base WHERE typtype <> 'd'`

// rowQuery runs a query in the table's database and scans its only row.
type rowQuery func(sql string, args []any, into ...any) error

// baseType returns the wire type of a user-defined type. That never changes, and reading it takes a new connection.
func (s *stream) baseType(oid uint32) (uint32, error) {
	if base, known := s.baseTypes[oid]; known {
		return base, nil
	}
	base, err := readBaseType(s.queryRow, s.types, oid)
	if err == nil {
		s.baseTypes[oid] = base
	}
	return base, err
}

func readBaseType(query rowQuery, types map[uint32]*pglogrepl.TypeMessage, oid uint32) (base uint32, err error) {
	err = query(baseTypeSQL, []any{oid, uint32(pgtype.TextOID)}, &base)
	if errors.Is(err, pgx.ErrNoRows) {
		return droppedType(types[oid]), nil
	}
	return base, err
}

// droppedType returns the wire type of a type that was dropped after the row was written, as
// migrations that change an enum do. The message names the base type of a domain.
func droppedType(m *pglogrepl.TypeMessage) uint32 {
	if m == nil {
		return 0
	}
	if m.Namespace != "" { // not pg_catalog; CheckTable admits only enums and string types
		return pgtype.TextOID
	}
	if t, ok := pgtype.NewMap().TypeForName(m.Name); ok {
		return t.OID
	}
	return 0
}
