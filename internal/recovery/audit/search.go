package audit

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/kafka/topicread"
	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/inbox"
)

const (
	// commitJitter is how long before the record of one row the record of the next is usually found.
	commitJitter = 2 * time.Second
	// MaxClockSkew is how far the clocks of a service, its database and its stream are assumed to differ.
	MaxClockSkew = 10 * time.Minute
)

// search looks for the records of a batch. Rows and records are matched by event ID alone, because a
// service may overwrite the other columns of a row, for example to erase personal data.
type search struct {
	*stream
	// pending holds the rows that are unaccounted for. Several share an ID only if the service repeated it.
	pending map[saga.ID][]*row
	// lastRecord holds, for the aggregate of each row, the timestamp of the latest record that was read.
	lastRecord map[aggregate]time.Time
}

type aggregate struct{ topic, id string }

func (s *stream) newSearch(rows []*row) *search {
	q := &search{stream: s, pending: make(map[saga.ID][]*row, len(rows)), lastRecord: map[aggregate]time.Time{}}
	for _, r := range rows {
		q.pending[r.Event.Event] = append(q.pending[r.Event.Event], r)
		q.lastRecord[aggregate{r.topic, r.AggregateID}] = time.Time{}
	}
	return q
}

// findMissing returns the rows that the slot has passed and that have no record, in order. The rows
// must follow the cursor. It sets the recordTime of the others, unless only the store has them.
//
// The usual cost is one read of the records near the cursor. The slot, the store and the rest of the
// topic are consulted only for the rows that this leaves.
func (s *stream) findMissing(ctx context.Context, rows []*row, from cursor, awaitSlot func(context.Context) error) ([]Missing, error) {
	if len(rows) == 0 {
		return nil, nil
	}
	q := s.newSearch(rows)
	near := s.expectedRecordTime(rows[0], from)
	if err := q.readRecords(ctx, near); err != nil {
		return nil, err
	}
	if len(q.pending) == 0 {
		return nil, nil
	}
	if err := awaitSlot(ctx); err != nil {
		return nil, err
	}
	if err := q.readRecords(ctx, near); err != nil {
		return nil, err
	}
	if err := q.readStore(ctx); err != nil {
		return nil, err
	}
	if err := q.readEarlierRecords(ctx, near); err != nil {
		return nil, err
	}
	return q.describePending(ctx, rows, from)
}

// expectedRecordTime returns the timestamp from which to look for the records of a batch, or zero.
func (s *stream) expectedRecordTime(first *row, from cursor) time.Time {
	switch {
	case !from.RecordTime.IsZero():
		return from.RecordTime.Add(-commitJitter)
	case !first.Time.IsZero():
		return first.Time.Add(-s.clockSlack())
	}
	return time.Time{}
}

// errEnough ends a read of records early.
var errEnough = errors.New("no more records are needed")

// readRecords reads the records from the given timestamp onward, until no row is pending.
func (q *search) readRecords(ctx context.Context, since time.Time) error {
	if len(q.pending) == 0 {
		return nil
	}
	return q.readEvents(ctx, q.pendingTopics(), since, func(e Event, record *kgo.Record) error {
		key := aggregate{record.Topic, e.AggregateID}
		if last, wanted := q.lastRecord[key]; wanted {
			q.lastRecord[key] = latest(last, record.Timestamp)
		}
		for _, r := range q.pending[e.Event] {
			r.recordTime = record.Timestamp
		}
		delete(q.pending, e.Event)
		if len(q.pending) == 0 {
			return errEnough
		}
		return nil
	})
}

// readEarlierRecords reads from ever earlier timestamps than near, and finally the whole topics, until
// no row is pending. It skips a timestamp that adds no records.
func (q *search) readEarlierRecords(ctx context.Context, near time.Time) error {
	read := near
	for _, since := range []time.Time{near.Add(-MaxClockSkew), near.Add(-cdc.MaxZoneOffset), {}} {
		if len(q.pending) == 0 {
			return nil
		}
		added, err := q.countRecordsBetween(ctx, since, read)
		if err != nil {
			return err
		}
		if added == 0 {
			continue
		}
		if err := q.readRecords(ctx, since); err != nil {
			return err
		}
		read = since
	}
	return nil
}

// countRecordsBetween returns the number of offsets between two timestamps in the pending rows' topics.
func (q *search) countRecordsBetween(ctx context.Context, from, to time.Time) (n int64, err error) {
	admin := kadm.NewClient(q.kafka)
	first, err := topics.OffsetsSince(ctx, admin, from, q.pendingTopics()...)
	if err != nil {
		return 0, err
	}
	last, err := topics.OffsetsSince(ctx, admin, to, q.pendingTopics()...)
	if err != nil {
		return 0, err
	}
	last.Each(func(o kadm.ListedOffset) { n += o.Offset })
	first.Each(func(o kadm.ListedOffset) { n -= o.Offset })
	return n, nil
}

