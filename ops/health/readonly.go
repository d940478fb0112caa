package health

import (
	"context"
	"errors"

	"github.com/ebbline/ebb/internal/heartbeat"
	"github.com/ebbline/ebb/internal/pgsession"
	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/ops/inspect"
)

// DatabaseReadOnly is the code of a database that accepts no writes, not even heartbeats.
const DatabaseReadOnly inspect.Code = "database.read-only"

// readOnlyCauseSQL returns whether the server is a standby, and where the session's default comes from.
const readOnlyCauseSQL = `SELECT pg_is_in_recovery(), source, quote_ident(current_database()), quote_ident(session_user)
	FROM pg_settings WHERE name = 'default_transaction_read_only'`

// checkWritable reports a read-only database, with the statement that undoes the responsible setting.
func checkWritable(ctx context.Context, p *probe) error {
	if err := pgsession.Writable(ctx, p.Pool); !errors.Is(err, pgsession.ErrReadOnly) {
		return err
	}
	var standby bool
	var source, database, role string
	if err := p.Pool.QueryRow(ctx, readOnlyCauseSQL).Scan(&standby, &source, &database, &role); err != nil {
		return err
	}
	if standby {
		p.fail(DatabaseReadOnly, suggest.Fix{Note: "point `--dsn` or `EBB_DSN` at the primary, or wait for the failover to finish"},
			"Ebb's database is a standby")
		return nil
	}
	// An operator may use a read-only role, which stops nobody else.
	onlyThisRole := source == "user" || source == "database user" || source == "client"
	if onlyThisRole && !p.anyInstance(func(in heartbeat.Instance) bool { return in.Silent }) {
		return nil
	}
	scope := "the server"
	fix := suggest.Fix{
		SQL:  "ALTER SYSTEM SET default_transaction_read_only = off;\nSELECT pg_reload_conf();",
		Note: "unless it is read-only on purpose, as when its disk is full or it has been replaced; services resume automatically",
	}
	switch source {
	case "database":
		scope = "database " + database
		fix.SQL = resetReadOnlySQL("DATABASE " + database)
	case "user":
		scope = "role " + role
		fix.SQL = resetReadOnlySQL("ROLE " + role)
	case "database user":
		scope = "role " + role + " in database " + database
		fix.SQL = resetReadOnlySQL("ROLE " + role + " IN DATABASE " + database)
	case "client":
		scope = "the connection"
		fix = suggest.Fix{Note: "remove the setting from the connection string or PGOPTIONS, and restart the services"}
	}
	p.fail(DatabaseReadOnly, fix, "Ebb's database is read-only, because default_transaction_read_only is on for %s", scope)
	return nil
}

// resetReadOnlySQL returns SQL that removes the setting from a database or role. It works in a read-only session.
func resetReadOnlySQL(object string) string {
	return "BEGIN READ WRITE; ALTER " + object + " RESET default_transaction_read_only; COMMIT;"
}
