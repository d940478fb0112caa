package groupconsumer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/failpoint"
	"github.com/ebbline/ebb/internal/process/loop"
	"github.com/ebbline/ebb/internal/process/sleep"
)

// Config configures a Consumer.
type Config struct {
	process.Env
	// Group is the consumer group to join, and Topics lists the topics to consume. Both are
	// required.
	Group  string
	Topics []string
	// MaxPoll is the maximum number of records per poll. Defaults to 500.
	MaxPoll int
	// Groups is the number of groups like this one. With many, each sends fewer requests while it is
	// idle, and takes a few seconds longer to take over a partition.
	Groups int
	// Budget is shared with the process's other consumers. Handle holds part of it, so it must not
	// wait for a slow external system. If nil, only MaxPoll and the client's defaults apply.
	Budget *Budget
	// Offsets returns the position in each partition up to which records have been stored. Required.
	Offsets func(ctx context.Context) (map[topics.TopicPartition]topics.Position, error)
	// Since returns the timestamp at which to start consuming partitions that have no stored
	// offset. If nil, they start at their first record.
	Since func(ctx context.Context) (time.Time, error)
	// MaxStartOffset returns the highest offset at which a partition without a stored offset may
	// start, regardless of record timestamps. If nil, there is no limit.
	MaxStartOffset func(ctx context.Context, topicID [16]byte, partition int32) (int64, error)
	// Losses stores the evidence of lost records. If nil, a loss is only logged.
	Losses Losses
	// Handle receives records in per-partition order and returns nil once it has stored them.
	// A transaction marker has a null key and value. Required.
	Handle func(ctx context.Context, ids map[string][16]byte, records []*kgo.Record) error
	// Skip reports whether the consumer ignores a record. It must be fast. Polls that contain only
	// ignored records are passed to Handle at most twice a second, reduced to the last record of
	// each partition. If nil, no records are ignored.
	Skip func(*kgo.Record) bool
	// Ready is called before each poll and may block, to apply backpressure or to let records
	// accumulate. caughtUp reports whether the last poll returned all the records that its partitions
	// held when they were fetched. Optional.
	Ready func(ctx context.Context, caughtUp bool) error
	// RetryBackoff is the initial delay after Handle fails. It doubles up to 5s. Defaults to 100ms.
	RetryBackoff time.Duration
	// FailureTimeout is how long Handle or Offsets may keep failing before the consumer leaves its
	// group so that another member can take over its partitions. It rejoins once Offsets succeeds.
	// Defaults to 30s.
	FailureTimeout time.Duration
}

func (c Config) withDefaults() Config {
	c.MaxPoll = cmp.Or(c.MaxPoll, 500)
	c.RetryBackoff = cmp.Or(c.RetryBackoff, 100*time.Millisecond)
	c.FailureTimeout = cmp.Or(c.FailureTimeout, 30*time.Second)
	if c.Ready == nil {
		c.Ready = func(context.Context, bool) error { return nil }
	}
	return c
}

