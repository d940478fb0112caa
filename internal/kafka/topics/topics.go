package topics

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/process/sleep"
	"github.com/ebbline/ebb/schemas"
)

// Spec describes a required topic.
type Spec struct {
	Name              string
	Partitions        int32             // at least 1; only used to create the topic
	ReplicationFactor int16             // zero lets Ebb choose; see the package comment
	Configs           map[string]string // topic settings, for example "retention.ms"
}

// Result compares a topic with its spec.
type Result struct {
	Name       string
	Created    bool
	Partitions int32          // actual partition count
	Wanted     int32          // partition count in the spec
	Configs    []ConfigResult // differing settings, sorted by key
}

// ConfigResult is a setting that differs from the spec.
type ConfigResult struct {
	Key, Wanted, Have string
}

// Differences describes each difference from the spec and what to do about it.
// It is empty if there is none.
func (r Result) Differences() []string {
	var out []string
	if r.Partitions != r.Wanted {
		out = append(out, fmt.Sprintf("topic %s has %d partitions, but %d are configured; left unchanged because repartitioning would remap keys",
			r.Name, r.Partitions, r.Wanted))
	}
	for _, c := range r.Configs {
		out = append(out, fmt.Sprintf("topic %s has %s=%s, but %s is configured; use kafka-configs to change it if this is unintended",
			r.Name, c.Key, c.Have, c.Wanted))
	}
	return out
}

// visibleTimeout bounds the wait for a new topic to propagate to all brokers.
const visibleTimeout = 30 * time.Second

