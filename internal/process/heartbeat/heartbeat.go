// Package heartbeat maintains ebb.services, which has one row per process: its last heartbeat, its
// failing readiness checks and its report. Ages are measured with the database's clock.
package heartbeat

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/lifecycle"
	"github.com/ebbline/ebb/internal/process/loop"
	"github.com/ebbline/ebb/internal/process/pgsession"
)

const (
	heartbeatInterval = 2 * time.Second
	writeTimeout      = 10 * time.Second
	// exitTimeout bounds the last write, which delays the exit if the database hangs.
	exitTimeout = 3 * time.Second
	// maxMessage is the maximum length of a stored error message, in bytes.
	maxMessage = 2000

	// appPrefix and the instance ID form the application_name of a Reporter's session. A killed
	// process loses that session, and a frozen one keeps it.
	appPrefix    = "ebb-health "
	connectedSQL = `EXISTS (SELECT FROM pg_stat_activity WHERE datname = current_database() AND application_name = '` + appPrefix + `' || id)`
	roleSQL      = `coalesce((SELECT usename::text FROM pg_stat_activity WHERE application_name = '` + appPrefix + `' || id LIMIT 1), '')`
	// silentSQL uses the absolute age, so that a clock that was set back does not hide a dead
	// process.
	silentSQL = `abs(extract(epoch FROM clock_timestamp() - seen_at)) > CASE WHEN ` + connectedSQL + ` THEN 15 ELSE 5 END`
)

// Names of the services that stand for all others.
const (
	All = "all" // `ebb run all`
	Up  = "up"  // `ebb up`
	// Library is a program that imports Ebb, and runs it beside its Go handlers.
	Library = "ebb.Run"
)

// RunsAll reports whether a service is the consumers, compensator, relay, monitor and console in one.
func RunsAll(service string) bool { return service == All || service == Up || service == Library }

// Compensator is the service name of `ebb run compensator`.
const Compensator = "compensator"

// Consumer returns the service name of a destination's consumer, or of the consumer of all
// destinations if destination is empty.
func Consumer(destination string) string {
	if destination == "" {
		return "consumer"
	}
	return "consumer --destination " + destination
}

// Apply is the service name of `ebb apply --watch`.
const Apply = "apply --watch"

// Monitor is the service name of `ebb run monitor`.
const Monitor = "monitor"

// Service names of `ebb run relay`.
const (
	// Relay streams every outbox.
	Relay = "relay"
	// RelayBesideDebezium streams Ebb's own outbox, and the sources that Debezium cannot.
	RelayBesideDebezium = "relay --connect URL"
)

// Streams reports whether a service runs the relay for an outbox. needsRelay is true of Ebb's own outbox,
// and of a table that Debezium cannot stream.
func Streams(service string, needsRelay bool) bool {
	return RunsAll(service) || service == Relay || service == RelayBesideDebezium && needsRelay
}

const handlerPrefix = "handler "

// handlersSeparator joins the stored name of a service that runs all others to the list of its Go handlers.
const handlersSeparator = " with "

// Handlers returns the service name of a program that serves only the Go handlers of the destinations.
func Handlers(destinations []string) string { return handlerPrefix + strings.Join(destinations, ",") }

// HandlersOf returns the destinations in a service name from Handlers, or nil for any other
// service.
func HandlersOf(service string) []string {
	if list, ok := strings.CutPrefix(service, handlerPrefix); ok {
		return strings.Split(list, ",")
	}
	return nil
}

// Program returns what a user runs to start a service, such as "ebb run consumer --destination billing".
// For a user's own program, it returns the service name.
func Program(service string) string {
	switch {
	case service == Library || HandlersOf(service) != nil:
		return service
	case service == Up || service == Apply:
		return "ebb " + service
	}
	return "ebb run " + service
}

