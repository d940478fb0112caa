package cdc

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/pgsession"
	"github.com/ebbline/ebb/sources"
)

// Defect describes how a publication withholds a source's events. The zero value means that it does not.
type Defect struct {
	Reason string
	// SQL repairs the publication. It requires owning the publication and the table.
	SQL string
	// OmitsColumns reports whether the slot may hold rows that lack a mapped column.
	OmitsColumns bool
}

// Row filters (prqual) and column lists (prattrs) do not exist before PostgreSQL 15.
var defectSQL = `SELECT p.pubinsert AND (p.pubviaroot OR c.relkind <> 'p'), to_jsonb(r) ->> 'prqual' IS NOT NULL,
	ARRAY(SELECT attname::text FROM pg_attribute WHERE attrelid = c.oid AND attname = ANY ($3)
		AND NOT (to_jsonb(r) -> 'prattrs' = 'null' OR to_jsonb(r) -> 'prattrs' @> to_jsonb(attnum)) ORDER BY attnum)
FROM pg_publication p JOIN pg_class c ON c.oid = ` + pgsession.TableOID("$2") + `
LEFT JOIN pg_publication_rel r ON r.prpubid = p.oid AND r.prrelid = c.oid WHERE p.pubname = $1`

// readDefect reports no defect if the publication or the table is missing.
func readDefect(ctx context.Context, conn pgsession.Database, spec *sources.Spec, publication string) (d Defect, err error) {
	mapped := []string{spec.Fields.Key.Name, spec.Fields.Payload.Name}
	for _, h := range spec.Headers() {
		mapped = append(mapped, h.Column)
	}
	var inserts, filtered bool
	var omitted, reasons, sql []string
	err = conn.QueryRow(ctx, defectSQL, publication, spec.Outbox.Table, mapped).Scan(&inserts, &filtered, &omitted)
	if errors.Is(err, pgx.ErrNoRows) {
		return d, nil
	}
	if err != nil {
		return d, fmt.Errorf("read publication %s: %w", publication, err)
	}
	alter := "ALTER PUBLICATION " + pgx.Identifier{publication}.Sanitize()
	if !inserts {
		reasons = append(reasons, "does not publish the table's inserts")
		sql = append(sql, alter+" SET "+publicationOptions)
	}
	if filtered {
		reasons = append(reasons, "has a row filter")
	}
	d.OmitsColumns = len(omitted) > 0
	if d.OmitsColumns {
		reasons = append(reasons, "omits column "+strings.Join(omitted, ", "))
	}
	if filtered || d.OmitsColumns {
		sql = append(sql, alter+" SET TABLE "+spec.Outbox.Identifier())
	}
	if len(reasons) > 0 {
		d.Reason = "publication " + publication + " " + strings.Join(reasons, " and ")
		d.SQL = strings.Join(sql, "; ")
	}
	return d, nil
}

const publicationOptions = "(publish = 'insert', publish_via_partition_root = true)"

// RepairPublication removes the publication's [Defect], if any. If that fails, the error has the SQL for
// its owner.
func (o Outbox) RepairPublication(ctx context.Context, conn Writer) error {
	if o.Defect.SQL == "" {
		return nil
	}
	if _, err := conn.Exec(ctx, o.Defect.SQL); err != nil {
		return fmt.Errorf("%s: %w; have the table's owner run this, then repeat the command: %s", o.Defect.Reason, err, o.Defect.SQL)
	}
	return nil
}
