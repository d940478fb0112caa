package doctor

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/debezium/monitor"
	"github.com/ebbline/ebb/debezium/relay"
	"github.com/ebbline/ebb/internal/pgsession"
)

func (d *Doctor) checkPublication(ctx context.Context) ([]Finding, error) {
	problems, err := monitor.PublicationProblems(ctx, d.conn, cdc.DefaultPublication, cdc.OwnOutbox)
	return findings(problems), err
}

// findings converts change stream problems to findings.
func findings(problems []monitor.Problem) (out []Finding) {
	for _, p := range problems {
		level := Warn
		if p.Fatal {
			level = Error
		}
		out = append(out, Finding{ID: p.ID, Level: level, What: p.What, Fix: p.Fix})
	}
	return out
}

// checkColumns reports published tables that are not valid outboxes.
func (d *Doctor) checkColumns(ctx context.Context) ([]Finding, error) {
	rows, err := d.conn.Query(ctx,
		`SELECT r.prrelid::regclass::text, string_agg(wanted || CASE WHEN a.attname IS NULL THEN ' is missing' ELSE ' is nullable' END, ', ')
		FROM pg_publication p JOIN pg_publication_rel r ON r.prpubid = p.oid CROSS
			JOIN unnest('{id,aggregatetype,aggregateid,payload}'::text[]) wanted
		LEFT JOIN pg_attribute a ON a.attrelid = r.prrelid AND a.attname = wanted AND NOT a.attisdropped
		WHERE p.pubname = $1 AND (a.attname IS NULL OR wanted IN ('id', 'aggregatetype') AND NOT a.attnotnull) GROUP BY 1 ORDER BY 1`,
		cdc.DefaultPublication)
	if err != nil {
		return nil, err
	}
	var out []Finding
	var table, violations string
	_, err = pgx.ForEachRow(rows, []any{&table, &violations}, func() error {
		out = append(out, Finding{Level: Error,
			What: fmt.Sprintf("%s is published, but %s: an invalid row will block the change stream", table, violations),
			Fix:  fmt.Sprintf("ALTER PUBLICATION %s DROP TABLE %s if it is not an outbox; otherwise fix the column", cdc.DefaultPublication, table)})
		return nil
	})
	return out, err
}

// checkPartitions checks that the outbox and ebb.calls have partitions for the next week. An
// hourly job creates them two weeks ahead.
func (d *Doctor) checkPartitions(ctx context.Context) ([]Finding, error) {
	rows, err := d.conn.Query(ctx,
		`SELECT t, min(day) FROM unnest($1::text[]) t JOIN pg_class c ON c.relkind = 'p' AND c.oid = `+pgsession.TableOID("t")+`
		CROSS JOIN LATERAL (SELECT to_char((clock_timestamp() AT TIME ZONE 'UTC')::date + i, 'YYYYMMDD') AS day FROM generate_series(0, 7) i) days
		WHERE `+pgsession.TableOID("t || '_' || day")+` IS NULL GROUP BY t ORDER BY t`, []string{"ebb.calls", cdc.OwnOutbox})
	if err != nil {
		return nil, err
	}
	var out []Finding
	var table, day string
	_, err = pgx.ForEachRow(rows, []any{&table, &day}, func() error {
		out = append(out, Finding{Level: Warn,
			What: fmt.Sprintf("%s has no partition for %s: rows go to the default partition, which cannot be dropped", table, day),
			Fix:  "run ebb run compensator, which creates partitions hourly, or SELECT " + table + "_make_partitions()"})
		return nil
	})
	return out, err
}

func (d *Doctor) checkRole(ctx context.Context) ([]Finding, error) {
	return roleFindings(ctx, d.conn, d.cfg.CDCRole, cdc.OwnOutbox, func(role string) string {
		return fmt.Sprintf("GRANT %s TO %s", cdc.DefaultReader, role)
	})
}

