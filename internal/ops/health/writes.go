package health

import (
	"context"
	"errors"
	"fmt"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/process/pgsession"
)

// checkWrites reports why the services cannot write to Ebb's database. They cannot say so themselves, because a
// heartbeat is a write too.
func checkWrites(ctx context.Context, p *probe) error {
	if _, locked := errors.AsType[*pgsession.LockedError](p.lockErr); locked {
		p.report(DatabaseFinding(p.lockErr))
		return nil
	}
	if p.lockErr != nil {
		return p.lockErr
	}
	refusal := p.tryWrite(ctx)
	if sqlState(refusal) == "" {
		return refusal
	}
	affected, err := p.affectsServices(ctx, refusal)
	if err != nil {
		return err
	}
	if affected {
		f := inspect.Finding{Code: DatabaseUnwritable, Message: "a test write to Ebb's database failed: " + oneLine(refusal)}
		p.report(withServerCause(f, refusal))
	}
	return nil
}

// isInTrouble reports whether a process has stopped its heartbeats, or has a failure.
func isInTrouble(in heartbeat.Instance) bool {
	return !in.Alive() || len(in.Failures) > 0 && !in.Starting()
}

// tryWrite writes in a transaction that it rolls back. While all services are well, the write affects no row.
func (p *probe) tryWrite(ctx context.Context) error {
	tx, err := p.Pool.Begin(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = tx.Rollback(ctx) }()
	if !p.anyInstance(isInTrouble) {
		return heartbeat.InsertPlaceholders(ctx, tx, 0)
	}
	if err := heartbeat.InsertPlaceholders(ctx, tx, 1); err != nil {
		return err
	}
	// That row may have fit into an existing page, but a new table always needs space.
	_, err = tx.Exec(ctx, "CREATE TEMPORARY TABLE write_test AS SELECT 1")
	if sqlState(err) == insufficientPrivilege { // the services can do without temporary tables
		return nil
	}
	return err
}

// readOnlyForAllSQL reports whether the session is read-only for a reason other than its own role or options.
const readOnlyForAllSQL = `SELECT pg_is_in_recovery() OR source NOT IN ('client', 'user', 'database user')
	FROM pg_settings WHERE name = 'default_transaction_read_only'`

// affectsServices reports whether the server would refuse the services' writes too. An operator's role may be
// restricted on purpose, which stops nobody else.
func (p *probe) affectsServices(ctx context.Context, refusal error) (bool, error) {
	code := sqlState(refusal)
	forAll := code != insufficientPrivilege
	if code == readOnlyTransaction {
		if err := p.Pool.QueryRow(ctx, readOnlyForAllSQL).Scan(&forAll); err != nil {
			return false, err
		}
	}
	if forAll {
		return true, nil
	}
	return heartbeat.IsRoleSilent(ctx, p.Pool)
}

// connectionsSQL selects the number of sessions, and how many the server allows before it admits only superusers.
const connectionsSQL = `SELECT count(*), current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int
FROM pg_stat_activity WHERE datid IS NOT NULL AND usesysid IS NOT NULL AND pid NOT IN (SELECT pid FROM pg_stat_replication)`

// checkConnections reports a connection limit that has stopped the services, although this process has a session.
func checkConnections(ctx context.Context, p *probe) error {
	if !p.anyInstance(isInTrouble) {
		return nil
	}
	var sessions, limit int
	if err := p.Pool.QueryRow(ctx, connectionsSQL).Scan(&sessions, &limit); err != nil {
		return err
	}
	if sessions >= limit {
		cause := serverCauses[tooManyConnections]
		message := fmt.Sprintf("all %d connections that max_connections leaves to ordinary roles are in use", limit)
		p.report(inspect.Finding{Code: DatabaseUnreachable, Headline: cause.headline, Message: message, Fix: cause.fix})
	}
	return nil
}
