package health

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/heartbeat"
	"github.com/ebbline/ebb/internal/pgsession"
	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/ops/inspect"
)

// DatabaseReadOnly is the code of a database that accepts no writes, not even heartbeats.
const DatabaseReadOnly inspect.Code = "database.read-only"

// readOnlyCauseSQL returns whether the server is a standby, and where the session's default comes from.
const readOnlyCauseSQL = `SELECT pg_is_in_recovery(), source, quote_ident(current_database())
	FROM pg_settings WHERE name = 'default_transaction_read_only'`

// readOnlyRoleSQL returns the object, in the syntax of ALTER, whose setting makes one of the roles read-only. The
// setting of a role overrides that of the database, and that of a role in the database overrides both.
const readOnlyRoleSQL = `SELECT object FROM pg_roles r, LATERAL (
		SELECT split_part(setting, '=', 2) AS value, CASE
			WHEN setrole = 0 AND setdatabase = 0 THEN 'ROLE ALL'
			WHEN setrole = 0 THEN format('DATABASE %I', current_database())
			WHEN setdatabase = 0 THEN format('ROLE %I', r.rolname)
			ELSE format('ROLE %I IN DATABASE %I', r.rolname, current_database()) END AS object
		FROM pg_db_role_setting, unnest(setconfig) setting
		WHERE setrole IN (0, r.oid) AND setdatabase IN (0, (SELECT oid FROM pg_database WHERE datname = current_database()))
			AND starts_with(setting, 'default_transaction_read_only=')
		ORDER BY setrole = 0, setdatabase = 0 LIMIT 1) effective
	WHERE r.rolname = ANY ($1::text[]) AND value::boolean ORDER BY 1 LIMIT 1`

// These queries show where the setting is made.
const (
	serverEvidenceSQL = "SELECT setting, source, sourcefile, sourceline FROM pg_settings WHERE name = 'default_transaction_read_only';"
	objectEvidenceSQL = "SELECT datname, setrole::regrole, setconfig FROM pg_db_role_setting LEFT JOIN pg_database d ON d.oid = setdatabase;"
)

// checkWritable reports that the services cannot write to the database, and which setting is responsible.
func checkWritable(ctx context.Context, p *probe) error {
	err := pgsession.Writable(ctx, p.Pool)
	if err == nil {
		return p.reportReadOnlyRole(ctx)
	}
	if !errors.Is(err, pgsession.ErrReadOnly) {
		return err
	}
	var standby bool
	var source, database string
	if err := p.Pool.QueryRow(ctx, readOnlyCauseSQL).Scan(&standby, &source, &database); err != nil {
		return err
	}
	switch {
	case standby:
		p.fail(DatabaseReadOnly, suggest.Fix{Note: "point `--dsn` or `EBB_DSN` at the primary, or wait for the failover to finish"},
			"Ebb's database is a standby")
	case source == "client" && p.anyInstance(isSilentButConnected):
		p.reportReadOnly("the connection",
			suggest.Fix{Note: "remove the setting from the connection string or PGOPTIONS, and restart the services"})
	case source == "client" || source == "user" || source == "database user": // an operator's read-only session stops nobody else
		return p.reportReadOnlyRole(ctx)
	case source == "database":
		p.reportReadOnlyObject("DATABASE " + database)
	case source == "global":
		p.reportReadOnlyObject("ROLE ALL")
	default:
		p.reportReadOnly("the server", readOnlyFix(serverEvidenceSQL, "turn it off where it is set, and reload the configuration"))
	}
	return nil
}

// isSilentButConnected reports whether a process may be unable to write its heartbeats. A dead one has no session.
func isSilentButConnected(in heartbeat.Instance) bool { return in.Silent && in.Connected }

// reportReadOnlyRole reports a setting that makes the role of a silent service read-only, if there is one.
func (p *probe) reportReadOnlyRole(ctx context.Context) error {
	if !p.anyInstance(isSilentButConnected) {
		return nil
	}
	roles, err := heartbeat.SilentRoles(ctx, p.Pool)
	if err != nil {
		return err
	}
	var object string
	err = p.Pool.QueryRow(ctx, readOnlyRoleSQL, roles).Scan(&object)
	if errors.Is(err, pgx.ErrNoRows) {
		return nil
	}
	if err != nil {
		return err
	}
	p.reportReadOnlyObject(object)
	return nil
}

// reportReadOnlyObject reports the setting of an object such as "DATABASE ebb". The reset works in a read-only session.
func (p *probe) reportReadOnlyObject(object string) {
	reset := "run `BEGIN READ WRITE; ALTER " + object + " RESET default_transaction_read_only; COMMIT;`"
	p.reportReadOnly(object, readOnlyFix(objectEvidenceSQL, reset))
}

func (p *probe) reportReadOnly(scope string, fix suggest.Fix) {
	p.fail(DatabaseReadOnly, fix, "Ebb's database is read-only, because default_transaction_read_only is on for %s", scope)
}

// readOnlyFix returns a fix that changes nothing when it is pasted. The setting may be the fence of an old primary,
// which would accept writes beside its successor without it.
func readOnlyFix(evidenceSQL, reset string) suggest.Fix {
	return suggest.Fix{
		SQL: evidenceSQL,
		Note: "find out why it was set; if this database was replaced, leave it on and point `--dsn` or `EBB_DSN` at the new one; " +
			"otherwise remove the cause, such as a full disk, then " + reset,
	}
}
