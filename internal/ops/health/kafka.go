package health

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/kafka/auth"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording/suggest"
	"github.com/ebbline/ebb/schemas"
)

// Codes of the findings about Kafka and the schema registry.
const (
	KafkaUnreachable    inspect.Code = "kafka.unreachable"
	TopicMissing        inspect.Code = "topic.missing"
	TopicReset          inspect.Code = "topic.reset"
	TopicSetting        inspect.Code = "topic.setting"
	TopicExpiring       inspect.Code = "topic.expiring"
	RegistryUnreachable inspect.Code = "registry.unreachable"
	RegistrySchemas     inspect.Code = "registry.schemas"
)

// errNoKafka skips the checks that need Kafka. checkKafka reports the cause.
var errNoKafka = skip("Kafka is unavailable")

var errNoBrokers = errors.New("no broker address is configured")

func (r *round) ping(ctx context.Context) error {
	if r.KafkaClient == nil {
		return errNoBrokers
	}
	return auth.ExplainKafka(within(ctx, r.KafkaClient.Ping))
}

func (r *round) readLag(ctx context.Context) (Snapshot, error) {
	if r.pingKafka() != nil {
		return Snapshot{}, errNoKafka
	}
	return ReadLag(ctx, r.Env, r.Store.Definitions, r.KafkaClient)
}

// admin returns a client for Kafka's metadata. A check returns its error unchanged.
func (r *round) admin() (*kadm.Client, error) {
	if r.pingKafka() != nil {
		return nil, errNoKafka
	}
	return kadm.NewClient(r.KafkaClient), nil
}

func checkKafka(_ context.Context, p *probe) error {
	switch err := p.pingKafka(); {
	case errors.Is(err, errNoBrokers):
		p.fail(CheckFailed, suggest.Fix{Note: "set `--brokers` or `EBB_BROKERS`"}, "Kafka was not checked: %s", err)
	case err != nil:
		p.summarize("unreachable")
		p.fail(KafkaUnreachable, suggest.Fix{Note: "start Kafka, or correct `--brokers` or `EBB_BROKERS`; events wait in their outboxes"},
			"events are not reaching destinations: %s", oneLine(err))
	}
	return nil
}

func checkTopics(_ context.Context, p *probe) error {
	snapshot, err := p.lag()
	if err != nil {
		return err
	}
	p.summarize("%d unread records", snapshot.unread())
	for _, topic := range snapshot.Missing {
		if !p.gaps.Of(p.sourceOfTopic(topic)).Has(cdc.TopicLost) {
			p.report(p.missingTopic(topic, snapshot))
		}
	}
	for _, topic := range snapshot.Reset {
		source := p.sourceOfTopic(topic)
		if !slices.Contains(snapshot.Missing, topic) && !p.gaps.Of(source).Has(cdc.TopicLost, cdc.RecordsExpired) {
			p.report(inspect.Finding{
				Code: TopicReset, Subject: "topic " + topic, Message: "topic " + topic + " was recreated or has lost records",
				Fix: p.recoverFix(source),
			})
		}
	}
	return nil
}

// sourceOfTopic returns the active source that writes to a topic, or "" if there is none.
func (r *round) sourceOfTopic(topic string) string {
	for _, v := range r.sources.Active() {
		if v.Topic(r.Namespace) == topic {
			return v.Aggregate
		}
	}
	return ""
}

func (r *round) missingTopic(topic string, snapshot Snapshot) inspect.Finding {
	f := inspect.Finding{Code: TopicMissing, Subject: "topic " + topic, Message: "topic " + topic + " is missing: "}
	switch {
	case !slices.Contains(snapshot.Own, topic):
		f.Message += "a destination subscribes to it, but no source writes to it"
		f.Fix.Note = "correct the destination's `aggregate`, or add the source; see `ebb source add --help`"
	case slices.Contains(snapshot.Reset, topic):
		f.Message += "it was deleted with its records"
		f.Fix = r.recoverFix("")
	default:
		f.Message += "streaming will stop at the first event for this topic"
		f.Fix = suggest.Run(suggest.Migrate())
	}
	return f
}

// readTopicSettings returns the settings of those topics that exist.
func (r *round) readTopicSettings(ctx context.Context, topics []string) (map[string]settings, error) {
	admin, err := r.admin()
	if err != nil {
		return nil, err
	}
	configs, err := admin.DescribeTopicConfigs(ctx, topics...)
	if err != nil {
		return nil, err
	}
	all := map[string]settings{}
	for _, c := range configs {
		if errors.Is(c.Err, kerr.UnknownTopicOrPartition) {
			continue
		}
		if c.Err != nil {
			return nil, fmt.Errorf("describe topic %s: %w", c.Name, c.Err)
		}
		all[c.Name] = settings{}
		for _, s := range c.Configs {
			all[c.Name][s.Key] = s.MaybeValue()
		}
	}
	return all, nil
}

// maxRecordSize is the maximum record size: a 512 KiB payload plus key and headers.
const maxRecordSize = 600 << 10

