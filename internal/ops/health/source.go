package health

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/cdc/relay"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// Codes of the findings about a source. RolePrivileges also applies to Ebb's own outbox.
const (
	SourceUnreachable inspect.Code = "source.unreachable"
	SourceMapping     inspect.Code = "source.mapping"
	SourceDiverted    inspect.Code = "source.diverted"
	SourceUnfinished  inspect.Code = "source.unfinished"
	SourceUnused      inspect.Code = "source.unused"
	RolePrivileges    inspect.Code = "role.privileges"
)

var errNoTable = skip("the source has no table of its own")

// checkTable checks that the source's table can be reached, and has the columns that its file maps.
func checkTable(ctx context.Context, p *probe) error {
	if p.source.Outbox == nil {
		p.summarize("topic %s", p.source.Topic(p.Namespace))
		return errNoTable
	}
	p.summarize("table %s", p.source.Outbox.Table)
	if !p.source.HasStream() {
		return errNoTable
	}
	db, err := p.database(ctx)
	if p.connErr != nil {
		p.summarize("database unreachable")
		fix := suggest.Fix{Note: "start the server or correct " + p.source.Outbox.Database + "; streaming resumes automatically"}
		if sqlState(p.connErr) != "" {
			fix = serverErrorFix
		}
		p.fail(SourceUnreachable, fix, "its database is unreachable: %s", oneLine(p.connErr))
		return nil
	}
	if err != nil {
		return err
	}
	err = relay.CheckTable(ctx, db, p.source.Spec)
	if mismatch, ok := errors.AsType[*relay.TableError](err); ok {
		p.fail(SourceMapping, relay.MappingFix(p.source.Spec, mismatch), "%s", err)
		return nil
	}
	return err
}

// checkRouting checks that new rows are stored in the source's table, and not in a child table. It precedes the
// source's gaps, because recovering those would not keep the next row from being lost.
func checkRouting(ctx context.Context, p *probe) error {
	if !p.source.HasStream() {
		return errNoTable
	}
	db, err := p.database(ctx)
	if err != nil {
		return err
	}
	table := p.source.Outbox.Table
	routing, err := cdc.ReadRouting(ctx, db, table)
	if err != nil {
		return err
	}
	const alternative = "declarative partitions are streamed, if the service needs partitions"
	if diversion := routing.Diversion(table); diversion.Reason != "" {
		fix := p.recoverFix(p.sourceName()).AddNote("new rows then stay in " + table).AddNote(alternative)
		fix.SQL = diversion.SQL
		if diversion.ManualStep != "" {
			fix = suggest.Fix{Note: diversion.ManualStep}.AddNote(alternative)
		}
		p.fail(SourceDiverted, fix, "%s", diversion.Reason)
		return nil
	}
	// The service may write to a child table itself. Only the loss shows that, because the table may also be an archive.
	if len(routing.Children) > 0 && p.hasReturned(p.sourceName(), cdc.RowsMissing) {
		fix := suggest.Fix{Note: "make sure that the service writes new rows to " + table + " itself, and only then recover the source"}
		p.fail(SourceDiverted, fix.AddNote(alternative),
			"rows are missing again, and %s has child tables such as %s, whose rows are never streamed", table, routing.Children[0])
	}
	return nil
}

// checkSourceServer checks the settings of a source's own server.
func checkSourceServer(ctx context.Context, p *probe) error {
	if !p.source.HasStream() || p.source.Outbox.Database == "" {
		return skip("the source has no database of its own")
	}
	db, err := p.database(ctx)
	if err != nil {
		return err
	}
	has, err := readSettings(ctx, db)
	if err != nil {
		return err
	}
	p.report(has.replicationFindings()...)
	return nil
}

// checkRole checks that the role which streams a table may do so, and may read it for a recovery.
func checkRole(ctx context.Context, p *probe) error {
	db, err := p.database(ctx)
	if err != nil {
		return err
	}
	switch {
	case p.source != nil && p.source.Outbox.Database != "":
		if err := p.reportRowSecurity(ctx, db); err != nil {
			return err
		}
		return p.reportPrivileges(ctx, db, "")
	case p.CDCRole == "": // this process's role need not be the one that streams
		return unconfigured("no CDC role is configured (--cdc-role)")
	}
	return p.reportPrivileges(ctx, db, p.CDCRole)
}

func (p *probe) reportRowSecurity(ctx context.Context, db pgsession.Database) error {
	table := p.source.Outbox.Table
	bypass, err := cdc.RowSecurityFix(ctx, db, table)
	if bypass != "" {
		p.fail(RolePrivileges, suggest.Fix{SQL: bypass}, "row-level security applies to %s, so a recovery cannot read it with this role", table)
	}
	return err
}

var privilegesSQL = `SELECT r.rolname::text,
	EXISTS (SELECT FROM (VALUES ($2::text)) AS outbox (t) WHERE ` + pgsession.TableOID("t") + ` IS NOT NULL AND
		(NOT has_table_privilege(r.oid, ` + pgsession.TableOID("t") + `, 'SELECT')
			OR NOT has_schema_privilege(r.oid, split_part(t, '.', 1), 'USAGE')))
FROM pg_roles r WHERE r.rolname = coalesce(nullif($1, ''), current_user)`

