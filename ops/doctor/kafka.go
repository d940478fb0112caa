package doctor

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/kafka/auth"
	"github.com/ebbline/ebb/kafka/topicread"
	"github.com/ebbline/ebb/kafka/topics"
	"github.com/ebbline/ebb/saga/dbidentity"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/sources"
)

func (d *Doctor) openKafka(ctx context.Context) (err error) {
	if len(d.cfg.Kafka.Brokers) == 0 {
		return Skipped("no brokers configured (--brokers)")
	}
	d.kafka, err = d.cfg.Kafka.NewClient(kgo.ClientID("ebb-doctor"), kgo.KeepControlRecords(),
		kgo.RetryTimeout(5*time.Second), kgo.RequestRetries(2))
	if err != nil {
		return err
	}
	d.admin = kadm.NewClient(d.kafka)
	return auth.ExplainKafka(d.kafka.Ping(ctx))
}

// maxRecordSize is the maximum record size: a 512 KiB payload plus key and headers.
const maxRecordSize = 600 << 10

// checkTopics checks that the pipeline's topics exist and will accept and retain every record.
func (d *Doctor) checkTopics(ctx context.Context) ([]Finding, error) {
	configs, err := d.admin.DescribeTopicConfigs(ctx, slices.Sorted(maps.Keys(d.cfg.Topics))...)
	if err != nil {
		return nil, err
	}
	var out []Finding
	for _, c := range configs {
		if errors.Is(c.Err, kerr.UnknownTopicOrPartition) {
			out = append(out, Finding{
				ID: "topics.missing", Level: Error, What: "topic " + c.Name + " is missing: its first event will block the change stream",
				Fix: "ebb admin migrate",
			})
			continue
		}
		if c.Err != nil {
			return out, fmt.Errorf("describe topic %s: %w", c.Name, c.Err)
		}
		settings := map[string]string{}
		for _, s := range c.Configs {
			settings[s.Key] = s.MaybeValue()
		}
		report := func(bad bool, id string, level Level, setting, what string, args ...any) {
			if bad {
				out = append(out, Finding{ID: "topics." + id, Level: level, What: fmt.Sprintf("topic "+c.Name+" "+what, args...),
					Fix: "kafka-configs --alter --entity-type topics --entity-name " + c.Name + " --add-config " + setting})
			}
		}
		report(strings.Contains(settings["cleanup.policy"], "compact"), "compacted", Error, "cleanup.policy=delete",
			"is compacted: later events for an aggregate overwrite earlier ones")
		report(settings["unclean.leader.election.enable"] == "true", "unclean", Error, "unclean.leader.election.enable=false",
			"allows unclean leader election: acknowledged records can be lost")
		minRetention := d.cfg.Topics[c.Name]
		ms := parseSetting(settings["retention.ms"])
		report(ms >= 0 && ms < minRetention.Milliseconds(), "retention", Warn, fmt.Sprintf("retention.ms=%d", minRetention.Milliseconds()),
			"retains records for %s instead of %s, which limits replay and recovery", time.Duration(ms)*time.Millisecond, minRetention)
		report(parseSetting(settings["max.message.bytes"]) < maxRecordSize, "size", Error, "max.message.bytes=1048588",
			"limits records to %s bytes: a 512 KiB event would block the change stream", settings["max.message.bytes"])
	}
	return out, nil
}

// parseSetting parses a setting; -1 means no limit.
func parseSetting(setting string) int64 {
	n, err := strconv.ParseInt(setting, 10, 64)
	if err != nil {
		return -1
	}
	return n
}

// checkIdentity runs the database identity check that every service performs at startup.
func (d *Doctor) checkIdentity(ctx context.Context) ([]Finding, error) {
	if d.cfg.Identity == nil {
		return nil, nil
	}
	err := d.cfg.Identity(ctx)
	rejected, ok := errors.AsType[*dbidentity.RejectedError](err)
	if !ok {
		return nil, err
	}
	return []Finding{{Level: Error, What: rejected.What, Fix: rejected.Fix()}}, nil
}

// recoverFix is the fix when the database does not match Kafka, or Kafka has lost records.
const recoverFix = "stop all services, then run ebb recover"

// readOffset is the next offset that a consumer will read from a partition.
type readOffset struct {
	Reader, Topic string
	TopicID       pgtype.UUID
	Partition     int32
	Next          int64
}

// checkOffsets compares the stored consumer offsets with Kafka.
func (d *Doctor) checkOffsets(ctx context.Context) ([]Finding, error) {
	if d.conn == nil {
		return nil, Skipped("not checked: requires a database connection")
	}
	rows, err := d.conn.Query(ctx,
		"SELECT consumer_group, topic, topic_id, partition, next_offset FROM ebb.offsets ORDER BY topic, partition, consumer_group")
	if err != nil {
		return nil, err
	}
	offsets, err := pgx.CollectRows(rows, pgx.RowToStructByPos[readOffset])
	if err != nil {
		return nil, err
	}
	set, err := sources.Load(ctx, d.conn)
	if err != nil {
		return nil, err
	}
	var out []Finding
	retained := map[string]retainedRange{}
	for _, o := range offsets {
		aggregate, isWebhook := strings.CutPrefix(o.Reader, d.cfg.Namespace.OutcomeGroup(""))
		if _, enabled := set.WebhookSince(aggregate); isWebhook && !enabled {
			continue // the webhook was removed
		}
		k, ok := retained[o.Topic]
		if !ok {
			k, err = d.retainedRange(ctx, o.Topic)
			if err != nil {
				return out, err
			}
			retained[o.Topic] = k
		}
		if f := o.compare(k); f.What != "" {
			out = append(out, f)
		}
	}
	return out, nil
}

