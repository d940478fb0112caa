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

	"github.com/ebbline/ebb/internal/names"
	"github.com/ebbline/ebb/internal/pgsession"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/kafka/topics"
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
	deleted, _, err := missingTopics(ctx, kadm.NewClient(client), topicNames(specs))
	if err == nil {
		deleted, err = withEvents(ctx, db, env.Namespace, deleted)
	}
	if err == nil && len(deleted) > 0 {
		err = fmt.Errorf("topics are missing (%s); run `ebb recover` to recreate them and republish their events", strings.Join(deleted, ", "))
	}
	if err != nil {
		return nil, err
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
	admin := kadm.NewClient(client)
	missing, listed, err := missingTopics(ctx, admin, names)
	if err != nil {
		return nil, nil, err
	}
	changed, err = changedTopics(ctx, cfg.Pool, admin, listed)
	return missing, changed, err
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

// createTopics creates the stream's missing topics, including those for which its outbox has no events.
// A recovery of Ebb's database reads the sources' topics, so it creates those too.
func (s *Stream) createTopics(ctx context.Context) (err error) {
	var specs []topics.Spec
	if s.isOwn() {
		specs, err = otherTopics(ctx, s.cfg)
		specs = append(specs, s.cfg.Topics...)
	}
	if err != nil {
		return err
	}
	for _, spec := range s.cfg.SourceSpecs() {
		if topic := spec.Topic(s.cfg.Namespace); spec.HasStream() && s.hasTopic(topic) {
			specs = append(specs, s.cfg.eventTopic(topic))
		}
	}
	_, err = topics.Ensure(ctx, s.cfg.Kafka, specs)
	return err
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

// missingTopics returns the names of the topics that do not exist, and the details of all.
func missingTopics(ctx context.Context, admin *kadm.Client, names []string) (missing []string, listed kadm.TopicDetails, err error) {
	listed, err = admin.ListTopics(ctx, names...)
	if err != nil {
		return nil, nil, fmt.Errorf("list topics: %w", err)
	}
	for _, t := range listed.Sorted() {
		if errors.Is(t.Err, kerr.UnknownTopicOrPartition) {
			missing = append(missing, t.Topic)
		}
	}
	return missing, listed, nil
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

// changedTopics describes the topics that were recreated or truncated since consumers read them.
func changedTopics(ctx context.Context, db pgsession.Database, admin *kadm.Client, listed kadm.TopicDetails) ([]string, error) {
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
