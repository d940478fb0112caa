package sagastore

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
)

// maxZoneSkew is how far a time field may be behind if it holds local time.
const maxZoneSkew = 12*time.Hour + MaxSkew

var errTooOld = withCode(DeadLetterDoubtfulEvent,
	"event time is much older than its record, and precedes the source, a destination or the retention horizon; "+
		"dismiss it if it is an old event that was published again, or retry it to send it")

// WatermarkOf returns the watermark of a source version, or nil if it is unknown.
func WatermarkOf(v *sources.Version) *Watermark {
	var w *Watermark
	if json.Unmarshal(v.Watermark, &w) != nil {
		return nil
	}
	return w
}

// sourceVersion is a source version with its decoded watermark.
type sourceVersion struct {
	*sources.Version
	mark *Watermark
}

// versionsByTopic indexes the versions whose registration determines what a record means.
func versionsByTopic(ns names.Namespace, set sources.Set) map[sourceTopic][]sourceVersion {
	out := map[sourceTopic][]sourceVersion{}
	for _, v := range set {
		k := sourceTopic{v.Aggregate, v.Topic(ns)}
		out[k] = append(out[k], sourceVersion{v, WatermarkOf(v)})
	}
	return out
}

type sourceTopic struct{ aggregate, topic string }

// precedes reports whether the version was registered before a record was written.
func (v sourceVersion) precedes(o Origin) bool {
	if w := v.mark; w.Covers(o.TopicID) {
		return o.Offset >= w.Ends[o.Partition] || w.MaxTimestamp > 0 && o.Timestamp.UnixMilli() > w.MaxTimestamp
	}
	return o.Timestamp.IsZero() || o.Timestamp.UnixMilli() >= v.AppliedAt.UnixMilli()
}

// sourceAt returns the source version that was in effect when a record was written. It returns nil
// if the record predates the source, or was written to a team's own topic while the source was
// removed. The caller must hold c.mu.
func (c *catalog) sourceAt(aggregate string, o Origin) *sources.Version {
	versions := c.sourceVersions[sourceTopic{aggregate, o.Topic}]
	if len(versions) == 0 {
		return c.sources.Get(aggregate)
	}
	for _, v := range slices.Backward(versions) {
		if v.precedes(o) {
			if v.Removed && v.IsExternal() {
				return nil
			}
			return v.Version
		}
	}
	return nil
}

// predatesSource reports whether a record is history to the aggregate type's source.
func (c *catalog) predatesSource(aggregate string, o Origin) bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.isHistory(aggregate, o)
}

// isHistory is predatesSource for a caller that holds c.mu.
func (c *catalog) isHistory(aggregate string, o Origin) bool {
	return c.sourceAt(aggregate, o) == nil && !c.wasReadWithoutFile(aggregate, o)
}

// wasReadWithoutFile reports whether a record precedes the first file of an aggregate type whose
// destinations were already reading its topic. Their own watermarks then tell history from backlog.
func (c *catalog) wasReadWithoutFile(aggregate string, o Origin) bool {
	versions := c.sourceVersions[sourceTopic{aggregate, o.Topic}]
	if o.Topic != c.ns.Topic(aggregate) || len(versions) == 0 || versions[0].Number != 1 || versions[0].precedes(o) {
		return false
	}
	for _, list := range c.versions {
		if v := activeAt(list, versions[0].AppliedAt); v != nil && !v.Removed && v.Aggregate == aggregate {
			return true
		}
	}
	return false
}

// kindOf returns the kind of an event under the source version in effect for its record. History and
// retried events follow the latest version, but if the source had no cancels back then, only an
// unmentioned event becomes one.
func (c *catalog) kindOf(e *Event) saga.EventKind {
	c.mu.RLock()
	defer c.mu.RUnlock()
	v := c.sourceAt(e.Aggregate.Type, e.Origin)
	if v != nil && !e.retried {
		return EventKindOf(v.Spec, e.Type)
	}
	kind := EventKindOf(c.sources.Get(e.Aggregate.Type).Spec, e.Type)
	if kind == saga.Canceling && !e.unmentioned && (v == nil || len(v.CanceledBy) == 0) {
		return saga.Change
	}
	return kind
}

// KindOf returns the kind of an event as of the latest call to Sources. Event types have the meaning
// that the source gave them when the record was written.
func (defs *Definitions) KindOf(e *Event) saga.EventKind { return defs.catalog.kindOf(e) }

// datedBeforeSource reports whether a recovery has published an event with a time before its source was first added.
func (c *catalog) datedBeforeSource(e *Event) bool {
	first := c.sourceSet().First(e.Aggregate.Type, (*sources.Spec).HasFile)
	return first != nil && !e.Origin.RowTime.IsZero() && e.Origin.RowTime.Before(first.AppliedAt)
}

// occurredBefore reports whether the event's time field is before both its record and t, by more
// than a time zone can explain.
func (e *Event) occurredBefore(t time.Time) bool {
	latest := e.OccurredAt.Add(maxZoneSkew)
	return !e.OccurredAt.IsZero() && e.Origin.RowTime.IsZero() && latest.Before(e.CreatedAt) && latest.Before(t)
}

// mayBeHistory reports whether a new event would not run if its time field were trusted. It may come
// from a new snapshot of an old table, or the field may be wrong, so an operator has to decide.
func (u *unitOfWork) mayBeHistory(ctx context.Context, e *Event, plan []saga.Planned) (bool, error) {
	if !e.occurredBefore(e.CreatedAt) {
		return false, nil
	}
	c := u.store.catalog
	if first := c.sourceSet().First(e.Aggregate.Type, (*sources.Spec).HasFile); first != nil && e.occurredBefore(first.AppliedAt) {
		return true, nil
	}
	for _, p := range plan {
		if first := c.find(p.Dest, 1); first != nil && e.occurredBefore(first.AppliedAt) {
			return true, nil
		}
	}
	horizon, err := readHorizon(ctx, u.tx)
	if err != nil {
		return false, err
	}
	return e.occurredBefore(horizon), nil
}
