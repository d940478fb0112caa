package provision

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/cdc/relay"
	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/wording/suggest"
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

func (j *job) readStream(ctx context.Context) (err error) {
	j.stream, err = cdc.Observe(ctx, j.conn, cdc.SourceStream(j.spec, j.Slot))
	return err
}

// checkNewStream verifies that createStream can succeed.
func (j *job) checkNewStream(ctx context.Context) error {
	if err := errors.Join(j.checkServer(), j.checkPrivileges(ctx)); err != nil {
		return err
	}
	if p := j.stream.Publication; !p.Exists() && p.Defect.Reason != "" { // creating it would not help
		return reject("%s; run `%s` in the service's database", p.Defect.Reason, p.Defect.SQL)
	}
	if !j.stream.Slot.Exists {
		return nil
	}
	slot := j.spec.Stream(j.Slot).Slot
	const rename = "if another Ebb installation uses it, give this one its own EBB_NAMESPACE"
	if !j.stream.Slot.Ours() {
		return reject("replication slot %s belongs to another database on the same server: %s; "+
			"only if nothing uses it, drop it there with `%s`", slot, rename, dropSlotSQL(slot))
	}
	if j.stream.Slot.Active() {
		return reject("replication slot %s is in use: stop its relay or delete its connector; %s", slot, rename)
	}
	if j.Pool == nil {
		j.warnings = append(j.warnings, "replication slot "+slot+" exists, and only a running Ebb can tell whether it is its own")
		return nil
	}
	interrupted, err := j.wasInterrupted(ctx)
	if err != nil {
		return err
	}
	if interrupted {
		return nil
	}
	return j.rejectUnknownSlot(slot)
}

// rejectUnknownSlot returns the error for a slot that the new source did not create. Even an idle one without
// events may belong to a stopped installation, whose recovery would deliver this one's rows again.
func (j *job) rejectUnknownSlot(slot string) error {
	if j.previous.Removed {
		return reject("replication slot %s still exists, although the source was removed. If the removal did not finish, run %s, "+
			"which drops the slot. If another Ebb installation has created it since, do not add the source here",
			slot, suggest.RemoveSource(j.spec.Aggregate).Code())
	}
	return reject("replication slot %s already exists, and may belong to another Ebb installation that is stopped or deleted. "+
		"If nothing will use the slot again, run `%s` in the service's database, which skips any events that it holds. If this "+
		"installation's database was restored, run `ebb recover`. If both must deliver every event, give this one its own EBB_NAMESPACE",
		slot, dropSlotSQL(slot))
}

// dropSlotSQL returns the statement with which an operator drops a slot.
func dropSlotSQL(slot string) string { return "SELECT pg_drop_replication_slot('" + slot + "');" }

// wasInterrupted reports whether the slot was created for a version that was never registered.
func (j *job) wasInterrupted(ctx context.Context) (found bool, err error) {
	err = j.Pool.QueryRow(ctx, "SELECT EXISTS (SELECT FROM ebb.source_setups WHERE aggregate = $1 AND version = $2)",
		j.spec.Aggregate, j.previous.Number+1).Scan(&found)
	return found, err
}

func (j *job) checkServer() error {
	settings := j.stream.Settings
	var problems []error
	if settings.WALLevel != "logical" {
		problems = append(problems, &cdc.WALLevelError{Level: settings.WALLevel})
	}
	if settings.FreeSlots < 1 && !j.stream.Slot.Exists {
		problems = append(problems, errors.New("all replication slots are in use: raise max_replication_slots and restart the server"))
	}
	if settings.FreeSenders < 1 {
		problems = append(problems, errors.New("all WAL senders are in use: raise max_wal_senders and restart the server"))
	}
	return errors.Join(problems...)
}

var privilegesSQL = `SELECT current_user, current_database(),
	has_schema_privilege(n.oid, 'USAGE'), has_table_privilege(c.oid, 'SELECT'),
	pg_has_role(c.relowner, 'USAGE') AND has_database_privilege(current_database(), 'CREATE')
FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE c.oid = ` + pgsession.TableOID("$1")

func (j *job) checkPrivileges(ctx context.Context) error {
	var e PrivilegeError
	var usage, reads, publishes bool
	o := j.spec.Outbox
	if err := j.conn.QueryRow(ctx, privilegesSQL, o.Table).Scan(&e.Role, &e.Database, &usage, &reads, &publishes); err != nil {
		return fmt.Errorf("read privileges: %w", err)
	}
	replication, err := cdc.ReplicationFix(ctx, j.conn, e.Role)
	if err != nil {
		return err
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
	need(replication != "", replication)
	need(!usage, "GRANT USAGE ON SCHEMA "+pgx.Identifier{schema}.Sanitize()+" TO "+role)
	need(!reads, "GRANT SELECT ON "+o.Identifier()+" TO "+role)
	need(bypass != "", bypass)
	// Only a table's owner can publish it. Creating the publication for Ebb avoids sharing ownership.
	if p := j.stream.Publication; !p.Exact() && (!publishes || p.Exists() && !p.Owned) {
		need(p.Exists(), "DROP PUBLICATION "+publication)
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
	topic := topics.EventSpec(j.Namespace, j.spec.Topic(j.Namespace), j.Partitions, j.Replication)
	if _, err := topics.Ensure(ctx, j.Kafka, []topics.Spec{topic}); err != nil {
		return err
	}
	if _, err := j.Pool.Exec(ctx, "INSERT INTO ebb.source_setups VALUES ($1, $2) ON CONFLICT DO NOTHING",
		j.spec.Aggregate, j.previous.Number+1); err != nil {
		return fmt.Errorf("record setup: %w", err)
	}
	if err := cdc.DropSlot(ctx, j.conn, stream.Slot); err != nil {
		return err
	}
	if j.stream.Publication.Exists() && !j.stream.Publication.Exact() {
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
