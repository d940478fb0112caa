package cdc

import (
	"context"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/sources"
)

// NoRowSecuritySQL makes a session's queries fail where row-level security would filter them.
// Streaming ignores policies, so a filtered read would disagree with the stream without any sign.
const NoRowSecuritySQL = "SET row_security = off"

// RowSecurityFix returns the statement that lets conn's role see every row of a table, or "" if no
// policy applies to it.
func RowSecurityFix(ctx context.Context, conn pgsession.Database, table string) (sql string, err error) {
	err = conn.QueryRow(ctx, "SELECT CASE WHEN row_security_active("+pgsession.TableOID("$1")+
		") THEN format('ALTER ROLE %I BYPASSRLS', current_user) ELSE '' END", table).Scan(&sql)
	if err != nil {
		return "", fmt.Errorf("check row-level security of %s: %w", table, err)
	}
	return sql, nil
}

// replicationSQL returns whether a role may use replication, and whether the server grants that through
// the role rds_replication, as Amazon RDS and Aurora do.
const replicationSQL = `SELECT coalesce(r.rolsuper OR r.rolreplication OR pg_has_role(r.oid, rds.oid, 'MEMBER'), false), rds.oid IS NOT NULL
FROM (SELECT) one LEFT JOIN pg_roles r ON r.rolname = $1 LEFT JOIN pg_roles rds ON rds.rolname = 'rds_replication'`

// ReplicationFix returns the statement that lets a role use replication on db's server, or "" if it already
// may. The role need not exist yet.
func ReplicationFix(ctx context.Context, db pgsession.Database, role string) (sql string, err error) {
	var allowed, isRDS bool
	if err := db.QueryRow(ctx, replicationSQL, role).Scan(&allowed, &isRDS); err != nil {
		return "", fmt.Errorf("check the replication privilege of %s: %w", role, err)
	}
	quoted := pgx.Identifier{role}.Sanitize()
	switch {
	case allowed:
		return "", nil
	case isRDS:
		return "GRANT rds_replication TO " + quoted, nil
	}
	return "ALTER ROLE " + quoted + " REPLICATION", nil
}

// CheckReadable returns an error with the SQL to fix it unless conn's role can read every row and
// column of a source's table. Column privileges do not suffice, because a recovery reads system columns.
func CheckReadable(ctx context.Context, conn pgsession.Database, o *sources.Outbox) error {
	bypass, err := RowSecurityFix(ctx, conn, o.Table)
	if err != nil {
		return err
	}
	var role string
	var granted bool
	schema, _, _ := strings.Cut(o.Table, ".")
	if err := conn.QueryRow(ctx, "SELECT quote_ident(current_user), has_schema_privilege($2::text, 'USAGE') AND has_table_privilege("+
		pgsession.TableOID("$1")+", 'SELECT')", o.Table, schema).Scan(&role, &granted); err != nil {
		return fmt.Errorf("check privileges on %s: %w", o.Table, err)
	}
	var causes, sql []string
	if !granted {
		causes = append(causes, "missing privileges")
		sql = append(sql, "GRANT USAGE ON SCHEMA "+pgx.Identifier{schema}.Sanitize()+" TO "+role, "GRANT SELECT ON "+o.Identifier()+" TO "+role)
	}
	if bypass != "" {
		causes = append(causes, "row-level security")
		sql = append(sql, bypass)
	}
	if len(sql) == 0 {
		return nil
	}
	return fmt.Errorf("role %s cannot read all of %s because of %s; have an administrator run this, then repeat the command: %s",
		role, o.Table, strings.Join(causes, " and "), strings.Join(sql, "; "))
}

// ExplainDenied replaces a permission error from reading a source's table with that of
// [CheckReadable]. It returns other errors unchanged, and also err if conn cannot run the check, as in
// a transaction that err has aborted.
func ExplainDenied(ctx context.Context, conn pgsession.Database, o *sources.Outbox, err error) error {
	if pgsession.ErrorCode(err) != "42501" { // insufficient_privilege
		return err
	}
	explained := CheckReadable(ctx, conn, o)
	if explained == nil || pgsession.ErrorCode(explained) != "" {
		return err
	}
	return explained
}
