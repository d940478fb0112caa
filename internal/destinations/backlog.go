package destinations

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ebbline/ebb/internal/store/sagastore"
)

// Backlog is a Prometheus collector that reports pending work, per destination and in total, on
// every scrape. It does not require a running consumer.
type Backlog struct {
	Store *sagastore.Store
}

var (
	perDestination = []string{"destination"}

	oldestDesc = prometheus.NewDesc("ebb_oldest_step_seconds",
		"Age of the oldest step that is due, in flight or being looked up.", perDestination, nil)
	stepsDesc = prometheus.NewDesc("ebb_steps",
		"Number of steps that are due (ready), in flight (calling) or require operator action (parked).", []string{"destination", "state"}, nil)
	deadLettersDesc = prometheus.NewDesc("ebb_dead_letters", "Number of dead letters that have not been retried or dismissed.", nil, nil)
	sagasDesc       = prometheus.NewDesc("ebb_sagas", "Number of sagas that are in progress (open) or require operator action (attention).",
		[]string{"state"}, nil)
	repeatsDesc = prometheus.NewDesc("ebb_repeated_events", "Number of events in the past hour that repeated an earlier one, except cancels.",
		[]string{"source"}, nil)
)

// Describe implements prometheus.Collector.
func (b Backlog) Describe(ch chan<- *prometheus.Desc) {
	for _, desc := range []*prometheus.Desc{oldestDesc, stepsDesc, deadLettersDesc, repeatsDesc, sagasDesc} {
		ch <- desc
	}
}

// Collect implements prometheus.Collector. ebb_sagas is the last database metric emitted, so its
// presence implies that the others were collected.
func (b Backlog) Collect(ch chan<- prometheus.Metric) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	gauge := func(desc *prometheus.Desc, v float64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, v, labels...)
	}
	versions, err := b.Store.Definitions.Versions(ctx)
	if err != nil {
		return
	}
	backlogs, err := b.Store.Views.Backlogs(ctx, slices.Collect(maps.Keys(sagastore.Latest(versions)))...)
	if err != nil {
		return
	}
	for name, got := range backlogs {
		gauge(oldestDesc, got.Oldest.Seconds(), name)
		gauge(stepsDesc, float64(got.Ready), name, "ready")
		gauge(stepsDesc, float64(got.Calling), name, "calling")
		gauge(stepsDesc, float64(got.Parked), name, "parked")
	}
	repeats, err := b.Store.Inbox.CountRepeats(ctx, time.Hour)
	if err != nil {
		return
	}
	for source, n := range repeats {
		gauge(repeatsDesc, float64(n), source)
	}
	letters, err := b.Store.DeadLetters.CountDeadLetters(ctx)
	if err != nil {
		return
	}
	open, attention, err := b.Store.Views.Unfinished(ctx)
	if err != nil {
		return
	}
	gauge(deadLettersDesc, float64(letters))
	gauge(sagasDesc, float64(open), "open")
	gauge(sagasDesc, float64(attention), "attention")
}
