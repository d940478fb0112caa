package health

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/store/dbidentity"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// Codes of the findings about Ebb's database. DatabaseSetting also applies to a source's.
const (
	DatabaseUnreachable inspect.Code = "database.unreachable"
	DatabaseUnmigrated  inspect.Code = "database.unmigrated"
	DatabaseUnwritable  inspect.Code = "database.unwritable"
	DatabaseLocked      inspect.Code = "database.locked"
	DatabaseRejected    inspect.Code = "database.rejected"
	RecoveryUnfinished  inspect.Code = "recovery.unfinished"
	DatabaseSetting     inspect.Code = "database.setting"
	DatabaseVacuum      inspect.Code = "database.vacuum"
	DatabasePartitions  inspect.Code = "database.partitions"
)

func checkIdentity(_ context.Context, p *probe) error {
	p.summarize("reachable")
	rejection, err := p.rejection()
	if rejection != nil {
		p.report(*rejection)
	}
	return err
}

// readRejection returns why services cannot use the database, or nil if they can. id is nil if it has no identity, and
// promoted is the result of [dbidentity.Identity.PromotedTo].
func (r *round) readRejection(ctx context.Context, id *dbidentity.Identity, promoted bool) (*inspect.Finding, error) {
	switch {
	case id != nil && !id.Done:
		return &inspect.Finding{
			Code: RecoveryUnfinished, Message: "a recovery has not finished: services cannot work until it completes",
			Headline: rejectionHeadline(promoted), Fix: suggest.Run(suggest.Recover("")),
		}, nil
	case r.Identity == nil || r.pingKafka() != nil:
		return nil, errNoKafka
	}
	err := r.Identity(ctx)
	rejected, ok := errors.AsType[*dbidentity.RejectedError](err)
	if !ok {
		return nil, err
	}
	f := rejectedDatabase("the database does not match Kafka: "+rejected.What, promoted)
	switch rejected.Code {
	case dbidentity.OtherDatabase, dbidentity.OtherNamespace, dbidentity.InUse: // no recovery helps
		f.Fix = suggest.Fix{Note: rejected.Fix()}
	case dbidentity.OtherAddress:
		f.Headline = wording.Headline{Title: "Database may be a copy", Detail: "No service has used it at this address, so services here wait"}
		f.Message = rejected.What
		f.Fix = suggest.Recover("").DryRun().WithNote("changes nothing, and lists the options; if this is a copy, stop its services")
	}
	return f, nil
}

// rejectedDatabase returns the finding for a database that needs a recovery. Whatever a restore leaves behind, a copy
// has too, even at a stored address. So the first command only shows the evidence.
func rejectedDatabase(message string, promoted bool) *inspect.Finding {
	choice := suggest.Ask("Is this the database that production must use?",
		suggest.Recover("").If("it is").WithNote("that fences off any other"),
		suggest.Answer{If: "it is a copy", Note: "stop its services"})
	return &inspect.Finding{
		Code: DatabaseRejected, Message: message, Headline: rejectionHeadline(promoted), Fix: suggest.Recover("").DryRun().WithChoice(choice),
	}
}

// rejectionHeadline returns the zero value, which stands for the headline of the finding's code, unless the database was promoted.
func rejectionHeadline(promoted bool) wording.Headline {
	if !promoted {
		return wording.Headline{}
	}
	return wording.Headline{
		Title: "Database failed over", Detail: "A standby or a backup was promoted, and nothing is delivered until it is recovered",
	}
}

// recoverFix returns the fix for the stream of a source, or for Ebb's own if source is "".
func (r *round) recoverFix(source string) suggest.Fix {
	if rejection, _ := r.rejection(); rejection != nil { // checkIdentity reports the error
		return rejection.Fix // a source cannot be recovered on its own until then
	}
	return suggest.Run(suggest.Recover(source))
}

