package inspect

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ebbline/ebb/consumers/destinations"
	"github.com/ebbline/ebb/consumers/worker"
	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/internal/heartbeat"
	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/ops/health"
	"github.com/ebbline/ebb/saga/dbidentity"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/sources"
)

const runRecover = "stop all services, then run `ebb recover`"

// pipelineHealth returns the state of the infrastructure and the services. Problems that may
// explain others come first.
func pipelineHealth(ctx context.Context, cfg StatusConfig) ([]Component, []Cause, error) {
	set, err := sources.Load(ctx, cfg.Pool)
	if err != nil {
		return nil, nil, err
	}
	kafka := readKafka(ctx, cfg)
	sourceParts, sourceProblems, err := sourceHealth(ctx, cfg, set, kafka)
	if err != nil {
		return nil, nil, err
	}
	parts, streaming, err := streamHealth(ctx, cfg, kafka)
	if err != nil {
		return nil, nil, err
	}
	if cfg.KafkaClient == nil {
		parts = append(parts, Component{Name: "kafka", State: "not checked", Unhealthy: true})
		streaming = append(streaming, Cause{
			Kind: Unchecked, What: "Kafka was not checked: no broker address is configured", Next: "set `--brokers` or `EBB_BROKERS`",
		})
	}
	identity, err := identityProblems(ctx, cfg, kafka)
	if err != nil {
		return nil, nil, err
	}
	parts[0].Unhealthy = len(identity) > 0
	if parts[0].Unhealthy {
		kafka.Reset = nil // the offsets may be from another cluster, so do not suggest recovery
	}
	lost, err := lostRecords(ctx, cfg, kafka)
	if err != nil {
		return nil, nil, err
	}
	servicesPart, unhealthy, err := services(ctx, cfg, set)
	if err != nil {
		return nil, nil, err
	}
	stalled, err := stalls(ctx, cfg, kafka.Lags)
	if err != nil {
		return nil, nil, err
	}
	kafkaPart := &parts[len(parts)-1]
	kafkaPart.Unhealthy = kafkaPart.Unhealthy || len(lost)+len(stalled) > 0
	return slices.Concat(parts, []Component{servicesPart}, sourceParts), slices.Concat(identity,
		lost, streaming, sourceProblems, unhealthy, stalled), nil
}

// identityProblems reports an unfinished recovery, or a database that services would reject.
func identityProblems(ctx context.Context, cfg StatusConfig, kafka kafkaState) ([]Cause, error) {
	id, err := dbidentity.ReadIdentity(ctx, cfg.Pool)
	switch {
	case err != nil:
		return nil, err
	case id != nil && !id.Done:
		return []Cause{{
			Kind: Recovery, What: "a recovery is unfinished: services cannot start until it completes",
			Next: "run `ebb recover` again, unless it is still running",
		}}, nil
	case cfg.Identity == nil || !kafka.checked: // the Kafka failure is reported instead
		return nil, nil
	}
	err = cfg.Identity(ctx)
	if rejected, ok := errors.AsType[*dbidentity.RejectedError](err); ok {
		return []Cause{{Kind: Recovery, What: "the database does not match Kafka: " + rejected.What, Next: rejected.Fix()}}, nil
	}
	if err != nil {
		what := "failed to compare the database with Kafka: " + err.Error()
		return []Cause{{Kind: Unchecked, What: what, Next: suggest.StatusAll().String()}}, nil
	}
	return nil, nil
}

// lostRecords reports events that never reached Kafka or that Kafka has lost.
func lostRecords(ctx context.Context, cfg StatusConfig, kafka kafkaState) (problems []Cause, err error) {
	open, err := cdc.OpenGaps(ctx, cfg.Pool)
	for _, gap := range open.Of("").Reasons() {
		problems = append(problems, Cause{Kind: Recovery, What: "events may be missing from Kafka: " + gap, Next: runRecover})
	}
	for _, topic := range kafka.Reset {
		problems = append(problems, Cause{Kind: Recovery, What: "topic " + topic + " was recreated or has lost records", Next: runRecover})
	}
	return problems, err
}

// services reports instances that are dead, frozen or not ready, and required services without an
// instance.
func services(ctx context.Context, cfg StatusConfig, set sources.Set) (part Component, problems []Cause, err error) {
	instances, err := heartbeat.Instances(ctx, cfg.Pool)
	if err != nil {
		return part, nil, err
	}
	started := map[string]bool{}
	for _, in := range instances {
		started[in.Service] = true
		if c, unhealthy := instanceProblem(withoutSourceFailures(in, set)); unhealthy {
			problems = append(problems, c)
		}
	}
	state := fmt.Sprintf("%d of %d ready", len(instances)-len(problems), len(instances))
	versions, err := cfg.Store.Versions(ctx)
	problems = append(problems, missingHandlers(sagastore.Latest(versions), instances)...)
	problems = append(problems, missingServices(sagastore.Latest(versions), started)...)
	return Component{Name: "services", State: state, Unhealthy: len(problems) > 0}, problems, err
}

