package groupconsumer

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/failpoint"
	"github.com/ebbline/ebb/internal/kafkaclient"
	"github.com/ebbline/ebb/internal/logonce"
	"github.com/ebbline/ebb/internal/sleep"
)

// TopicPartition names a partition.
type TopicPartition struct {
	Topic     string
	Partition int32
}

// Offset is the next offset to read in a partition: all records before it are stored.
type Offset struct {
	TopicID [16]byte
	Next    int64
}

// Config of a Consumer.
type Config struct {
	// Brokers to begin with. Required.
	Brokers []string
	// Options are added to the client's, for TLS and SASL.
	Options []kgo.Opt
	// Group and Topics to read. Required.
	Group  string
	Topics []string
	// MaxPoll bounds the records of a poll. Zero means 500.
	MaxPoll int
	// Offsets returns the stored offsets. Required.
	Offsets func(ctx context.Context) (map[TopicPartition]Offset, error)
	// Since returns the time of the first record that the reader needs: partitions without a stored offset begin there. Nil means that they
	// begin with their first record.
	Since func(ctx context.Context) (time.Time, error)
	// StartBy returns the highest offset at which a partition without a stored offset may start,
	// whatever the timestamps of its records. Nil means no limit.
	StartBy func(ctx context.Context, topicID [16]byte, partition int32) (int64, error)
	// Handle stores records, in the order of each partition, and returns nil once they are stored. Required.
	Handle func(ctx context.Context, ids map[string][16]byte, records []*kgo.Record) error
	// Skip reports whether the reader ignores a record. Polls with only such records are handled twice a second at most, with the last of
	// each partition. It must be fast. Nil means that no record is ignored.
	Skip func(*kgo.Record) bool
	// Ready is called before each poll and may block, for back-pressure. Nil means always ready.
	Ready func(ctx context.Context) error
	// RetryBackoff is the first wait after a failed Handle, doubled up to 5 s. Zero means 100 ms.
	RetryBackoff time.Duration
	// FailureTimeout is how long Handle or Offsets may fail before the reader leaves its group, so that another member gets its partitions.
	// The reader joins again when Offsets succeeds. Zero means 30 s.
	FailureTimeout time.Duration
	// Logger logs what an operator should know. Nil means none.
	Logger *slog.Logger
}

func (c Config) withDefaults() Config {
	if c.MaxPoll == 0 {
		c.MaxPoll = 500
	}
	if c.RetryBackoff == 0 {
		c.RetryBackoff = 100 * time.Millisecond
	}
	if c.FailureTimeout == 0 {
		c.FailureTimeout = 30 * time.Second
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.Ready == nil {
		c.Ready = func(context.Context) error { return nil }
	}
	return c
}

func (c Config) validate() error {
	var problems []error
	for _, p := range []struct {
		bad  bool
		what string
	}{
		{len(c.Brokers) == 0, "Brokers is empty"},
		{c.Group == "", "Group is empty"},
		{len(c.Topics) == 0, "Topics is empty"},
		{c.Offsets == nil, "Offsets is nil"},
		{c.Handle == nil, "Handle is nil"},
	} {
		if p.bad {
			problems = append(problems, errors.New("groupconsumer: Config."+p.what))
		}
	}
	return errors.Join(problems...)
}

// Consumer reads topics as a member of one group. Create it with New, then call Run once.
type Consumer struct {
	cfg    Config
	client *kgo.Client
	stop   context.CancelCauseFunc

	mu      sync.Mutex
	admin   *kadm.Client
	ids     map[string][16]byte // topic ids at the last assignment
	skipped skippedRecords

	handleFailures, startFailures logonce.Failure
}

// commitInterval is short because a database that was set back is recognised by the offsets of its groups.
const commitInterval = 200 * time.Millisecond

// maxWait bounds the wait between attempts to store records.
const maxWait = 5 * time.Second

// New checks the configuration; it does not connect.
func New(cfg Config) (*Consumer, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	r := &Consumer{cfg: cfg.withDefaults(), ids: map[string][16]byte{},
		skipped: skippedRecords{newest: map[TopicPartition]*kgo.Record{}}}
	if err := kgo.ValidateOpts(append(append(r.options(), kgo.SeedBrokers(cfg.Brokers...)), cfg.Options...)...); err != nil {
		return nil, fmt.Errorf("kafka client of %s: %w", r.cfg.Group, err)
	}
	return r, nil
}

func (c *Consumer) options() []kgo.Opt {
	return []kgo.Opt{
		kgo.ClientID("ebb"),
		kgo.ConsumerGroup(c.cfg.Group),
		kgo.ConsumeTopics(c.cfg.Topics...),
		kgo.ConsumeStartOffset(kgo.NewOffset().AtStart()),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.BlockRebalanceOnPoll(),
		kgo.RebalanceTimeout(30 * time.Second),
		// The partitions of a dead member wait this long. A member that was only slow loses nothing but its partitions: its calls are
		// protected by their claims.
		kgo.SessionTimeout(10 * time.Second),
		kgo.HeartbeatInterval(2 * time.Second),
		kgo.AutoCommitMarks(),
		kgo.WithContext(kgo.PreCommitFnContext(context.Background(), c.markCommit)),
		kgo.AutoCommitInterval(commitInterval),
		kgo.AdjustFetchOffsetsFn(c.adjustOffsets),
		kgo.FetchMaxWait(500 * time.Millisecond),
		kgo.MetadataMaxAge(10 * time.Second), // bounds how long new partitions go unread
		kgo.MetadataMinAge(250 * time.Millisecond),
	}
}

// errFailureTimeout ends a membership: this member cannot store records.
var errFailureTimeout = errors.New("records could not be taken in for a while")

// Run reads until ctx ends; then it leaves the group and returns nil. It returns an error if it cannot continue.
func (c *Consumer) Run(ctx context.Context) error {
	for {
		err := c.runMember(ctx)
		if !errors.Is(err, errFailureTimeout) {
			return err
		}
		c.cfg.Logger.ErrorContext(ctx, "left the group, so that others may get its partitions", "group", c.cfg.Group, "reason", err)
		for wait := c.cfg.RetryBackoff; ; wait = min(2*wait, maxWait) {
			if !sleep.For(ctx, wait) {
				return nil
			}
			if _, err := c.cfg.Offsets(ctx); err == nil {
				break
			}
		}
		c.cfg.Logger.InfoContext(ctx, "joins the group again", "group", c.cfg.Group)
	}
}

// runMember reads until the membership ends.
func (c *Consumer) runMember(ctx context.Context) error {
	ctx, c.stop = context.WithCancelCause(ctx)
	defer c.stop(nil)
	if err := c.join(); err != nil {
		return err
	}
	defer c.client.CloseAllowingRebalance()
	for ctx.Err() == nil {
		if err := c.cfg.Ready(ctx); err != nil {
			break
		}
		c.poll(ctx)
		c.client.AllowRebalance()
	}
	c.commit(ctx)
	if cause := context.Cause(ctx); !errors.Is(cause, context.Canceled) {
		return cause
	}
	return nil
}

// handleOnce may be repeated even after the records are stored: Handle is idempotent.
func (c *Consumer) handleOnce(ctx context.Context, records []*kgo.Record) error {
	if err := failpoint.HitIn("groupconsumer.before-handle", c.cfg.Group); err != nil {
		return err
	}
	if err := c.cfg.Handle(ctx, c.topicIDs(), records); err != nil {
		return err
	}
	return failpoint.HitIn("groupconsumer.after-handle", c.cfg.Group)
}

// join creates the client, which joins its group at once: the lock delays the first assignment until both clients are set.
func (c *Consumer) join() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	client, err := kafkaclient.New(c.cfg.Brokers, c.cfg.Options, c.options()...)
	if err != nil {
		return fmt.Errorf("kafka client of %s: %w", c.cfg.Group, err)
	}
	c.client, c.admin = client, kadm.NewClient(client)
	clear(c.skipped.newest)
	return nil
}

