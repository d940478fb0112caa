package doctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/internal/pgsession"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/sources"
)

// Level is the severity of a finding.
type Level string

// Severity levels.
const (
	OK    Level = "ok"
	Warn  Level = "warn"  // potentially harmful
	Error Level = "error" // loses, duplicates or blocks events or effects, now or on the next failure; or the check could not run
	Skip  Level = "skip"  // not configured, or unreachable
)

// Finding is a result of a check.
type Finding struct {
	ID    string `json:"id"`
	Level Level  `json:"level"`
	What  string `json:"what"`
	Where string `json:"where,omitempty"`
	// Fix is the command or the setting that fixes it.
	Fix string `json:"next,omitempty"`
}

// Check detects one kind of problem. If Run returns no findings and no error, Fine is reported. A
// finding's ID defaults to the check's ID.
type Check struct {
	ID        string
	OKMessage string
	Run       func(ctx context.Context) ([]Finding, error)
}

// Group holds the checks for one system.
type Group struct {
	ID    string
	Where string
	// Open connects to the system, or is nil if no connection is needed. If it fails, the error is
	// reported as a finding and the checks are skipped.
	Open func(ctx context.Context) error
	// Fix is the suggested remedy if Open fails.
	Fix    string
	Checks []Check
}

// checkTimeout limits each check, so that one that hangs cannot block the others.
const checkTimeout = 15 * time.Second

// Run runs the groups in order.
func Run(ctx context.Context, groups []Group) []Finding {
	var out []Finding
	for _, g := range groups {
		out = append(out, g.run(ctx)...)
	}
	return out
}

func (g Group) run(ctx context.Context) []Finding {
	var out []Finding
	if g.Open != nil {
		open := Check{g.ID + ".reachable", "reachable", func(ctx context.Context) ([]Finding, error) { return nil, g.Open(ctx) }}
		out = open.run(ctx, g.Where)
		switch out[0].Level {
		case Skip:
			return out
		case Error:
			out[0].Fix = g.Fix
			return out
		}
	}
	for _, c := range g.Checks {
		out = append(out, c.run(ctx, g.Where)...)
	}
	return out
}

func (c Check) run(ctx context.Context, where string) []Finding {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	found, err := c.Run(ctx)
	if err != nil {
		found = append(found, errorFinding(err))
	}
	if len(found) == 0 {
		found = []Finding{{Level: OK, What: c.OKMessage}}
	}
	for i := range found {
		found[i].ID = cmp.Or(found[i].ID, c.ID)
		found[i].Where = where
	}
	return found
}

// errorFinding returns the finding for a check that could not run.
func errorFinding(err error) Finding {
	if skipped, ok := errors.AsType[*skipError](err); ok {
		return Finding{Level: Skip, What: skipped.reason}
	}
	if pgsession.NeedsDirect(err) {
		return Finding{Level: Skip, What: "not checked: " + err.Error(), Fix: "run this command with a direct connection to PostgreSQL"}
	}
	if pgErr, ok := errors.AsType[*pgconn.PgError](err); ok {
		switch pgErr.Code {
		case "42P01", "42703", "3F000": // undefined table, column or schema
			return Finding{Level: Skip, What: "not checked: the database is not migrated", Fix: "ebb admin migrate"}
		case "42501":
			return Finding{
				Level: Error, What: "check failed: " + pgErr.Message,
				Fix: "run this command with a database role that has read access, such as the one for `ebb admin migrate`",
			}
		}
	}
	return Finding{Level: Error, What: err.Error()}
}

// skipError means that a check is not configured.
type skipError struct{ reason string }

func (e *skipError) Error() string { return e.reason }

// Skipped returns an error that marks a check as not configured, with the given reason.
func Skipped(reason string) error { return &skipError{reason} }

// Config configures the checks. Systems without an address are skipped.
type Config struct {
	process.Env
	// Sources holds the registered sources.
	Sources sources.Set
	// CDCRole is the database role that reads the slot. It defaults to the DSN's role.
	CDCRole string

	// Topics maps each required topic to its minimum retention.
	Topics map[string]time.Duration

	// Identity checks whether services may use the database. If not, it returns an error whose
	// Rejected method returns true. Nil disables the check.
	Identity func(ctx context.Context) error

	// Registry configures the schema registry client.
	Registry schemas.ClientConfig

	// Connect is the URL of the Kafka Connect REST API, and Connector is the connector's name. If
	// Connect is empty, the relay is checked instead.
	Connect, Connector string

	// DestinationDir holds the destination files to compare with the registered versions.
	DestinationDir string
	// OpenStore connects to the saga store, and returns a function that disconnects. Diagnose requires
	// it.
	OpenStore func(ctx context.Context) (inspect.StatusConfig, func(), error)
}

