package compensator

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/kafka/groupconsumer"
	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/process/loop"
	"github.com/ebbline/ebb/internal/process/sleep"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
)

// restartDelay is the delay before a source's failed reader is restarted.
const restartDelay = 5 * time.Second

// cancelPollInterval saves a fetch for each event of a busy source. It rarely delays a cancel, because
// the consumers of the destinations also apply them.
const cancelPollInterval = 100 * time.Millisecond

// limitPollInterval is how often a reader that has paused at sagastore.MaxUnmentioned checks whether it can resume.
const limitPollInterval = time.Second

// readerConfig returns the settings that all of the compensator's consumer groups share.
func (c *Compensator) readerConfig(group string, subscribed ...string) groupconsumer.Config {
	return groupconsumer.Config{
		Env: c.cfg.Env, Group: group, Topics: subscribed,
		Budget: c.cfg.Process.Budget(),
		Losses: inbox.Losses{Store: c.cfg.Store, Group: group},
		Offsets: func(ctx context.Context) (map[topics.TopicPartition]topics.Position, error) {
			return c.cfg.Store.Inbox.Offsets(ctx, group)
		},
	}
}

// newSignalReader returns the reader of the compensation topic.
func (c *Compensator) newSignalReader() (*groupconsumer.Consumer, error) {
	s := &signals{cfg: c.cfg}
	cfg := c.readerConfig(c.cfg.Namespace.CompensatorGroup(), c.cfg.Namespace.Topic(schemas.AggregateCompensation))
	cfg.Skip = isTombstone
	cfg.Handle = s.handleRecords
	return groupconsumer.New(cfg)
}

// runCancelReaders runs the readers that the registered sources require, until ctx is canceled.
func (c *Compensator) runCancelReaders(ctx context.Context) {
	var readers sync.WaitGroup
	defer readers.Wait()
	for set := range c.cfg.Store.Definitions.SourceFollower().Follow(ctx) {
		c.followSources(ctx, set, &readers)
	}
}

// cancelReader reads the cancels of one source. Each source has its own consumer group, so that a
// missing or unreadable topic affects no other.
type cancelReader struct {
	follower *inbox.Follower
	stop     context.CancelFunc
	err      error // guarded by Compensator.mu
}

// followSources starts and stops the readers of the sources' cancels.
func (c *Compensator) followSources(ctx context.Context, set sources.Set, readers *sync.WaitGroup) {
	c.mu.Lock()
	defer c.mu.Unlock()
	next := map[string]*cancelReader{}
	for _, v := range set.Active() {
		next[v.Aggregate] = c.cancels[v.Aggregate]
		if next[v.Aggregate] != nil {
			continue
		}
		own, stop := context.WithCancel(ctx)
		r := &cancelReader{stop: stop}
		r.follower = &inbox.Follower{
			Env: c.cfg.Env, Store: c.cfg.Store, Aggregate: v.Aggregate,
			Read: func(ctx context.Context, source *sources.Version) error { return c.readCancels(ctx, r, source) },
		}
		next[v.Aggregate] = r
		readers.Go(func() { c.supervise(own, r) })
	}
	for aggregate, r := range c.cancels {
		if next[aggregate] == nil {
			r.stop()
		}
	}
	c.cancels = next
}

func (c *Compensator) supervise(ctx context.Context, r *cancelReader) {
	for ctx.Err() == nil {
		if err := r.follower.Run(ctx); err != nil && ctx.Err() == nil {
			c.setError(r, err)
			c.cfg.Logger.ErrorContext(ctx, "failed to read cancels; restarting", "source", r.follower.Aggregate, "error", err)
			sleep.For(ctx, restartDelay)
		}
	}
}

func (c *Compensator) setError(r *cancelReader, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	r.err = err
	if err != nil {
		r.err = fmt.Errorf("source %s: failed to read cancels: %w", r.follower.Aggregate, err)
	}
}

