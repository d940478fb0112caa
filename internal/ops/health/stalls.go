package health

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/kafka/topicread"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// ConsumerStalled is the code of a consumer group that does not read its records.
const ConsumerStalled inspect.Code = "consumer.stalled"

const (
	// StallTimeout is how long a partition may have unread records without progress. It is longer
	// than the rebalance after a consumer is killed.
	StallTimeout = 30 * time.Second
	// maxMarkers is the largest lag that is fetched to see whether it contains only transaction
	// markers.
	maxMarkers = 16
)

// lagTracker records how long each partition has had unread records at the same offset. Multiple
// processes may run one concurrently.
type lagTracker struct {
	process.Env

	previous map[Lag]contents
}

// contents describes what a Lag's offset range is known to contain.
type contents int

const (
	unfetched contents = iota
	hasRecords
	onlyMarkers
)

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

// record stores a sample of the lag. It must not be called concurrently.
func (t *lagTracker) record(ctx context.Context, snapshot Snapshot) error {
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
func (t *lagTracker) fetch(ctx context.Context, l Lag) contents {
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

// stall is a Lag whose offset has not advanced for at least StallTimeout.
type stall struct {
	Lag
	Since time.Time
}

// readStalls returns the lags that are making no progress, longest stalled first.
func readStalls(ctx context.Context, pool *pgxpool.Pool, lags []Lag) (stalls []stall, err error) {
	current := map[GroupPartition]Lag{}
	for _, l := range lags {
		current[l.GroupPartition] = l
	}
	rows, _ := pool.Query(ctx, `SELECT consumer_group, topic, partition, next_offset, since FROM ebb.consumer_lag
		WHERE since < statement_timestamp() - $1::interval ORDER BY since`, StallTimeout) // ForEachRow returns the error
	var s stall
	_, err = pgx.ForEachRow(rows, []any{&s.Group, &s.Topic, &s.Partition, &s.Next, &s.Since}, func() error {
		if l, ok := current[s.GroupPartition]; ok && l.Next == s.Next {
			stalls = append(stalls, stall{l, s.Since.UTC()})
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read consumer lag: %w", err)
	}
	return stalls, nil
}

// checkStalls reports each consumer group with unread records that makes no progress, unless
// another finding reports why.
func checkStalls(ctx context.Context, p *probe) error {
	snapshot, err := p.lag()
	if err != nil {
		return err
	}
	stalled, err := readStalls(ctx, p.Pool, snapshot.Lags)
	if err != nil {
		return err
	}
	oldest := map[string]stall{}
	unread := map[string]int64{}
	for _, s := range slices.Backward(stalled) {
		oldest[s.Group] = s
		unread[s.Group] += s.End - s.Next
	}
	for _, group := range slices.Sorted(maps.Keys(oldest)) {
		s := oldest[group]
		busy, err := p.isDrainingBacklog(ctx, s.Destination)
		if err != nil {
			return err
		}
		paused, err := p.isAtUnmentionedLimit(ctx, group)
		if err != nil {
			return err
		}
		if busy || paused || p.isReportedAsService(s.Destination) {
			continue
		}
		p.report(inspect.Finding{
			Code: ConsumerStalled, Subject: "group " + group, Since: s.Since,
			Message: fmt.Sprintf("consumer group %s has made no progress since %s: %d unread, starting at %s partition %d offset %d",
				group, formatTime(s.Since), unread[group], s.Topic, s.Partition, s.Next),
			Fix: suggest.Fix{Note: "search its service's log for `" + group + "`, and fix the error or restart the service"},
		})
	}
	return nil
}

// isReportedAsService reports whether no process reads for a destination, or for the compensator if
// destination is "", or whether one reports that it fails to.
func (r *round) isReportedAsService(destination string) bool {
	reads := func(in heartbeat.Instance) bool { return in.Alive() && mayRead(in.Service, destination) }
	fails := func(in heartbeat.Instance) bool { return in.Failure(heartbeat.CheckRecords(destination)) != "" }
	return !r.anyInstance(reads) || r.anyInstance(fails)
}

// isAtUnmentionedLimit reports whether a group is the reader of a source that has too many dead letters to store more.
func (r *round) isAtUnmentionedLimit(ctx context.Context, group string) (bool, error) {
	for _, source := range r.sources.Active() {
		if group == r.Namespace.CancelGroup(source.Aggregate) {
			return r.Store.DeadLetters.AtUnmentionedLimit(ctx, source.Aggregate)
		}
	}
	return false, nil
}

// isDrainingBacklog reports whether a destination's consumer is applying backpressure while its calls
// succeed. In that state the backlog hovers around the consumer's limit, so being near it counts.
func (r *round) isDrainingBacklog(ctx context.Context, destination string) (bool, error) {
	var succeeding bool
	err := r.Pool.QueryRow(ctx, `SELECT EXISTS (SELECT FROM ebb.calls WHERE destination = $1 AND direction = 'do' AND outcome = 'SUCCEEDED'
		AND settled AND recorded_at > statement_timestamp() - $2::interval)`, destination, StallTimeout).Scan(&succeeding)
	if err != nil {
		return false, err
	}
	if !succeeding {
		return false, nil
	}
	due, err := r.Store.Workers.CountDue(ctx, destination, sagastore.DefaultMaxDue)
	return due > sagastore.DefaultMaxDue*9/10, err
}
