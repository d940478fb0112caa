package inspect

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/debezium/monitor"
	"github.com/ebbline/ebb/internal/heartbeat"
	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/ops/health"
)

// Component is a part of the pipeline that carries events to the destinations.
type Component struct {
	Name string `json:"name"`
	// State is a short status text, and Unhealthy reports whether there is a problem.
	State     string `json:"state"`
	Unhealthy bool   `json:"unhealthy,omitempty"`
}

// DestinationState is the health and backlog of a destination.
type DestinationState struct {
	Name string `json:"destination"`
	// State is a short status text, and Unhealthy reports whether there is a problem.
	State     string `json:"state"`
	Unhealthy bool   `json:"unhealthy,omitempty"`
	// Waiting counts a destination's steps that will proceed automatically, and Parked counts those
	// that require operator action.
	Waiting int64 `json:"waiting,omitempty"`
	Parked  int64 `json:"parked,omitempty"`
}

// Summary returns a destination's state and step counts as a short string.
func (p DestinationState) Summary() string {
	var words []string
	if p.State != stateOK || p.Waiting+p.Parked == 0 {
		words = append(words, p.State)
	}
	if p.Waiting > 0 {
		words = append(words, fmt.Sprintf("%d waiting", p.Waiting))
	}
	if p.Parked > 0 {
		words = append(words, fmt.Sprintf("%d parked", p.Parked))
	}
	return strings.Join(words, ", ")
}

// streamHealth returns the components that carry events to the destinations, and their problems.
// Problems that lose or block events come first.
func streamHealth(ctx context.Context, cfg StatusConfig, k kafkaState) (parts []Component, causes []Cause, err error) {
	slot, err := monitor.Read(ctx, cfg.Pool, cfg.Slot)
	if err != nil {
		return nil, nil, err
	}
	problems, err := monitor.PublicationProblems(ctx, cfg.Pool, cdc.DefaultPublication, cdc.OwnOutbox)
	if err != nil {
		return nil, nil, err
	}
	problems = append(problems, monitor.FindProblems(slot, monitor.Progress{})...)
	if i := slices.IndexFunc(problems, func(p monitor.Problem) bool { return p.ID == monitor.Inactive }); i >= 0 {
		if err := explainInactiveSlot(ctx, cfg, &problems[i]); err != nil {
			return nil, nil, err
		}
	}
	parts = []Component{{Name: "database", State: "reachable"}, {Name: "slot", State: slot.String(), Unhealthy: len(problems) > 0}}
	if cfg.KafkaClient != nil {
		parts = append(parts, Component{Name: "kafka", State: k.state, Unhealthy: len(k.problems) > 0})
		problems = append(problems, k.problems...)
	}
	for _, fatal := range []bool{true, false} {
		for _, p := range problems {
			if p.Fatal == fatal {
				causes = append(causes, Cause{Kind: Stream, What: p.What, Next: p.Fix})
			}
		}
	}
	return parts, causes, nil
}

// explainInactiveSlot adds the error that a running relay, or the monitor of a connector, reports.
// Starting another reader would not help then.
func explainInactiveSlot(ctx context.Context, cfg StatusConfig, p *monitor.Problem) error {
	instances, err := heartbeat.Instances(ctx, cfg.Pool)
	if err != nil {
		return err
	}
	for _, check := range []string{heartbeat.CheckRelay, heartbeat.CheckConnector} {
		for _, in := range instances {
			if failure := in.Failure(check); failure != "" && !in.Silent && in.ExitError == "" {
				p.What += ": " + failure
				p.Fix = "fix that error; run " + suggest.StatusAll().Code() + " for details"
				return nil
			}
		}
	}
	return nil
}

// kafkaState holds Kafka's status text and problems.
type kafkaState struct {
	health.Snapshot
	checked  bool // the Snapshot is valid
	state    string
	problems []monitor.Problem
}

// kafkaTimeout is the timeout for the Kafka check.
const kafkaTimeout = 5 * time.Second

func readKafka(ctx context.Context, cfg StatusConfig) kafkaState {
	if cfg.KafkaClient == nil {
		return kafkaState{}
	}
	ctx, cancel := context.WithTimeout(ctx, kafkaTimeout)
	defer cancel()
	// The client ignores ctx during a connection's handshake, which a frozen broker never
	// completes.
	result := make(chan kafkaState, 1)
	go func() { result <- queryKafka(ctx, cfg) }()
	select {
	case k := <-result:
		return k
	case <-ctx.Done():
		return kafkaUnchecked(fmt.Errorf("no response within %s", kafkaTimeout))
	}
}

func kafkaUnchecked(err error) kafkaState {
	return kafkaState{state: "not checked", problems: []monitor.Problem{{
		Fatal: true, What: "failed to check Kafka for unread records: " + err.Error(), Fix: suggest.StatusAll().String(),
	}}}
}

func queryKafka(ctx context.Context, cfg StatusConfig) kafkaState {
	if err := cfg.KafkaClient.Ping(ctx); err != nil {
		return kafkaState{state: "unreachable", problems: []monitor.Problem{{
			Fatal: true, What: "events are not reaching destinations: " + err.Error(),
			Fix: "start Kafka; events wait in their outboxes in the meantime",
		}}}
	}
	snapshot, err := health.ReadLag(ctx, cfg.Pool, cfg.KafkaClient, cfg.Namespace)
	if err != nil {
		return kafkaUnchecked(err)
	}
	var unread int64
	for _, l := range snapshot.Lags {
		unread += l.End - l.Next
	}
	out := kafkaState{Snapshot: snapshot, checked: true, state: fmt.Sprintf("%d unread records", unread)}
	for _, topic := range snapshot.Missing {
		what := "topic " + topic + " is missing: streaming will stop at the first event for this topic"
		fix := "ebb admin migrate"
		if !slices.Contains(snapshot.Own, topic) {
			what = "topic " + topic + " is missing: a destination subscribes to it, but no source writes to it"
			fix = "correct the destination's `aggregate`, or add the source; see `ebb source add --help`"
		}
		out.problems = append(out.problems, monitor.Problem{Fatal: true, What: what, Fix: fix})
	}
	return out
}
