package destinations

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/ebbline/ebb/internal/names"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/sources"
)

// Backlog is a Prometheus collector that reports pending work, per destination and in total, on
// every scrape. It does not require a running consumer.
type Backlog struct {
	process.Env
	Store *sagastore.Store
}

var (
	perDestination = []string{"destination"}

	oldestDesc = prometheus.NewDesc("ebb_oldest_step_seconds",
		"Age of the oldest step that is due, in flight or being looked up.", perDestination, nil)
	stepsDesc = prometheus.NewDesc("ebb_steps",
		"Number of steps that are due (ready), in flight (calling) or require operator action (parked).", []string{"destination", "state"}, nil)
	pausedDesc = prometheus.NewDesc("ebb_destination_paused",
		"Whether an operator has paused the destination (1) or not (0).", perDestination, nil)
	onHoldDesc = prometheus.NewDesc("ebb_destination_on_hold",
		"Whether compensation is on hold because too many sagas failed at the destination (1) or not (0).", perDestination, nil)
	unreadDesc = prometheus.NewDesc("ebb_unread_records",
		"Consumer lag of the destination, counting only records older than ten seconds.", perDestination, nil)
	deadLettersDesc = prometheus.NewDesc("ebb_dead_letters", "Number of dead letters that have not been redriven or dismissed.", nil, nil)
	sagasDesc       = prometheus.NewDesc("ebb_sagas", "Number of sagas that are in progress (open) or require operator action (attention).",
		[]string{"state"}, nil)
)

// Describe implements prometheus.Collector.
func (b Backlog) Describe(ch chan<- *prometheus.Desc) {
	for _, desc := range []*prometheus.Desc{oldestDesc, stepsDesc, pausedDesc, onHoldDesc, unreadDesc, deadLettersDesc, sagasDesc} {
		ch <- desc
	}
}

// Collect implements prometheus.Collector. ebb_sagas is the last database metric emitted, so its
// presence implies that the others were collected. If Kafka is unavailable, only ebb_unread_records
// is missing.
func (b Backlog) Collect(ch chan<- prometheus.Metric) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	gauge := func(desc *prometheus.Desc, v float64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, v, labels...)
	}
	versions, err := b.Store.Versions(ctx)
	if err != nil {
		return
	}
	all := historyOf(versions)
	backlogs, err := b.Store.Backlogs(ctx, slices.Collect(maps.Keys(all))...)
	if err != nil {
		return
	}
	for name, got := range backlogs {
		gauge(oldestDesc, got.Oldest.Seconds(), name)
		gauge(stepsDesc, float64(got.Ready), name, "ready")
		gauge(stepsDesc, float64(got.Calling), name, "calling")
		gauge(stepsDesc, float64(got.Parked), name, "parked")
		gauge(pausedDesc, boolToFloat(got.Paused), name)
		gauge(onHoldDesc, boolToFloat(got.OnHold), name)
	}
	letters, err := b.Store.CountDeadLetters(ctx)
	if err != nil {
		return
	}
	open, attention, err := b.Store.Unfinished(ctx)
	if err != nil {
		return
	}
	gauge(deadLettersDesc, float64(letters))
	gauge(sagasDesc, float64(open), "open")
	gauge(sagasDesc, float64(attention), "attention")
	b.collectUnread(ctx, all, gauge)
}

func boolToFloat(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

// collectUnread counts unconsumed records older than ten seconds. Newer records are ignored because
// any number of them may be in transit.
func (b Backlog) collectUnread(ctx context.Context, all history, gauge func(desc *prometheus.Desc, v float64, labels ...string)) {
	set, err := b.Store.Sources(ctx)
	if err != nil {
		return
	}
	client, err := b.Kafka.NewClient()
	if err != nil {
		return
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	ns := b.Namespace
	ends, err := admin.ListOffsetsAfterMilli(ctx, time.Now().Add(-10*time.Second).UnixMilli(), all.topics(ns, set)...)
	if err != nil {
		return
	}
	var groups []string
	for name := range all {
		groups = append(groups, ns.Group(name))
	}
	read, err := b.Store.OffsetsOf(ctx, groups...)
	if err != nil {
		return
	}
	for name, versions := range all {
		if n, err := unread(ctx, admin, topicOf(ns, set, versions), versions[0].AppliedAt, read[ns.Group(name)], ends); err == nil {
			gauge(unreadDesc, float64(n), name)
		}
	}
}

// topics returns the topics that destinations consume.
func (h history) topics(ns names.Namespace, set sources.Set) []string {
	topics := map[string]bool{}
	for _, versions := range h {
		topics[topicOf(ns, set, versions)] = true
	}
	return slices.Sorted(maps.Keys(topics))
}

func topicOf(ns names.Namespace, set sources.Set, versions []*sagastore.Version) string {
	return set.Get(versions[len(versions)-1].Aggregate).Topic(ns)
}

// unread counts the records between a destination's stored offsets and the given end offsets. A
// partition with no stored offset is counted from the time the destination was added.
func unread(
	ctx context.Context, admin *kadm.Client, topic string, added time.Time, read map[sagastore.TopicPartition]sagastore.StoredOffset,
	ends kadm.ListedOffsets,
) (n int64, err error) {
	var starts kadm.ListedOffsets
	if len(read) < len(ends[topic]) {
		starts, err = admin.ListOffsetsAfterMilli(ctx, added.UnixMilli(), topic)
		if err != nil {
			return 0, err
		}
	}
	for partition, end := range ends[topic] {
		first, _ := starts.Lookup(topic, partition)
		if stored, ok := read[sagastore.TopicPartition{Topic: topic, Partition: partition}]; ok {
			first.Offset = stored.Next
		}
		n += max(0, end.Offset-first.Offset)
	}
	return n, nil
}
