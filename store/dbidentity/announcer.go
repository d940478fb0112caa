package dbidentity

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/loop"
	"github.com/ebbline/ebb/kafka/topics"
	"github.com/ebbline/ebb/store/sagastore"
)

// Announcer announces that a process stores events, and reports its [Reach] when it stops. It implements
// [sagastore.Announcer], and is safe for concurrent use.
type Announcer struct {
	checker *Checker
	pool    *pgxpool.Pool
	store   *sagastore.Store

	mu    sync.Mutex
	kafka *kafka // nil until the first announcement
	state announcementState
	// offset is that of the current announcement, unless state is unannounced.
	offset       int64
	installation uuid.UUID
	// keys lists the announcements that need a report. A write that failed may still have left one.
	keys  []string
	reach Reach
}

type announcementState int

const (
	unannounced announcementState = iota
	written                       // but a recovery may have begun before that
	valid
	closed
)

var errAnnouncerClosed = errors.New("the process has already reported which records it stored")

// NewAnnouncer returns the announcer of a store, and installs it there. pool is the store's, which c must guard. It does
// not connect. Call Run once the database is admitted, and Close once nothing is ingested any more.
func (c *Checker) NewAnnouncer(pool *pgxpool.Pool, store *sagastore.Store) *Announcer {
	a := &Announcer{checker: c, pool: pool, store: store, reach: Reach{}}
	store.SetAnnouncer(a)
	return a
}

func processName() string {
	host, _ := os.Hostname() // only shown in messages
	return fmt.Sprintf("%s/%d", host, os.Getpid())
}

// announceTimeout limits an announcement, for which every ingestion of the process waits.
const announceTimeout = 10 * time.Second

// Announce implements [sagastore.Announcer].
func (a *Announcer) Announce(ctx context.Context) (int64, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	switch a.state {
	case valid:
		return a.offset, nil
	case closed:
		return 0, errAnnouncerClosed
	}
	ctx, cancel := context.WithTimeout(ctx, announceTimeout)
	defer cancel()
	if a.state == unannounced {
		if err := a.write(ctx); err != nil {
			return 0, fmt.Errorf("announce the process: %w", err)
		}
		a.state = written
	}
	if err := a.checkIdentity(ctx); err != nil {
		return 0, fmt.Errorf("announce the process: %w", err)
	}
	a.state = valid
	return a.offset, nil
}

// write writes a new announcement.
func (a *Announcer) write(ctx context.Context) error {
	cfg := a.checker.cfg
	id, err := ReadIdentity(ctx, a.pool)
	if err != nil {
		return err
	}
	if id == nil {
		return ErrNotVerified
	}
	a.installation = id.Installation
	if a.kafka == nil { // the checker's client cannot read for two callers at once
		a.kafka, err = newKafka(cfg.Kafka, cfg.Namespace.IdentityTopic())
		if err != nil {
			return err
		}
	}
	key := newAnnouncementKey()
	a.keys = append(a.keys, key)
	a.offset, err = a.kafka.writeAnnouncement(ctx, key, announcement{Installation: a.installation, Process: processName()})
	return err
}

// checkIdentity returns ErrNotVerified if a recovery has begun. A recovery publishes its identity before it reads
// the announcements, so either it sees the current announcement, or this check sees its identity.
func (a *Announcer) checkIdentity(ctx context.Context) error {
	known, err := a.kafka.latest(ctx)
	if err != nil {
		return err
	}
	a.checker.mu.Lock()
	defer a.checker.mu.Unlock()
	if known == nil || known.Token != a.checker.token {
		return ErrNotVerified
	}
	return nil
}

// Invalidate implements [sagastore.Announcer].
func (a *Announcer) Invalidate(offset int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.state != valid || a.offset != offset {
		return
	}
	a.state = unannounced
	a.keys = nil // the process that invalidated them deletes them
}

// NoteCommit implements [sagastore.Announcer].
func (a *Announcer) NoteCommit(polls []sagastore.Poll) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.state == closed {
		return errAnnouncerClosed
	}
	for _, poll := range polls {
		next := map[topics.TopicPartition]int64{}
		for _, record := range poll.Records {
			p := topics.TopicPartition{Topic: record.Topic, Partition: record.Partition}
			next[p] = max(next[p], record.Offset+1)
		}
		for p, offset := range next {
			a.reach.extend(reachKey(poll.Reader.TopicIDs[p.Topic], p), offset)
		}
	}
	return nil
}

// Run calls ReplaceEarlier until that succeeds. It returns nil when ctx is canceled.
func (a *Announcer) Run(ctx context.Context) error {
	pending, done := context.WithCancel(ctx)
	defer done()
	attempts := loop.Loop{
		Name: "replace earlier announcements", Interval: 5 * time.Second, Timeout: time.Minute, LogOnly: true, Logger: a.checker.cfg.Logger,
	}
	attempts.Run(pending, func(ctx context.Context) error {
		if err := a.ReplaceEarlier(ctx); err != nil {
			return err
		}
		a.checker.cfg.Logger.DebugContext(ctx, "replaced the earlier announcements")
		done()
		return nil
	})
	<-ctx.Done()
	return nil
}

// ReplaceEarlier announces the process, invalidates and deletes all earlier announcements and reports, and adds
// what was stored under them to its own reach. Otherwise one killed process would leave the reach unknown forever.
// A process that is still running announces itself again before it stores another record.
func (a *Announcer) ReplaceEarlier(ctx context.Context) error {
	offset, err := a.Announce(ctx)
	if err != nil {
		return err
	}
	stored, err := a.store.FenceAnnouncements(ctx, offset)
	if err != nil {
		return err
	}
	earlier, err := a.adoptEarlier(ctx, offset, stored)
	if err != nil {
		return err
	}
	for _, key := range earlier {
		if err := topics.Produce(ctx, a.kafka.client, &kgo.Record{Topic: a.kafka.topic, Key: []byte(key)}); err != nil {
			return fmt.Errorf("delete announcement from topic %s: %w", a.kafka.topic, err)
		}
	}
	return nil
}

// adoptEarlier extends the reach to the stored offsets, and returns the keys of the records before an offset.
func (a *Announcer) adoptEarlier(
	ctx context.Context, before int64, stored map[string]map[topics.TopicPartition]topics.Position,
) ([]string, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.state == closed {
		return nil, errAnnouncerClosed
	}
	a.reach.extendToOffsets(stored)
	records, err := a.kafka.readAnnouncements(ctx)
	if err != nil {
		return nil, err
	}
	var keys []string
	for key, record := range records {
		if record.Offset < before {
			keys = append(keys, key)
		}
	}
	return keys, nil
}

// closeTimeout is how long an unreachable Kafka can delay a shutdown.
const closeTimeout = 3 * time.Second

// Close reports the reach. The store ingests nothing afterward. A failure is only logged, because a recovery
// does not rely on the report of a process that has none.
func (a *Announcer) Close() {
	a.mu.Lock()
	defer a.mu.Unlock()
	connected := a.kafka != nil && a.state != closed
	a.state = closed
	if !connected {
		return
	}
	defer a.kafka.client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	report := announcement{Installation: a.installation, Process: processName(), Reported: true, Reach: a.reach}
	for _, key := range slices.Backward(a.keys) {
		if _, err := a.kafka.writeAnnouncement(ctx, key, report); err != nil {
			a.checker.cfg.Logger.Warn("failed to report the stored records; a recovery would put more steps in doubt", "error", err)
			return
		}
	}
}
