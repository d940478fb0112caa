package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/ebbline/ebb/cmd/internal/dial"
	"github.com/ebbline/ebb/internal/destinations/awsauth"
	"github.com/ebbline/ebb/internal/ops/setup"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/process/runfile"
	"github.com/ebbline/ebb/internal/store/dbidentity"
	"github.com/ebbline/ebb/internal/store/service"
)

// dbFlags holds the connection flags of commands that use only Ebb's database.
type dbFlags struct {
	DSN string `help:"PostgreSQL connection string." env:"EBB_DSN" placeholder:"DSN" group:"Connection" holds:"dsn"`

	namespaceFlag
	dataDirFlag
}

// kafkaFlags holds the connection flags of commands that use the database and Kafka, but no schemas.
type kafkaFlags struct {
	dbFlags
	Brokers []string `help:"Kafka broker addresses." env:"EBB_BROKERS" placeholder:"HOST:PORT" group:"Connection" holds:"broker"`
}

func (f kafkaFlags) conn() connFlags { return connFlags{dbFlags: f.dbFlags, Brokers: f.Brokers} }

// connFlags holds the connection flags of commands that use every server. Unset
// addresses default to those of a running `ebb up`.
type connFlags struct {
	dbFlags
	Brokers  []string `help:"Kafka broker addresses." env:"EBB_BROKERS" placeholder:"HOST:PORT" group:"Connection" holds:"broker"`
	Registry []string `help:"Avro schema registry URLs." env:"EBB_REGISTRY_URL" placeholder:"URL" group:"Connection" holds:"base-url"`

	runFile  runfile.File
	poolSize int32
	slotName string // from --slot
	// embedded records which addresses came from the run file. Those servers require no
	// authentication.
	embedded struct{ postgres, kafka, registry bool }
	app      string // application_name, if not the service's

	// upRunsPostgres reports whether DSN is that of a server that `ebb up` runs, as opposed to one given to it.
	upRunsPostgres bool
}

// namespaceFlag selects the installation among those that share servers.
type namespaceFlag struct {
	Namespace names.Namespace `help:"Prefix for topics, consumer groups, schema subjects, slots and connectors. It cannot change after the first migration." env:"EBB_NAMESPACE" placeholder:"NAME" group:"Connection"`
}

// resolveAddrs sets missing addresses from the run file. It does not require a registry, because only the database knows
// whether the installation needs one.
func (w *connFlags) resolveAddrs(needBrokers bool) error {
	if w.DSN != "" && (len(w.Brokers) > 0 || !needBrokers) {
		w.adoptRegistry()
		return nil
	}
	if err := w.fillFromRunFile(); err != nil {
		return err
	}
	switch {
	case w.DSN == "":
		return w.missingAddrError("--dsn", "EBB_DSN")
	case needBrokers && len(w.Brokers) == 0:
		return w.missingAddrError("--brokers", "EBB_BROKERS")
	}
	return nil
}

// adoptRegistry sets a missing registry from the run file, if that has the same database. The schema IDs of any other
// installation would be wrong.
func (w *connFlags) adoptRegistry() {
	if len(w.Registry) > 0 {
		return
	}
	r, _ := w.findRunFile() // the command has all that it must have without that file
	if r.DSN != w.DSN {
		return
	}
	w.runFile = r
	w.Registry = r.Registry
	w.embedded.registry = true
}

// fillFromRunFile sets the missing addresses that the run file has, if there is one.
func (w *connFlags) fillFromRunFile() error {
	r, err := w.findRunFile()
	if err != nil {
		return err
	}
	w.runFile = r
	if w.DSN == "" {
		w.DSN = r.DSN
		w.Namespace = cmp.Or(w.Namespace, r.Namespace)
		w.embedded.postgres = true
		w.upRunsPostgres = r.RunsPostgres()
		if err := r.ExportVariables(); err != nil {
			return err
		}
	}
	if len(w.Brokers) == 0 {
		w.Brokers = r.Brokers
		w.embedded.kafka = true
	}
	if len(w.Registry) == 0 {
		w.Registry = r.Registry
		w.embedded.registry = true
	}
	return nil
}

// partitions returns the partition count for new topics.
func (w *connFlags) partitions() int32 { return setup.Partitions(w.embedded.kafka) }

// slotFlag names the replication slot.
type slotFlag struct {
	Slot string `help:"Replication slot name. Defaults to the slot of the running ebb up instance, or ${slot}." env:"EBB_SLOT" placeholder:"NAME" group:"Connection"`
}

