package sagastore

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/sources"
)

// MaxIgnoredNames is the number of names per source under which ignored events are counted. Further
// events are counted under the zero EventName.
const MaxIgnoredNames = 100

// EventName is what files call an event.
type EventName struct {
	// Aggregate is the value of the source's aggregate field, or "" if there is none.
	Aggregate string `json:"aggregateValue,omitempty"`
	Type      string `json:"type,omitempty"`
}

// Label holds what decides whether a record is delivered. Unlike an Event, it needs no ID or key.
type Label struct {
	EventName
	// CreatedAt and Origin are as in Event, except that Origin.TopicID is not set.
	CreatedAt time.Time
	Origin    Origin
}

// event returns as much of the record's event as its plan and kind depend on.
func (l *Label) event(source string, topicID [16]byte) *Event {
	e := &Event{Type: l.Type, Aggregate: Key{Type: source}, CreatedAt: l.CreatedAt, Origin: l.Origin}
	e.Origin.TopicID = topicID
	return e
}

// treatment is what the latest files say about a name.
type treatment int

const (
	unmentioned treatment = iota
	handled               // a destination subscribes to it, or it is a cancel
	excused               // it is listed under ignore, or belongs to another source
)

// isForeign reports whether a source takes the name for that of another aggregate type.
func (n EventName) isForeign(source *sources.Spec) bool {
	return n.Aggregate != "" && !source.Fields.Aggregate.IsZero() && !source.Owns(n.Aggregate)
}

func (c *catalog) treatment(source string, name EventName) treatment {
	c.mu.RLock()
	defer c.mu.RUnlock()
	latest := c.sources.Get(source).Spec
	switch {
	case !name.isForeign(latest) && c.handlesType(latest, name.Type):
		return handled
	case c.excuses(latest, name):
		return excused
	}
	return unmentioned
}

// handlesType reports whether an event of the type would have an effect now. The caller must hold c.mu.
func (c *catalog) handlesType(source *sources.Spec, eventType string) bool {
	e := &Event{Type: eventType, Aggregate: Key{Type: source.Aggregate}}
	return slices.Contains(source.CanceledBy, eventType) || len(c.planAt(e, time.Time{})) > 0
}

// excuses reports whether a source file expects events with the name to go undelivered. The caller
// must hold c.mu.
func (c *catalog) excuses(source *sources.Spec, name EventName) bool {
	if !name.isForeign(source) {
		return source.Ignores(name.Type)
	}
	ownsName := func(other *sources.Version) bool {
		return other.Aggregate != source.Aggregate && other.SharesOrigin(source) && !name.isForeign(other.Spec)
	}
	// A type that the files handle may be the source's own event under a renamed aggregate value.
	return source.Ignores(name.Aggregate) || source.Ignores(name.Type) && !c.handlesType(source, name.Type) ||
		slices.ContainsFunc(c.sources.Active(), ownsName)
}

// Ignores reports whether a record of a source goes undelivered although no file says that it should.
// It judges by the files that were in effect for the record, so correcting them does not change the
// answer, but listing the name under ignore does. It uses the cached versions.
func (s *Store) Ignores(source string, label *Label, topicID [16]byte) bool {
	e := label.event(source, topicID)
	return s.catalog.passesOver(e, label.EventName) && s.catalog.treatment(source, label.EventName) != excused
}

// Delivers reports whether the files in effect for a record gave it a destination or made it a cancel.
// It uses the cached versions.
func (s *Store) Delivers(source string, label *Label, topicID [16]byte) bool {
	e := label.event(source, topicID)
	if label.isForeign(s.catalog.sourceSet().Get(source).Spec) {
		return false
	}
	return s.catalog.kindOf(e) == saga.Canceling || len(s.catalog.plan(e)) > 0
}