// commitOverrideSQL reports whether ALTER DATABASE has turned synchronous_commit off.
const commitOverrideSQL = `SELECT EXISTS (SELECT FROM pg_db_role_setting s JOIN pg_database d ON d.oid = s.setdatabase
	WHERE d.datname = current_database() AND s.setrole = 0 AND lower(s.setconfig::text) ~ 'synchronous_commit=(off|false|no|0)')`

func checkSettings(ctx context.Context, p *probe) error {
	has, err := readSettings(ctx, p.Pool)
	if err != nil {
		return err
	}
	// The sessions of this process may predate an override that those of the next one will have.
	var overridden bool
	if err := p.Pool.QueryRow(ctx, commitOverrideSQL).Scan(&overridden); err != nil {
		return err
	}
	if overridden {
		has["synchronous_commit"] = "off"
	}
	p.report(has.replicationFindings()...)
	p.report(has.storeFindings()...)
	return nil
}

// settings holds the settings of a PostgreSQL session by name.
type settings map[string]string

func readSettings(ctx context.Context, db pgsession.Database) (settings, error) {
	rows, _ := db.Query(ctx, "SELECT name, setting FROM pg_settings") // ForEachRow returns the error
	has := settings{}
	var name, value string
	_, err := pgx.ForEachRow(rows, []any{&name, &value}, func() error {
		has[name] = value
		return nil
	})
	return has, err
}

// isDevelopment reports whether the server is that of `ebb up`, which is tuned for development.
func (s settings) isDevelopment() bool { return s["cluster_name"] == "ebb-embedded" }

// isManaged reports whether the server has the settings of Amazon RDS, Aurora, Cloud SQL or Azure, none
// of which allows ALTER SYSTEM.
func (s settings) isManaged() bool {
	for name := range s {
		vendor, _, _ := strings.Cut(name, ".")
		if vendor == "rds" || vendor == "cloudsql" || vendor == "azure" {
			return true
		}
	}
	return false
}

// finding returns the finding that a setting should be want. note says what else to do.
func (s settings) finding(severity inspect.Severity, name, want, effect, note string) inspect.Finding {
	return inspect.Finding{
		Code: DatabaseSetting, Severity: severity, Message: name + " is " + s[name] + ": " + effect, Fix: s.fix(name, want, note),
	}
}

// fix returns the way to change a setting on this server.
func (s settings) fix(name, want, note string) suggest.Fix {
	if !s.isManaged() {
		return suggest.Fix{SQL: fmt.Sprintf("ALTER SYSTEM SET %s = '%s';\nSELECT pg_reload_conf();", name, want), Note: note}
	}
	change := "set " + name + " to " + want
	if name == "wal_level" { // most services derive it from a setting of their own
		change = "enable logical replication"
	}
	change += " in your provider's settings for the server"
	if note != "" {
		change += "; " + note
	}
	return suggest.Fix{Note: change}
}

const thenRestart = "then restart the server"

// replicationFindings checks the settings of a server that has an outbox.
func (s settings) replicationFindings() (found []inspect.Finding) {
	if s["wal_level"] != "logical" {
		found = append(found, s.finding(inspect.Error, "wal_level", "logical", "logical replication is disabled", thenRestart))
	}
	if parseSetting(s["max_slot_wal_keep_size"]) < 0 && !s.isDevelopment() {
		found = append(found, s.finding(inspect.Warning, "max_slot_wal_keep_size", "50GB",
			"WAL retention is unlimited, so an inactive slot can fill the disk and stop the database", "choose a size that fits the disk"))
	}
	if parseSetting(s["idle_replication_slot_timeout"]) > 0 {
		found = append(found, s.finding(inspect.Warning, "idle_replication_slot_timeout", "0", "a longer outage invalidates the slot", ""))
	}
	return found
}

// A transaction locks up to locksPerBatch aggregates. The lock table must fit minConcurrentBatches
// such transactions, enough for a few destinations' consumers to claim and record concurrently.
const (
	locksPerBatch        = 256
	minConcurrentBatches = 12
)

