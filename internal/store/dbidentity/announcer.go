package dbidentity

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/loop"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// Announcer announces that a process stores events, and reports its [Reach] when it stops. It implements
// [sagastore.Announcer], and is safe for concurrent use.
type Announcer struct {
	// Service optionally names the service of the process, for a recovery that misses its report. Set it before any other use.
	Service string

	checker *Checker
	store   *sagastore.Store

	// announcing is held during requests to Kafka, so a transaction must not wait for it.
	announcing sync.Mutex
	kafka      *kafka // nil until the first announcement
	// keys lists the announcements that need a report. A write that failed may still have left one.
	keys []string

	// undosLock guards undosKafka, which is nil until its first use. Undos have their own client, so that ingestion does
	// not wait for them. The lock is a channel, so that a timeout also ends the wait for it.
	undosLock  chan struct{}
	undosKafka *kafka
	// undosCtx is the context of the announcements of undos, which outlast their callers. Close calls cancelUndos.
	undosCtx    context.Context
	cancelUndos context.CancelFunc

	mu    sync.Mutex
	state announcementState
	// offset is that of the current announcement, unless state is unannounced.
	offset int64
	reach  Reach
	// announcedUndos holds recent notices that any recovery is certain to find.
	announcedUndos map[announcedUndo]bool
}

type announcementState int

const (
	unannounced announcementState = iota
	written                       // but a recovery may have begun before that
	valid
	closed
)

var errAnnouncerClosed = errors.New("the process has already reported which records it stored")

// NewAnnouncer returns the announcer of a store, and installs it there. c must guard the store's pool. It does not
// connect. Call Run once the database is admitted, and Close once nothing is ingested any more.
func (c *Checker) NewAnnouncer(store *sagastore.Store) *Announcer {
	a := &Announcer{checker: c, store: store, reach: Reach{}, undosLock: make(chan struct{}, 1), announcedUndos: map[announcedUndo]bool{}}
	a.undosCtx, a.cancelUndos = context.WithCancel(context.Background())
	store.Inbox.SetAnnouncer(a)
	return a
}

// admitted returns the number and token of the identity that the checker has admitted. The number is 0 if there is none.
func (c *Checker) admitted() (number int, token uuid.UUID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.number, c.token
}

func (a *Announcer) current() (state announcementState, offset int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.state, a.offset
}

func (a *Announcer) setCurrent(state announcementState, offset int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.state = state
	a.offset = offset
}

// announceTimeout limits an announcement, for which every ingestion of the process waits.
const announceTimeout = 10 * time.Second

// Announce implements [sagastore.Announcer]. Unless the database is admitted, it writes nothing and returns
// [ErrNotVerified], so a copy that waits leaves no trace in its original's topic.
func (a *Announcer) Announce(ctx context.Context) (int64, error) {
	a.announcing.Lock()
	defer a.announcing.Unlock()
	state, offset := a.current()
	switch state {
	case valid:
		return offset, nil
	case closed:
		return 0, errAnnouncerClosed
	}
	ctx, cancel := context.WithTimeout(ctx, announceTimeout)
	defer cancel()
	if state == unannounced {
		var err error
		offset, err = a.write(ctx)
		if err != nil {
			return 0, fmt.Errorf("announce the process: %w", err)
		}
		a.setCurrent(written, offset)
	}
	if err := a.checkIdentity(ctx, a.kafka); err != nil {
		return 0, fmt.Errorf("announce the process: %w", err)
	}
	a.setCurrent(valid, offset)
	return offset, nil
}

func (a *Announcer) processName() string {
	if a.Service == "" {
		return process.Name()
	}
	return process.Name() + " (" + a.Service + ")"
}