// passesOver reports whether the files in effect for an event neither delivered nor excused it. That
// is expected of history, and of a source that has never had a destination.
func (c *catalog) passesOver(e *Event, name EventName) bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	source := e.Aggregate.Type
	then := c.sourceAt(source, e.Origin)
	if then == nil {
		return false
	}
	at := c.planTime(e)
	// A consumer reads a record with the version that is the latest at the time, which may be either.
	owned := !name.isForeign(then.Spec) && !name.isForeign(c.sources.Get(source).Spec)
	if owned && (name.Type == "" || EventKindOf(then.Spec, name.Type) == saga.Canceling || len(c.planAt(e, at)) > 0) {
		return false // a record without a type is a dead letter
	}
	return !c.excuses(then.Spec, name) && slices.ContainsFunc(c.names, func(destination string) bool {
		return slices.ContainsFunc(c.versions[destination], func(v *Version) bool {
			return v.Aggregate == source && (at.IsZero() || !v.AppliedAt.After(at))
		})
	})
}

// countIgnoredSQL skips the records before the stored offset, which a consumer may read again. The
// order prevents deadlocks between the members of the group.
const countIgnoredSQL = `WITH names AS (
	SELECT r.value, r.type, count(*) AS events, min(r.at) AS first_at, max(r.at) AS last_at,
		EXISTS (SELECT FROM ebb.ignored_events i WHERE (i.source, i.aggregate_value, i.type) = (@source, r.value, r.type)) AS known
	FROM unnest(@values::text[], @types::text[], @partitions::int[], @offsets::bigint[], @times::timestamptz[])
		AS r (value, type, partition, record_offset, at)
	WHERE NOT EXISTS (SELECT FROM ebb.offsets o WHERE o.next_offset > r.record_offset
		AND (o.consumer_group, o.topic, o.topic_id, o.partition) = (@group, @topic, @topic_id, r.partition))
	GROUP BY 1, 2
), limited AS (
	SELECT *, known OR row_number() OVER (PARTITION BY known ORDER BY first_at, value, type)
		<= @limit - (SELECT count(*) FROM ebb.ignored_events WHERE source = @source) AS fits
	FROM names
)
INSERT INTO ebb.ignored_events AS i (source, aggregate_value, type, events, first_at, last_at)
SELECT @source, CASE WHEN fits THEN value ELSE '' END, CASE WHEN fits THEN type ELSE '' END, sum(events), min(first_at), max(last_at)
FROM limited GROUP BY 2, 3 ORDER BY 2, 3
ON CONFLICT (source, aggregate_value, type) DO UPDATE
SET events = i.events + excluded.events, first_at = least(i.first_at, excluded.first_at), last_at = greatest(i.last_at, excluded.last_at)`

// countIgnored adds a poll's ignored records to the counts. Without any, it sends no statement.
func (u *unitOfWork) countIgnored(ctx context.Context, p Poll) error {
	topic := p.Source.Topic(u.store.cfg.Namespace)
	topicID := p.Reader.TopicIDs[topic]
	var values, types []string
	var partitions []int32
	var offsets []int64
	var times []time.Time
	for _, rec := range p.Records {
		if rec.Label == nil || !u.store.Ignores(p.Source.Aggregate, rec.Label, topicID) {
			continue
		}
		values = append(values, rec.Label.Aggregate)
		types = append(types, rec.Label.Type)
		partitions = append(partitions, rec.Partition)
		offsets = append(offsets, rec.Offset)
		times = append(times, rec.Label.Origin.Timestamp)
	}
	if len(offsets) == 0 {
		return nil
	}
	_, err := u.tx.Exec(ctx, countIgnoredSQL, pgx.NamedArgs{
		"source": p.Source.Aggregate, "group": p.Reader.Name, "topic": topic, "topic_id": topicID, "limit": MaxIgnoredNames,
		"values": values, "types": types, "partitions": partitions, "offsets": offsets, "times": times,
	})
	if err != nil {
		return fmt.Errorf("count ignored events: %w", err)
	}
	return nil
}

