package provision

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/debezium/relay"
	"github.com/ebbline/ebb/internal/pgsession"
	"github.com/ebbline/ebb/kafka/topics"
)

// PrivilegeError indicates that the role in the connection string cannot set up a source.
type PrivilegeError struct {
	Role, Database string
	// SQL holds the statements that supply what is missing.
	SQL []string
}

func (e *PrivilegeError) Error() string {
	return fmt.Sprintf("role %s lacks privileges, so the source was not set up. Have an administrator run this in database %s:"+
		"\n\n  %s\n", e.Role, e.Database, strings.Join(e.SQL, "\n  "))
}

// slotState describes the slot with the source's name. Slot names are server-wide.
type slotState struct {
	exists bool
	ours   bool // a pgoutput slot of the connected database
	lost   bool
	active bool
}

// publicationState describes the publication with the source's name.
type publicationState struct {
	exists   bool
	complete bool // it publishes all inserts into the table, and nothing else
	owned    bool
}

const slotSQL = `SELECT true, coalesce(plugin = 'pgoutput' AND database = current_database(), false),
	coalesce(wal_status = 'lost' OR to_jsonb(s) ->> 'invalidation_reason' <> '', false), active
FROM pg_replication_slots s WHERE slot_name = $1`

// Row filters (prqual) and column lists (prattrs) do not exist before PostgreSQL 15.
var publicationSQL = `SELECT true, coalesce(pubinsert AND pubviaroot AND NOT (puballtables OR pubupdate OR pubdelete OR pubtruncate) AND (
		SELECT bool_and(prrelid = ` + pgsession.TableOID("$2") + ` AND to_jsonb(r) ->> 'prqual' IS NULL AND to_jsonb(r) ->> 'prattrs' IS NULL)
		FROM pg_publication_rel r WHERE prpubid = p.oid), false), pg_has_role(pubowner, 'USAGE')
FROM pg_publication p WHERE pubname = $1`

func (j *job) readStream(ctx context.Context) error {
	stream := j.spec.Stream(j.Slot)
	j.slot = slotState{}
	j.publication = publicationState{}
	s := &j.slot
	p := &j.publication
	err := j.conn.QueryRow(ctx, slotSQL, stream.Slot).Scan(&s.exists, &s.ours, &s.lost, &s.active)
	if err == nil || errors.Is(err, pgx.ErrNoRows) {
		err = j.conn.QueryRow(ctx, publicationSQL, stream.Publication, j.spec.Outbox.Table).Scan(&p.exists, &p.complete, &p.owned)
	}
	if err != nil && !errors.Is(err, pgx.ErrNoRows) {
		return fmt.Errorf("look up slot and publication %s: %w", stream.Slot, err)
	}
	return nil
}

// checkNewStream verifies that createStream can succeed.
func (j *job) checkNewStream(ctx context.Context) error {
	if err := errors.Join(j.checkServer(ctx), j.checkPrivileges(ctx)); err != nil {
		return err
	}
	if !j.slot.exists {
		return nil
	}
	slot := j.spec.Stream(j.Slot).Slot
	const rename = "if another Ebb installation uses it, give this one its own EBB_NAMESPACE"
	if !j.slot.ours {
		return reject("replication slot %s belongs to another database on the same server: drop it there with `%s`; %s",
			slot, dropSlotSQL(slot), rename)
	}
	if j.slot.active {
		return reject("replication slot %s is in use: stop its relay or delete its connector; %s", slot, rename)
	}
	interrupted, err := j.wasInterrupted(ctx)
	if err != nil {
		return err
	}
	if interrupted {
		return nil
	}
	backlog, err := j.peekBacklog(ctx)
	if err != nil {
		return err
	}
	if !backlog {
		return nil
	}
	return reject("replication slot %s is left from an earlier source and may hold events that were never delivered. If Ebb's database was "+
		"restored, run `ebb recover`. To skip those events, run `%s` in the service's database; %s", slot, dropSlotSQL(slot), rename)
}

