package worker

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/process/sleep"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

func (c *Consumer) storedOffsets(ctx context.Context) (map[topics.TopicPartition]topics.Position, error) {
	return c.calls.cfg.Store.Inbox.Offsets(ctx, c.group)
}

// addedAt returns the time the destination was first registered. It receives events from then on.
func (c *Consumer) addedAt(ctx context.Context) (time.Time, error) {
	v, err := c.calls.cfg.Store.Definitions.VersionOf(ctx, c.calls.dest.Name, 1)
	if err != nil {
		return time.Time{}, err
	}
	return v.AppliedAt, nil
}

// addedOffset returns a partition's end offset at the time the destination was added, or 0 if that
// is unknown.
func (c *Consumer) addedOffset(ctx context.Context, topicID [16]byte, partition int32) (int64, error) {
	v, err := c.calls.cfg.Store.Definitions.VersionOf(ctx, c.calls.dest.Name, 1)
	if err != nil {
		return 0, err
	}
	if !v.Watermark.Covers(topicID) {
		return 0, nil
	}
	return v.Watermark.Ends[partition], nil
}

// isNew reports whether the destination has no stored offsets. Otherwise a missing topic was lost,
// and creating it would hide that.
func (c *Consumer) isNew(ctx context.Context) bool {
	read, err := c.storedOffsets(ctx)
	return err == nil && len(read) == 0
}

// readTopic consumes the source's topic until ctx is canceled.
func (c *Consumer) readTopic(ctx context.Context, source *sources.Version) error {
	c.awaitUnroutedEvents(ctx)
	if ctx.Err() != nil {
		return nil
	}
	c.failing.Store(nil)
	reader, err := c.newReader(source)
	if err != nil {
		return err
	}
	c.peers.join(c.calls.dest.Name)
	defer c.peers.leave(c.calls.dest.Name)
	return reader.Run(ctx)
}

// intakeStats counts what has been ingested since the last backlog check. Only the consume loop
// uses it.
type intakeStats struct {
	checkedAt time.Time
	events    int
}

// ready blocks until the consumer should poll.
func (c *Consumer) ready(ctx context.Context, caughtUp bool) error {
	name := c.calls.dest.Name
	c.peers.setPolling(name, false)
	defer c.peers.setPolling(name, true)
	if caughtUp {
		c.peers.rest(ctx, name, restFor(c.calls.cfg.Store.Definitions.DestinationCount()))
	}
	c.peers.setWatching(name, false)
	err := c.awaitCapacity(ctx)
	c.peers.setWatching(name, caughtUp)
	return err
}

// awaitCapacity blocks while the destination is overloaded, so that lag stays visible in Kafka. It checks
// the backlog at first and after significant intake, occasionally after less, and not after none.
func (c *Consumer) awaitCapacity(ctx context.Context) error {
	const (
		retryInterval  = 50 * time.Millisecond
		checkInterval  = time.Second
		reportInterval = 5 * time.Second
	)
	if c.since.events == 0 && !c.since.checkedAt.IsZero() {
		return ctx.Err()
	}
	if c.since.events <= c.cfg.MaxDue/10 && time.Since(c.since.checkedAt) < checkInterval {
		return ctx.Err()
	}
	store := c.calls.cfg.Store
	name := c.calls.dest.Name
	for {
		due, err := store.Workers.CountDue(ctx, name, c.cfg.MaxDue+1)
		c.since = intakeStats{checkedAt: time.Now()}
		if err != nil {
			return ctx.Err() // ingestion will report a database outage
		}
		if due <= c.cfg.MaxDue {
			return ctx.Err()
		}
		if time.Since(c.reportedAt) > reportInterval {
			if err := store.Workers.ReportBackpressure(ctx, name); err == nil {
				c.reportedAt = time.Now()
			}
		}
		if !sleep.For(ctx, retryInterval) {
			return ctx.Err()
		}
	}
}

// handleRecords stores the records of a poll. It decodes only the events that the destination needs.
func (c *Consumer) handleRecords(ctx context.Context, source *sources.Version, ids map[string][16]byte, records []*kgo.Record) error {
	name := c.calls.dest.Name
	poll := sagastore.Poll{Reader: sagastore.Reader{Name: c.group, Destination: name, TopicIDs: ids}, Source: source}
	needed := c.peers.omitStored(&poll, records)
	needsBody := func(e *sagastore.Event) bool { return c.calls.cfg.Store.Definitions.NeedsBody(name, e) }
	err := c.storeRecords(ctx, poll, needed, needsBody)
	if errors.Is(err, sagastore.ErrBodyOmitted) { // the subscriptions have just changed
		return c.storeRecords(ctx, sagastore.Poll{Reader: poll.Reader, Source: source}, records, nil)
	}
	return err
}

// storeRecords adds records to a poll and stores it.
func (c *Consumer) storeRecords(
	ctx context.Context, poll sagastore.Poll, records []*kgo.Record, needsBody func(*sagastore.Event) bool,
) error {
	mapping := inbox.NewMapping(c.calls.cfg.Namespace, poll.Source.Spec, c.cfg.Decoder)
	mapping.NeedsBody = needsBody
	list, err := mapping.Records(ctx, records)
	if err != nil {
		return err
	}
	c.calls.size.observeEvents(list)
	poll.Records = append(poll.Records, list...)
	got, err := c.ingest(ctx, poll, c.peers.fetching(poll.Reader.TopicIDs, records, list))
	if err != nil {
		return err
	}
	c.peers.noteStored(poll.Reader.TopicIDs, records, list)
	c.recordIntake(ctx, got, countTombstones(records, list))
	return nil
}

// countTombstones counts the skipped records with a null value. Other null values are events
// without a payload, or dead letters.
func countTombstones(records []*kgo.Record, mapped []sagastore.Record) (n int) {
	for i, r := range records {
		if r.Value == nil && mapped[i].Skip {
			n++
		}
	}
	return n
}

// IngestError returns the error from the latest attempt to store records, if any. It is intended
// for readiness checks. Records that could not be stored remain in Kafka.
func (c *Consumer) IngestError() error {
	if err := c.failing.Load(); err != nil && *err != nil {
		return fmt.Errorf("failed to process records; retrying: %w", *err)
	}
	return c.follower.Err()
}

// recordIntake updates the metrics and logs dead letters.
func (c *Consumer) recordIntake(ctx context.Context, got sagastore.IngestResult, tombstones int) {
	c.since.events += got.Events
	c.calls.cfg.Metrics.observeIngest(c.calls.dest.Name, got, tombstones)
	if got.DeadLetters > 0 {
		c.calls.log.WarnContext(ctx, "stored invalid records as dead letters", "count", got.DeadLetters)
	}
}

// ingest stores the records and starts any steps that are immediately due. See poll.expected.
func (c *Consumer) ingest(ctx context.Context, poll sagastore.Poll, expected []any) (sagastore.IngestResult, error) {
	if c.cfg.ReadOnly {
		return c.calls.record.submitPoll(ctx, poll, expected)
	}
	slots, _ := c.calls.reserve(fromQueue, c.calls.cfg.Batch)
	defer func() { c.calls.unreserve(fromQueue, slots) }()
	started := time.Now()
	poll.Claim = c.calls.claimRequest(slots)
	got, err := c.calls.record.submitPoll(ctx, poll, expected)
	if err == nil {
		c.calls.start(fromQueue, got.Claimed, started)
		slots -= len(got.Claimed)
	}
	return got, err
}
