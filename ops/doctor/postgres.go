package doctor

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/internal/migrate"
	"github.com/ebbline/ebb/internal/names"
	"github.com/ebbline/ebb/internal/pgsession"
	"github.com/ebbline/ebb/kafka/auth"
	"github.com/ebbline/ebb/saga/sagastore"
)

// address returns the address in a connection string, without secrets.
func address(dsn string) string {
	cfg, err := pgsession.Parse(dsn, "")
	if err != nil {
		return "postgres"
	}
	return "postgres " + net.JoinHostPort(cfg.Host, strconv.Itoa(int(cfg.Port))) + "/" + cfg.Database
}

func (d *Doctor) openPostgres(ctx context.Context) error {
	if d.cfg.DSN == "" {
		return Skipped("no database configured (--dsn)")
	}
	cfg, err := pgsession.Parse(d.cfg.DSN, "ebb-doctor")
	if err != nil {
		return fmt.Errorf("--dsn is %w", err)
	}
	d.conn, err = pgx.ConnectConfig(ctx, cfg)
	if errors.Is(err, pgsession.ErrSharedSession) {
		return auth.ExplainPostgres(err)
	}
	return err
}

func (d *Doctor) checkServer(ctx context.Context) ([]Finding, error) {
	return serverFindings(ctx, d.conn)
}

func serverFindings(ctx context.Context, conn *pgx.Conn) ([]Finding, error) {
	rows, err := conn.Query(ctx, `SELECT name, setting FROM pg_settings`)
	if err != nil {
		return nil, err
	}
	settings := map[string]string{}
	var name, value string
	_, err = pgx.ForEachRow(rows, []any{&name, &value}, func() error {
		settings[name] = value
		return nil
	})
	return checkSettings(settings), err
}

// A transaction locks up to batch aggregates. The lock table must fit minConcurrentBatches such
// transactions, enough for a few destinations' consumers to claim and record concurrently.
const (
	locksPerBatch        = 256
	minConcurrentBatches = 12
)

// checkSettings returns findings for problematic server settings.
func checkSettings(has map[string]string) []Finding {
	var out []Finding
	report := func(bad bool, level Level, name, value, then, what string) {
		if bad {
			out = append(out, Finding{ID: "postgres." + name, Level: level, What: name + " is " + has[name] + ": " + what,
				Fix: fmt.Sprintf("ALTER SYSTEM SET %s = '%s'; %s", name, value, then)})
		}
	}
	const restart, reload = "then restart the server", "SELECT pg_reload_conf()"
	report(has["wal_level"] != "logical", Error, "wal_level", "logical", restart, "logical replication is disabled")
	report(has["synchronous_commit"] == "off", Error, "synchronous_commit",
		"on", reload+"; also check for ALTER ROLE and ALTER DATABASE overrides",
		"a server crash can lose commits, leaving effects unrecorded (G12)")
	report(has["fsync"] == "off", Warn, "fsync", "on", reload+"; for ebb up, pass --sync", "a power failure can corrupt the database")
	report(parseSetting(has["max_slot_wal_keep_size"]) < 0, Warn, "max_slot_wal_keep_size", "50GB", reload,
		"WAL retention is unlimited, so an inactive slot can fill the disk and stop the database")
	report(parseSetting(has["idle_replication_slot_timeout"]) > 0, Warn, "idle_replication_slot_timeout", "0", reload,
		"a longer connector outage invalidates the slot and loses events")
	locks := parseSetting(has["max_locks_per_transaction"]) * (parseSetting(has["max_connections"]) +
		parseSetting(has["max_prepared_transactions"]))
	report(locks < minConcurrentBatches*locksPerBatch, Warn, "max_locks_per_transaction", "128", restart,
		fmt.Sprintf("transactions that lock %d aggregates can fail under load", locksPerBatch))
	return out
}

// checkPooler reports a connection pooler. It is in session mode, or the connection would have failed.
func (d *Doctor) checkPooler(ctx context.Context) ([]Finding, error) {
	if pooled, err := pgsession.Pooled(ctx, d.conn.PgConn()); !pooled {
		return nil, err
	}
	return []Finding{{Level: OK,
		What: "this address is a connection pooler in session mode; the relay and the connector require a direct connection"}}, nil
}

func (d *Doctor) checkTables(ctx context.Context) ([]Finding, error) {
	missing, err := pgsession.MissingTables(ctx, d.conn, []string{cdc.OwnOutbox})
	if err != nil {
		return nil, err
	}
	if len(missing) > 0 {
		return []Finding{missingTablesFinding(missing)}, nil
	}
	err = sagastore.Schema(names.Default).Check(ctx, d.conn)
	if pending, ok := errors.AsType[*migrate.PendingError](err); ok {
		what := fmt.Sprintf("the schema is at version %d, but this release requires version %d", pending.Have, pending.Want)
		return []Finding{{ID: "postgres.migrated", Level: Error, What: what, Fix: "ebb admin migrate"}}, nil
	}
	return nil, err
}

func missingTablesFinding(missing []string) Finding {
	return Finding{
		ID: "postgres.migrated", Level: Error, What: fmt.Sprintf("tables are missing: %s", strings.Join(missing, ", ")), Fix: "ebb admin migrate",
	}
}
