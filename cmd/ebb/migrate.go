package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/internal/pgsession"
	"github.com/ebbline/ebb/kafka/topics"
	"github.com/ebbline/ebb/ops/republish"
	"github.com/ebbline/ebb/ops/retention"
	"github.com/ebbline/ebb/producer/postgres"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/schemas"
)

type migrateCmd struct {
	where
	slotFlag
	Outbox      []string `help:"Additional outbox table to publish. It must already have been created with the producer/outbox package." placeholder:"SCHEMA.TABLE"`
	Aggregate   []string `help:"Additional aggregate type to create a topic for. Use with a custom outbox." placeholder:"TYPE"`
	Partitions  int32    `help:"Partition count for new topics. With 0, the count is 12, or 1 when connected to ebb up." default:"0"`
	Replication int16    `help:"Replication factor for new topics. Use 0 for the broker default." default:"0"`
}

func (migrateCmd) Help() string {
	return `Sets up each component whose address is provided: the tables, publication and replication slot in PostgreSQL, the topics
in Kafka, and the schemas in the registry. The command is safe to rerun at any time. It preserves existing resources and
reports any differences.

Examples:

  ebb migrate
  ebb migrate --outbox shop.outbox --aggregate shop
  ebb migrate --brokers kafka:9092 --partitions 24`
}

// migrated is the output of `ebb migrate`. It lists the components that were set up.
type migrated struct {
	Database *cdc.Result            `json:"database,omitempty"`
	Topics   []migratedTopic        `json:"topics,omitempty"`
	Schemas  []schemas.Registration `json:"schemas,omitempty"`
}

type migratedTopic struct {
	Name       string `json:"name"`
	Created    bool   `json:"created"`
	Partitions int32  `json:"partitions"`
	// Differences lists deviations from the topic spec. They are reported but not corrected.
	Differences []string `json:"differences,omitempty"`
}

func (c *migrateCmd) Run(e *env) error {
	if c.DSN == "" && len(c.Brokers) == 0 && len(c.Registry) == 0 {
		if err := c.fill(true, true); err != nil {
			return err
		}
	}
	var done migrated
	var err error
	if c.DSN != "" {
		done.Database, err = c.database(e)
	}
	if err == nil && len(c.Brokers) > 0 {
		done.Topics, err = c.topics(e)
	}
	if err == nil && len(c.Registry) > 0 {
		done.Schemas, err = c.schemas(e)
	}
	return errors.Join(one(e, done, printMigrated), err)
}

func (c *migrateCmd) database(e *env) (*cdc.Result, error) {
	pool, err := e.connect(c.where, 1)
	if err != nil {
		return nil, err
	}
	pool.Close()
	done, err := migrate(e.ctx, c.DSN, c.slot(c.where), c.Outbox...)
	return &done, err
}

func (c *migrateCmd) topics(e *env) ([]migratedTopic, error) {
	at, err := e.checkKafka(c.where)
	if err != nil {
		return nil, err
	}
	specs := topicSpecs(cmp.Or(c.Partitions, c.partitions()), c.Replication, c.Aggregate...)
	var results []topics.Result
	if c.DSN != "" {
		results, err = republish.EnsureTopics(e.ctx, c.DSN, at.Brokers, specs, at.Options...)
	} else {
		results, err = topics.Ensure(e.ctx, at.Brokers, specs, at.Options...)
	}
	if err != nil {
		return nil, c.kafkaAway(err)
	}
	out := make([]migratedTopic, len(results))
	for i, r := range results {
		if c.Partitions == 0 {
			r.Wanted = r.Partitions // report a mismatch only for an explicit count
		}
		out[i] = migratedTopic{r.Name, r.Created, r.Partitions, r.Differences()}
	}
	return out, nil
}

func (c *migrateCmd) schemas(e *env) ([]schemas.Registration, error) {
	registry, err := e.schemas(c.where)
	if err != nil {
		return nil, &usageError{err}
	}
	defer registry.Close()
	found, err := registry.Register(e.ctx)
	if err != nil {
		return nil, c.registryAway(err)
	}
	return found, nil
}

func printMigrated(w io.Writer, m migrated) {
	state := map[bool]string{true: "created", false: "exists"}
	if d := m.Database; d != nil {
		fmt.Fprintf(w, "database is up to date; publication %s, slot %s\n", state[d.PublicationCreated], state[d.SlotCreated])
		for _, table := range d.TablesAdded {
			fmt.Fprintf(w, "outbox %s is published: its events are sent from now on, not those that it has already\n", table)
		}
	}
	for _, t := range m.Topics {
		fmt.Fprintf(w, "topic %s %s, %d partitions\n", t.Name, state[t.Created], t.Partitions)
		for _, d := range t.Differences {
			fmt.Fprintf(w, "  %s\n", d)
		}
	}
	for _, s := range m.Schemas {
		fmt.Fprintf(w, "schema %s %s, version %d\n", s.Subject, state[s.New], s.Version)
	}
}

// errOldData indicates that the database was created by release 0.1.
var errOldData = errors.New("data of release 0.1 cannot be upgraded")

// migrate migrates both database schemas and sets up change data capture for the default outboxes
// and any additional ones.
func migrate(ctx context.Context, dsn, slot string, outboxes ...string) (cdc.Result, error) {
	conn, err := pgsession.Connect(ctx, dsn, "ebb-migrate")
	if err != nil {
		return cdc.Result{}, err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	var old bool
	if err := conn.QueryRow(ctx, "SELECT to_regclass('public.ebb_journal_migrations') IS NOT NULL").Scan(&old); err != nil {
		return cdc.Result{}, err
	}
	if old {
		return cdc.Result{}, fmt.Errorf("%w: start afresh with an empty database; with docker compose: `docker compose down --volumes`", errOldData)
	}
	if err := postgres.Migrate(ctx, dsn); err != nil {
		return cdc.Result{}, err
	}
	if err := sagastore.Migrate(ctx, dsn); err != nil {
		return cdc.Result{}, err
	}
	tables := append(cdc.DefaultTables(), outboxes...)
	done, err := cdc.Setup(ctx, conn, cdc.Config{Slot: slot, Tables: tables})
	if done.SlotCreated {
		err = errors.Join(err, retention.SlotMade(ctx, conn, slot, tables))
	}
	return done, err
}

// topicSpecs returns the pipeline's topics. Events are retained for a week, and the records needed
// to rebuild the saga store for a month.
func topicSpecs(partitions int32, replication int16, aggregates ...string) []topics.Spec {
	const week, month = "604800000", "2592000000"
	kept := func(name, ms string) topics.Spec {
		return topics.Spec{Name: name, Partitions: partitions, ReplicationFactor: replication,
			Configs: map[string]string{"retention.ms": ms, "cleanup.policy": "delete"}}
	}
	out := []topics.Spec{
		kept(schemas.TopicOrder, week), kept(schemas.TopicCompensation, week), kept(schemas.TopicSaga, month),
		kept(schemas.TopicStep, month), kept(schemas.TopicJournal, month),
	}
	for _, a := range aggregates {
		out = append(out, kept(schemas.TopicPrefix+a, week))
	}
	return out
}