func instanceProblem(in heartbeat.Instance) (c Cause, unhealthy bool) {
	name := fmt.Sprintf("%s (host %s, pid %d)", heartbeat.Program(in.Service), in.Host, in.PID)
	c = Cause{
		Kind: Service, Since: in.SeenAt.UTC(),
		Next: "check its log and restart it; if it was removed intentionally, run " + suggest.ForgetStoppedProcesses().Code(),
	}
	switch {
	case in.ExitError != "":
		c.What = fmt.Sprintf("%s exited at %s: %s", name, formatTime(&in.SeenAt), in.ExitError)
	case in.Silent && in.Connected:
		c.What = name + " is not responding: no heartbeat since " + formatTime(&in.SeenAt)
		c.Next = "restart it"
	case in.Silent:
		c.What = name + " has died or cannot reach the database: no heartbeat since " + formatTime(&in.SeenAt)
	case len(in.Failures) > 0:
		c = Cause{Kind: Service, What: name + " is not ready: " + strings.Join(in.Failures, "; "), Next: "check its log and fix the error"}
	}
	return c, c.What != ""
}

// missingServices reports the services that the registered destinations need and that are stopped.
func missingServices(latest map[string]*sagastore.Version, started map[string]bool) (problems []Cause) {
	if len(latest) == 0 || started[heartbeat.AllInOne] {
		return nil
	}
	unserved := slices.DeleteFunc(slices.Sorted(maps.Keys(latest)), func(name string) bool {
		return latest[name].Removed || started[heartbeat.Consumer("")] || destinations.IsHandler(latest[name]) ||
			slices.ContainsFunc(sagastore.Lineage(latest, name), func(alias string) bool { return started[heartbeat.Consumer(alias)] })
	})
	if len(unserved) > 0 {
		what := "no consumer is running for " + strings.Join(unserved, ", ")
		problems = append(problems, Cause{Kind: Unattended, What: what, Next: "ebb run consumer # or ebb up"})
	}
	if !started[heartbeat.Compensator] {
		problems = append(problems, Cause{Kind: Unattended, What: "no compensator is running", Next: "ebb run compensator # or ebb up"})
	}
	return problems
}

// missingHandlers reports the Go handlers that no live process serves.
func missingHandlers(latest map[string]*sagastore.Version, instances []heartbeat.Instance) (problems []Cause) {
	running := map[string]bool{}
	for _, in := range instances {
		if in.Silent || in.ExitError != "" {
			continue
		}
		for _, name := range heartbeat.HandlersOf(in.Service) {
			running[name] = true
		}
	}
	for _, name := range slices.Sorted(maps.Keys(latest)) {
		served := slices.ContainsFunc(destinations.HandlerNames(latest, name), func(handler string) bool { return running[handler] })
		if v := latest[name]; !v.Removed && !served && destinations.IsHandler(v) {
			problems = append(problems, Cause{Kind: Unattended, What: "no process serves the Go handler " + name, Next: startHandler})
		}
	}
	return problems
}

const startHandler = "start the program that registers the handler with `consumers.Add`"

// stalls returns one problem for each consumer group with unread records that make no progress.
func stalls(ctx context.Context, cfg StatusConfig, lags []health.Lag) (problems []Cause, err error) {
	stalled, err := health.Stalls(ctx, cfg.Pool, lags)
	if err != nil {
		return nil, err
	}
	oldest := map[string]health.Stall{}
	unread := map[string]int64{}
	for _, s := range slices.Backward(stalled) {
		oldest[s.Group] = s
		unread[s.Group] += s.End - s.Next
	}
	for _, group := range slices.Sorted(maps.Keys(oldest)) {
		s := oldest[group]
		busy, err := drainingBacklog(ctx, cfg, s.Destination)
		if err != nil {
			return nil, err
		}
		if !busy {
			problems = append(problems, Cause{
				Kind: Stalled, Since: s.Since, Next: "check that its service is running, and search its log for `" + group + "`",
				What: fmt.Sprintf("consumer group %s has made no progress since %s: %d unread, starting at %s partition %d offset %d",
					group, formatTime(&s.Since), unread[group], s.Topic, s.Partition, s.Next),
			})
		}
	}
	return problems, nil
}

// drainingBacklog reports whether a destination's consumer is applying backpressure while its calls
// succeed. In that state the backlog hovers around the consumer's limit, so being near it counts.
func drainingBacklog(ctx context.Context, cfg StatusConfig, destination string) (bool, error) {
	var succeeding bool
	err := cfg.Pool.QueryRow(ctx, `SELECT EXISTS (SELECT FROM ebb.calls WHERE destination = $1 AND direction = 'do' AND outcome = 'SUCCEEDED'
		AND settled AND recorded_at > statement_timestamp() - $2::interval)`, destination, health.StallTimeout).Scan(&succeeding)
	if err != nil {
		return false, err
	}
	if !succeeding {
		return false, nil
	}
	due, err := cfg.Store.CountDue(ctx, destination, worker.DefaultMaxDue)
	return due > worker.DefaultMaxDue*9/10, err
}