func slotInUse(err error) bool {
	e, ok := errors.AsType[*pgconn.PgError](err)
	return ok && e.Code == "55006" // object_in_use
}

func dropSlotSQL(slot string) string { return "SELECT pg_drop_replication_slot('" + slot + "');" }

// wasInterrupted reports whether the slot was created for a version that was never registered.
func (j *job) wasInterrupted(ctx context.Context) (found bool, err error) {
	if j.Pool != nil {
		err = j.Pool.QueryRow(ctx, "SELECT EXISTS (SELECT FROM ebb.source_setups WHERE aggregate = $1 AND version = $2)",
			j.spec.Aggregate, j.previous.Number+1).Scan(&found)
	}
	return found, err
}

// peekBacklog reports whether the slot may hold rows that its reader has not confirmed. If the
// slot is in use, it reads a temporary copy.
func (j *job) peekBacklog(ctx context.Context) (backlog bool, err error) {
	if j.slot.lost || !j.publication.exists {
		return true, nil
	}
	stream := j.spec.Stream(j.Slot)
	slot := stream.Slot
	if j.slot.active { // only an idle slot can be read
		slot = fmt.Sprint("ebb_peek_", j.conn.PgConn().PID())
		if _, err := j.conn.Exec(ctx, "SELECT pg_copy_logical_replication_slot($1, $2, true)", stream.Slot, slot); err != nil {
			return false, fmt.Errorf("copy slot %s: %w", stream.Slot, err)
		}
		defer func() { _, _ = j.conn.Exec(ctx, dropSlotSQL(slot)) }() // it also ends with the session
	}
	// PostgreSQL 14 also returns the messages of empty transactions.
	const limit, insertMessage = 100_000, int('I')
	err = j.conn.QueryRow(ctx, `SELECT count(*) >= $3::int OR coalesce(bool_or(get_byte(data, 0) = $4), false)
		FROM pg_logical_slot_peek_binary_changes($1, NULL, $3::int, 'proto_version', '1', 'publication_names', $2)`,
		slot, stream.Publication, limit, insertMessage).Scan(&backlog)
	if slotInUse(err) && !j.slot.active { // a reader has just connected
		j.slot.active = true
		return j.peekBacklog(ctx)
	}
	if e, ok := errors.AsType[*pgconn.PgError](err); ok && e.Code == "42704" { // the rows predate the publication
		return true, nil
	}
	if err != nil {
		return false, fmt.Errorf("read slot %s: %w", stream.Slot, err)
	}
	return backlog, nil
}

func (j *job) checkServer(ctx context.Context) error {
	var level string
	var standby bool
	var slots, senders int
	if err := j.conn.QueryRow(ctx, `SELECT current_setting('wal_level'), pg_is_in_recovery(),
		current_setting('max_replication_slots')::int - (SELECT count(*) FROM pg_replication_slots),
		current_setting('max_wal_senders')::int - (SELECT count(*) FROM pg_stat_replication)`).Scan(&level,
		&standby, &slots, &senders); err != nil {
		return fmt.Errorf("read server settings: %w", err)
	}
	var problems []error
	if standby {
		problems = append(problems, errors.New("the server is a standby: connect to the primary"))
	}
	if level != "logical" {
		problems = append(problems, &cdc.WALLevelError{Level: level})
	}
	if slots < 1 && !j.slot.exists {
		problems = append(problems, errors.New("all replication slots are in use: raise max_replication_slots and restart the server"))
	}
	if senders < 1 {
		problems = append(problems, errors.New("all WAL senders are in use: raise max_wal_senders and restart the server"))
	}
	return errors.Join(problems...)
}

// Amazon RDS grants replication through a role instead of the attribute.
const privilegesSQL = `SELECT current_user, current_database(),
	r.rolsuper OR r.rolreplication OR coalesce(pg_has_role(rds.oid, 'USAGE'), false), rds.oid IS NOT NULL,
	has_schema_privilege(n.oid, 'USAGE'), has_table_privilege(c.oid, 'SELECT'),
	pg_has_role(c.relowner, 'USAGE') AND has_database_privilege(current_database(), 'CREATE')
FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace JOIN pg_roles r ON r.rolname = current_user
LEFT JOIN pg_roles rds ON rds.rolname = 'rds_replication' WHERE n.nspname || '.' || c.relname = $1`

