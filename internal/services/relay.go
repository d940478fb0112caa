package services

import (
	"context"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/internal/cdc/relay"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/process/lifecycle"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/dbidentity"
	"github.com/ebbline/ebb/internal/store/service"
)

// RelayConfig configures AddRelay.
type RelayConfig struct {
	process.Env
	Follower *sources.Follower
	Guard    *dbidentity.Checker
	// BesideDebezium restricts the relay to Ebb's own outbox and the sources that Debezium cannot stream.
	BesideDebezium bool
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
	ops.Metrics.MustRegister(latency)
	ops.Check(heartbeat.CheckRelay, func(context.Context) error { return service.MarkStarting(r.Healthy()) })
	g.Add("relay", r.Serve)
	// A broken source is retried often, so it uses the guard's last result instead of querying Kafka.
	// The guard stops the service if it rejects the database later.
	cfg.Admit = func(context.Context) error { return c.Guard.Verified() }
	supervisor := &relay.Supervisor{Config: cfg, Sources: c.Follower}
	if c.BesideDebezium {
		supervisor.Filter = connector.NeedsRelay
	}
	g.Add("source streams", supervisor.Run)
	g.Add("source readiness", func(ctx context.Context) error {
		followStreams(ctx, ops, supervisor)
		return nil
	})
	return nil
}

// followStreams keeps a readiness check for each stream that supervisor should run, until ctx is
// canceled.
func followStreams(ctx context.Context, ops *lifecycle.Ops, supervisor *relay.Supervisor) {
	var checked []string
	for set := range supervisor.Sources.Follow(ctx) {
		var wanted []string
		for _, v := range supervisor.Select(set) {
			wanted = append(wanted, v.Aggregate)
			ops.Check(heartbeat.CheckSource(v.Aggregate), streamCheck(supervisor, v.Aggregate))
		}
		for _, name := range checked {
			if !slices.Contains(wanted, name) {
				ops.Remove(heartbeat.CheckSource(name))
			}
		}
		checked = wanted
	}
}

// streamCheck returns a check that passes while this relay or another streams a source.
func streamCheck(supervisor *relay.Supervisor, aggregate string) func(context.Context) error {
	return func(context.Context) error { return service.MarkStarting(supervisor.Healthy(aggregate)) }
}
