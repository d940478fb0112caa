package sagastore

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
)

// EventName is what files call an event.
type EventName struct {
	// Aggregate is the value of the source's aggregate field, or "" if there is none.
	Aggregate string
	Type      string
}

// Describe describes the name, as in "type BookingPlaced". It includes an aggregate value that is not the source's.
func (n EventName) Describe(source *sources.Spec) string {
	switch {
	case !n.isForeign(source):
		return "type " + n.Type
	case n.Type == "":
		return "aggregate value " + n.Aggregate
	}
	return "aggregate value " + n.Aggregate + " and type " + n.Type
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

// IsUnmentioned reports whether a record of a source goes undelivered although no file says that it should.
// It judges by the files that were in effect for the record, so correcting them does not change the
// answer, but listing the name under ignore does. It uses the cached versions.
func (defs *Definitions) IsUnmentioned(source string, label *Label, topicID [16]byte) bool {
	e := label.event(source, topicID)
	return defs.catalog.passesOver(e, label.EventName) && defs.catalog.treatment(source, label.EventName) != excused
}

// Delivers reports whether the files in effect for a record gave it a destination or made it a cancel.
// It uses the cached versions.
func (defs *Definitions) Delivers(source string, label *Label, topicID [16]byte) bool {
	e := label.event(source, topicID)
	if label.isForeign(defs.catalog.sourceSet().Get(source).Spec) {
		return false
	}
	return defs.catalog.kindOf(e) == saga.Canceling || len(defs.catalog.plan(e)) > 0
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

// Handles reports whether a new event with the name would be delivered or would cancel. It uses the
// cached versions.
func (defs *Definitions) Handles(source string, name EventName) bool {
	return defs.catalog.treatment(source, name) == handled
}

// Subscribers returns the destinations of a new event, and the source's other destinations. Both are sorted. It uses
// the cached versions.
func (defs *Definitions) Subscribers(source, eventType string) (subscribers, others []string) {
	latest := Latest(defs.catalog.list())
	for _, name := range slices.Sorted(maps.Keys(latest)) {
		switch v := latest[name]; {
		case v.Removed || v.Aggregate != source:
		case slices.Contains(v.EventTypes, eventType):
			subscribers = append(subscribers, name)
		default:
			others = append(others, name)
		}
	}
	return subscribers, others
}

// Excuses reports whether the name needs no delivery, because it is listed under ignore or belongs to
// another source. It uses the cached versions.
func (defs *Definitions) Excuses(source string, name EventName) bool {
	return defs.catalog.treatment(source, name) == excused
}

// NeedsBody reports whether a destination's consumer may have a role for an event. Otherwise Ingest
// skips the event, and its body need not be decoded. It uses the cached versions.
func (defs *Definitions) NeedsBody(destination string, e *Event) bool {
	return defs.catalog.roleOf(e, destination, defs.MaySubscribe(destination, e.Type), true).needsBody()
}

// MaySubscribe reports whether any version of a destination subscribes to an event type. If none does,
// its consumer has nothing to add once another destination's consumer has stored such an event. It uses
// the cached versions.
func (defs *Definitions) MaySubscribe(destination, eventType string) bool {
	defs.catalog.mu.RLock()
	defer defs.catalog.mu.RUnlock()
	return slices.ContainsFunc(defs.catalog.versions[destination], func(v *Version) bool { return slices.Contains(v.EventTypes, eventType) })
}

// SpansEvents reports whether a source has ever had a pivot or a destination that depends on an earlier event,
// or has cancels that name an attempt. Each of its consumers then starts the saga of every event, so that neither
// a cancel nor such a step overtakes an event that a slower consumer has yet to read. It uses the cached versions.
func (defs *Definitions) SpansEvents(source string) bool { return defs.catalog.spansEvents(source) }

// DestinationsOf returns the destinations of a dead letter's event.
func (defs *Definitions) DestinationsOf(ctx context.Context, e *Event) ([]string, error) {
	if err := defs.refresh(ctx); err != nil {
		return nil, err
	}
	var out []string
	for _, d := range defs.catalog.plan(defs.catalog.asRetried(e)) {
		out = append(out, d.Dest)
	}
	return out, nil
}