// Reporter publishes the heartbeat and readiness of one process. It has its own connection, because
// the service's pool may be exhausted or may reject the database.
type Reporter struct {
	process.Env
	// Service is the ebb subcommand that starts the service. Replicas have the same name.
	Service string
	// Handlers lists the destinations whose Go handlers run in a service that [RunsAll]. Replicas may differ in them.
	Handlers []string
	// Failures returns one message for each failing check.
	Failures func() []string
	// Report returns a JSON document to publish with each heartbeat, or nil. It may itself be nil.
	Report func() json.RawMessage
	// Changed triggers a heartbeat before the next interval. It may be nil.
	Changed <-chan struct{}
	// Ready is called once, after the first heartbeat without failures is stored. It may be nil.
	Ready func()

	id       string
	conn     *pgx.Conn
	replaced bool // this instance has replaced a dead one
}

// Run sends heartbeats until ctx is canceled, and returns nil. It then removes the instance, or
// records the error if the process's lifecycle.Group has failed.
func (r *Reporter) Run(ctx context.Context) error {
	r.id = uuid.NewString()
	// Writes outlive ctx because a canceled heartbeat could still commit after the instance is
	// removed.
	writes, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	context.AfterFunc(ctx, func() { time.AfterFunc(exitTimeout, cancel) })
	defer r.disconnect(writes)
	ready := r.Ready
	heartbeats := loop.Loop{
		Name: "report service health", Interval: heartbeatInterval, Timeout: writeTimeout, Wake: r.Changed, LogOnly: true, Logger: r.Logger,
	}
	heartbeats.Run(ctx, func(context.Context) error {
		failures := r.Failures()
		if err := r.heartbeat(writes, failures, ""); err != nil {
			return err
		}
		if ready != nil && len(failures) == 0 {
			ready()
			ready = nil
		}
		return nil
	})
	if err := r.exit(writes, lifecycle.Failure(ctx)); err != nil {
		r.Logger.WarnContext(ctx, "failed to record service exit", "error", err)
	}
	return nil
}

// storedName returns the name of the service, together with its handlers.
func (r *Reporter) storedName() string {
	if len(r.Handlers) == 0 {
		return r.Service
	}
	return r.Service + handlersSeparator + Handlers(r.Handlers)
}

// predecessors returns the services whose dead instances this process stands in for. A project's first Go handler turns
// `ebb run all` into a program of its own.
func (r *Reporter) predecessors() []string {
	if r.Service == All || r.Service == Library {
		return []string{All, Library}
	}
	return []string{r.Service}
}

// serviceSQL is a stored name without the handlers that storedName adds.
const serviceSQL = `split_part(service, '` + handlersSeparator + `', 1)`

const heartbeatSQL = `WITH updated AS (
	UPDATE ebb.services SET seen_at = clock_timestamp(), failures = $5, exit_error = $6, report = $7 WHERE id = $1 RETURNING id
), expired AS ( -- replicas that were scaled down without a clean shutdown
	DELETE FROM ebb.services
	WHERE ` + serviceSQL + ` = ANY ($8) AND seen_at < statement_timestamp() - interval '1 hour' AND NOT ` + connectedSQL + `
)
INSERT INTO ebb.services (id, service, host, pid, failures, exit_error, report)
	SELECT $1, $2, $3, $4, $5, $6, $7 WHERE NOT EXISTS (SELECT FROM updated)`

// replaceSQL removes one instance that died before this one started.
const replaceSQL = `DELETE FROM ebb.services WHERE id = (
	SELECT id FROM ebb.services WHERE ` + serviceSQL + ` = ANY ($2) AND NOT ` + connectedSQL + `
		AND seen_at NOT BETWEEN (SELECT min(started_at) FROM ebb.services WHERE id = $1) AND clock_timestamp()
	ORDER BY seen_at DESC LIMIT 1 FOR UPDATE SKIP LOCKED)`

func (r *Reporter) heartbeat(ctx context.Context, failures []string, exitError string) error {
	if err := r.publish(ctx, failures, exitError); err != nil {
		return err
	}
	if r.replaced {
		return nil
	}
	n, err := r.exec(ctx, replaceSQL, r.id, r.predecessors())
	r.replaced = n > 0
	return err
}