func (j *job) checkPrivileges(ctx context.Context) error {
	var e PrivilegeError
	var replicates, rds, usage, reads, publishes bool
	o := j.spec.Outbox
	if err := j.conn.QueryRow(ctx, privilegesSQL, o.Table).Scan(&e.Role, &e.Database,
		&replicates, &rds, &usage, &reads, &publishes); err != nil {
		return fmt.Errorf("read privileges: %w", err)
	}
	bypass, err := cdc.RowSecurityFix(ctx, j.conn, o.Table)
	if err != nil {
		return err
	}
	need := func(missing bool, sql string) {
		if missing {
			e.SQL = append(e.SQL, sql+";")
		}
	}
	role := pgx.Identifier{e.Role}.Sanitize()
	publication := j.spec.Stream(j.Slot).Publication
	schema, _, _ := strings.Cut(o.Table, ".")
	need(!replicates && !rds, "ALTER ROLE "+role+" REPLICATION")
	need(!replicates && rds, "GRANT rds_replication TO "+role)
	need(!usage, "GRANT USAGE ON SCHEMA "+pgx.Identifier{schema}.Sanitize()+" TO "+role)
	need(!reads, "GRANT SELECT ON "+o.Identifier()+" TO "+role)
	need(bypass != "", bypass)
	// Only a table's owner can publish it. Creating the publication for Ebb avoids sharing ownership.
	if p := j.publication; !p.complete && (!publishes || p.exists && !p.owned) {
		need(p.exists, "DROP PUBLICATION "+publication)
		need(true, cdc.CreatePublicationSQL(publication, o.Table))
	}
	if len(e.SQL) > 0 {
		return &e
	}
	return nil
}

// createStream creates the topic, publication and slot of a new source, replacing leftovers that
// checkNewStream has accepted.
func (j *job) createStream(ctx context.Context) error {
	stream := j.spec.Stream(j.Slot)
	topic := TopicSpec(j.spec.Topic(j.Namespace), j.Partitions, j.Replication)
	if _, err := topics.Ensure(ctx, j.Kafka, []topics.Spec{topic}); err != nil {
		return err
	}
	if _, err := j.Pool.Exec(ctx, "INSERT INTO ebb.source_setups VALUES ($1, $2) ON CONFLICT DO NOTHING",
		j.spec.Aggregate, j.previous.Number+1); err != nil {
		return fmt.Errorf("record setup: %w", err)
	}
	if j.slot.exists {
		if _, err := j.conn.Exec(ctx, dropSlotSQL(stream.Slot)); err != nil {
			return fmt.Errorf("drop old slot %s: %w", stream.Slot, err)
		}
	}
	if j.publication.exists && !j.publication.complete {
		if _, err := j.conn.Exec(ctx, "DROP PUBLICATION "+stream.Publication); err != nil {
			return fmt.Errorf("drop old publication %s: %w", stream.Publication, err)
		}
	}
	setup := cdc.Config{Publication: stream.Publication, Table: j.spec.Outbox.Table, NoGrants: j.spec.Outbox.Database != ""}
	if err := cdc.Publish(ctx, j.conn, setup); err != nil {
		return err
	}
	if _, err := cdc.StartSource(ctx, j.Pool, j.spec, j.dsn, j.Slot); err != nil {
		return err
	}
	return j.resetPosition(ctx)
}

// resetPosition replaces the position that the relay has stored for an earlier slot of this name.
func (j *job) resetPosition(ctx context.Context) error {
	own := relay.Config{Env: j.Env}
	cfg, err := own.ForSource(j.spec)
	if err == nil {
		err = relay.Preflight(ctx, cfg)
	}
	if relay.IsRejected(err) {
		return relay.Accept(ctx, cfg)
	}
	return err
}