// roleFindings checks that a role, or the connection's if it is empty, can stream and read a table.
// grant returns the SQL that gives a quoted role read access.
func roleFindings(ctx context.Context, conn *pgx.Conn, role, table string, grant func(role string) string) ([]Finding, error) {
	var name string
	var replicate bool
	var unreadable bool
	err := conn.QueryRow(ctx, `
		SELECT r.rolname::text, r.rolreplication OR r.rolsuper OR
				EXISTS (SELECT FROM pg_roles m WHERE m.rolname = 'rds_replication' AND pg_has_role(r.oid, m.oid, 'member')),
			EXISTS (SELECT FROM (VALUES ($2::text)) AS outbox (t) WHERE `+pgsession.TableOID("t")+` IS NOT NULL AND
				(NOT has_table_privilege(r.oid, `+pgsession.TableOID("t")+`, 'SELECT')
					OR NOT has_schema_privilege(r.oid, split_part(t, '.', 1), 'USAGE')))
		FROM pg_roles r WHERE r.rolname = coalesce(nullif($1, ''), current_user)`, role, table).Scan(&name, &replicate, &unreadable)
	if errors.Is(err, pgx.ErrNoRows) {
		return []Finding{{ID: "role.missing", Level: Error, What: fmt.Sprintf("role %s does not exist", role),
			Fix: fmt.Sprintf("CREATE ROLE %s LOGIN REPLICATION PASSWORD '…' IN ROLE %s",
				pgx.Identifier{role}.Sanitize(), cdc.DefaultReader)}}, nil
	}
	var out []Finding
	quoted := pgx.Identifier{name}.Sanitize()
	if err == nil && !replicate {
		out = append(out, Finding{ID: "role.replication", Level: Error, What: fmt.Sprintf("role %s lacks the REPLICATION attribute", name),
			Fix: fmt.Sprintf("ALTER ROLE %s REPLICATION; or specify the CDC role with --cdc-role", quoted)})
	}
	if unreadable {
		out = append(out, Finding{ID: "role.select", Level: Error,
			What: fmt.Sprintf("role %s cannot read %s", name, table),
			Fix:  grant(quoted)})
	}
	return out, err
}

func (d *Doctor) checkSlot(ctx context.Context) ([]Finding, error) {
	s, err := monitor.Read(ctx, d.conn, d.cfg.Slot)
	if err != nil {
		return nil, err
	}
	return findings(monitor.FindProblems(s, monitor.Progress{})), nil
}

func (d *Doctor) checkGap(ctx context.Context) ([]Finding, error) {
	open, err := cdc.OpenGaps(ctx, d.conn)
	if err != nil {
		return nil, err
	}
	gap := strings.Join(open.Of("").Reasons(), "; ")
	if gap == "" {
		return nil, nil
	}
	return []Finding{{Level: Error, What: gap + ": events may be missing from Kafka, so expired partitions are retained until recovery",
		Fix: recoverFix}}, nil
}

func (d *Doctor) relayConfig() relay.Config {
	return relay.Config{Env: d.cfg.Env}
}

// checkRelay runs the relay's startup checks.
func (d *Doctor) checkRelay(ctx context.Context) ([]Finding, error) {
	if d.cfg.Connect != "" || len(d.cfg.Kafka.Brokers) == 0 {
		return nil, Skipped("not checked: the relay is not in use")
	}
	err := relay.Preflight(ctx, d.relayConfig())
	if relay.IsRejected(err) {
		return []Finding{
			{Level: Error, What: err.Error(), Fix: "follow the instructions in the message; ebb run relay exits with the same error"},
		}, nil
	}
	return nil, err
}

// checkRetention reports how far back events are retained, and how many older ones were
// redelivered.
func (d *Doctor) checkRetention(ctx context.Context) ([]Finding, error) {
	var since time.Time
	var ignored int64
	var last *time.Time
	err := d.conn.QueryRow(ctx, "SELECT horizon, ignored, ignored_at FROM ebb.retention").Scan(&since, &ignored, &last)
	if err != nil {
		return nil, err
	}
	if since.Unix() <= 0 {
		return nil, nil
	}
	what := "all events since " + since.UTC().Format(time.DateTime) + "Z are retained"
	if last != nil {
		what += fmt.Sprintf("; %d older records were ignored, most recently at %sZ", ignored, last.UTC().Format(time.DateTime))
	}
	return []Finding{{Level: OK, What: what}}, nil
}