// retainedRange holds the offsets of a topic's retained records.
type retainedRange struct {
	id                kadm.TopicID
	start, fresh, end kadm.ListedOffsets // young is the first record with at least a quarter of its retention left
}

func (d *Doctor) retainedRange(ctx context.Context, topic string) (k retainedRange, err error) {
	details, err := d.admin.ListTopics(ctx, topic)
	if err != nil {
		return k, err
	}
	k.id = details[topic].ID
	configs, err := d.admin.DescribeTopicConfigs(ctx, topic)
	if err != nil {
		return k, err
	}
	for _, c := range configs[0].Configs {
		if ms := parseSetting(c.MaybeValue()); c.Key == "retention.ms" && ms > 0 {
			k.fresh, err = d.admin.ListOffsetsAfterMilli(ctx, time.Now().UnixMilli()-ms/4*3, topic)
			if err != nil {
				return k, err
			}
		}
	}
	k.start, err = topics.Offsets(ctx, d.admin.ListStartOffsets, topic)
	if err != nil {
		return k, err
	}
	k.end, err = topics.Offsets(ctx, d.admin.ListEndOffsets, topic)
	return k, err
}

// compare returns a finding if there is a problem with the offset.
func (o readOffset) compare(k retainedRange) Finding {
	at := fmt.Sprintf("topic %s partition %d", o.Topic, o.Partition)
	start, _ := k.start.Lookup(o.Topic, o.Partition)
	fresh, expires := k.fresh.Lookup(o.Topic, o.Partition)
	end, exists := k.end.Lookup(o.Topic, o.Partition)
	switch {
	case k.id == (kadm.TopicID{}): // missing; the topics check reports it if required
	case k.id != kadm.TopicID(o.TopicID.Bytes):
		return Finding{ID: "readers.topics", Level: Error, Fix: recoverFix,
			What: fmt.Sprintf("topic %s was recreated after %s read it: the stored offsets are invalid, so its consumers will stop",
				o.Topic, o.Reader)}
	case !exists || o.Next > end.Offset:
		return Finding{ID: "readers.beyond", Level: Error, Fix: recoverFix,
			What: fmt.Sprintf("%s ends at offset %d, but %s has read up to %d: Kafka has lost records, so the consumer will stop",
				at, end.Offset, o.Reader, o.Next)}
	case o.Next < start.Offset:
		return Finding{ID: "readers.lost", Level: Error, Fix: "stop all services, then run " + suggest.RecoverSince("", time.Time{}).Code(),
			What: fmt.Sprintf("%d records in %s were deleted before %s read them", start.Offset-o.Next, at, o.Reader)}
	case expires && o.Next < fresh.Offset:
		return Finding{ID: "readers.lag", Level: Error,
			Fix: "start the consumer, or increase retention: kafka-configs --alter --entity-type topics --entity-name " + o.Topic +
				" --add-config retention.ms=-1",
			What: fmt.Sprintf("%s has %d unread records in %s that are past 75%% of the retention period", o.Reader, fresh.Offset-o.Next, at)}
	}
	return Finding{}
}

// sampleSize is the number of records per partition sampled for event types.
const sampleSize = 100

// checkSubscriptions reports topics whose events have no subscriber. This often means that a
// destination file misspells an event type or aggregate.
func (d *Doctor) checkSubscriptions(ctx context.Context) ([]Finding, error) {
	if d.conn == nil {
		return nil, Skipped("not checked: requires a database connection")
	}
	rows, err := d.conn.Query(ctx, `SELECT aggregate || ' ' || unnest(event_types) FROM (
		SELECT DISTINCT ON (name) aggregate, event_types, removed FROM ebb.destinations ORDER BY name, version DESC) latest WHERE NOT removed`)
	if err != nil {
		return nil, err
	}
	subscribed, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return nil, err
	}
	topics, err := d.admin.ListTopics(ctx)
	if err != nil {
		return nil, err
	}
	internalTopics := schemas.OwnTopics(d.cfg.Namespace)
	var out []Finding
	for _, topic := range topics.Names() {
		aggregate, isEvents := strings.CutPrefix(topic, d.cfg.Namespace.Topic(""))
		// checkSource covers declared sources, whose records need not have a type header.
		declared := slices.ContainsFunc(d.cfg.Sources, func(v *sources.Version) bool {
			return v.Topic(d.cfg.Namespace) == topic
		})
		if !isEvents || declared || slices.Contains(internalTopics, topic) {
			continue
		}
		eventTypes, err := d.eventTypes(ctx, topic)
		if err != nil {
			return out, err
		}
		if len(eventTypes) == 0 || slices.ContainsFunc(eventTypes, func(t string) bool { return slices.Contains(subscribed, aggregate+" "+t) }) {
			continue
		}
		out = append(out, Finding{Level: Warn,
			What: fmt.Sprintf("topic %s has events of type %s, but no destination subscribes to them", topic, strings.Join(eventTypes, ", ")),
			Fix:  fmt.Sprintf("to deliver them, add a destination file with aggregate: %s and on: %s", aggregate, eventTypes[0])})
	}
	return out, nil
}

// eventTypes returns the event types of the topic's latest records.
func (d *Doctor) eventTypes(ctx context.Context, topic string) ([]string, error) {
	eventTypes := map[string]bool{}
	from := func(_ string, _ int32, start, end int64) int64 { return max(start, end-sampleSize) }
	err := topicread.Each(ctx, d.kafka, from, func(r *kgo.Record) {
		if t := string(topicread.Header(r, schemas.HeaderEventType)); t != "" {
			eventTypes[t] = true
		}
	}, topic)
	return slices.Sorted(maps.Keys(eventTypes)), err
}
