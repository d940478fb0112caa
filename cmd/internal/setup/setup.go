// Package setup defines the database objects and Kafka topics that the pipeline requires.
package setup

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/internal/names"
	"github.com/ebbline/ebb/internal/pgsession"
	"github.com/ebbline/ebb/kafka/topics"
	"github.com/ebbline/ebb/ops/provision"
	"github.com/ebbline/ebb/ops/retention"
	"github.com/ebbline/ebb/producer/postgres"
	"github.com/ebbline/ebb/saga/dbidentity"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/sources"
)

// Database is the result of Migrate.
type Database struct {
	cdc.Result
	// Sample is the change to the sample's source, or nil.
	Sample *sagastore.Change `json:"-"`
	// Sources holds the registered sources after that change.
	Sources sources.Set `json:"-"`
}

// Migrate migrates Ebb's database, adds or removes the sample as files requires, and sets up change
// data capture for Ebb's own outboxes. Other sources are left to package provision.
func Migrate(ctx context.Context, dsn string, ns names.Namespace, slot string, files Files) (d Database, err error) {
	conn, err := pgsession.Connect(ctx, dsn, "ebb-migrate")
	if err != nil {
		return d, err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	if _, err := conn.Exec(ctx, "SELECT pg_advisory_lock(hashtextextended('ebb admin migrate', 0))"); err != nil {
		return d, err
	}
	if err := dbidentity.CheckNamespace(ctx, conn, ns); err != nil {
		return d, err
	}
	before, err := sources.Load(ctx, conn)
	if err != nil {
		return d, err
	}
	sample, set, err := planSample(ctx, conn, before, files)
	if err != nil {
		return d, err
	}
	if d.Sources = set; set.HasSample() {
		if err := postgres.Migrate(ctx, dsn); err != nil {
			return d, err
		}
	}
	if err := sagastore.Schema(ns).Up(ctx, dsn); err != nil {
		return d, err
	}
	if d.Result, err = cdc.Setup(ctx, conn, cdc.Config{Slot: slot}); d.SlotCreated {
		err = errors.Join(err, retention.SlotCreated(ctx, conn, slot))
	}
	if err != nil || sample == nil {
		return d, err
	}
	d.Sample, err = applySample(ctx, conn, ns, sample, !before.HasSample())
	return d, err
}

func applySample(ctx context.Context, conn *pgx.Conn, ns names.Namespace, v *sources.Version, added bool) (*sagastore.Change, error) {
	change := &sagastore.Change{Name: v.Aggregate, Action: sagastore.Changed, Version: v.Number}
	if added {
		change.Action = sagastore.Added
	}
	if v.Removed {
		change.Action = sagastore.Removed
		if err := cdc.Unpublish(ctx, conn, cdc.DefaultPublication, v.Outbox.Table); err != nil {
			return nil, err
		}
	}
	if err := registerSample(ctx, conn, ns, v); err != nil {
		return nil, fmt.Errorf("register the sample: %w", err)
	}
	return change, nil
}

// RegisterSchemas registers Ebb's event schemas, including the sample's if it is in set.
func RegisterSchemas(ctx context.Context, registry *schemas.Client, set sources.Set) ([]schemas.Registration, error) {
	return registry.Register(ctx)
}

// OwnTopics returns the topics that the main slot writes to. Events are retained for a week, and the
// records needed to rebuild the saga store for a month.
func OwnTopics(ns names.Namespace, set sources.Set, partitions int32, replication int16) (out []topics.Spec) {
	if set.HasSample() {
		out = append(out, provision.TopicSpec(ns.Topic(schemas.AggregateOrder), partitions, replication))
	}
	out = append(out, provision.TopicSpec(ns.Topic(schemas.AggregateCompensation), partitions, replication))
	for _, aggregate := range []string{schemas.AggregateSaga, schemas.AggregateStep, schemas.AggregateJournal} {
		spec := provision.TopicSpec(ns.Topic(aggregate), partitions, replication)
		spec.Configs["retention.ms"] = "2592000000"
		out = append(out, spec)
	}
	return out
}

// Topics returns all topics that Ebb creates: OwnTopics and those of the active sources' tables.
func Topics(ns names.Namespace, set sources.Set, partitions int32, replication int16) []topics.Spec {
	out := OwnTopics(ns, set, partitions, replication)
	for _, s := range set.Active() {
		if s.HasStream() {
			out = append(out, provision.TopicSpec(s.Topic(ns), partitions, replication))
		}
	}
	return out
}

// Retentions returns the retention period of each of the pipeline's topics.
func Retentions(ns names.Namespace, set sources.Set) map[string]time.Duration {
	out := map[string]time.Duration{}
	for _, t := range Topics(ns, set, 1, 0) {
		ms, err := strconv.ParseInt(t.Configs["retention.ms"], 10, 64)
		if err != nil { // the value is a constant
			panic("ebb: retention of " + t.Name + ": " + err.Error())
		}
		out[t.Name] = time.Duration(ms) * time.Millisecond
	}
	return out
}