func (r *Reporter) exit(ctx context.Context, failure error) error {
	if failure != nil {
		// A process that fails before its first heartbeat must still replace its predecessor.
		return r.heartbeat(ctx, nil, failure.Error())
	}
	_, err := r.exec(ctx, "DELETE FROM ebb.services WHERE id = $1", r.id)
	return err
}

func (r *Reporter) publish(ctx context.Context, failures []string, exitError string) error {
	messages := make([]string, len(failures))
	for i, f := range failures {
		messages[i] = sanitize(f)
	}
	var report json.RawMessage
	if r.Report != nil {
		report = r.Report()
	}
	host, _ := os.Hostname()
	_, err := r.exec(ctx, heartbeatSQL, r.id, r.storedName(), host, os.Getpid(), messages, sanitize(exitError), []byte(report),
		r.predecessors())
	return err
}

// sanitize returns a message as one bounded line that PostgreSQL accepts as text.
func sanitize(message string) string {
	message = strings.ToValidUTF8(message[:min(len(message), maxMessage)], "?")
	return strings.Join(strings.Fields(strings.ReplaceAll(message, "\x00", "?")), " ")
}

// exec runs a statement and returns the number of affected rows. It retries once on a new
// connection.
func (r *Reporter) exec(ctx context.Context, sql string, args ...any) (rows int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	if r.conn != nil {
		if tag, err := r.conn.Exec(ctx, sql, args...); err == nil {
			return tag.RowsAffected(), nil
		}
		r.disconnect(ctx)
	}
	r.conn, err = pgsession.Connect(ctx, r.DSN, appPrefix+r.id)
	if err != nil {
		return 0, err
	}
	tag, err := r.conn.Exec(ctx, sql, args...)
	return tag.RowsAffected(), err
}

func (r *Reporter) disconnect(ctx context.Context) {
	if r.conn != nil {
		_ = r.conn.Close(ctx)
		r.conn = nil
	}
}

// Instance is a process that has started and has not shut down cleanly.
type Instance struct {
	Service string
	Host    string
	PID     int
	// StartedAt is when the process started, or last began or ceased to wait for a recovery.
	StartedAt time.Time
	// SeenAt is the time of the last heartbeat. Failures lists the checks that were failing then.
	SeenAt   time.Time
	Failures []string
	// ExitError is the error with which the process exited, if it could record one.
	ExitError string
	// Silent reports whether heartbeats have stopped. A silent process that is still Connected is
	// frozen.
	Silent, Connected bool
	// Report is the JSON document of the last heartbeat, or nil.
	Report []byte
	// Role is the database role of a connected process.
	Role string
	// Handlers lists the destinations whose Go handlers the process serves.
	Handlers []string `db:"-"`
}

// splitStoredName is the inverse of Reporter.storedName.
func splitStoredName(name string) (service string, handlers []string) {
	service, list, found := strings.Cut(name, handlersSeparator)
	if !found {
		return name, HandlersOf(name)
	}
	return service, HandlersOf(list)
}

// Alive reports whether the process is running.
func (in Instance) Alive() bool { return !in.Silent && in.ExitError == "" }

// Failure returns the entry of Failures for the named check, or "" if the check passes.
func (in Instance) Failure(check string) string {
	for _, failure := range in.Failures {
		if strings.HasPrefix(failure, check+": ") {
			return failure
		}
	}
	return ""
}

// FailureMessage returns the error of the named check, without the check's name. failed is false if the check passes.
func (in Instance) FailureMessage(check string) (message string, failed bool) {
	return strings.CutPrefix(in.Failure(check), check+": ")
}

// FailureCode is an error that keeps its identity in a heartbeat, if a check returns it unwrapped.
type FailureCode string

func (c FailureCode) Error() string { return string(c) }

// ErrStarting means that the subject of a check has neither started nor failed yet. That needs no action.
const ErrStarting FailureCode = "starting"

// FailsWith reports whether the named check has returned the code.
func (in Instance) FailsWith(check string, code FailureCode) bool {
	return slices.Contains(in.Failures, check+": "+string(code))
}