func (c Config) validate() error {
	var problems []error
	for _, p := range []struct {
		bad  bool
		what string
	}{
		{len(c.Kafka.Brokers) == 0, "Kafka.Brokers is empty"},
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
	buffer *fetchBuffer // nil without a budget
	// marked is signaled when records have been marked for the group commit.
	marked chan struct{}

	mu      sync.Mutex
	ids     map[string][16]byte // topic IDs as of the last assignment
	skipped skippedRecords
	// positions holds the offset that follows the last polled record of each partition.
	positions map[topics.TopicPartition]int64

	handleFailures, startFailures loop.Failure
}

// commitInterval is short because group offsets are used to detect that the database was restored
// to an earlier state.
const commitInterval = 200 * time.Millisecond

// autoCommitInterval is long because the client's timer also runs while the consumer is idle. Marked
// records are committed after commitInterval.
const autoCommitInterval = 5 * time.Second

// maxWait is the maximum backoff between attempts to store records.
const maxWait = 5 * time.Second

// New validates cfg and returns a Consumer. It does not connect.
func New(cfg Config) (*Consumer, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	r := &Consumer{cfg: cfg.withDefaults(), ids: map[string][16]byte{}, marked: make(chan struct{}, 1),
		skipped: skippedRecords{latest: map[topics.TopicPartition]*kgo.Record{}}, positions: map[topics.TopicPartition]int64{}}
	if err := cfg.Kafka.Validate(r.options()...); err != nil {
		return nil, fmt.Errorf("create Kafka client for %s: %w", r.cfg.Group, err)
	}
	return r, nil
}

// idleFetchInterval is the average time between the idle fetches of all groups together, if there are many groups.
const idleFetchInterval = 25 * time.Millisecond

func (c *Consumer) options() []kgo.Opt {
	idle := time.Duration(c.cfg.Groups) * idleFetchInterval
	return []kgo.Opt{
		kgo.ClientID(clientID()),
		kgo.DisableClientMetrics(), // KIP-714 telemetry costs a compressor of almost 1 MB per client
		kgo.Balancers(newAlignedBalancer()),
		kgo.ConsumerGroup(c.cfg.Group),
		kgo.ConsumeTopics(c.cfg.Topics...),
		kgo.ConsumeStartOffset(kgo.NewOffset().AtStart()),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		// Records of aborted transactions are not events. Transaction markers are kept, so that the
		// stored offset can reach the end of the partition.
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.KeepControlRecords(),
		kgo.BlockRebalanceOnPoll(),
		kgo.RebalanceTimeout(30 * time.Second),
		// A dead member's partitions are reassigned after this timeout. Evicting a member that is
		// merely slow is safe, because its calls are protected by their claims.
		kgo.SessionTimeout(10 * time.Second),
		kgo.HeartbeatInterval(min(max(idle, 2*time.Second), 3*time.Second)),
		kgo.AutoCommitMarks(),
		kgo.WithContext(kgo.PreCommitFnContext(context.Background(), c.markCommit)),
		kgo.AutoCommitInterval(autoCommitInterval),
		kgo.AdjustFetchOffsetsFn(c.adjustOffsets),
		// A fetch returns as soon as there are records. This only bounds how long a partition that is
		// assigned during a fetch waits for the next one.
		kgo.FetchMaxWait(min(max(idle, 2*time.Second), 5*time.Second)),
		kgo.MetadataMaxAge(10 * time.Second), // bounds how long new partitions go unread
		kgo.MetadataMinAge(250 * time.Millisecond),
	}
}

// errFailureTimeout makes a member that cannot store records leave the group.
var errFailureTimeout = errors.New("record processing exceeded the failure timeout")

// Run consumes until ctx is canceled, then leaves the group and returns nil. It returns an error if
// it cannot continue.
func (c *Consumer) Run(ctx context.Context) error {
	for {
		err := c.runMember(ctx)
		if !errors.Is(err, errFailureTimeout) {
			return err
		}
		c.cfg.Logger.ErrorContext(ctx, "left consumer group to release its partitions", "group", c.cfg.Group, "reason", err)
		for wait := c.cfg.RetryBackoff; ; wait = min(2*wait, maxWait) {
			if !sleep.For(ctx, wait) {
				return nil
			}
			if _, err := c.cfg.Offsets(ctx); err == nil {
				break
			}
		}
		c.cfg.Logger.InfoContext(ctx, "rejoining consumer group", "group", c.cfg.Group)
	}
}

// runMember joins the group and consumes until it has to leave.
func (c *Consumer) runMember(ctx context.Context) error {
	ctx, c.stop = context.WithCancelCause(ctx)
	defer c.stop(nil)
	if err := c.join(); err != nil {
		return err
	}
	defer c.client.CloseAllowingRebalance()
	if b := c.cfg.Budget; b != nil {
		b.members.Add(1)
		defer b.members.Add(-1)
	}
	committing, stopCommitting := context.WithCancel(ctx)
	var committer sync.WaitGroup
	committer.Go(func() { c.commitMarked(committing) })
	caughtUp := false
	for ctx.Err() == nil {
		if err := c.cfg.Ready(ctx, caughtUp); err != nil {
			break
		}
		caughtUp = c.poll(ctx)
		c.client.AllowRebalance()
	}
	stopCommitting()
	committer.Wait()
	c.commit(ctx)
	if cause := context.Cause(ctx); !errors.Is(cause, context.Canceled) {
		return cause
	}
	return nil
}

// handleOnce is safe to retry even after the records are stored, because Handle is idempotent.
func (c *Consumer) handleOnce(ctx context.Context, records []*kgo.Record) error {
	if err := failpoint.HitIn("groupconsumer.before-handle", c.cfg.Group); err != nil {
		return err
	}
	if err := c.cfg.Handle(ctx, c.topicIDs(), records); err != nil {
		return err
	}
	return failpoint.HitIn("groupconsumer.after-handle", c.cfg.Group)
}

// join creates the client, which joins the group immediately. Holding the lock delays the first
// assignment until c.client is set.
func (c *Consumer) join() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	options := c.options()
	if c.cfg.Budget != nil {
		c.buffer = &fetchBuffer{budget: c.cfg.Budget}
		options = append(options, c.buffer.options()...)
	}
	client, err := c.cfg.Kafka.NewClient(options...)
	if err != nil {
		return fmt.Errorf("create Kafka client for %s: %w", c.cfg.Group, err)
	}
	c.client = client
	clear(c.skipped.latest)
	return nil
}