// commit commits the group's offsets if possible; the saga store has them anyway.
func (c *Consumer) commit(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second)
	defer cancel()
	if err := c.client.CommitMarkedOffsets(kgo.PreCommitFnContext(ctx, c.markCommit)); err != nil {
		c.cfg.Logger.DebugContext(ctx, "group offsets were not committed at the end", "group", c.cfg.Group, "error", err)
	}
}

// poll polls once and stores the records.
func (c *Consumer) poll(ctx context.Context) {
	fetches := c.fetch(ctx)
	if fetches.IsClientClosed() || ctx.Err() != nil {
		return
	}
	c.report(ctx, fetches)
	if records := c.deferSkipped(fetches.Records(), time.Now()); len(records) > 0 {
		c.handle(ctx, records)
	}
}

// report logs failed fetches. It waits briefly, since a fetch that fails at once would be repeated at once.
func (c *Consumer) report(ctx context.Context, fetches kgo.Fetches) {
	failed := false
	fetches.EachError(func(topic string, partition int32, err error) {
		failed = true
		c.cfg.Logger.WarnContext(ctx, "fetch failed", "group", c.cfg.Group, "topic", topic, "partition", partition, "error", err)
		if errors.Is(err, kerr.UnknownTopicID) {
			c.compareTopics(ctx)
		}
	})
	if failed && ctx.Err() == nil && len(fetches.Records()) == 0 {
		sleep.For(ctx, c.cfg.RetryBackoff)
	}
}

const notHandled = "records are not taken in"

// handle calls Handle until the records are stored or the reader stops.
func (c *Consumer) handle(ctx context.Context, records []*kgo.Record) {
	wait, begun := c.cfg.RetryBackoff, time.Now()
	for {
		err := c.handleOnce(ctx, records)
		c.handleFailures.Observe(ctx, c.cfg.Logger, err, notHandled, "group", c.cfg.Group)
		if err == nil {
			c.client.MarkCommitRecords(records...)
			return
		}
		if ctx.Err() != nil {
			return
		}
		if c.timedOut(begun) {
			return
		}
		sleep.For(ctx, wait)
		wait = min(2*wait, maxWait)
	}
}

// timedOut ends the membership if the failure that began at since has lasted too long, and reports whether it did.
func (c *Consumer) timedOut(since time.Time) bool {
	if time.Since(since) < c.cfg.FailureTimeout {
		return false
	}
	c.stop(errFailureTimeout)
	return true
}