// Ensure creates missing topics and waits until they can be used. It never
// changes an existing topic; the results, in the order of the specs, hold the
// differences. It is idempotent and safe to run concurrently.
func Ensure(ctx context.Context, kafka process.Kafka, specs []Spec) ([]Result, error) {
	if err := checkSpecs(kafka.Brokers, specs); err != nil {
		return nil, fmt.Errorf("topics: %w", err)
	}
	client, err := kafka.NewClient(kgo.MetadataMinAge(50 * time.Millisecond))
	if err != nil {
		return nil, fmt.Errorf("topics: %w", err)
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	existing, created, err := createMissing(ctx, admin, specs)
	if err != nil {
		return nil, err
	}
	return compare(ctx, admin, specs, existing, created)
}

// EnsureDefault creates a missing topic with the cluster's defaults, and waits until it can be used. Ebb's own topics get
// the retention of [EventSpec], because a recovery depends on it.
func EnsureDefault(ctx context.Context, client *kgo.Client, ns names.Namespace, name string) error {
	const clusterDefault = -1
	spec := Spec{Name: name, Partitions: clusterDefault}
	if slices.Contains(schemas.OwnTopics(ns), name) {
		spec = EventSpec(ns, name, clusterDefault, 0)
	}
	_, _, err := createMissing(ctx, kadm.NewClient(client), []Spec{spec})
	return err
}

// CreateCompacted creates a compacted topic with one partition, unless it exists. It does not wait
// until the topic can be used.
func CreateCompacted(ctx context.Context, client *kgo.Client, name string) error {
	spec := Spec{Name: name, Partitions: 1, Configs: map[string]string{"cleanup.policy": "compact"}}
	_, err := createTopic(ctx, kadm.NewClient(client), spec)
	return err
}

func createMissing(ctx context.Context, admin *kadm.Client, specs []Spec) (existing kadm.TopicDetails, created map[string]bool, err error) {
	existing, err = listTopics(ctx, admin, specs)
	if err != nil {
		return nil, nil, err
	}
	created = map[string]bool{}
	for _, spec := range specs {
		if existing.Has(spec.Name) {
			continue
		}
		created[spec.Name], err = createTopic(ctx, admin, spec)
		if err != nil {
			return nil, nil, err
		}
	}
	existing, err = waitVisible(ctx, admin, specs, existing)
	return existing, created, err
}

func checkSpecs(brokers []string, specs []Spec) error {
	var errs []error
	if len(brokers) == 0 {
		errs = append(errs, errors.New("no broker address"))
	}
	seen := map[string]bool{}
	for i, s := range specs {
		switch {
		case s.Name == "":
			errs = append(errs, fmt.Errorf("topic %d has no name", i+1))
		case seen[s.Name]:
			errs = append(errs, fmt.Errorf("duplicate topic %s", s.Name))
		case s.Partitions < 1:
			errs = append(errs, fmt.Errorf("topic %s: partition count must be at least 1, got %d", s.Name, s.Partitions))
		case s.ReplicationFactor < 0:
			errs = append(errs, fmt.Errorf("topic %s: replication factor %d is negative", s.Name, s.ReplicationFactor))
		}
		seen[s.Name] = true
	}
	return errors.Join(errs...)
}

// listTopics returns the topics of specs that exist.
func listTopics(ctx context.Context, admin *kadm.Client, specs []Spec) (kadm.TopicDetails, error) {
	if len(specs) == 0 {
		return nil, nil
	}
	wanted := make([]string, len(specs))
	for i, s := range specs {
		wanted[i] = s.Name
	}
	details, err := admin.ListTopics(ctx, wanted...)
	if err != nil {
		return nil, fmt.Errorf("topics: list: %w; check the broker addresses and that Kafka is running", err)
	}
	for name, d := range details {
		switch {
		case errors.Is(d.Err, kerr.UnknownTopicOrPartition):
			delete(details, name)
		case d.Err != nil:
			return nil, fmt.Errorf("topics: %s: %w", name, d.Err)
		}
	}
	return details, nil
}

// createTopic creates a topic. It returns false if another process created it first.
func createTopic(ctx context.Context, admin *kadm.Client, spec Spec) (bool, error) {
	_, err := requestSafest(ctx, admin, spec, admin.CreateTopics)
	switch {
	case err == nil:
		return true, nil
	case errors.Is(err, kerr.TopicAlreadyExists):
		return false, nil
	case errors.Is(err, kerr.InvalidReplicationFactor):
		return false, fmt.Errorf("topics: create %s: %w; there may be fewer brokers than replicas", spec.Name, err)
	}
	return false, fmt.Errorf("topics: create %s: %w", spec.Name, err)
}

// waitVisible waits until every partition has a leader, because a new topic takes time to propagate
// to all brokers.
func waitVisible(ctx context.Context, admin *kadm.Client, specs []Spec, have kadm.TopicDetails) (kadm.TopicDetails, error) {
	ctx, cancel := context.WithTimeout(ctx, visibleTimeout)
	defer cancel()
	for first := true; ; first = false {
		i := slices.IndexFunc(specs, func(s Spec) bool { return !usable(have[s.Name]) })
		if i < 0 {
			return have, nil
		}
		if !first && !sleep.For(ctx, 100*time.Millisecond) {
			return nil, fmt.Errorf("topics: %s was created but has no leader yet: %w", specs[i].Name, ctx.Err())
		}
		var err error
		have, err = listTopics(ctx, admin, specs)
		if err != nil {
			return nil, err
		}
	}
}

func usable(d kadm.TopicDetail) bool {
	for _, p := range d.Partitions {
		if p.Err != nil || p.Leader < 0 {
			return false
		}
	}
	return len(d.Partitions) > 0
}

func compare(ctx context.Context, admin *kadm.Client, specs []Spec, have kadm.TopicDetails, created map[string]bool) ([]Result, error) {
	results := make([]Result, 0, len(specs))
	for _, s := range specs {
		r := Result{Name: s.Name, Created: created[s.Name], Partitions: int32(len(have[s.Name].Partitions)), Wanted: s.Partitions}
		if len(s.Configs) > 0 {
			described, err := admin.DescribeTopicConfigs(ctx, s.Name)
			if err == nil {
				var on kadm.ResourceConfig
				on, err = described.On(s.Name, nil)
				err = errors.Join(err, on.Err)
				r.Configs = diffConfigs(s.Configs, on.Configs)
			}
			if err != nil {
				return nil, fmt.Errorf("topics: describe configs for %s: %w", s.Name, err)
			}
		}
		results = append(results, r)
	}
	return results, nil
}

func diffConfigs(wanted map[string]string, have []kadm.Config) []ConfigResult {
	values := make(map[string]string, len(have))
	for _, c := range have {
		values[c.Key] = c.MaybeValue()
	}
	var out []ConfigResult
	for _, key := range slices.Sorted(maps.Keys(wanted)) {
		if values[key] != wanted[key] {
			out = append(out, ConfigResult{Key: key, Wanted: wanted[key], Have: values[key]})
		}
	}
	return out
}
