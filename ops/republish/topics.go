package republish

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/kafkaclient"
	"github.com/ebbline/ebb/internal/pgsession"
	"github.com/ebbline/ebb/kafka/topics"
	"github.com/ebbline/ebb/schemas"
)

// EnsureTopics creates missing topics, like topics.Ensure. If an outbox has events for a missing
// topic, it creates nothing and returns an error, because recreating the topic would hide its loss.
func EnsureTopics(ctx context.Context, dsn string, brokers []string, specs []topics.Spec, opts ...kgo.Opt) ([]topics.Result, error) {
	db, err := pgsession.Connect(ctx, dsn, "ebb-topics")
	if err != nil {
		return nil, err
	}
	defer func() { _ = db.Close(context.WithoutCancel(ctx)) }()
	client, err := kafkaclient.New(brokers, opts)
	if err != nil {
		return nil, fmt.Errorf("create Kafka client: %w", err)
	}
	defer client.Close()
	deleted, _, err := missingTopics(ctx, db, kadm.NewClient(client), specs)
	if err == nil && len(deleted) > 0 {
		err = fmt.Errorf("topics are missing (%s); run `ebb recover` to recreate them and republish their events", strings.Join(deleted, ", "))
	}
	if err != nil {
		return nil, err
	}
	return topics.Ensure(ctx, brokers, specs, opts...)
}

// querier is a connection or a pool.
type querier interface {
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
}

// lostTopics returns the names of deleted topics, and descriptions of recreated or truncated ones.
func lostTopics(ctx context.Context, cfg Config) (deleted, changed []string, err error) {
	client, err := kafkaclient.New(cfg.Relay.Brokers, cfg.Relay.KafkaOptions)
	if err != nil {
		return nil, nil, fmt.Errorf("create Kafka client: %w", err)
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	others, err := otherTopics(ctx, cfg)
	if err != nil {
		return nil, nil, err
	}
	deleted, listed, err := missingTopics(ctx, cfg.Pool, admin, slices.Concat(cfg.Topics, others))
	if err != nil {
		return nil, nil, err
	}
	for _, t := range others { // their events may come from any outbox, so assume that there were some
		if errors.Is(listed[t.Name].Err, kerr.UnknownTopicOrPartition) && !slices.Contains(deleted, t.Name) {
			deleted = append(deleted, t.Name)
		}
	}
	changed, err = changedTopics(ctx, cfg.Pool, admin, listed)
	return deleted, changed, err
}

// otherTopics returns the topics that destinations read and that are not in cfg.Topics. They have
// the settings of the order topic.
func otherTopics(ctx context.Context, cfg Config) ([]topics.Spec, error) {
	var template topics.Spec
	known := []string{}
	for _, t := range cfg.Topics {
		known = append(known, t.Name)
		if t.Name == schemas.TopicOrder {
			template = t
		}
	}
	// CollectRows returns the error
	rows, _ := cfg.Pool.Query(ctx, `SELECT DISTINCT $1 || aggregate FROM (
			SELECT DISTINCT ON (name) aggregate, removed FROM ebb.destinations ORDER BY name, version DESC
		) latest WHERE NOT removed AND $1 || aggregate <> ALL ($2) ORDER BY 1`, schemas.TopicPrefix, known)
	specs, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (topics.Spec, error) {
		spec := template
		err := row.Scan(&spec.Name)
		return spec, err
	})
	if err != nil {
		return nil, fmt.Errorf("list the topics of destinations: %w", err)
	}
	return specs, nil
}

// longestRetention returns the longest topic retention. Older records would have expired anyway.
func longestRetention(specs []topics.Spec) (longest time.Duration) {
	for _, t := range specs {
		ms, _ := strconv.ParseInt(t.Configs["retention.ms"], 10, 64)
		longest = max(longest, time.Duration(ms)*time.Millisecond)
	}
	return longest
}

// missingTopics returns the missing topics for which an outbox has events, and the details of all
// topics in specs.
func missingTopics(
	ctx context.Context, db querier, admin *kadm.Client, specs []topics.Spec,
) (deleted []string, listed kadm.TopicDetails, err error) {
	var names, missing []string
	for _, t := range specs {
		names = append(names, t.Name)
	}
	if listed, err = admin.ListTopics(ctx, names...); err != nil {
		return nil, nil, fmt.Errorf("list topics: %w", err)
	}
	for _, t := range listed.Sorted() {
		if errors.Is(t.Err, kerr.UnknownTopicOrPartition) {
			missing = append(missing, strings.TrimPrefix(t.Topic, schemas.TopicPrefix))
		}
	}
	if len(missing) == 0 {
		return nil, listed, nil
	}
	sql := "SELECT $2::text || t FROM unnest($1::text[]) t WHERE EXISTS (SELECT FROM ebb.outbox WHERE aggregatetype = t)"
	if slices.Contains(missing, schemas.AggregateOrder) {
		sql += " OR EXISTS (SELECT FROM orders.outbox WHERE aggregatetype = t)"
	}
	rows, err := db.Query(ctx, sql, missing, schemas.TopicPrefix)
	if err == nil {
		deleted, err = pgx.CollectRows(rows, pgx.RowTo[string])
	}
	if err != nil {
		return nil, nil, fmt.Errorf("query events of missing topics: %w", err)
	}
	return deleted, listed, nil
}

// changedTopics describes the topics that were recreated or truncated since consumers read them.
func changedTopics(ctx context.Context, db querier, admin *kadm.Client, listed kadm.TopicDetails) ([]string, error) {
	ends, err := topics.Offsets(ctx, admin.ListEndOffsets, listed.Names()...)
	if err != nil {
		return nil, err
	}
	rows, err := db.Query(ctx, "SELECT topic, topic_id, partition, max(next_offset) FROM ebb.offsets GROUP BY 1, 2, 3 ORDER BY 1, 3")
	if err != nil {
		return nil, fmt.Errorf("read stored offsets: %w", err)
	}
	var changed []string
	var topic string
	var id [16]byte
	var partition int32
	var next int64
	_, err = pgx.ForEachRow(rows, []any{&topic, &id, &partition, &next}, func() error {
		t, known := listed[topic]
		end, exists := ends.Lookup(topic, partition)
		reason := ""
		switch {
		case !known || t.Err != nil:
		case t.ID != id:
			reason = "topic " + topic + " was deleted and recreated"
		case exists && end.Offset < next:
			reason = "topic " + topic + " has lost records"
		}
		if reason != "" && !slices.Contains(changed, reason) {
			changed = append(changed, reason)
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read stored offsets: %w", err)
	}
	return changed, nil
}
