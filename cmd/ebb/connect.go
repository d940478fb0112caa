package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/internal/pgsession"
	"github.com/ebbline/ebb/internal/seal"
	"github.com/ebbline/ebb/kafka/auth"
	"github.com/ebbline/ebb/saga/dbidentity"
	"github.com/ebbline/ebb/saga/inbox"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/schemas"
)

// where holds the addresses that roles share. Missing ones are those of a running `ebb up`.
type where struct {
	DSN      string   `help:"PostgreSQL connection string." env:"EBB_DSN" placeholder:"DSN"`
	Brokers  []string `help:"Kafka addresses." env:"EBB_BROKERS" placeholder:"HOST:PORT"`
	Registry []string `help:"Schema registry URLs." env:"EBB_REGISTRY_URL" placeholder:"URL"`

	dataFolder

	found      runFile
	schemaFile string
	// embedded reports which parts come from the run file: they need no authentication.
	embedded struct{ postgres, kafka, registry bool }
	app      string // application_name of connections, if not a role's
	lenient  bool   // start even while Kafka does not answer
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

// partitions returns how many partitions a new topic gets: ebb up has one process for all, which needs no more than one.
func (w *where) partitions() int32 {
	if w.embedded.kafka {
		return 1
	}
	return 12
}

// slotFlag names the replication slot.
type slotFlag struct {
	Slot string `help:"Name of the replication slot; by default that of the ebb up that runs, or ${slot}." placeholder:"NAME"`
}

// slot returns the name, after the addresses were filled.
func (f slotFlag) slot(w where) string { return cmp.Or(f.Slot, w.found.Slot, cdc.DefaultSlot) }

// kafka holds the brokers and the options of every Kafka client.
type kafka struct {
	brokers []string
	options []kgo.Opt
}

// asking returns a client for questions, whose failures are shown at once.
func (k kafka) asking() (*kgo.Client, error) {
	return kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(k.brokers...), kgo.RequestRetries(1)}, k.options...)...)
}

// watermark returns the current end of a topic.
func (k kafka) watermark(ctx context.Context, topic string) (*sagastore.Watermark, error) {
	client, err := k.asking()
	if err != nil {
		return nil, err
	}
	defer client.Close()
	return inbox.Watermark(ctx, client, topic)
}

// checkKafka returns the configuration of Kafka clients, or an error if the brokers refuse the connection. Unreachable
// brokers are not an error.
func (e *env) checkKafka(w where) (kafka, error) {
	k, err := w.kafka()
	if err != nil || w.embedded.kafka {
		return k, err
	}
	return k, auth.Check(e.ctx, k.brokers, k.options)
}

// kafka returns the configuration of Kafka clients.
func (w *where) kafka() (k kafka, err error) {
	k.brokers = w.Brokers
	if w.embedded.kafka {
		return k, nil
	}
	if k.options, err = auth.KafkaOptions(os.LookupEnv); err != nil {
		return k, &usageError{err}
	}
	return k, nil
}

// schemas returns a schema registry client. It does not connect yet.
func (e *env) schemas(w where) (*schemas.Client, error) {
	cfg := schemas.ClientConfig{URLs: w.Registry}
	if !w.embedded.registry {
		var err error
		if cfg, err = auth.Registry(w.Registry, os.LookupEnv); err != nil {
			return nil, &usageError{err}
		}
	}
	cfg.KnownFile, cfg.Logger = w.schemaFile, e.log
	return schemas.NewClient(cfg)
}

// session holds what most roles need: the database, Kafka, the schemas and the saga store.
type session struct {
	pool     *pgxpool.Pool
	kafka    kafka
	registry *schemas.Client
	codec    *schemas.Codec
	store    *sagastore.Store
	// schemas waits for the registry. The wait is over when open returns.
	schemas *schemaWait
	// guard checks that the database is the one that belongs to Kafka.
	guard *dbidentity.Checker
	// ring has the keys that encrypt stored events and requests.
	ring seal.Ring
	// atEnd holds functions that close calls in reverse order, before it closes the session.
	atEnd []func()
}

// open connects and waits for the registry. It loads the schemas, so that no transaction has to wait for them.
func (e *env) open(ctx context.Context, w where, conns int32) (*session, error) {
	s, err := e.begin(ctx, w, conns)
	if err != nil {
		return nil, err
	}
	if err := s.schemas.run(ctx); err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

// begin connects without waiting. Whatever publishes events has to wait for the schemas.
func (e *env) begin(ctx context.Context, w where, conns int32) (*session, error) {
	cfg, err := poolConfig(w.DSN, conns)
	if err != nil {
		return nil, err
	}
	if w.app != "" {
		cfg.ConnConfig.RuntimeParams["application_name"] = w.app
	}
	at, err := w.kafka()
	if err != nil {
		return nil, err
	}
	var guard *dbidentity.Checker
	if len(w.Brokers) > 0 {
		if guard, err = dbidentity.New(identityConfig(w, at, e.log)); err != nil {
			return nil, err
		}
		guard.GuardPool(cfg)
	}
	pool, err := pgxpool.NewWithConfig(ctx, cfg)
	if err != nil {
		return nil, fmt.Errorf("connect to PostgreSQL: %w", err)
	}
	registry, err := e.schemas(w)
	if err != nil {
		pool.Close()
		return nil, err
	}
	ring, err := seal.Load(os.LookupEnv, os.ReadFile)
	if err != nil {
		pool.Close()
		return nil, &usageError{err}
	}
	s := &session{pool: pool, kafka: at, registry: registry, codec: schemas.NewCodec(registry), schemas: newSchemaWait(registry), guard: guard, ring: ring}
	s.store, err = sagastore.Open(sagastore.Config{Pool: pool, Encoder: s.codec, Ring: ring, Watermark: at.watermark, Logger: e.log})
	if err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

func poolConfig(dsn string, conns int32) (*pgxpool.Config, error) {
	cfg, err := pgsession.Pool(dsn, "ebb", conns)
	if err != nil {
		return nil, &usageError{fmt.Errorf("%s is %w; it looks like postgres://ROLE@HOST:5432/DATABASE", given("--dsn", "EBB_DSN", dsn), err)}
	}
	sagastore.Prepare(cfg)
	return cfg, nil
}

// ping checks the connection to the database. If the server refuses it, the error says how to fix that.
func (s *session) ping(ctx context.Context) error { return auth.ExplainPostgres(s.pool.Ping(ctx)) }

// writable is the readiness check of a service that writes to the database.
func (s *session) writable(ctx context.Context) error {
	return auth.ExplainPostgres(pgsession.Writable(ctx, s.pool))
}

func (s *session) close() {
	for _, f := range slices.Backward(s.atEnd) {
		f()
	}
	s.registry.Close()
	s.pool.Close()
	if s.guard != nil {
		s.guard.Close()
	}
}