// commitMarked commits the group's offsets shortly after records are marked, until ctx is canceled.
func (c *Consumer) commitMarked(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.marked:
		}
		if !sleep.For(ctx, commitInterval) {
			return
		}
		if err := c.client.CommitMarkedOffsets(kgo.PreCommitFnContext(ctx, c.markCommit)); err != nil {
			c.cfg.Logger.DebugContext(ctx, "failed to commit group offsets", "group", c.cfg.Group, "error", err)
			c.requestCommit()
		}
	}
}

func (c *Consumer) requestCommit() {
	select {
	case c.marked <- struct{}{}:
	default:
	}
}

// commit commits the group's offsets on a best-effort basis, since the saga store also has them.
func (c *Consumer) commit(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second)
	defer cancel()
	if err := c.client.CommitMarkedOffsets(kgo.PreCommitFnContext(ctx, c.markCommit)); err != nil {
		c.cfg.Logger.DebugContext(ctx, "failed to commit group offsets on shutdown", "group", c.cfg.Group, "error", err)
	}
}

// poll polls once and stores the records. See Config.Ready for the result.
func (c *Consumer) poll(ctx context.Context) (caughtUp bool) {
	fetches, release := c.take(ctx)
	defer release()
	if fetches.IsClientClosed() || ctx.Err() != nil {
		return false
	}
	c.report(ctx, fetches)
	if !c.storeLosses(ctx, fetches, release) {
		return false
	}
	fetches.EachRecord(func(r *kgo.Record) {
		if r.Attrs.IsControl() {
			r.Key = nil
			r.Value = nil
		}
	})
	if records := c.deferSkipped(fetches.Records(), time.Now()); len(records) > 0 {
		c.handle(ctx, records, release)
	}
	return reachesEnd(fetches)
}

// reachesEnd reports whether there are records, and they extend to the end of each of their partitions.
func reachesEnd(fetches kgo.Fetches) bool {
	remaining := map[topics.TopicPartition]int64{} // a poll may return a partition in several parts
	fetches.EachPartition(func(p kgo.FetchTopicPartition) {
		if n := len(p.Records); n > 0 {
			remaining[topics.TopicPartition{Topic: p.Topic, Partition: p.Partition}] = p.LastStableOffset - p.Records[n-1].Offset - 1
		}
	})
	for _, n := range remaining {
		if n > 0 {
			return false
		}
	}
	return len(remaining) > 0
}

// report logs failed fetches and backs off briefly to avoid a busy loop.
func (c *Consumer) report(ctx context.Context, fetches kgo.Fetches) {
	failed := false
	fetches.EachError(func(topic string, partition int32, err error) {
		if errors.Is(err, errBufferFull) {
			return
		}
		failed = true
		c.cfg.Logger.WarnContext(ctx, "fetch failed", "group", c.cfg.Group, "topic", topic, "partition", partition, "error", err)
	})
	if failed && ctx.Err() == nil && len(fetches.Records()) == 0 {
		sleep.For(ctx, c.cfg.RetryBackoff)
	}
}

const msgHandleFailed = "failed to process records"

// handle retries Handle until the records are stored or the consumer stops. It releases the budget
// between attempts, so that a failing consumer does not block the others.
func (c *Consumer) handle(ctx context.Context, records []*kgo.Record, release func()) {
	wait := c.cfg.RetryBackoff
	start := time.Now()
	for {
		err := c.handleOnce(ctx, records)
		release()
		c.handleFailures.Observe(ctx, c.cfg.Logger, err, msgHandleFailed, "group", c.cfg.Group)
		if err == nil {
			c.client.MarkCommitRecords(records...)
			c.requestCommit()
			return
		}
		if ctx.Err() != nil {
			return
		}
		if c.timedOut(start) {
			return
		}
		sleep.For(ctx, wait)
		wait = min(2*wait, maxWait)
		release, err = c.cfg.Budget.acquire(ctx, sizeOf(records))
		if err != nil {
			return
		}
	}
}

// timedOut reports whether a failure that started at since has exceeded FailureTimeout. If so, it
// makes the consumer leave the group.
func (c *Consumer) timedOut(since time.Time) bool {
	if time.Since(since) < c.cfg.FailureTimeout {
		return false
	}
	c.stop(errFailureTimeout)
	return true
}