// withSlot returns w with the slot name applied.
func (f slotFlag) withSlot(w connFlags) connFlags {
	w.slotName = f.Slot
	return w
}

// slot returns the slot name. It must be called after resolveAddrs.
func (f slotFlag) slot(w connFlags) string {
	if w.runFile.Namespace != w.Namespace { // the run file is that of another installation
		return cmp.Or(f.Slot, w.Namespace.Slot())
	}
	return cmp.Or(f.Slot, w.runFile.Slot, w.Namespace.Slot())
}

// openSession connects and waits until the session can publish events.
func (e *env) openSession(ctx context.Context, w connFlags, conns int32) (*service.Session, error) {
	s, err := service.Open(ctx, w.serviceConfig(e), conns)
	if err != nil {
		return nil, err
	}
	if err := s.Encoder.Wait(ctx); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// serviceConfig returns the connection settings that the flags describe.
func (w *connFlags) serviceConfig(e *env) service.Config {
	return service.Config{
		DSN: w.DSN, DSNSource: settingSource("--dsn", "EBB_DSN", w.DSN), Brokers: w.Brokers, Registry: w.Registry,
		Namespace: w.Namespace, EmbeddedKafka: w.embedded.kafka, EmbeddedRegistry: w.embedded.registry, EmbeddedPostgres: w.upRunsPostgres,
		Slot: slotFlag{w.slotName}.slot(*w), App: w.app, PoolSize: w.poolSize, AWSCredentials: awsauth.KafkaCredentials(),
		Operator: e.operator, Logger: e.log,
	}
}

// dialer returns a dialer for the addresses in w. It must be called after resolveAddrs.
func (e *env) dialer(w connFlags) dial.Dialer {
	return dial.Dialer{
		Config:       w.serviceConfig(e),
		PostgresHint: w.from(w.embedded.postgres, "EBB_DSN", w.DSN),
		KafkaHint:    w.from(w.embedded.kafka, "EBB_BROKERS", strings.Join(w.Brokers, ",")),
		RegistryHint: w.from(w.embedded.registry, "EBB_REGISTRY_URL", strings.Join(w.Registry, ",")),
	}
}

// openReader opens the saga store for a command that publishes no events.
func (e *env) openReader(db dbFlags) (*dial.Reader, error) {
	w := connFlags{dbFlags: db}
	if err := w.resolveAddrs(false); err != nil {
		return nil, err
	}
	w.Brokers = nil // from the run file; invalid Kafka credentials must not stop the command
	return e.dialer(w).Reader(e.ctx)
}

// openOrders is like openReader, for a command that shows or changes orders.
func (e *env) openOrders(db dbFlags) (*dial.Reader, error) {
	r, err := e.openReader(db)
	if err != nil {
		return nil, err
	}
	if err := checkOrders(e.ctx, r.Env); err != nil {
		r.Close()
		return nil, err
	}
	return r, nil
}

// openOperatorSession opens the saga store for a command that changes orders and publishes events.
func (e *env) openOperatorSession(w connFlags) (*service.Session, error) {
	if err := w.resolveAddrs(false); err != nil {
		return nil, err
	}
	s, err := e.dialer(w).Session(e.ctx, 3)
	if err != nil {
		return nil, err
	}
	if err := checkOrders(e.ctx, s.Env); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// checkOrders fails if the database may have been restored and has not been recovered. It could then show a refund as
// blocked although that has been made, and an operator might make it again.
func checkOrders(ctx context.Context, env process.Env) error {
	err := dbidentity.CheckAdmitted(ctx, env.Pool, env.Namespace)
	if errors.Is(err, dbidentity.ErrNotAdmitted) {
		return fmt.Errorf("%w; `ebb status` says what to do", err)
	}
	return err
}

// from returns a hint that names the source of an address, so that the user knows where to change
// it.
func (w *connFlags) from(embedded bool, variable, value string) string {
	if embedded {
		return w.runFile.Hint()
	}
	return addressHint(variable, value)
}

// addressHint returns the hint for an unreachable address that was set in the environment or on the
// command line.
func addressHint(variable, value string) string {
	return fmt.Sprintf("; check the address from %s and that the server is running", settingSource("the command line", variable, value))
}

// settingSource returns variable if value came from that environment variable, and flag otherwise.
func settingSource(flag, variable, value string) string {
	if os.Getenv(variable) == value {
		return variable
	}
	return flag
}
