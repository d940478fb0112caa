package services

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ebbline/ebb/debezium/relay"
	"github.com/ebbline/ebb/internal/heartbeat"
	"github.com/ebbline/ebb/internal/lifecycle"
	"github.com/ebbline/ebb/internal/process"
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
		g.Add("relay", r.Serve)
	}
	// A broken source is retried often, so it uses the guard's last result instead of querying Kafka.
	// The guard stops the service if it rejects the database later.
	cfg.Admit = func(context.Context) error { return c.Guard.Verified() }
	supervisor := &relay.Supervisor{Config: cfg, Sources: c.Follower, Only: c.Sources}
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
		var streams []string
		for _, v := range set.Active() {
			if v.HasStream() {
				streams = append(streams, v.Aggregate)
			}
		}
		wanted := streams
		if len(supervisor.Only) > 0 {
			wanted = supervisor.Only
		}
		for _, name := range wanted {
			ops.Check(heartbeat.CheckSource(name), func(context.Context) error {
				if !slices.Contains(streams, name) {
					return errors.New("not a registered source with a table of its own; correct --source, or run `ebb apply`")
				}
				return supervisor.Healthy(name)
			})
		}
		for _, name := range checked {
			if !slices.Contains(wanted, name) {
				ops.Remove(heartbeat.CheckSource(name))
			}
		}
		checked = wanted
	}
}