// write writes a new announcement, and returns its offset. It deletes the earlier announcements of this process, because
// the report of the new one will cover them.
func (a *Announcer) write(ctx context.Context) (offset int64, err error) {
	number, _ := a.checker.admitted()
	if number == 0 || a.checker.Verified() != nil {
		return 0, ErrNotVerified
	}
	if a.kafka == nil {
		a.kafka, err = a.newKafka()
		if err != nil {
			return 0, err
		}
	}
	key := newAnnouncementKey()
	a.keys = append(a.keys, key)
	offset, err = a.kafka.write(ctx, key, announcement{Identity: number, Process: a.processName()})
	if err != nil {
		return 0, err
	}
	for len(a.keys) > 1 {
		if err := a.kafka.deleteRecord(ctx, a.keys[0]); err != nil {
			return 0, err
		}
		a.keys = a.keys[1:]
	}
	return offset, nil
}

// newKafka returns another client, because one cannot read for two callers at once.
func (a *Announcer) newKafka() (*kafka, error) {
	return newKafka(a.checker.cfg.Kafka, a.checker.cfg.Namespace.IdentityTopic())
}

// checkIdentity returns ErrNotVerified if a recovery has begun. A recovery publishes its identity before it reads
// the announcements, so either it sees the current announcement, or this check sees its identity.
func (a *Announcer) checkIdentity(ctx context.Context, k *kafka) error {
	known, err := k.latest(ctx)
	if err != nil {
		return err
	}
	_, token := a.checker.admitted()
	if known == nil || known.Token != token {
		return ErrNotVerified
	}
	return nil
}

// Invalidate implements [sagastore.Announcer].
func (a *Announcer) Invalidate(offset int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.state == valid && a.offset == offset {
		a.state = unannounced
	}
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

// ReplaceEarlier announces the process, invalidates the earlier announcements in its database, and replaces them and all
// earlier reports with one report. Otherwise one killed process would leave the reach unknown forever. A process that is
// still running announces itself again before it stores another record. It also deletes the expired notices of undos.
func (a *Announcer) ReplaceEarlier(ctx context.Context) error {
	offset, err := a.Announce(ctx)
	if err != nil {
		return err
	}
	stored, err := a.store.Inbox.FenceAnnouncements(ctx, offset)
	if err != nil {
		return err
	}
	k, err := a.newKafka()
	if err != nil {
		return err
	}
	defer k.client.Close()
	announcements, err := k.readAnnouncements(ctx)
	if err != nil {
		return err
	}
	number, _ := a.checker.admitted()
	replaced := slices.DeleteFunc(announcements, func(earlier storedAnnouncement) bool {
		return !earlier.isCoveredByFence(number, offset)
	})
	// The stored offsets alone may cover less than the reports, for example in a copy that has taken over.
	reach := reachOf(replaced)
	reach.extendToOffsets(stored)
	if err := k.writeReport(ctx, newAnnouncementKey(), reach); err != nil {
		return err
	}
	for _, earlier := range replaced {
		if err := k.deleteRecord(ctx, earlier.key); err != nil {
			return err
		}
	}
	return k.deleteExpiredUndos(ctx)
}

// isCoveredByFence reports whether a record can be replaced once the database with an identity has fenced off the
// announcements before an offset. That database knows nothing of what a process has stored under another identity.
func (a storedAnnouncement) isCoveredByFence(identity int, before int64) bool {
	return a.offset < before && (a.Reported || a.unreadable || a.Identity == identity)
}

// closeTimeout is how long an unreachable Kafka can delay a shutdown.
const closeTimeout = 3 * time.Second

// Close reports the reach. The store ingests nothing afterward. A failure is only logged, because a recovery
// does not rely on the report of a process that has none.
func (a *Announcer) Close() {
	a.announcing.Lock()
	defer a.announcing.Unlock()
	state, _ := a.current()
	a.setCurrent(closed, 0) // from now on, the reach does not change
	a.closeUndosKafka()
	if a.kafka == nil || state == closed {
		return
	}
	defer a.kafka.client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	for _, key := range slices.Backward(a.keys) {
		if err := a.kafka.writeReport(ctx, key, a.reach); err != nil {
			a.checker.cfg.Logger.Warn("failed to report the stored records; a recovery would put more steps in doubt", "error", err)
			return
		}
	}
}
