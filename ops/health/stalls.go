package health

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/loop"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/kafka/topicread"
)

const (
	// StallTimeout is how long a partition may have unread records without progress. It is longer
	// than the rebalance after a consumer is killed.
	StallTimeout   = 30 * time.Second
	sampleInterval = 5 * time.Second
	// maxMarkers is the largest lag that is fetched to see whether it contains only transaction
	// markers.
	maxMarkers = 16
)

// LagTracker records how long each partition has had unread records at the same offset. Multiple
// processes may run one concurrently.
type LagTracker struct {
	process.Env

	previous map[Lag]contents
	err      atomic.Pointer[error]
}

// contents describes what a Lag's offset range is known to contain.
type contents int

const (
	unfetched contents = iota
	hasRecords
	onlyMarkers
)

// Run samples the lag until ctx is canceled.
func (t *LagTracker) Run(ctx context.Context) error {
	client, err := t.Kafka.NewMetadataClient()
	if err != nil {
		return err
	}
	defer client.Close()
	succeeded := time.Now()
	samples := loop.Loop{
		Name: "sample consumer lag", Interval: sampleInterval, Timeout: writeTimeout, WaitFirst: true, LogOnly: true, Logger: t.Logger,
	}
	samples.Run(ctx, func(ctx context.Context) error {
		err := t.Sample(ctx, client)
		switch {
		case err == nil:
			succeeded = time.Now()
			t.err.Store(nil)
		case time.Since(succeeded) > StallTimeout:
			t.err.Store(&err)
		}
		return err
	})
	return nil
}

// Err returns the last error if Run has failed to sample for so long that it may have missed a
// stall.
func (t *LagTracker) Err() error {
	if err := t.err.Load(); err != nil {
		return *err
	}
	return nil
}

// sampleSQL keeps the rows whose offset is unchanged and replaces the others. If the clock was set
// back, it restarts the measurement.
const sampleSQL = `WITH sample AS (
	SELECT * FROM unnest($1::text[], $2::text[], $3::int[], $4::bigint[]) AS s (consumer_group, topic, partition, next_offset)
), caught_up AS (
	DELETE FROM ebb.consumer_lag WHERE (consumer_group, topic, partition) NOT IN (SELECT consumer_group, topic, partition FROM sample)
)
INSERT INTO ebb.consumer_lag AS l (consumer_group, topic, partition, next_offset) SELECT * FROM sample
ON CONFLICT (consumer_group, topic, partition) DO UPDATE SET next_offset = excluded.next_offset, since = excluded.since
WHERE l.next_offset <> excluded.next_offset OR l.since > excluded.since`

// Sample records the current lag once. It must not be called concurrently.
func (t *LagTracker) Sample(ctx context.Context, client *kgo.Client) error {
	snapshot, err := ReadLag(ctx, t.Pool, client, t.Namespace)
	if err != nil {
		return err
	}
	var groups, topics []string
	var partitions []int32
	var next []int64
	current := map[Lag]contents{}
	for _, l := range snapshot.Lags {
		c, unchanged := t.previous[l]
		if unchanged && c == unfetched && l.End-l.Next <= maxMarkers {
			c = t.fetch(ctx, l)
		}
		current[l] = c
		if c != onlyMarkers {
			groups = append(groups, l.Group)
			topics = append(topics, l.Topic)
			partitions = append(partitions, l.Partition)
			next = append(next, l.Next)
		}
	}
	t.previous = current
	var batch pgx.Batch // one transaction; the lock prevents deadlocks between trackers
	batch.Queue("SELECT pg_advisory_xact_lock(hashtextextended('ebb consumer lag', 0))")
	batch.Queue(sampleSQL, groups, topics, partitions, next)
	if err := t.Pool.SendBatch(ctx, &batch).Close(); err != nil {
		return fmt.Errorf("record consumer lag: %w", err)
	}
	return nil
}

// fetch reads the offsets of a lag. A transactional producer ends each transaction with a marker
// that has an offset but is never delivered, so a consumer that has read everything still appears
// to lag.
func (t *LagTracker) fetch(ctx context.Context, l Lag) contents {
	client, err := t.Kafka.NewClient(kgo.RequestRetries(1), kgo.KeepControlRecords())
	if err != nil {
		return unfetched
	}
	defer client.Close()
	found := onlyMarkers
	err = topicread.Each(ctx, client, func(_ string, partition int32, _, stableEnd int64) int64 {
		if partition != l.Partition {
			return stableEnd
		}
		if stableEnd < l.End { // an open transaction has written records
			found = hasRecords
		}
		return l.Next
	}, func(*kgo.Record) { found = hasRecords }, l.Topic)
	if err != nil {
		return unfetched
	}
	return found
}

// Stall is a Lag whose offset has not advanced for at least StallTimeout.
type Stall struct {
	Lag
	Since time.Time
}

// Stalls returns the lags that are making no progress, longest stalled first.
func Stalls(ctx context.Context, pool *pgxpool.Pool, lags []Lag) (stalls []Stall, err error) {
	current := map[GroupPartition]Lag{}
	for _, l := range lags {
		current[l.GroupPartition] = l
	}
	rows, _ := pool.Query(ctx, `SELECT consumer_group, topic, partition, next_offset, since FROM ebb.consumer_lag
		WHERE since < statement_timestamp() - $1::interval ORDER BY since`, StallTimeout) // ForEachRow returns the error
	var s Stall
	_, err = pgx.ForEachRow(rows, []any{&s.Group, &s.Topic, &s.Partition, &s.Next, &s.Since}, func() error {
		if l, ok := current[s.GroupPartition]; ok && l.Next == s.Next {
			stalls = append(stalls, Stall{l, s.Since.UTC()})
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read consumer lag: %w", err)
	}
	return stalls, nil
}

// writeTimeout bounds one update of the recorded lag.
const writeTimeout = 10 * time.Second
