// Package setup defines the database objects and Kafka topics that the pipeline requires.
package setup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/debezium/relay"
	"github.com/ebbline/ebb/internal/pgsession"
	"github.com/ebbline/ebb/kafka/topics"
	"github.com/ebbline/ebb/ops/retention"
	"github.com/ebbline/ebb/producer/postgres"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/sources"
)

// ErrOldData indicates that the database was created by release 0.1.
var ErrOldData = errors.New("data from release 0.1 cannot be upgraded")

// Migrate migrates both database schemas and sets up change data capture for the default outboxes
// and any additional ones. If one of those cannot be streamed, it returns a *relay.TableError and
// changes nothing.
func Migrate(ctx context.Context, dsn, slot string, outboxes ...string) (cdc.Result, error) {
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
		return cdc.Result{}, fmt.Errorf("%w: use an empty database; with Docker Compose, run `docker compose down --volumes`", ErrOldData)
	}
	if err := checkOutboxes(ctx, conn, outboxes); err != nil {
		return cdc.Result{}, err
	}
	if err := postgres.Migrate(ctx, dsn); err != nil {
		return cdc.Result{}, err
	}
	if err := sagastore.Migrate(ctx, dsn); err != nil {
		return cdc.Result{}, err
	}
	if err := registerSample(ctx, conn); err != nil {
		return cdc.Result{}, err
	}
	tables := append(cdc.DefaultTables(), outboxes...)
	result, err := cdc.Setup(ctx, conn, cdc.Config{Slot: slot, Tables: tables})
	if result.SlotCreated {
		err = errors.Join(err, retention.SlotCreated(ctx, conn, slot, cdc.DefaultTables()))
	}
	return result, err
}

func registerSample(ctx context.Context, conn *pgx.Conn) error {
	return pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, "LOCK ebb.sources IN EXCLUSIVE MODE; SET LOCAL ebb.restoring = on"); err != nil {
			return err
		}
		if set, err := sources.Load(ctx, tx); err != nil || len(set) > 0 {
			return err
		}
		return sources.Insert(ctx, tx, &sources.Version{Spec: sources.Sample(), Number: 1, AppliedAt: time.Unix(0, 0)})
	})
}

// checkOutboxes checks all tables except the default ones, which may not exist yet.
func checkOutboxes(ctx context.Context, conn *pgx.Conn, tables []string) error {
	var problems []error
	for _, table := range tables {
		if !slices.Contains(cdc.DefaultTables(), table) {
			spec, err := sources.Parse(table, []byte("aggregate: any\noutbox: {table: "+table+"}"))
			if err == nil {
				err = relay.CheckTable(ctx, conn, spec)
			}
			problems = append(problems, err)
		}
	}
	return errors.Join(problems...)
}

// Topics returns the pipeline's topics. Events are retained for a week, and the records needed
// to rebuild the saga store for a month.
func Topics(partitions int32, replication int16, aggregates ...string) []topics.Spec {
	const week, month = "604800000", "2592000000"
	spec := func(name, ms string) topics.Spec {
		return topics.Spec{Name: name, Partitions: partitions, ReplicationFactor: replication,
			Configs: map[string]string{"retention.ms": ms, "cleanup.policy": "delete"}}
	}
	out := []topics.Spec{
		spec(schemas.TopicOrder, week), spec(schemas.TopicCompensation, week), spec(schemas.TopicSaga, month),
		spec(schemas.TopicStep, month), spec(schemas.TopicJournal, month),
	}
	for _, a := range aggregates {
		out = append(out, spec(schemas.TopicPrefix+a, week))
	}
	return out
}

// Retentions returns the retention period of each of the pipeline's topics.
func Retentions() map[string]time.Duration {
	out := map[string]time.Duration{}
	for _, t := range Topics(1, 0) {
		ms, err := strconv.ParseInt(t.Configs["retention.ms"], 10, 64)
		if err != nil { // the value is a constant
			panic("ebb: retention of " + t.Name + ": " + err.Error())
		}
		out[t.Name] = time.Duration(ms) * time.Millisecond
	}
	return out
}