// reportPrivileges reports what a role lacks. An empty role is that of the connection.
func (p *probe) reportPrivileges(ctx context.Context, db pgsession.Database, role string) error {
	table := cdc.OwnOutbox
	if p.source != nil {
		table = p.source.Outbox.Table
	}
	var unreadable bool
	err := db.QueryRow(ctx, privilegesSQL, role, table).Scan(&role, &unreadable)
	missing := errors.Is(err, pgx.ErrNoRows)
	if err != nil && !missing {
		return err
	}
	replication, err := cdc.ReplicationFix(ctx, db, role)
	if err != nil {
		return err
	}
	quoted := pgx.Identifier{role}.Sanitize()
	if missing {
		fix := suggest.Fix{
			SQL: fmt.Sprintf("CREATE ROLE %s LOGIN IN ROLE %s;\n%s;", quoted, cdc.DefaultReader, replication), Note: "then set its password",
		}
		p.fail(RolePrivileges, fix, "role %s does not exist", role)
		return nil
	}
	if replication != "" {
		p.fail(RolePrivileges, suggest.Fix{SQL: replication + ";"}, "role %s lacks the replication privilege", role)
	}
	if unreadable {
		p.fail(RolePrivileges, suggest.Fix{SQL: p.grantSelectSQL(quoted)}, "role %s cannot read %s", role, table)
	}
	return nil
}

func (p *probe) grantSelectSQL(quotedRole string) string {
	if p.source == nil {
		return fmt.Sprintf("GRANT %s TO %s;", cdc.DefaultReader, quotedRole)
	}
	schema, _, _ := strings.Cut(p.source.Outbox.Table, ".")
	return fmt.Sprintf("GRANT USAGE ON SCHEMA %s TO %s;\nGRANT SELECT ON %s TO %[2]s;",
		pgx.Identifier{schema}.Sanitize(), quotedRole, p.source.Outbox.Identifier())
}

// checkSourceTopic checks that an external topic exists, and summarizes the time of the last event.
func checkSourceTopic(ctx context.Context, p *probe) error {
	admin, err := p.admin()
	if err != nil {
		return err
	}
	topic := p.source.Topic(p.Namespace)
	details, err := admin.ListTopics(ctx, topic)
	if err == nil {
		err = details[topic].Err
	}
	switch {
	case err != nil && p.source.Outbox != nil: // checkTopics covers the topics that Ebb creates
		p.summarize("last event unknown")
	case errors.Is(err, kerr.UnknownTopicOrPartition):
		p.summarize("missing")
		note := "create it or start its producer; if the name is wrong, correct " + p.source.File + ", and " + suggest.ApplyUnlessWatched()
		p.fail(TopicMissing, suggest.Fix{Note: note}, "topic %s does not exist, and Ebb does not create it", topic)
	case err != nil:
		return err
	default:
		p.result.LastEvent = lastEvent(ctx, admin, topic)
		p.summarize("%s", describeLastEvent(p.result.LastEvent))
	}
	return nil
}

// lastEvent returns the value of [Source.LastEvent].
func lastEvent(ctx context.Context, admin *kadm.Client, topic string) *time.Time {
	latest, err := admin.ListMaxTimestampOffsets(ctx, topic) // needs Kafka 3.0 (KIP-734)
	if errors.Join(err, latest.Error()) != nil {
		return nil
	}
	var last int64
	latest.Each(func(o kadm.ListedOffset) { last = max(last, o.Timestamp) })
	if last <= 0 {
		return &time.Time{}
	}
	return new(time.UnixMilli(last).UTC())
}

func describeLastEvent(at *time.Time) string {
	switch {
	case at == nil:
		return "last event unknown"
	case at.IsZero():
		return "no events in Kafka"
	}
	return "last event " + formatTime(*at)
}

// checkSubscribers reports each create event that no destination subscribes to, and which therefore
// starts no saga.
func checkSubscribers(ctx context.Context, p *probe) error {
	var subscribed []string
	err := p.Pool.QueryRow(ctx, `SELECT ARRAY(SELECT unnest(event_types) FROM (
		SELECT DISTINCT ON (name) aggregate, event_types, removed FROM ebb.destinations ORDER BY name, version DESC
	) latest WHERE NOT removed AND aggregate = $1)`, p.source.Aggregate).Scan(&subscribed)
	if err != nil {
		return fmt.Errorf("read subscriptions: %w", err)
	}
	for _, event := range p.source.CreatedBy {
		if !slices.Contains(subscribed, event) {
			note := fmt.Sprintf("add a destination file with `aggregate: %s` and `on: %s`; then %s",
				p.source.Aggregate, event, suggest.ApplyUnlessWatched())
			p.fail(SourceUnused, suggest.Fix{Note: note}, "no destination subscribes to %s, so these events are not delivered", event)
		}
	}
	return nil
}
