package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/cmd/internal/setup"
	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/kafka/topics"
	"github.com/ebbline/ebb/ops/republish"
	"github.com/ebbline/ebb/schemas"
)

type migrateCmd struct {
	connFlags
	slotFlag
	Outbox      []string `help:"Additional outbox table to publish. It must have the columns id, aggregatetype, aggregateid and payload." placeholder:"SCHEMA.TABLE"`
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

// migrateResult is the output of `ebb migrate`. It lists the components that were set up.
type migrateResult struct {
	Database *cdc.Result            `json:"database,omitempty"`
	Warnings []string               `json:"warnings,omitempty"`
	Topics   []topicResult          `json:"topics,omitempty"`
	Schemas  []schemas.Registration `json:"schemas,omitempty"`
}

type topicResult struct {
	Name       string `json:"name"`
	Created    bool   `json:"created"`
	Partitions int32  `json:"partitions"`
	// Differences lists deviations from the topic spec. They are reported but not corrected.
	Differences []string `json:"differences,omitempty"`
}

func (c *migrateCmd) Run(e *env) error {
	if c.DSN == "" && len(c.Brokers) == 0 && len(c.Registry) == 0 {
		if err := c.resolveAddrs(true, true); err != nil {
			return err
		}
	}
	var result migrateResult
	var err error
	if c.DSN != "" {
		result.Database, err = c.database(e)
	}
	if err == nil && len(c.Brokers) > 0 {
		result.Topics, err = c.topics(e)
	}
	if err == nil && len(c.Registry) > 0 {
		result.Schemas, err = c.schemas(e)
	}
	return errors.Join(printOne(e, result, printMigrateResult), err)
}

func (c *migrateCmd) database(e *env) (*cdc.Result, error) {
	pool, err := e.dialer(c.connFlags).Pool(e.ctx, 1)
	if err != nil {
		return nil, err
	}
	pool.Close()
	result, err := setup.Migrate(e.ctx, c.DSN, c.slot(c.connFlags), c.Outbox...)
	if err != nil {
		return nil, err
	}
	return &result, nil
}

func (c *migrateCmd) topics(e *env) ([]topicResult, error) {
	kafka, err := e.checkKafka(c.connFlags)
	if err != nil {
		return nil, err
	}
	specs := setup.Topics(cmp.Or(c.Partitions, c.partitions()), c.Replication, c.Aggregate...)
	var results []topics.Result
	if c.DSN != "" {
		results, err = republish.EnsureTopics(e.ctx, c.DSN, kafka.Brokers, specs, kafka.Options...)
	} else {
		results, err = topics.Ensure(e.ctx, kafka.Brokers, specs, kafka.Options...)
	}
	if err != nil {
		return nil, e.dialer(c.connFlags).KafkaError(err)
	}
	out := make([]topicResult, len(results))
	for i, r := range results {
		if c.Partitions == 0 {
			r.Wanted = r.Partitions // report a mismatch only for an explicit count
		}
		out[i] = topicResult{r.Name, r.Created, r.Partitions, r.Differences()}
	}
	return out, nil
}

func (c *migrateCmd) schemas(e *env) ([]schemas.Registration, error) {
	registry, err := e.registryClient(c.connFlags)
	if err != nil {
		return nil, cmderr.Usage(err)
	}
	defer registry.Close()
	found, err := registry.Register(e.ctx)
	if err != nil {
		return nil, e.dialer(c.connFlags).RegistryError(err)
	}
	return found, nil
}

func printMigrateResult(w io.Writer, m migrateResult) {
	state := map[bool]string{true: "created", false: "exists"}
	if d := m.Database; d != nil {
		fmt.Fprintf(w, "database is up to date; publication %s, slot %s\n", state[d.PublicationCreated], state[d.SlotCreated])
		for _, table := range d.TablesAdded {
			fmt.Fprintf(w, "outbox %s added to the publication; only new events will be published\n", table)
		}
	}
	for _, warning := range m.Warnings {
		fmt.Fprintf(w, "warning: %s\n", warning)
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
