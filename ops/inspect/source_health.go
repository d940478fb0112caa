package inspect

import (
	"context"
	"slices"
	"sync"

	"github.com/ebbline/ebb/internal/heartbeat"
	"github.com/ebbline/ebb/ops/health"
	"github.com/ebbline/ebb/sources"
)

// sourceHealth returns a component for each active source, and their problems.
func sourceHealth(ctx context.Context, cfg StatusConfig, set sources.Set, kafka kafkaState) (parts []Component, causes []Cause, err error) {
	probe := health.Probe{Env: cfg.Env, DB: cfg.Pool}
	if kafka.checked {
		probe.KafkaClient = cfg.KafkaClient
	}
	probe.Services, err = heartbeat.Instances(ctx, cfg.Pool)
	if err != nil {
		return nil, nil, err
	}
	active := set.Active()
	states := make([]health.Source, len(active))
	var probes sync.WaitGroup
	for i, v := range active {
		probes.Go(func() { states[i] = probe.Check(ctx, v.Spec) })
	}
	probes.Wait()
	for i, v := range active {
		unsubscribed, err := health.Unsubscribed(ctx, cfg.Pool, v.Spec)
		if err != nil {
			return nil, nil, err
		}
		name := "source " + v.Aggregate
		problems := slices.Concat(states[i].Problems, unsubscribed)
		parts = append(parts, Component{Name: name, State: states[i].Summary, Unhealthy: len(problems) > 0})
		for _, p := range problems {
			c := Cause{Kind: Stream, What: name + ": " + p.What, Next: p.Fix}
			if p.ID == health.SourceUnchecked {
				c.Kind = Unchecked
			}
			causes = append(causes, c)
		}
	}
	return parts, causes, nil
}

// withoutSourceFailures removes the failures that sourceHealth reports from an instance.
func withoutSourceFailures(in heartbeat.Instance, set sources.Set) heartbeat.Instance {
	for _, v := range set.Active() {
		// A relay's failure for a source without a stream means that its --source flag is wrong.
		if v.HasStream() || in.Service == heartbeat.Monitor || in.Service == heartbeat.AllInOne {
			failure := in.Failure(heartbeat.CheckSource(v.Aggregate))
			in.Failures = slices.DeleteFunc(in.Failures, func(f string) bool { return f == failure })
		}
	}
	return in
}
