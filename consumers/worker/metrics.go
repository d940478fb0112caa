package worker

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/ebbline/ebb/internal/store/sagastore"
)

// Metrics holds the metrics of all consumers in a process. A nil *Metrics is a no-op.
type Metrics struct {
	calls   *prometheus.HistogramVec
	records *prometheus.CounterVec
}

// NewMetrics registers the metrics.
func NewMetrics(reg prometheus.Registerer) *Metrics {
	m := &Metrics{
		calls: prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: "ebb_call_seconds",
			Help:    "Duration of destination calls in seconds, by direction (do, undo) and outcome.",
			Buckets: prometheus.ExponentialBuckets(0.005, 2, 14)},
			[]string{"destination", "direction", "outcome"}),
		records: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "ebb_records_total", Help: "Number of records consumed from Kafka, by result.",
		},
			[]string{"destination", "result"}),
	}
	reg.MustRegister(m.calls, m.records)
	return m
}

func (m *Metrics) observeCall(r *sagastore.AttemptResult) {
	if m != nil {
		m.calls.WithLabelValues(r.Dest, r.Dir.String(), r.Result.Outcome.String()).Observe(r.Exchange.Duration.Seconds())
	}
}

func (m *Metrics) observeIngest(dest string, got sagastore.IngestResult, nulls int) {
	if m == nil {
		return
	}
	m.records.WithLabelValues(dest, "event").Add(float64(got.Events))
	m.records.WithLabelValues(dest, "skipped").Add(float64(got.Skipped - nulls))
	m.records.WithLabelValues(dest, "null").Add(float64(nulls))
	m.records.WithLabelValues(dest, "dead_letter").Add(float64(got.DeadLetters))
}
