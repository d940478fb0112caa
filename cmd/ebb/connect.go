package main

import (
	"cmp"
	"context"
	"log/slog"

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
