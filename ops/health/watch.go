package health

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/debezium/monitor"
	"github.com/ebbline/ebb/internal/heartbeat"
	"github.com/ebbline/ebb/internal/lifecycle"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/sources"
)

// SourceWatcher probes the registered sources and maintains a readiness check and metrics for each.
type SourceWatcher struct {
	process.Env
	Sources *sources.Follower
	// WatchTopics also checks the sources that are external topics.
	WatchTopics bool
	// Stream returns the health of a source's stream. It is nil unless this process is a relay.
	Stream func(aggregate string) error
	// Only limits the watcher to these aggregate types, unless it is empty. Each must have a stream.
	Only []string
	Ops  *lifecycle.Ops

	client *kgo.Client // nil unless WatchTopics is set

	mu      sync.Mutex
	watched map[string]*watched // by aggregate type
}

// watched is the latest probe of a source. Its fields are guarded by SourceWatcher.mu.
type watched struct {
	version *sources.Version
	state   Source
	next    time.Time // when the next probe is due
	probing bool
}

// probeInterval is how often a healthy source is probed. A failing one is probed after every poll.
const probeInterval = 10 * time.Second

// Run watches the sources until ctx is canceled.
func (w *SourceWatcher) Run(ctx context.Context) error {
	if w.WatchTopics {
		client, err := w.Kafka.NewMetadataClient()
		if err != nil {
			return err
		}
		defer client.Close()
		w.client = client
	}
	var probes sync.WaitGroup
	defer probes.Wait()
	for set := range w.Sources.Follow(ctx) {
		// Each probe has a goroutine, so that an unresponsive server does not delay the others.
		for _, v := range w.follow(set) {
			probes.Go(func() { w.record(ctx, v, w.probe(ctx, v)) })
		}
	}
	return nil
}

// follow adds and removes readiness checks to match set, and returns the sources to probe now.
func (w *SourceWatcher) follow(set sources.Set) (due []*sources.Version) {
	wanted := map[string]*sources.Version{}
	for _, aggregate := range w.Only {
		wanted[aggregate] = set.Get(aggregate)
	}
	for _, v := range set.Active() {
		if len(w.Only) == 0 && (v.HasStream() || v.Outbox == nil && w.WatchTopics) {
			wanted[v.Aggregate] = v
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	previous := w.watched
	w.watched = map[string]*watched{}
	for aggregate, v := range wanted {
		s := previous[aggregate]
		if s == nil {
			s = &watched{version: v, state: Source{Unchecked: true}}
			s.state.fail(SourceUnchecked, "not checked yet", "wait for the first check")
			w.Ops.Check(heartbeat.CheckSource(aggregate), func(context.Context) error { return w.healthy(aggregate) })
		}
		if !s.probing && (s.version.Number != v.Number || !time.Now().Before(s.next)) {
			s.version = v
			s.probing = true
			due = append(due, v)
		}
		w.watched[aggregate] = s
	}
	for aggregate := range previous {
		if wanted[aggregate] == nil {
			w.Ops.Remove(heartbeat.CheckSource(aggregate))
		}
	}
	return due
}

func (w *SourceWatcher) probe(ctx context.Context, v *sources.Version) (s Source) {
	if len(w.Only) > 0 && (v.Removed || !v.HasStream()) {
		s.fail(SourceUnchecked, "not a registered source with a table of its own", "correct --source, or run `ebb apply`")
		return s
	}
	p := Probe{Env: w.Env, DB: w.Pool}
	switch {
	case v.Outbox == nil:
		p.KafkaClient = w.client
	case w.Stream == nil:
		// Without heartbeats, the probe reports an unresolved database as unchecked.
		instances, _ := heartbeat.Instances(ctx, w.Pool)
		p.Services = slices.DeleteFunc(instances, func(in heartbeat.Instance) bool { return in.Service == heartbeat.Monitor })
	}
	s = p.Check(ctx, v.Spec)
	if w.Stream != nil { // the stream itself knows why it has no reader or no database
		s.Problems = slices.DeleteFunc(s.Problems, func(p monitor.Problem) bool { return p.ID == monitor.Inactive || s.Unchecked })
	}
	return s
}

func (w *SourceWatcher) record(ctx context.Context, v *sources.Version, state Source) {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := w.watched[v.Aggregate]
	if s == nil || ctx.Err() != nil {
		return
	}
	for _, p := range state.Problems {
		if s.next.IsZero() || !slices.ContainsFunc(s.state.Problems, func(old monitor.Problem) bool { return old.ID == p.ID }) {
			w.Logger.WarnContext(ctx, "source problem: "+p.What, "source", v.Aggregate, "problem", p.ID, "fix", p.Fix)
		}
	}
	s.state = state
	s.probing = false
	s.next = time.Now()
	if state.Err() == nil {
		s.next = s.next.Add(probeInterval)
	}
}

func (w *SourceWatcher) healthy(aggregate string) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if s := w.watched[aggregate]; s != nil {
		return w.err(s)
	}
	return errors.New("source was removed")
}

func (w *SourceWatcher) err(s *watched) error {
	if err := s.state.Err(); err != nil {
		return err
	}
	if w.Stream == nil || !s.version.HasStream() {
		return nil
	}
	return w.Stream(s.version.Aggregate)
}

var (
	sourceUpDesc = prometheus.NewDesc("ebb_source_up",
		"Whether the source's events can reach Kafka (1) or not (0).", []string{"source"}, nil)
	sourceLagDesc = prometheus.NewDesc("ebb_source_slot_lag_bytes",
		"Bytes of WAL that the reader of the source's replication slot has not confirmed.", []string{"source"}, nil)
)

// Describe implements prometheus.Collector.
func (*SourceWatcher) Describe(ch chan<- *prometheus.Desc) {
	ch <- sourceUpDesc
	ch <- sourceLagDesc
}

// Collect implements prometheus.Collector. It omits what this process has not checked.
func (w *SourceWatcher) Collect(ch chan<- prometheus.Metric) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for aggregate, s := range w.watched {
		if w.err(s) != nil {
			ch <- prometheus.MustNewConstMetric(sourceUpDesc, prometheus.GaugeValue, 0, aggregate)
		} else if !s.state.Unchecked {
			ch <- prometheus.MustNewConstMetric(sourceUpDesc, prometheus.GaugeValue, 1, aggregate)
		}
		if slot := s.state.Slot; slot != nil && slot.Exists {
			ch <- prometheus.MustNewConstMetric(sourceLagDesc, prometheus.GaugeValue, float64(slot.LagBytes()), aggregate)
		}
	}
}
