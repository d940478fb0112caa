package sagastore

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/saga"
)

// An unversioned event's version is its offset plus one, plus a base. The base starts at zero and
// grows by baseStep whenever the aggregate moves to another partition or a recreated topic, so that
// offsets are only ever compared within one partition.
const baseStep = 10_000_000_000_000

var errUnordered = withCode(DeadLetterDoubtfulEvent,
	"event has no version and is older than an event of its aggregate in another partition; a retry sends it after that event")

// slot is the position of an unversioned event in its aggregate.
type slot struct {
	version   int64
	topicID   uuid.UUID // zero if unknown
	partition int32
	at        saga.Instant
}

func (x slot) samePartition(y slot) bool {
	return x.partition == y.partition && (x.topicID == y.topicID || x.topicID == uuid.Nil || y.topicID == uuid.Nil)
}

// mayPrecede reports whether x may come before y: by offset within a partition, otherwise by time.
func (x slot) mayPrecede(y slot) bool {
	if x.samePartition(y) {
		return x.version%baseStep <= y.version%baseStep
	}
	return x.at <= y.at
}

// timeline holds an aggregate's latest unversioned events and cancels in version order.
type timeline []slot

// place returns the version of a new event, whose slot has no base yet. If no version agrees with
// the event's neighbors, it returns one after all known events, and false.
func (t timeline) place(s slot) (int64, bool) {
	if len(t) == 0 {
		return s.version, true
	}
	for _, known := range slices.Backward(t) {
		if v := known.version/baseStep*baseStep + s.version; known.samePartition(s) && t.fits(s, v) {
			return v, true
		}
	}
	v := (t[len(t)-1].version/baseStep+1)*baseStep + s.version
	return v, t.fits(s, v)
}

func (t timeline) fits(s slot, version int64) bool {
	i := t.index(version)
	return (i == 0 || t[i-1].mayPrecede(s)) && (i == len(t) || s.mayPrecede(t[i]))
}

func (t timeline) index(version int64) int {
	i, _ := slices.BinarySearchFunc(t, version, func(s slot, v int64) int { return cmp.Compare(s.version, v) })
	return i
}

// timelines holds timelines by aggregate.
type timelines map[Key]timeline

// The limit bounds the cost for long histories. A late event whose partition is not among the
// loaded events becomes a dead letter.
const timelinesSQL = `SELECT k.t, k.i, e.* FROM (SELECT DISTINCT * FROM unnest($1::text[], $2::text[])) AS k (t, i)
CROSS JOIN LATERAL (
	SELECT aggregate_version, topic_id, partition, created_at FROM ebb.events
	WHERE aggregate_type = k.t AND aggregate_id = k.i AND unversioned
	UNION ALL
	SELECT version, topic_id, partition, created_at FROM ebb.cancels WHERE aggregate_type = k.t AND aggregate_id = k.i AND unversioned
	ORDER BY aggregate_version DESC LIMIT 50
) AS e ORDER BY e.aggregate_version`

// queue queues the statement that loads the timelines of the unversioned events' aggregates and of
// the given ones.
func (t timelines) queue(b *pgx.Batch, events []*Event, others ...Key) {
	types, ids := columnsOf(others)
	for _, e := range events {
		if e.Unversioned {
			types = append(types, e.Aggregate.Type)
			ids = append(ids, e.Aggregate.ID)
		}
	}
	if len(ids) == 0 {
		return
	}
	b.Queue(timelinesSQL, types, ids).Query(func(rows pgx.Rows) error {
		var k Key
		var s slot
		var at time.Time
		_, err := pgx.ForEachRow(rows, []any{&k.Type, &k.ID, &s.version, (*[16]byte)(&s.topicID), &s.partition, &at}, func() error {
			s.at = saga.At(at)
			t[k] = append(t[k], s)
			return nil
		})
		return err
	})
}

func slotOf(e *Event, at saga.Instant) slot {
	return slot{e.Version, e.Origin.TopicID, e.Origin.Partition, at}
}

// place returns a copy of a new event with its final version. See timeline.place.
func (t timelines) place(e *Event, at saga.Instant) (*Event, bool) {
	if !e.Unversioned {
		return e, true
	}
	version, ok := t[e.Aggregate].place(slotOf(e, at))
	out := *e
	out.Version = version
	return &out, ok
}

// add adds a placed event.
func (t timelines) add(e *Event, at saga.Instant) {
	if line := t[e.Aggregate]; e.Unversioned {
		t[e.Aggregate] = slices.Insert(line, line.index(e.Version), slotOf(e, at))
	}
}

// wasUnordered reports whether another consumer made the record a dead letter. A retry of an
// earlier record can make it fit afterward, but the decision remains the operator's.
func (u *unitOfWork) wasUnordered(ctx context.Context, e *Event) (found bool, err error) {
	if !e.Unversioned || e.Version < baseStep {
		return false, nil
	}
	o := e.Origin
	err = u.tx.QueryRow(ctx, `SELECT EXISTS (SELECT FROM ebb.dead_letters
		WHERE (topic, partition, record_offset, topic_id) = ($1, $2, $3, $4) AND cancel_source = '')`,
		o.Topic, o.Partition, o.Offset, [16]byte(o.TopicID)).Scan(&found)
	return found, err
}

// mergeByTime returns the indexes of the non-nil events with the partitions merged by time, each in
// its original order. Placing events in this order keeps a backlog across partitions in sequence.
func mergeByTime(events []*Event) []int {
	order := make([]int, 0, len(events))
	times := make([]int64, len(events))
	latest := map[int32]int64{}
	for i, e := range events {
		if e == nil {
			continue
		}
		if e.Unversioned {
			times[i] = max(latest[e.Origin.Partition], int64(saga.At(e.CreatedAt)))
			latest[e.Origin.Partition] = times[i]
		}
		order = append(order, i)
	}
	slices.SortStableFunc(order, func(i, j int) int { return cmp.Compare(times[i], times[j]) })
	return order
}
