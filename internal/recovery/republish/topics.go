package republish

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
)

// EnsureTopics creates missing topics, like topics.Ensure. If an outbox has events for a missing
// topic, it creates nothing and returns an error, because recreating the topic would hide its loss.
func EnsureTopics(ctx context.Context, env process.Env, specs []topics.Spec) ([]topics.Result, error) {
	db, err := pgsession.Connect(ctx, env.DSN, "ebb-topics")
	if err != nil {
		return nil, err
	}
	defer func() { _ = db.Close(context.WithoutCancel(ctx)) }()
	client, err := env.Kafka.NewClient()
	if err != nil {
		return nil, fmt.Errorf("create Kafka client: %w", err)
	}
	defer client.Close()
	observed, err := topics.ObserveIDs(ctx, client, topicNames(specs)...)
	if err != nil {
		return nil, err
	}
	deleted, err := withEvents(ctx, db, env.Namespace, observed.Missing())
	if err != nil {
		return nil, err
	}
	if len(deleted) > 0 {
		return nil, fmt.Errorf("topics are missing (%s); run `ebb recover` to recreate them and republish their events",
			strings.Join(deleted, ", "))
	}
	return topics.Ensure(ctx, env.Kafka, specs)
}

// lostTopics returns the names of deleted topics, and descriptions of recreated or truncated ones. It
// omits the topics of sources, which are recovered separately.
func lostTopics(ctx context.Context, cfg Config) (deleted, changed []string, err error) {
	others, err := otherTopics(ctx, cfg)
	if err != nil {
		return nil, nil, err
	}
	missing, changed, err := inspectTopics(ctx, cfg, topicNames(slices.Concat(cfg.Topics, others))...)
	if err != nil {
		return nil, nil, err
	}
	deleted, err = withEvents(ctx, cfg.Pool, cfg.Namespace, missing)
	if err != nil {
		return nil, nil, err
	}
	for _, t := range others { // their publisher is unknown, so assume that they had events
		if slices.Contains(missing, t.Name) && !slices.Contains(deleted, t.Name) {
			deleted = append(deleted, t.Name)
		}
	}
	return deleted, changed, nil
}

// inspectTopics returns the names of the missing topics, and descriptions of recreated or truncated ones.
func inspectTopics(ctx context.Context, cfg Config, names ...string) (missing, changed []string, err error) {
	client, err := cfg.Kafka.NewClient()
	if err != nil {
		return nil, nil, fmt.Errorf("create Kafka client: %w", err)
	}
	defer client.Close()
	stored, err := sagastore.AllOffsets(ctx, cfg.Pool) // before the observation, as topics.Assess requires
	if err != nil {
		return nil, nil, err
	}
	observed, err := topics.Observe(ctx, client, names...)
	if err != nil {
		return nil, nil, err
	}
	return observed.Missing(), changedTopics(stored, observed), nil
}

// otherTopics returns the topics that destinations read and that belong to no source file.
func otherTopics(ctx context.Context, cfg Config) ([]topics.Spec, error) {
	// CollectRows returns the error
	rows, _ := cfg.Pool.Query(ctx, `SELECT DISTINCT aggregate FROM (
			SELECT DISTINCT ON (name) aggregate, removed FROM ebb.destinations ORDER BY name, version DESC
		) latest WHERE NOT removed ORDER BY 1`)
	aggregates, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return nil, fmt.Errorf("list the topics of destinations: %w", err)
	}
	var specs []topics.Spec
	own := topicNames(cfg.Topics)
	for _, aggregate := range aggregates {
		if topic := cfg.Namespace.Topic(aggregate); cfg.Sources.Get(aggregate).Number == 0 && !slices.Contains(own, topic) {
			specs = append(specs, cfg.eventTopic(topic))
		}
	}
	return specs, nil
}

// eventTopic returns the spec of a source's topic, which has the settings of the compensation topic.
func (c Config) eventTopic(name string) (spec topics.Spec) {
	for _, t := range c.Topics {
		if t.Name == c.Namespace.Topic(schemas.AggregateCompensation) {
			spec = t
		}
	}
	spec.Name = name
	return spec
}

func topicNames(specs []topics.Spec) (names []string) {
	for _, t := range specs {
		names = append(names, t.Name)
	}
	return names
}

// longestRetention returns the longest topic retention. Older records would have expired anyway.
func longestRetention(specs []topics.Spec) (longest time.Duration) {
	for _, t := range specs {
		ms, _ := strconv.ParseInt(t.Configs["retention.ms"], 10, 64)
		longest = max(longest, time.Duration(ms)*time.Millisecond)
	}
	return longest
}

// withEvents returns the topics for which Ebb's own outbox has events.
func withEvents(ctx context.Context, db pgsession.Database, ns names.Namespace, missing []string) ([]string, error) {
	if len(missing) == 0 {
		return nil, nil
	}
	// CollectRows returns the error
	rows, _ := db.Query(ctx, `SELECT t FROM unnest($1::text[]) t
		WHERE EXISTS (SELECT FROM ebb.outbox WHERE aggregatetype = substr(t, length($2::text) + 1))`, missing, ns.Topic(""))
	found, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return nil, fmt.Errorf("query events of missing topics: %w", err)
	}
	return found, nil
}

// changedTopics describes the observed topics that were recreated or truncated since consumers read them.
// stored holds the positions by group.
func changedTopics(stored map[string]map[topics.TopicPartition]topics.Position, observed topics.Observation) (changed []string) {
	for _, positions := range stored {
		for p, at := range positions {
			switch topics.Assess(at, observed[p.Topic], p.Partition) {
			case topics.Recreated:
				changed = append(changed, "topic "+p.Topic+" was deleted and recreated")
			case topics.Truncated:
				changed = append(changed, "topic "+p.Topic+" has lost records")
			}
		}
	}
	slices.Sort(changed)
	return slices.Compact(changed)
}