// checkTopicSettings checks that Ebb's topics will accept and retain every record.
func checkTopicSettings(ctx context.Context, p *probe) error {
	if p.Topics == nil {
		return unconfigured("only the monitor checks it")
	}
	retentions := p.Topics(p.sources)
	all, err := p.readTopicSettings(ctx, slices.Sorted(maps.Keys(retentions)))
	if err != nil {
		return err
	}
	for _, topic := range slices.Sorted(maps.Keys(all)) {
		has := all[topic]
		report := func(severity inspect.Severity, setting, what string) {
			p.report(inspect.Finding{
				Code: TopicSetting, Subject: "topic " + topic, Severity: severity, Message: "topic " + topic + " " + what,
				Fix: suggest.Fix{Note: "run " + alterTopic(topic, setting)},
			})
		}
		if strings.Contains(has["cleanup.policy"], "compact") {
			report(inspect.Error, "cleanup.policy=delete", "is compacted: later events for an aggregate overwrite earlier ones")
		}
		if has["unclean.leader.election.enable"] == "true" {
			report(inspect.Error, "unclean.leader.election.enable=false", "allows unclean leader election: acknowledged records can be lost")
		}
		if size := parseSetting(has["max.message.bytes"]); size >= 0 && size < maxRecordSize {
			report(inspect.Error, "max.message.bytes=1048588",
				fmt.Sprintf("limits records to %d bytes: a 512 KiB event would block the stream", size))
		}
		want := retentions[topic]
		if ms := parseSetting(has["retention.ms"]); ms >= 0 && ms < want.Milliseconds() {
			report(inspect.Warning, fmt.Sprintf("retention.ms=%d", want.Milliseconds()),
				fmt.Sprintf("retains records for %s instead of %s, which limits replay and recovery", time.Duration(ms)*time.Millisecond, want))
		}
	}
	return nil
}

func alterTopic(topic, setting string) string {
	return "`kafka-configs --alter --entity-type topics --entity-name " + topic + " --add-config " + setting + "`"
}

// checkExpiry reports unread records that have less than a quarter of their retention left.
func checkExpiry(ctx context.Context, p *probe) error {
	snapshot, err := p.lag()
	if err != nil {
		return err
	}
	lags := map[string][]Lag{}
	for _, l := range snapshot.Lags {
		lags[l.Topic] = append(lags[l.Topic], l)
	}
	if len(lags) == 0 {
		return nil
	}
	all, err := p.readTopicSettings(ctx, slices.Sorted(maps.Keys(lags)))
	if errors.Is(err, kerr.TopicAuthorizationFailed) { // the owner of an external topic need not allow it
		return unconfigured(err.Error())
	}
	if err != nil {
		return err
	}
	for _, topic := range slices.Sorted(maps.Keys(all)) {
		if ms := parseSetting(all[topic]["retention.ms"]); ms > 0 {
			if err := p.reportExpiring(ctx, topic, p.now.UnixMilli()-ms/4*3, lags[topic]); err != nil {
				return err
			}
		}
	}
	return nil
}

// reportExpiring reports the unread records of a topic that were written before a Unix time in milliseconds.
func (p *probe) reportExpiring(ctx context.Context, topic string, before int64, lags []Lag) error {
	fresh, err := kadm.NewClient(p.KafkaClient).ListOffsetsAfterMilli(ctx, before, topic)
	if err != nil {
		return err
	}
	var groups []string
	var expiring int64
	for _, l := range lags {
		if n := min(fresh[topic][l.Partition].Offset, l.End) - l.Next; n > 0 {
			groups = append(groups, l.Group)
			expiring += n
		}
	}
	if expiring > 0 {
		p.report(inspect.Finding{
			Code: TopicExpiring, Subject: "topic " + topic,
			Message: fmt.Sprintf("topic %s has %d records past 75%% of the retention period that are unread by %s",
				topic, expiring, strings.Join(slices.Compact(groups), ", ")),
			Fix: suggest.Fix{Note: "let the consumers catch up, or run " + alterTopic(topic, "retention.ms=-1")},
		})
	}
	return nil
}

var startRegistry = suggest.Fix{Note: "start the schema registry, or correct `--registry` or `EBB_REGISTRY_URL`"}

func checkSchemas(ctx context.Context, p *probe) error {
	format, err := sagastore.ReadEventFormat(ctx, p.Pool)
	if err != nil {
		return err
	}
	if len(p.Registry.URLs) == 0 {
		// A JSON installation needs a registry only for an Avro source. If it has one, the monitor's result is used.
		if _, isMonitored := p.monitorResult(check{name: p.result.Check}); format == schemas.JSON && !isMonitored {
			return nil
		}
		return unconfigured("no schema registry is configured (--registry)")
	}
	cfg := p.Registry
	cfg.Timeout = connectTimeout
	registry, err := schemas.NewClient(cfg)
	if err != nil {
		return err
	}
	defer registry.Close()
	if format == schemas.JSON { // the registry is only for sources
		if err := registry.Ping(ctx); err != nil {
			p.fail(RegistryUnreachable, startRegistry, "%s", oneLine(err))
		}
		return nil
	}
	err = registry.Warm(ctx)
	if _, missing := errors.AsType[*schemas.NotRegisteredError](err); missing {
		p.fail(RegistrySchemas, suggest.Run(suggest.Migrate()), "schemas are missing, so events cannot be published: %s", oneLine(err))
		return nil
	}
	if err != nil {
		p.fail(RegistryUnreachable, startRegistry, "%s", oneLine(err))
		return nil
	}
	err = registry.Check(ctx)
	if _, conflict := errors.AsType[*schemas.IncompatibleError](err); conflict {
		p.fail(RegistrySchemas, suggest.Fix{Note: "run the release that registered them, or a later one"},
			"schemas are incompatible with the registered versions: %s", oneLine(err))
		return nil
	}
	return err
}
