package doctor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/debezium/monitor"
	"github.com/ebbline/ebb/debezium/relay"
	"github.com/ebbline/ebb/internal/pgsession"
	"github.com/ebbline/ebb/ops/health"
	"github.com/ebbline/ebb/sources"
)

// sourceGroups returns a group of checks for each source.
func (d *Doctor) sourceGroups() (groups []Group) {
	for _, v := range d.cfg.Sources.Active() {
		check := func(id, ok string, run func(context.Context, *sources.Spec) ([]Finding, error)) Check {
			return Check{id, ok, func(ctx context.Context) ([]Finding, error) {
				if d.conn == nil {
					return nil, Skipped("not checked: requires a database connection")
				}
				return run(ctx, v.Spec)
			}}
		}
		g := Group{ID: "source", Where: "source " + v.Aggregate, Checks: []Check{check("source", "", d.checkSource)}}
		if v.HasStream() {
			g.Checks = append(g.Checks,
				check("source.server", "logical replication is enabled, and the role can stream and read the table", d.checkSourceServer),
				check("source.relay", "the relay can resume from its stored position", d.checkSourceRelay))
		}
		groups = append(groups, g)
	}
	return groups
}

// checkSource runs the probe of `ebb status`, which includes the mapping.
func (d *Doctor) checkSource(ctx context.Context, spec *sources.Spec) ([]Finding, error) {
	s := health.Probe{Env: d.cfg.Env, DB: d.conn, KafkaClient: d.kafka}.Check(ctx, spec)
	unsubscribed, err := health.Unsubscribed(ctx, d.conn, spec)
	if s.Unchecked { // the status check adds what the running services report
		skipped := Finding{Level: Skip, What: s.Summary, Fix: "set " + spec.Outbox.Database + " to check it"}
		return append([]Finding{skipped}, findings(unsubscribed)...), err
	}
	// The doctor also runs before the first deployment, when no slot has a reader.
	if i := slices.IndexFunc(s.Problems, func(p monitor.Problem) bool { return p.ID == monitor.Inactive }); i >= 0 {
		s.Problems[i].Fatal = false
	}
	out := findings(append(s.Problems, unsubscribed...))
	if err != nil {
		return out, err
	}
	if len(out) > 0 {
		return out, nil
	}
	return []Finding{{Level: OK, What: s.Summary}}, nil
}

// sourceConfig returns the configuration of a source's stream and a connection to its database.
func (d *Doctor) sourceConfig(ctx context.Context, spec *sources.Spec) (relay.Config, *pgx.Conn, error) {
	cfg, err := d.relayConfig().ForSource(spec)
	if err != nil {
		return cfg, nil, Skipped("not checked: " + err.Error())
	}
	conn, err := pgsession.Connect(ctx, cfg.DSN, "ebb-doctor")
	if err != nil { // checkSource reports the error
		return cfg, nil, Skipped("not checked: the database is unreachable")
	}
	return cfg, conn, nil
}

// sourceSettings lists the findings of checkSettings that apply to a service's server.
var sourceSettings = []string{"postgres.wal_level", "postgres.max_slot_wal_keep_size", "postgres.idle_replication_slot_timeout"}

func (d *Doctor) checkSourceServer(ctx context.Context, spec *sources.Spec) (out []Finding, err error) {
	_, conn, err := d.sourceConfig(ctx, spec)
	if err != nil {
		return nil, err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	role := d.cfg.CDCRole
	if spec.Outbox.Database != "" {
		settings, err := serverFindings(ctx, conn)
		if err != nil {
			return nil, err
		}
		role = ""
		out = slices.DeleteFunc(settings, func(f Finding) bool { return !slices.Contains(sourceSettings, f.ID) })
	}
	bypass, err := cdc.RowSecurityFix(ctx, conn, spec.Outbox.Table)
	if err != nil {
		return out, err
	}
	if bypass != "" {
		out = append(out, Finding{ID: "role.row_security", Level: Error, Fix: bypass,
			What: "row-level security applies to " + spec.Outbox.Table + ", so `ebb recover` cannot read it with this role"})
	}
	privileges, err := roleFindings(ctx, conn, role, spec.Outbox.Table, func(role string) string {
		schema, _, _ := strings.Cut(spec.Outbox.Table, ".")
		return fmt.Sprintf("GRANT USAGE ON SCHEMA %s TO %s; GRANT SELECT ON %s TO %[2]s",
			pgx.Identifier{schema}.Sanitize(), role, spec.Outbox.Identifier())
	})
	return append(out, privileges...), err
}

func (d *Doctor) checkSourceRelay(ctx context.Context, spec *sources.Spec) ([]Finding, error) {
	if d.cfg.Connect != "" && connector.CheckSource(spec) == nil || len(d.cfg.Kafka.Brokers) == 0 {
		return nil, Skipped("not checked: the relay is not in use")
	}
	cfg, conn, err := d.sourceConfig(ctx, spec)
	if err != nil {
		return nil, err
	}
	_ = conn.Close(ctx)
	err = relay.Preflight(ctx, cfg)
	if _, rejected := errors.AsType[*relay.RejectedError](err); rejected {
		return []Finding{{Level: Error, What: err.Error(), Fix: "follow the instructions in the message; the stream then resumes"}}, nil
	}
	return nil, err
}