// storeFindings checks the settings of the server that has the saga store.
func (s settings) storeFindings() (found []inspect.Finding) {
	if s["synchronous_commit"] == "off" {
		f := s.finding(inspect.Error, "synchronous_commit", "on", "a server crash can lose commits, leaving effects unrecorded",
			"if it persists, remove any override from ALTER ROLE or the connection string, and restart the services")
		f.Fix.SQL = strings.TrimSpace(resetDatabaseCommitSQL + "\n" + f.Fix.SQL)
		found = append(found, f)
	}
	if s.isDevelopment() {
		return found
	}
	if s["fsync"] == "off" {
		found = append(found, s.finding(inspect.Warning, "fsync", "on", "a power failure can corrupt the database", ""))
	}
	sessions := parseSetting(s["max_connections"]) + parseSetting(s["max_prepared_transactions"])
	if parseSetting(s["max_locks_per_transaction"])*sessions < minConcurrentBatches*locksPerBatch {
		effect := fmt.Sprintf("transactions that lock %d aggregates can fail under load", locksPerBatch)
		found = append(found, s.finding(inspect.Warning, "max_locks_per_transaction", "128", effect, thenRestart))
	}
	return found
}

// resetDatabaseCommitSQL removes the database's override, which takes precedence over ALTER SYSTEM.
const resetDatabaseCommitSQL = `DO $$ BEGIN EXECUTE format('ALTER DATABASE %I RESET synchronous_commit', current_database()); END $$;`

// parseSetting parses a setting of PostgreSQL or Kafka, in which -1 means no limit.
func parseSetting(setting string) int64 {
	n, err := strconv.ParseInt(setting, 10, 64)
	if err != nil {
		return -1
	}
	return n
}

// checkPooler notes a connection pooler. It is in session mode, or the connection would have failed.
func checkPooler(ctx context.Context, p *probe) error {
	conn, err := p.Pool.Acquire(ctx)
	if err != nil {
		return err
	}
	defer conn.Release()
	pooled, err := pgsession.Pooled(ctx, conn.Conn().PgConn())
	if pooled {
		p.result.Detail = "this address is a connection pooler in session mode; the relay and the connector require a direct connection"
	}
	return err
}

// missingPartitionsSQL returns the first day of the next week for which each table has no partition.
// An hourly job creates them two weeks ahead.
var missingPartitionsSQL = `SELECT t, min(day) FROM unnest($1::text[]) t
JOIN pg_class c ON c.relkind = 'p' AND c.oid = ` + pgsession.TableOID("t") + `
CROSS JOIN LATERAL (SELECT to_char((clock_timestamp() AT TIME ZONE 'UTC')::date + i, 'YYYYMMDD') AS day FROM generate_series(0, 7) i) days
WHERE ` + pgsession.TableOID("t || '_' || day") + ` IS NULL GROUP BY t ORDER BY t`

func checkPartitions(ctx context.Context, p *probe) error {
	rows, _ := p.Pool.Query(ctx, missingPartitionsSQL, []string{"ebb.calls", cdc.OwnOutbox}) // ForEachRow returns the error
	var table, day string
	_, err := pgx.ForEachRow(rows, []any{&table, &day}, func() error {
		p.warn(DatabasePartitions, suggest.Fix{SQL: "SELECT " + table + "_make_partitions();", Note: "the monitor does this every hour"},
			"%s has no partition for %s: rows go to the default partition, which cannot be dropped", table, day)
		return nil
	})
	return err
}

// describeRetention notes how far back events are retained, and how many older ones were redelivered.
func describeRetention(ctx context.Context, p *probe) error {
	var since time.Time
	var ignored int64
	var last *time.Time
	if err := p.Pool.QueryRow(ctx, "SELECT horizon, ignored, ignored_at FROM ebb.retention").Scan(&since, &ignored, &last); err != nil {
		return err
	}
	if since.Unix() <= 0 {
		return nil
	}
	p.result.Detail = "all events since " + formatTime(since) + " are retained"
	if last != nil {
		p.result.Detail += fmt.Sprintf("; %d older records were ignored, most recently at %s", ignored, formatTime(*last))
	}
	return nil
}
