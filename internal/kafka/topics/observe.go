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
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/ebbline/ebb/internal/process/sleep"
)

// Observation holds the state of some topics, by name.
type Observation map[string]Topic

// Missing returns the sorted names of the observed topics that do not exist.
func (o Observation) Missing() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(o)), func(name string) bool { return o[name].Exists })
}

// Topic is the state of a topic. The zero value is a topic that does not exist.
type Topic struct {
	Exists bool
	// ID is zero if the broker reports no IDs.
	ID         [16]byte
	Partitions map[int32]Bounds
}

// Complete reports whether every partition still starts at offset 0.
func (t Topic) Complete() bool {
	for _, bounds := range t.Partitions {
		if bounds.Start > 0 {
			return false
		}
	}
	return true
}

// Bounds are the offsets of a partition's records: from Start up to, but not including, End. End is the
// high watermark, so it includes the records of open transactions.
type Bounds struct{ Start, End int64 }

// Observe returns the current state of the named topics, for [Assess]. A topic that does not exist is not
// an error.
//
// It never returns a partial result, in which an unavailable partition would look empty. It retries a
// temporary error for up to 30 seconds per request. If the client may not describe a topic, the error
// matches kerr.TopicAuthorizationFailed.
func Observe(ctx context.Context, client *kgo.Client, names ...string) (Observation, error) {
	observed, err := ObserveIDs(ctx, client, names...)
	if err != nil {
		return nil, err
	}
	if err := observed.checkAuthorized(names...); err != nil {
		return nil, err
	}
	existing := slices.DeleteFunc(slices.Sorted(maps.Keys(observed)), func(name string) bool { return !observed[name].Exists })
	if len(existing) == 0 { // kadm would list every topic
		return observed, nil
	}
	admin := kadm.NewClient(client)
	starts, err := Offsets(ctx, admin.ListStartOffsets, existing...)
	if err != nil {
		return nil, err
	}
	ends, err := Offsets(ctx, admin.ListEndOffsets, existing...)
	if err != nil {
		return nil, err
	}
	for _, name := range existing {
		if len(ends[name]) == 0 { // deleted since its ID was read
			observed[name] = Topic{}
			continue
		}
		partitions := map[int32]Bounds{}
		for partition, end := range ends[name] {
			partitions[partition] = Bounds{Start: starts[name][partition].Offset, End: end.Offset}
		}
		observed[name] = Topic{Exists: true, ID: observed[name].ID, Partitions: partitions}
	}
	return observed, nil
}

// checkAuthorized returns an error if [ObserveIDs] has omitted one of the named topics.
func (o Observation) checkAuthorized(names ...string) error {
	for _, name := range names {
		if _, authorized := o[name]; !authorized {
			return fmt.Errorf("describe topic %s: %w", name, kerr.TopicAuthorizationFailed)
		}
	}
	return nil
}

// ObserveID returns the ID of a topic, or zero if the topic does not exist. It fails like [Observe], but
// works while a partition is offline.
func ObserveID(ctx context.Context, client *kgo.Client, name string) ([16]byte, error) {
	observed, err := ObserveIDs(ctx, client, name)
	if err != nil {
		return [16]byte{}, err
	}
	return observed[name].ID, observed.checkAuthorized(name)
}

// ObserveIDs is like [Observe], but leaves out the partitions, so its result is only for [AssessID]. It
// works while a partition is offline, and omits the topics that the client may not describe.
func ObserveIDs(ctx context.Context, client *kgo.Client, names ...string) (Observation, error) {
	if len(names) == 0 { // Kafka would describe every topic
		return Observation{}, nil
	}
	// kadm answers from the client's cache, which may still hold the ID of a deleted topic.
	req := kmsg.NewPtrMetadataRequest()
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	ctx, cancel := context.WithTimeout(ctx, visibleTimeout)
	defer cancel()
	for {
		resp, err := req.RequestWith(ctx, client)
		if err != nil {
			return nil, fmt.Errorf("describe topics: %w", err)
		}
		observed, err := parseMetadata(resp)
		if err == nil {
			return observed, nil
		}
		if !kerr.IsRetriable(err) || !sleep.For(ctx, 100*time.Millisecond) { // a new topic has no leader at first
			return nil, err
		}
	}
}

func parseMetadata(resp *kmsg.MetadataResponse) (Observation, error) {
	observed := Observation{}
	for _, t := range resp.Topics {
		switch err := kerr.ErrorForCode(t.ErrorCode); {
		case err == nil:
			observed[*t.Topic] = Topic{Exists: true, ID: t.TopicID}
		case errors.Is(err, kerr.UnknownTopicOrPartition):
			observed[*t.Topic] = Topic{}
		case !errors.Is(err, kerr.TopicAuthorizationFailed):
			return nil, fmt.Errorf("describe topic %s: %w", *t.Topic, err)
		}
	}
	return observed, nil
}
