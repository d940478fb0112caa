package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/time/rate"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/kafka/auth"
	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/ops/setup"
	"github.com/ebbline/ebb/internal/process/sleep"
	"github.com/ebbline/ebb/internal/recovery/republish"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
)

type migrateCmd struct {
	connFlags
	slotFlag
	topicFlags
	eventFormatFlag
	Wait time.Duration `help:"How long to keep trying while a server is unreachable, such as 5m. By default, the command fails at once."`
}

func (migrateCmd) Help() string {
	return `Sets up each component whose address is provided: the tables, publication and replication slot in PostgreSQL, the topics
in Kafka, and the schemas in the registry. It reads no files; run "ebb apply" afterward. The command is safe to
rerun at any time. It preserves existing resources and reports any differences.

The first run stores the format of Ebb's own events, which never changes. With JSON, Ebb registers no schemas, and needs a
registry only for sources whose events are Avro. With Avro, the command passes while the registry is down if the database
already has the IDs of all schemas.

Examples:

  ebb admin migrate
  ebb admin migrate --event-format json
  ebb admin migrate --brokers kafka:9092 --partitions 24`
}

// migrateResult is the output of `ebb admin migrate`. It lists the components that were set up.
type migrateResult struct {
	Database *cdc.Result `json:"database,omitempty"`
	// EventFormat is that of the database.
	EventFormat schemas.Format         `json:"eventFormat,omitempty"`
	Topics      []topicResult          `json:"topics,omitempty"`
	Schemas     []schemas.Registration `json:"schemas,omitempty"`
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
		if err := c.resolveAddrs(true); err != nil {
			return err
		}
	}
	result, err := c.migrate(e)
	return errors.Join(printOne(e, result, printMigrateResult), err)
}

const (
	migrateRetryInterval = time.Second
	// migrateProgressInterval is the shortest time between two messages about a server that is still unreachable.
	migrateProgressInterval = 5 * time.Second
)

// retryWhileUnreachable repeats setUp until its server is reachable or the deadline has passed.
func retryWhileUnreachable[T any](e *env, deadline time.Time, server string, setUp func(*env) (T, error)) (T, error) {
	progress := rate.Sometimes{Interval: migrateProgressInterval}
	for {
		result, err := setUp(e)
		mayBeStarting := cmderr.Is[*cmderr.UnreachableError](err) && !cmderr.Is[*auth.RejectedError](err)
		if !mayBeStarting || time.Now().After(deadline) {
			return result, err
		}
		progress.Do(func() { e.log.InfoContext(e.ctx, "waiting for "+server) })
		if !sleep.For(e.ctx, migrateRetryInterval) {
			return result, e.ctx.Err()
		}
	}
}

// migrate sets up Ebb's own objects in each component that has an address.
func (c *migrateCmd) migrate(e *env) (result migrateResult, err error) {
	deadline := time.Now().Add(c.Wait)
	if c.DSN != "" {
		result, err = retryWhileUnreachable(e, deadline, "PostgreSQL", c.database)
		if err != nil {
			return result, err
		}
	}
	if len(c.Brokers) > 0 {
		result.Topics, err = retryWhileUnreachable(e, deadline, "Kafka", c.topics)
	}
	if err == nil && len(c.Registry) > 0 && cmp.Or(result.EventFormat, c.EventFormat) != schemas.JSON {
		register := func(e *env) ([]schemas.Registration, error) { return e.registerSchemas(c.connFlags) }
		result.Schemas, err = retryWhileUnreachable(e, deadline, "the schema registry", register)
	}
	return result, err
}

func (c *migrateCmd) database(e *env) (migrateResult, error) {
	pool, err := e.dialer(c.connFlags).Pool(e.ctx, 1)
	if err != nil {
		return migrateResult{}, err
	}
	defer pool.Close()
	database, err := setup.Migrate(e.ctx, c.DSN, c.Namespace, c.slot(c.connFlags), c.EventFormat)
	if err != nil {
		return migrateResult{}, err
	}
	format, err := sagastore.ReadEventFormat(e.ctx, pool)
	return migrateResult{Database: &database, EventFormat: format}, err
}

func (c *migrateCmd) topics(e *env) ([]topicResult, error) {
	env, err := e.dialer(c.connFlags).CheckedEnv(e.ctx)
	if err != nil {
		return nil, err
	}
	specs := setup.OwnTopics(c.Namespace, cmp.Or(c.Partitions, c.partitions()), c.Replication)
	var results []topics.Result
	if c.DSN != "" {
		results, err = republish.EnsureTopics(e.ctx, env, specs)
	} else {
		results, err = topics.Ensure(e.ctx, env.Kafka, specs)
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

// registerSchemas registers those of Ebb's schemas that the registry lacks, and stores their IDs in the database if w has one.
func (e *env) registerSchemas(w connFlags) (found []schemas.Registration, err error) {
	var pool *pgxpool.Pool
	if w.DSN != "" {
		pool, err = e.dialer(w).Pool(e.ctx, 1)
		if err != nil {
			return nil, err
		}
		defer pool.Close()
	}
	registry, err := w.serviceConfig(e).RegistryClient(pool)
	if err != nil {
		return nil, cmderr.Usage(err)
	}
	defer registry.Close()
	found, err = registry.Register(e.ctx)
	if err != nil {
		return nil, e.dialer(w).RegistryError(err)
	}
	return found, nil
}

func printMigrateResult(w io.Writer, m migrateResult) {
	state := map[bool]string{true: "created", false: "exists"}
	if d := m.Database; d != nil {
		fmt.Fprintf(w, "database is up to date; publication %s, slot %s\n", state[d.PublicationCreated], state[d.SlotCreated])
	}
	if m.EventFormat == schemas.JSON {
		fmt.Fprintln(w, "Ebb's events are JSON, and need no schema registry")
	}
	for _, t := range m.Topics {
		fmt.Fprintf(w, "topic %s %s, %d partitions\n", t.Name, state[t.Created], t.Partitions)
		for _, d := range t.Differences {
			fmt.Fprintf(w, "  %s\n", d)
		}
	}
	printSchemas(w, m.Schemas)
}

func printSchemas(w io.Writer, registered []schemas.Registration) {
	for _, s := range registered {
		state := "exists"
		if s.New {
			state = "created"
		}
		fmt.Fprintf(w, "schema %s %s, version %d\n", s.Subject, state, s.Version)
	}
}