// Ignored counts the events of a source that were ignored under one name.
type Ignored struct {
	Source string `json:"source"`
	// EventName is zero for the events beyond MaxIgnoredNames.
	EventName
	Events int64 `json:"events"`
	// First and Last bound the timestamps of their records.
	First time.Time `json:"first"`
	Last  time.Time `json:"last"`
	// Foreign reports whether the latest file takes the events for those of another aggregate type.
	Foreign bool `json:"-"`
	// Replayable reports whether the latest files handle the name, or may handle some of the names.
	Replayable bool `json:"replayable"`
}

// Name describes the name, as in "type BookingPlaced".
func (i Ignored) Name() string {
	switch {
	case i.EventName == EventName{}:
		return "other names"
	case i.Foreign && i.Type == "":
		return "aggregate value " + i.Aggregate
	case i.Foreign:
		return "aggregate value " + i.Aggregate + " and type " + i.Type
	}
	return "type " + i.Type
}

// IgnoredEvents returns the counts of all active sources, earliest first. It omits the names that the
// latest files excuse.
func (s *Store) IgnoredEvents(ctx context.Context) ([]Ignored, error) {
	set, err := s.Sources(ctx)
	if err != nil {
		return nil, err
	}
	stored, err := s.readIgnored(ctx)
	if err != nil {
		return nil, err
	}
	var out []Ignored
	for _, i := range stored {
		source := set.Get(i.Source)
		if source.Removed || s.Excuses(i.Source, i.EventName) {
			continue
		}
		i.Foreign = i.isForeign(source.Spec)
		i.Replayable = i.EventName == EventName{} || s.Handles(i.Source, i.EventName)
		out = append(out, i)
	}
	return out, nil
}

// Handles reports whether a new event with the name would be delivered or would cancel. It uses the
// cached versions.
func (s *Store) Handles(source string, name EventName) bool {
	return s.catalog.treatment(source, name) == handled
}

// Subscribers returns the sorted destinations of a new event. It uses the cached versions.
func (s *Store) Subscribers(source, eventType string) (names []string) {
	for _, p := range s.catalog.plan(&Event{Type: eventType, Aggregate: Key{Type: source}}) {
		names = append(names, p.Dest)
	}
	return names
}

// Excuses reports whether the name needs no delivery, because it is listed under ignore or belongs to
// another source. It uses the cached versions.
func (s *Store) Excuses(source string, name EventName) bool {
	return s.catalog.treatment(source, name) == excused
}

func (s *Store) readIgnored(ctx context.Context) ([]Ignored, error) {
	// CollectRows returns the error
	rows, _ := s.pool.Query(ctx, `SELECT source, aggregate_value, type, events, first_at, last_at FROM ebb.ignored_events
		ORDER BY first_at, source, aggregate_value, type`)
	all, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (i Ignored, err error) {
		err = row.Scan(&i.Source, &i.Aggregate, &i.Type, &i.Events, &i.First, &i.Last)
		return i, err
	})
	if err != nil {
		return nil, fmt.Errorf("read ignored events: %w", err)
	}
	return all, nil
}

// deleteIgnoredSQL keeps a count that has grown beyond $4.
const deleteIgnoredSQL = "DELETE FROM ebb.ignored_events WHERE (source, aggregate_value, type) = ($1, $2, $3) AND events <= $4"

// deleteExcused deletes the counts that the files now excuse, which makes room for other names.
func (s *Store) deleteExcused(ctx context.Context) error {
	stored, err := s.readIgnored(ctx)
	if err != nil {
		return err
	}
	for _, i := range stored {
		if !s.Excuses(i.Source, i.EventName) {
			continue
		}
		if _, err := s.pool.Exec(ctx, deleteIgnoredSQL, i.Source, i.Aggregate, i.Type, i.Events); err != nil {
			return fmt.Errorf("delete ignored events: %w", err)
		}
	}
	return nil
}
