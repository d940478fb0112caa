package main

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"os"
	"strings"

	"github.com/ebbline/ebb/cmd/internal/dial"
	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/internal/runfile"
	"github.com/ebbline/ebb/saga/service"
	"github.com/ebbline/ebb/schemas"
)

// where holds the connection flags shared by all services. Unset addresses default to those of a
// running `ebb up`.
type where struct {
	DSN      string   `help:"PostgreSQL connection string." env:"EBB_DSN" placeholder:"DSN"`
	Brokers  []string `help:"Kafka broker addresses." env:"EBB_BROKERS" placeholder:"HOST:PORT"`
	Registry []string `help:"Schema registry URLs." env:"EBB_REGISTRY_URL" placeholder:"URL"`

	dataDir

	found      runfile.File
	schemaFile string
	// embedded records which addresses came from the run file. Those servers require no
	// authentication.
	embedded struct{ postgres, kafka, registry bool }
	app      string // application_name, if not the service's
	lenient  bool   // start even if Kafka is unreachable
}

// fill sets missing addresses from the run file.
func (w *where) fill(needBrokers, needRegistry bool) error {
	if w.DSN != "" && (len(w.Brokers) > 0 || !needBrokers) && (len(w.Registry) > 0 || !needRegistry) {
		return nil
	}
	r, err := w.find()
	if err != nil {
		return err
	}
	w.found = r
	if w.DSN == "" {
		w.DSN, w.embedded.postgres = r.DSN, true
	}
	if len(w.Brokers) == 0 {
		w.Brokers, w.embedded.kafka = r.Brokers, true
	}
	if len(w.Registry) == 0 {
		w.Registry, w.embedded.registry = r.Registry, true
	}
	switch {
	case w.DSN == "":
		return w.missing("--dsn", "EBB_DSN")
	case needBrokers && len(w.Brokers) == 0:
		return w.missing("--brokers", "EBB_BROKERS")
	case needRegistry && len(w.Registry) == 0:
		return w.missing("--registry", "EBB_REGISTRY_URL")
	}
	return nil
}

// partitions returns the partition count for new topics. `ebb up` runs everything in a single
// process, so it needs only one.
func (w *where) partitions() int32 {
	if w.embedded.kafka {
		return 1
	}
	return 12
}

// slotFlag names the replication slot.
type slotFlag struct {
	Slot string `help:"Replication slot name. Defaults to the slot of the running ebb up instance, or ${slot}." placeholder:"NAME"`
}

// slot returns the slot name. It must be called after w.fill.
func (f slotFlag) slot(w where) string { return cmp.Or(f.Slot, w.found.Slot, cdc.DefaultSlot) }

// open connects and waits for the registry. It preloads the schemas so that transactions never
// block on fetching them.
func (e *env) open(ctx context.Context, w where, conns int32) (*service.Session, error) {
	s, err := service.Open(ctx, w.connection(e.log), conns)
	if err != nil {
		return nil, err
	}
	if err := s.Schemas.Wait(ctx); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// connection returns the connection settings that the flags describe.
func (w *where) connection(log *slog.Logger) service.Config {
	return service.Config{
		DSN: w.DSN, DSNSource: given("--dsn", "EBB_DSN", w.DSN), Brokers: w.Brokers, Registry: w.Registry, SchemaFile: w.schemaFile,
		EmbeddedKafka: w.embedded.kafka, EmbeddedRegistry: w.embedded.registry, App: w.app, Lenient: w.lenient, Logger: log,
	}
}

func (w *where) kafka() (service.Kafka, error) { return w.connection(nil).Kafka() }

func (e *env) checkKafka(w where) (service.Kafka, error) {
	return w.connection(e.log).CheckKafka(e.ctx)
}

func (e *env) schemas(w where) (*schemas.Client, error) { return w.connection(e.log).RegistryClient() }

// dialer returns a dialer for the addresses in w. It must be called after w.fill.
func (e *env) dialer(w where) dial.Dialer {
	return dial.Dialer{
		Config:       w.connection(e.log),
		PostgresHint: w.from(w.embedded.postgres, "EBB_DSN", w.DSN),
		KafkaHint:    w.from(w.embedded.kafka, "EBB_BROKERS", strings.Join(w.Brokers, ",")),
		RegistryHint: w.from(w.embedded.registry, "EBB_REGISTRY_URL", strings.Join(w.Registry, ",")),
	}
}

// read opens the saga store for a command that publishes no events.
func (e *env) read(w where) (*dial.Reader, error) {
	if err := w.fill(false, false); err != nil {
		return nil, err
	}
	return e.dialer(w).Reader(e.ctx)
}

// operate opens the saga store for an operator's command that publishes events and so needs the
// registry.
func (e *env) operate(w where) (*service.Session, error) {
	if err := w.fill(false, true); err != nil {
		return nil, err
	}
	return e.dialer(w).Session(e.ctx, 3)
}

// from returns a hint that names the source of an address, so that the user knows where to change
// it.
func (w *where) from(embedded bool, variable, value string) string {
	if embedded {
		return w.found.Hint()
	}
	return addressFrom(variable, value)
}

// addressFrom returns the hint for an unreachable address that was set in the environment or on the
// command line.
func addressFrom(variable, value string) string {
	return fmt.Sprintf("; check the address from %s and that the server is running", given("the command line", variable, value))
}

// given returns variable if value came from that environment variable, and flag otherwise.
func given(flag, variable, value string) string {
	if os.Getenv(variable) == value {
		return variable
	}
	return flag
}