// FailsWithSQLState reports whether a check fails with a PostgreSQL error of the given code, which pgx appends to its message.
func (in Instance) FailsWithSQLState(code string) bool {
	suffix := "(SQLSTATE " + code + ")"
	return slices.ContainsFunc(in.Failures, func(failure string) bool { return strings.Contains(failure, suffix) })
}

// Starting reports whether some checks have returned [ErrStarting], which they may wrap, and all others pass.
func (in Instance) Starting() bool {
	hasFailed := func(failure string) bool { return !strings.HasSuffix(failure, ": "+string(ErrStarting)) }
	return len(in.Failures) > 0 && !slices.ContainsFunc(in.Failures, hasFailed)
}

// CheckResume is the name of the readiness check that fails once a process that waits for a recovery has tried to
// resume. For the monitor, that includes its attempt to run the recovery.
const CheckResume = "resume"

// ErrInUse is the failure of [CheckResume] on a copy whose original is still in use.
const ErrInUse FailureCode = "services are running on another copy of this database"

// CheckRelay is the name of the readiness check with which a relay reports on Ebb's own stream.
const CheckRelay = "relay"

// CheckSource returns the name of the readiness check with which a relay reports on a source's stream.
func CheckSource(aggregate string) string { return "source " + aggregate }

// CheckRecords returns the name of the readiness check with which a consumer reports that it cannot
// store a destination's records.
func CheckRecords(destination string) string { return "records for " + destination }

// Instances returns all instances, ordered by service. It omits those last seen before a recovery,
// because their rows came from a backup.
func Instances(ctx context.Context, db pgsession.Database) ([]Instance, error) {
	rows, _ := db.Query(ctx, `SELECT DISTINCT service, host, pid, started_at, seen_at, failures, exit_error,
			`+silentSQL+`, `+connectedSQL+`, report, `+roleSQL+`
		FROM ebb.services WHERE `+connectedSQL+`
			OR NOT EXISTS (SELECT FROM ebb.database_identities WHERE number > 1 AND finished_at BETWEEN seen_at AND clock_timestamp())
		ORDER BY service, host, pid`) // CollectRows returns the error
	instances, err := pgx.CollectRows(rows, pgx.RowToStructByPos[Instance])
	if err != nil {
		return nil, fmt.Errorf("read services: %w", err)
	}
	for i, in := range instances {
		instances[i].Service, instances[i].Handlers = splitStoredName(in.Service)
	}
	return instances, nil
}

// IsRoleSilent reports whether some instances are connected with the pool's role, and all of them are silent.
func IsRoleSilent(ctx context.Context, pool *pgxpool.Pool) (silent bool, err error) {
	err = pool.QueryRow(ctx, `SELECT every(`+silentSQL+`) IS TRUE
		FROM ebb.services JOIN pg_stat_activity ON application_name = $1::text || id
		WHERE datname = current_database() AND usename = session_user`, appPrefix).Scan(&silent)
	if err != nil {
		return false, fmt.Errorf("read the roles of silent services: %w", err)
	}
	return silent, nil
}

// InsertPlaceholders writes n meaningless heartbeats, to test whether the server accepts them. The caller must roll tx
// back. Even if n is 0, it fails in a session that may not write. It returns the server's error unwrapped.
func InsertPlaceholders(ctx context.Context, tx pgx.Tx, n int) error {
	_, err := tx.Exec(ctx, `WITH updated AS (UPDATE ebb.services SET seen_at = seen_at WHERE false)
		INSERT INTO ebb.services (id, service, host, pid) SELECT '', '', '', 0 FROM generate_series(1, $1::int)`, n)
	return err
}

// Prune removes the instances that have died. Frozen instances remain.
func Prune(ctx context.Context, pool *pgxpool.Pool) error {
	if _, err := pool.Exec(ctx, "DELETE FROM ebb.services WHERE NOT "+connectedSQL); err != nil {
		return fmt.Errorf("prune dead services: %w", err)
	}
	return nil
}
