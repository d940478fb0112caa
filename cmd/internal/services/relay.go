package services

import (
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ebbline/ebb/debezium/relay"
	"github.com/ebbline/ebb/internal/heartbeat"
	"github.com/ebbline/ebb/internal/lifecycle"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/ops/health"
	"github.com/ebbline/ebb/saga/dbidentity"
	"github.com/ebbline/ebb/sources"
)

// RelayConfig configures AddRelay.
type RelayConfig struct {
	process.Env
	Follower *sources.Follower
	Guard    *dbidentity.Checker
	// Sources, if not empty, lists the only sources to stream. Slot itself is then not streamed.
	Sources []string
	// WatchTopics adds the monitor's checks of external topics.
	WatchTopics bool
}

// AddRelay adds the streams from Ebb's database and from the sources' tables to g, and registers
// their metrics and readiness checks.
func AddRelay(g *lifecycle.Group, ops *lifecycle.Ops, c RelayConfig) error {
	latency := prometheus.NewHistogram(prometheus.HistogramOpts{Name: "ebb_commit_to_kafka_seconds",
		Help: "Latency from an event's database commit to its write to Kafka.", Buckets: prometheus.ExponentialBuckets(0.001, 2, 15)})
	cfg := relay.Config{
		Env: c.Env, Admit: c.Guard.Verify, OnRecord: func(d time.Duration) { latency.Observe(d.Seconds()) },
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
	// The guard stops the service if it rejects the database later.
	cfg.Admit = func(context.Context) error { return c.Guard.Verified() }
	supervisor := &relay.Supervisor{Config: cfg, Sources: c.Follower, Only: c.Sources}
	g.Add("source streams", supervisor.Run)
	AddSourceWatcher(g, &health.SourceWatcher{
		Env: c.Env, Sources: c.Follower, WatchTopics: c.WatchTopics, Stream: supervisor.Healthy, Only: c.Sources, Ops: ops,
	})
	return nil
}

// AddSourceWatcher adds w to g and registers its metrics.
func AddSourceWatcher(g *lifecycle.Group, w *health.SourceWatcher) {
	w.Ops.Registry.MustRegister(w)
	g.Add("source checks", w.Run)
}