// readCancels consumes a source's topic, starting at the source's registration. It applies the
// cancels, and stores the events that no file mentions as dead letters. If a pivot may decide a cancel, it
// also starts the sagas of the events that precede it.
func (c *Compensator) readCancels(ctx context.Context, r *cancelReader, source *sources.Version) error {
	set, err := c.cfg.Store.Definitions.Sources(ctx)
	if err != nil {
		return err
	}
	ns := c.cfg.Namespace
	mapping := inbox.NewMapping(ns, source.Spec, c.cfg.Decoder)
	cfg := c.readerConfig(ns.CancelGroup(source.Aggregate), source.Topic(ns))
	added := set.LastAdded(ns, source)
	cfg.Since = func(context.Context) (time.Time, error) { return added.AppliedAt, nil }
	cfg.MaxStartOffset = func(_ context.Context, topicID [16]byte, partition int32) (int64, error) {
		if w := sagastore.WatermarkOf(added); w.Covers(topicID) {
			return w.Ends[partition], nil
		}
		return 0, nil
	}
	mayBeAtLimit := true // a poll without dead letters saves the query
	cfg.Ready = func(ctx context.Context, caughtUp bool) error {
		if mayBeAtLimit {
			c.makeRoomForUnmentioned(ctx, source.Aggregate)
			mayBeAtLimit = false
		}
		if caughtUp {
			sleep.For(ctx, cancelPollInterval)
		}
		return ctx.Err()
	}
	var reader *groupconsumer.Consumer
	undecoded := inbox.NewMapping(ns, source.Spec, nil)
	cfg.Skip = func(r *kgo.Record) bool {
		if mapping.MayCancel(r) || c.cfg.Store.Definitions.SpansEvents(source.Aggregate) {
			return false
		}
		label, err := undecoded.Label(ctx, r)
		if err != nil {
			return false
		}
		return label == nil || !c.cfg.Store.Definitions.IsUnmentioned(source.Aggregate, label, reader.TopicID(r.Topic))
	}
	cfg.Handle = func(ctx context.Context, ids map[string][16]byte, records []*kgo.Record) error {
		read := mapping.Cancels
		if c.cfg.Store.Definitions.SpansEvents(source.Aggregate) {
			read = mapping.LabeledRecords
		}
		list, err := read(ctx, records)
		if err == nil {
			var got []sagastore.IngestResult
			got, err = c.cfg.Store.Inbox.Ingest(ctx, sagastore.Poll{
				Reader: sagastore.Reader{Name: cfg.Group, TopicIDs: ids}, Records: list, Source: source, RejectUnmentioned: true,
			})
			mayBeAtLimit = err != nil || got[0].DeadLetters > 0
		}
		err = inbox.AwaitRestart(ctx, err)
		if ctx.Err() == nil {
			c.setError(r, err)
		}
		return err
	}
	reader, err = groupconsumer.New(cfg)
	if err != nil {
		return err
	}
	c.setError(r, nil)
	return reader.Run(ctx)
}

// makeRoomForUnmentioned waits until a source is below sagastore.MaxUnmentioned, or ctx is canceled. Its
// cancels do not wait, because the consumers of the destinations also apply them.
//
// It also deletes the dead letters that the files excuse. A restore brings those back, and a poll that began before
// a name was listed under ignore may store more.
func (c *Compensator) makeRoomForUnmentioned(ctx context.Context, source string) {
	var failures loop.Failure
	for {
		deleteErr := c.cfg.Store.DeadLetters.DeleteExcused(ctx)
		reached, countErr := c.cfg.Store.DeadLetters.AtUnmentionedLimit(ctx, source)
		err := errors.Join(deleteErr, countErr)
		failures.Observe(ctx, c.cfg.Logger, err, "failed to check dead letters", "source", source)
		if err == nil && !reached {
			return
		}
		if !sleep.For(ctx, limitPollInterval) {
			return
		}
	}
}

// SourcesErr is a readiness check. It returns an error while the cancels of some source cannot be
// read.
func (c *Compensator) SourcesErr() (err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range c.cancels {
		err = errors.Join(err, r.err, r.follower.Err())
	}
	return err
}
