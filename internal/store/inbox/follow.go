package inbox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/loop"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// Follower runs a reader of a source's topic, and restarts it whenever the source changes.
type Follower struct {
	process.Env
	Store     *sagastore.Store
	Aggregate string
	// Create reports whether a missing topic should be created. It does not apply to a team's own
	// topic. If nil, no topic is created.
	Create func(ctx context.Context) bool
	// Read consumes the source's topic until ctx is canceled.
	Read func(ctx context.Context, source *sources.Version) error

	blocked atomic.Pointer[error]
}

// Err returns the reason why the topic is not being read, if any.
func (f *Follower) Err() error {
	if err := f.blocked.Load(); err != nil {
		return *err
	}
	return nil
}

// Run returns nil when ctx is canceled, or the error of Read.
func (f *Follower) Run(ctx context.Context) error {
	var failures loop.Failure
	for ctx.Err() == nil {
		var source *sources.Version
		for set := range f.Store.Definitions.SourceFollower().Follow(ctx) {
			var err error
			source, err = f.prepare(ctx, set.Get(f.Aggregate))
			f.blocked.Store(&err)
			failures.Observe(ctx, f.Logger, err, "failed to read source", "source", f.Aggregate)
			if source != nil {
				break
			}
		}
		if source == nil {
			break
		}
		if err := f.read(ctx, source); err != nil {
			return err
		}
	}
	return nil
}

// prepare returns source, or nil if its topic cannot be read.
func (f *Follower) prepare(ctx context.Context, source *sources.Version) (*sources.Version, error) {
	if !source.IsExternal() && (source.Removed || f.Create == nil || !f.Create(ctx)) {
		return source, nil
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	client, err := f.Kafka.NewClient()
	if err != nil {
		return nil, err
	}
	defer client.Close()
	topic := source.Topic(f.Namespace)
	if !source.IsExternal() {
		if err := topics.EnsureDefault(ctx, client, f.Namespace, topic); err != nil {
			f.Logger.WarnContext(ctx, "failed to create topic", "topic", topic, "error", err)
		}
		return source, nil
	}
	details, err := kadm.NewClient(client).ListTopics(ctx, topic)
	err = cmp.Or(err, details[topic].Err)
	switch {
	case err == nil:
		return source, nil
	case source.Removed:
		return nil, nil //nolint:nilnil // the topic of a removed source need not exist
	case errors.Is(err, kerr.UnknownTopicOrPartition):
		return nil, fmt.Errorf("source %s: topic %s does not exist, and Ebb does not create a service's topic", f.Aggregate, topic)
	}
	return nil, fmt.Errorf("source %s: describe topic %s: %w", f.Aggregate, topic, err)
}

// read runs Read until it fails, ctx is canceled or the source changes.
func (f *Follower) read(ctx context.Context, source *sources.Version) error {
	reading, stop := context.WithCancel(ctx)
	done := make(chan error, 1)
	go func() {
		defer stop()
		done <- f.Read(reading, source)
	}()
	for set := range f.Store.Definitions.SourceFollower().Follow(reading) {
		if !set.IsLatest(source) {
			break
		}
	}
	stop()
	return <-done
}

// AwaitRestart returns the error of a Follower's record handler. If the source has changed, it first
// waits for the Follower to cancel ctx, because a retry would fail in the same way.
func AwaitRestart(ctx context.Context, err error) error {
	if errors.Is(err, sagastore.ErrSourceChanged) {
		<-ctx.Done()
		return ctx.Err()
	}
	return err
}
