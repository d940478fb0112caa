package services

import (
	"context"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/ebbline/ebb/debezium/relay"
	"github.com/ebbline/ebb/internal/heartbeat"
	"github.com/ebbline/ebb/internal/lifecycle"
	"github.com/ebbline/ebb/ops/health"
	"github.com/ebbline/ebb/saga/dbidentity"
	"github.com/ebbline/ebb/saga/service"
	"github.com/ebbline/ebb/sources"
)

// RelayConfig configures AddRelay.
type RelayConfig struct {
	// DSN and Pool connect to Ebb's database, and Slot is the slot of its stream.
	DSN, Slot string
	Pool      *pgxpool.Pool
	Follower  *sources.Follower
	Kafka     service.Kafka
	Guard     *dbidentity.Checker
	// Sources, if not empty, lists the only sources to stream. Slot itself is then not streamed.
	Sources []string
	// WatchTopics adds the monitor's checks of external topics.
	WatchTopics bool
}

// AddRelay adds the streams from Ebb's database and from the sources' tables to g, and registers
// their metrics and readiness checks.
func AddRelay(g *lifecycle.Group, ops *lifecycle.Ops, c RelayConfig, log *slog.Logger) error {
	latency := prometheus.NewHistogram(prometheus.HistogramOpts{Name: "ebb_commit_to_kafka_seconds",
		Help: "Latency from an event's database commit to its write to Kafka.", Buckets: prometheus.ExponentialBuckets(0.001, 2, 15)})
	cfg := relay.Config{
		DSN: c.DSN, Slot: c.Slot, Brokers: c.Kafka.Brokers, KafkaOptions: c.Kafka.Options, Namespace: c.Kafka.Namespace, Logger: log,
		Admit: c.Guard.Verify, OnRecord: func(d time.Duration) { latency.Observe(d.Seconds()) },
	}
	r, err := relay.New(cfg)
	if err != nil {
		return err
	}
	ops.Registry.MustRegister(latency)
	if len(c.Sources) == 0 {
		ops.Check(heartbeat.CheckRelay, func(context.Context) error { return r.Healthy() })
		g.Add("relay", r.Run)
	}
	// A broken source is retried often, so it uses the guard's last result instead of querying Kafka.
	// The guard stops the process if it rejects the database later.
	cfg.Admit = func(context.Context) error { return c.Guard.Verified() }
	supervisor := &relay.Supervisor{Config: cfg, DB: c.Pool, Sources: c.Follower, Only: c.Sources}
	g.Add("source streams", supervisor.Run)
	w := &health.SourceWatcher{
		Pool: c.Pool, Sources: c.Follower, Namespace: c.Kafka.Namespace, Slot: c.Slot,
		Stream: supervisor.Healthy, Only: c.Sources, Ops: ops, Logger: log,
	}
	if c.WatchTopics {
		AddSourceWatcher(g, w, &c.Kafka)
	} else {
		AddSourceWatcher(g, w, nil)
	}
	return nil
}

// AddSourceWatcher adds w to g and registers its metrics. If kafka is nil, external topics are not
// watched.
func AddSourceWatcher(g *lifecycle.Group, w *health.SourceWatcher, kafka *service.Kafka) {
	w.Ops.Registry.MustRegister(w)
	g.Add("source checks", func(ctx context.Context) (err error) {
		if kafka != nil {
			if w.Kafka, err = kafka.Client(); err != nil {
				return err
			}
			defer w.Kafka.Close()
		}
		return w.Run(ctx)
	})
}
