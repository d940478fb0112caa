package services

import (
	"context"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ebbline/ebb/debezium/relay"
	"github.com/ebbline/ebb/internal/heartbeat"
	"github.com/ebbline/ebb/internal/lifecycle"
	"github.com/ebbline/ebb/saga/dbidentity"
	"github.com/ebbline/ebb/saga/service"
)

// AddRelay adds the relay to g and registers its metrics and readiness check.
func AddRelay(
	g *lifecycle.Group, ops *lifecycle.Ops, dsn, slot string, kafka service.Kafka, guard *dbidentity.Checker, log *slog.Logger,
) error {
	latency := prometheus.NewHistogram(prometheus.HistogramOpts{Name: "ebb_commit_to_kafka_seconds",
		Help: "Latency from an event's database commit to its write to Kafka.", Buckets: prometheus.ExponentialBuckets(0.001, 2, 15)})
	r, err := relay.New(relay.Config{
		DSN: dsn, Slot: slot, Brokers: kafka.Brokers, KafkaOptions: kafka.Options, Logger: log,
		Admit: guard.Verify, OnRecord: func(d time.Duration) { latency.Observe(d.Seconds()) },
	})
	if err != nil {
		return err
	}
	ops.Registry.MustRegister(latency)
	ops.Check(heartbeat.CheckRelay, func(context.Context) error { return r.Healthy() })
	g.Add("relay", r.Run)
	return nil
}