func (q *search) pendingTopics() []string {
	names := map[string]bool{}
	for _, rows := range q.pending {
		names[rows[0].topic] = true
	}
	return slices.Collect(maps.Keys(names))
}

// readEvents calls each for the stream's events from the given record timestamp onward, until each
// returns an error. errEnough is not returned.
func (s *stream) readEvents(ctx context.Context, names []string, since time.Time, each func(Event, *kgo.Record) error) error {
	visit := func(record *kgo.Record) error {
		s.records++
		s.pacer.pace(ctx)
		e, err := s.table.eventOf(ctx, record)
		if errors.Is(err, inbox.ErrNoEvent) {
			return nil
		}
		if err != nil {
			return err
		}
		return each(e, record)
	}
	err := topicread.Since(ctx, s.kafka, since, visit, names...)
	if errors.Is(err, errEnough) {
		return nil
	}
	return err
}

// storedEventsSQL selects those of the events ($2) with their aggregates ($3) that Ebb has received.
const storedEventsSQL = `SELECT r.id FROM unnest($2::uuid[], $3::text[]) AS r (id, aggregate_id)
WHERE EXISTS (SELECT FROM ebb.events e WHERE e.id = r.id AND e.aggregate_type = $1)
	OR EXISTS (SELECT FROM ebb.erased_payloads e WHERE e.id = r.id AND e.aggregate_type = $1)
	OR EXISTS (SELECT FROM ebb.held_events h WHERE h.aggregate_type = $1 AND h.aggregate_id = r.aggregate_id AND h.event_id = r.id)
	OR EXISTS (SELECT FROM ebb.cancels c WHERE c.aggregate_type = $1 AND c.aggregate_id = r.aggregate_id AND c.event_id = r.id)`

// readStore accounts for the pending rows whose events Ebb has stored.
func (q *search) readStore(ctx context.Context) error {
	if q.isOwn() || len(q.pending) == 0 {
		return nil
	}
	var ids [][16]byte
	var aggregates []string
	for id, rows := range q.pending {
		ids = append(ids, id)
		aggregates = append(aggregates, rows[0].printableAggregate())
	}
	// ForEachRow returns the error
	stored, _ := q.Pool.Query(ctx, storedEventsSQL, q.source, ids, aggregates)
	var id [16]byte
	_, err := pgx.ForEachRow(stored, []any{&id}, func() error {
		delete(q.pending, id)
		return nil
	})
	if err != nil {
		return fmt.Errorf("look up stored events: %w", err)
	}
	return nil
}

// describePending returns the pending rows, except those whose loss an operator has accepted.
func (q *search) describePending(ctx context.Context, rows []*row, from cursor) ([]Missing, error) {
	if len(q.pending) == 0 {
		return nil, nil
	}
	accepted, err := cdc.AcceptedGaps(ctx, q.Pool)
	if err != nil {
		return nil, err
	}
	accepted = accepted.Of(q.source)
	histories := map[string]topicHistory{}
	var missing []Missing
	previous := from.RecordTime
	for _, r := range rows {
		if !r.recordTime.IsZero() {
			previous = r.recordTime
		}
		earliest := q.earliestRecordTime(r, previous, from)
		isAccepted := func(g cdc.Gap) bool { return covers(g, r, latest(earliest, from.Through)) }
		if q.pending[r.Event.Event] == nil || slices.ContainsFunc(accepted, isAccepted) {
			continue
		}
		history, known := histories[r.topic]
		if !known {
			history, err = q.readTopicHistory(ctx, r.topic, from.Ends)
			if err != nil {
				return nil, err
			}
			histories[r.topic] = history
		}
		superseded := history.compacted && q.lastRecord[aggregate{r.topic, r.AggregateID}].After(earliest)
		missing = append(missing, Missing{
			Source: q.source, Table: q.tableName, ID: r.ID, AggregateType: r.aggregateType, AggregateID: r.printableAggregate(),
			Type: r.Type, Version: r.Version, CreatedAt: r.Time, Expired: superseded || earliest.Before(history.completeSince),
			earliest: earliest,
		})
	}
	return missing, nil
}

// earliestRecordTime returns the earliest time at which a row's record can have been written, or zero.
// previous is the record time of the last row before it that has one.
func (s *stream) earliestRecordTime(r *row, previous time.Time, from cursor) time.Time {
	earliest := r.Time.Add(-time.Second) // record timestamps are rounded, and come from another clock
	switch {
	case r.Time.IsZero():
		earliest = previous
	case s.zoneless():
		earliest = r.Time.Add(-cdc.MaxZoneOffset)
	}
	if s.order.sqlType == typeZoneless { // the row may have been waiting for its time to come
		return earliest
	}
	return latest(earliest, from.Through)
}

// covers reports whether a closed gap's period includes a row.
func covers(g cdc.Gap, r *row, earliest time.Time) bool {
	written := r.Time
	if written.IsZero() {
		written = earliest
	}
	return earliest.Before(g.ClosedAt) && !r.olderThan(g.From) && (g.To.IsZero() || !written.After(g.To))
}
