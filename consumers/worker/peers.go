package worker

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// peerGroup holds the consumers in a process that read the same topic. Each reads every record, but
// one that has no events of its own relies on the others: it polls rarely until they find an event for
// it, and does not decode the records that they have stored.
//
// The group has no leader that stores the records for all destinations. A paused or overloaded
// leader would delay the others, and their offsets would take longer to reveal a restore.
type peerGroup struct {
	store subscriptions
	// catchUpDeadline is when delayed and lost calls stop waiting for the cancels that predate the process.
	catchUpDeadline time.Time
	// caughtUp is set once a consumer has seen that Ebb has read those cancels.
	caughtUp atomic.Bool

	mu     sync.Mutex
	peers  map[string]*peer // by destination
	stored map[partition]storedRange
}

// subscriptions is implemented by *sagastore.Store.
type subscriptions interface {
	MaySubscribe(destination, eventType string) bool
}

type peer struct {
	// readers is 2 while a new version of the destination replaces the old one.
	readers int
	// polling is set unless the consumer rests or waits for capacity.
	polling bool
	// watching is set while the consumer waits for new records at the end of the topic.
	watching bool
	// neededAt is when a consumer last found an event for the destination. wake is then signaled.
	neededAt time.Time
	wake     chan struct{}
}

type partition struct {
	topicID [16]byte
	number  int32
}

// storedRange holds consecutive records of a partition that the peers have stored.
type storedRange struct {
	first   int64
	records []storedRecord // by offset from first
}

type storedRecord struct {
	version   recordVersion
	eventType string // empty for a record without an event
}

// recordVersion tells a record from one that replaces it at the same offset after a truncation.
type recordVersion struct {
	leaderEpoch int32
	unixMilli   int64
}

func versionOf(r *kgo.Record) recordVersion {
	return recordVersion{leaderEpoch: r.LeaderEpoch, unixMilli: r.Timestamp.UnixMilli()}
}

// maxStored is the length at which a storedRange drops its older half.
const maxStored = 8192

// wakeFor is how long a consumer keeps polling after an event was found for it. It allows for a fetch,
// since the records that the client has buffered may predate the event.
const wakeFor = 250 * time.Millisecond

// minRest is the shortest rest. Each poll after one costs a transaction, only to store the consumer's offsets.
const minRest = 500 * time.Millisecond

// restFor returns how long a consumer without events waits between polls, so that all of them together
// poll at most 40 times a second. Twice the result bounds the delay of an event that no peer finds, as
// when the peers read other partitions. That must stay well below health.StallTimeout.
func restFor(destinations int) time.Duration {
	return min(max(time.Duration(destinations)*25*time.Millisecond, minRest), 5*time.Second)
}

func newPeerGroup(store subscriptions) *peerGroup {
	return &peerGroup{store: store, peers: map[string]*peer{}, stored: map[partition]storedRange{}}
}

// join adds a consumer that starts to read the topic.
func (g *peerGroup) join(destination string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.peers[destination] == nil {
		g.peers[destination] = &peer{wake: make(chan struct{}, 1)}
	}
	g.peers[destination].readers++
	clear(g.stored) // see leave
}

// leave removes a consumer and forgets the stored records. The consumer may have stopped because
// the source has changed, and then the same records mean other events.
func (g *peerGroup) leave(destination string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	p := g.peers[destination]
	p.polling = false
	p.watching = false
	p.readers--
	if p.readers == 0 {
		delete(g.peers, destination)
	}
	clear(g.stored)
}

func (g *peerGroup) setPolling(destination string, polling bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.peers[destination].polling = polling
}

// fetching returns the destinations whose consumers are about to store the last event among records: those that subscribe to
// it and are polling. It returns none if a peer has already stored that event. decoded[i] must describe records[i].
func (g *peerGroup) fetching(topicIDs map[string][16]byte, records []*kgo.Record, decoded []sagastore.Record) (destinations []any) {
	g.mu.Lock()
	defer g.mu.Unlock()
	last := len(records) - 1
	if last < 0 || decoded[last].Event == nil {
		return nil
	}
	r := records[last]
	if g.stored[partition{topicIDs[r.Topic], r.Partition}].typeOf(r) != "" {
		return nil
	}
	for destination, p := range g.peers {
		if p.polling && g.store.MaySubscribe(destination, decoded[last].Event.Type) {
			destinations = append(destinations, destination)
		}
	}
	return destinations
}