// Doctor holds the configuration and connections shared by all groups.
type Doctor struct {
	cfg      Config
	conn     *pgx.Conn
	kafka    *kgo.Client
	admin    *kadm.Client
	registry *schemas.Client
	connect  *connector.Client
}

// Diagnose runs every check, including those of `ebb status`.
func Diagnose(ctx context.Context, cfg Config) []Finding {
	d := New(cfg)
	defer d.Close(ctx)
	return Run(ctx, append(d.Groups(), d.pipelineGroups()...))
}

// Count returns the number of findings with the given level.
func Count(findings []Finding, level Level) (n int) {
	for _, f := range findings {
		if f.Level == level {
			n++
		}
	}
	return n
}

// ErrUnreachable means that the checks could not connect to Ebb's database.
var ErrUnreachable = errors.New("the database is unreachable")

// Err returns an error if any finding is one. It may wrap ErrUnreachable.
func Err(findings []Finding) error {
	failed := Count(findings, Error)
	if failed == 0 {
		return nil
	}
	err := fmt.Errorf("%d of %d checks failed", failed, len(findings))
	if slices.ContainsFunc(findings, func(f Finding) bool { return f.ID == "postgres.reachable" && f.Level == Error }) {
		return fmt.Errorf("%w: %w", err, ErrUnreachable)
	}
	return err
}

// New returns a Doctor. It does not connect.
func New(cfg Config) *Doctor { return &Doctor{cfg: cfg} }

// Groups returns all checks, ordered so that root causes come first.
func (d *Doctor) Groups() []Group {
	postgres := address(d.cfg.DSN)
	kafka := "kafka " + strings.Join(d.cfg.Kafka.Brokers, ",")
	return append([]Group{
		{"postgres", postgres, d.openPostgres, "check that PostgreSQL is running and that --dsn or EBB_DSN is correct", []Check{
			{"postgres.settings", "logical replication and durable commits are enabled", d.checkServer},
			{"postgres.direct", "no connection pooler detected", d.checkPooler},
			{"postgres.horizon", "no old snapshot holds back VACUUM", d.checkHorizon},
			{"postgres.migrated", "all tables exist", d.checkTables},
			{"publication", "the publication includes the outbox and publishes only inserts", d.checkPublication},
			{"outbox.columns", "published tables have the required columns", d.checkColumns},
			{"outbox.partitions", "partitions exist for the next week", d.checkPartitions},
			{"role", "the CDC role has the required privileges", d.checkRole},
			{"slot", "the replication slot is active and not lagging", d.checkSlot},
			{"slot.gap", "the replication slot has no gaps", d.checkGap},
			{"relay", "the relay can resume from its stored position", d.checkRelay},
			{"retention", "no events have been purged", d.checkRetention},
			{"records", "no dead letters or unreadable events", d.checkRecords},
		}},
		{"kafka", kafka, d.openKafka, "check that Kafka is running and that --brokers or EBB_BROKERS is correct", []Check{
			{"topics", "all topics exist and are configured correctly", d.checkTopics},
			{"readers.identity", "the database identity matches Kafka", d.checkIdentity},
			{"readers", "all unconsumed records are still retained", d.checkOffsets},
			{"readers.types", "every topic has a subscribed destination", d.checkSubscriptions},
		}},
		{"registry", "schema registry " + strings.Join(d.cfg.Registry.URLs, ","), d.openRegistry,
			"check that the registry is running and that --registry or EBB_REGISTRY_URL is correct", []Check{
				{"registry.schemas", "all schemas are registered and compatible", d.checkSchemas},
			}},
		{"connect", strings.TrimSpace("kafka connect " + d.cfg.Connect), d.openConnect,
			"check that Kafka Connect is running and that --connect or EBB_CONNECT_URL is correct (default port 8083)", []Check{
				{"connect.plugin", "a supported Debezium version is installed", d.checkPlugin},
				{"connector.state", "the connector and its task are running", d.checkConnectorState},
				{"connector.config", "the connector has no unsafe settings", d.checkConnectorConfig},
			}},
	}, d.sourceGroups()...)
}

// Close closes the connections that groups have opened.
func (d *Doctor) Close(ctx context.Context) {
	if d.conn != nil {
		_ = d.conn.Close(ctx)
	}
	if d.kafka != nil {
		d.kafka.Close()
	}
	if d.registry != nil {
		d.registry.Close()
	}
}
