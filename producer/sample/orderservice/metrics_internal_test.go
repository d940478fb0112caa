package orderservice

import (
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/producer/sample/order"
)

func TestMetrics_ExcludesCancelsFromLatency(t *testing.T) {
	t.Parallel()
	registry := prometheus.NewRegistry()
	m := newMetrics()
	registry.MustRegister(m.outcomes, m.latency)
	m.observeFinished(order.StatusConfirmed, time.Second)
	m.observeFinished(order.StatusRejected, 2*time.Second)
	m.observeFinished(order.StatusCanceled, time.Hour)
	families, err := registry.Gather()
	require.NoError(t, err)
	sums := map[string]float64{}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			sums[f.GetName()] += m.GetCounter().GetValue() + m.GetHistogram().GetSampleSum()
		}
	}
	require.Equal(t, map[string]float64{"ebb_orders_total": 3, "ebb_order_seconds": 3}, sums)
}
