package orderservice

import (
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ebbline/ebb/producer/sample/order"
)

// metrics records the outcomes of orders and their latency.
type metrics struct {
	outcomes *prometheus.CounterVec
	latency  *prometheus.HistogramVec
}

func newMetrics() *metrics {
	m := &metrics{
		outcomes: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "ebb_orders_total", Help: "Orders by outcome: confirmed, rejected or canceled.",
		}, []string{"outcome"}),
		latency: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "ebb_order_seconds", Help: "Time from order creation until it is confirmed or rejected.",
			Buckets: prometheus.ExponentialBuckets(0.01, 2, 20),
		}, []string{"outcome"}),
	}
	for _, outcome := range []string{"confirmed", "rejected"} { // rate() needs a sample before the first order
		m.outcomes.WithLabelValues(outcome)
		m.latency.WithLabelValues(outcome)
	}
	m.outcomes.WithLabelValues("canceled")
	return m
}

func (m *metrics) observeFinished(status order.Status, age time.Duration) {
	outcome := strings.ToLower(string(status))
	m.outcomes.WithLabelValues(outcome).Inc()
	if status == order.StatusConfirmed || status == order.StatusRejected { // a cancel may come at any age
		m.latency.WithLabelValues(outcome).Observe(age.Seconds())
	}
}