func (g *peerGroup) setWatching(destination string, watching bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.peers[destination].watching = watching
}

// rest waits up to d for a peer to find an event for the destination. It returns at once if one was
// found recently, or if no peer is watching the topic.
func (g *peerGroup) rest(ctx context.Context, destination string, d time.Duration) {
	wake := g.stopWatching(destination)
	if wake == nil {
		return
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-wake:
	case <-timer.C:
	case <-ctx.Done():
	}
}

// stopWatching returns the channel that ends the consumer's rest, or nil if it must keep polling.
func (g *peerGroup) stopWatching(destination string) <-chan struct{} {
	g.mu.Lock()
	defer g.mu.Unlock()
	self := g.peers[destination]
	if time.Since(self.neededAt) < wakeFor {
		return nil
	}
	for _, p := range g.peers {
		if p != self && p.watching {
			self.watching = false
			select {
			case <-self.wake: // for an event that is long past
			default:
			}
			return self.wake
		}
	}
	return nil
}

// noteStored remembers records that a consumer has stored, and wakes the consumers of their events.
// The records must be in per-partition order, and decoded[i] must describe records[i].
func (g *peerGroup) noteStored(topicIDs map[string][16]byte, records []*kgo.Record, decoded []sagastore.Record) {
	g.mu.Lock()
	defer g.mu.Unlock()
	types := map[string]bool{}
	for i, r := range records {
		stored := storedRecord{version: versionOf(r)}
		if event := decoded[i].Event; event != nil {
			stored.eventType = event.Type
			types[event.Type] = true
		}
		p := partition{topicIDs[r.Topic], r.Partition}
		g.stored[p] = g.stored[p].with(r.Offset, stored)
	}
	for eventType := range types {
		g.wakeSubscribers(eventType)
	}
}

// wakeSubscribers ends the rest of the consumers of an event type. g.mu must be held.
func (g *peerGroup) wakeSubscribers(eventType string) {
	now := time.Now()
	for destination, p := range g.peers {
		if !g.store.MaySubscribe(destination, eventType) {
			continue
		}
		p.neededAt = now
		select {
		case p.wake <- struct{}{}:
		default:
		}
	}
}

// omitStored adds the records that the peers have stored to a poll as skipped, unless its destination
// may subscribe to them. It returns the other records.
func (g *peerGroup) omitStored(poll *sagastore.Poll, records []*kgo.Record) (needed []*kgo.Record) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, r := range records {
		eventType := g.stored[partition{poll.Reader.TopicIDs[r.Topic], r.Partition}].typeOf(r)
		if eventType == "" || g.store.MaySubscribe(poll.Reader.Destination, eventType) {
			needed = append(needed, r)
			continue
		}
		poll.Records = append(poll.Records, sagastore.Record{Position: inbox.PositionOf(r), Skip: true})
		if !slices.Contains(poll.OmittedTypes, eventType) {
			poll.OmittedTypes = append(poll.OmittedTypes, eventType)
		}
	}
	return needed
}

// with returns the range extended by a record. It starts anew after a hole, such as an aborted
// transaction, and at a record that has replaced a stored one.
func (r storedRange) with(offset int64, record storedRecord) storedRange {
	next := r.first + int64(len(r.records))
	switch {
	case offset < r.first:
		return r
	case offset < next && r.records[offset-r.first].version == record.version:
		return r
	case offset != next:
		r = storedRange{first: offset}
	case len(r.records) == maxStored:
		r = storedRange{first: r.first + maxStored/2, records: slices.Delete(r.records, 0, maxStored/2)}
	}
	r.records = append(r.records, record)
	return r
}

// typeOf returns the type of a record's event, or "" if the range does not have that event.
func (r storedRange) typeOf(record *kgo.Record) string {
	index := record.Offset - r.first
	if index < 0 || index >= int64(len(r.records)) || r.records[index].version != versionOf(record) {
		return ""
	}
	return r.records[index].eventType
}
