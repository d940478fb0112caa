package sagastore

import (
	"context"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/schemas"
)

// Subscription is the part of a topic that a consumer group has to read.
type Subscription struct {
	Group, Topic string
	// Source is the aggregate type of the topic's events, or "" for one of Ebb's own topics.
	Source string
	// Destination is empty for the groups of the compensator and of outcome webhooks.
	Destination string
	// Since is when the group was last added, or zero if it has always existed.
	Since time.Time
	// Until is when the destination was removed, or zero. It still has to read the earlier records.
	Until time.Time
	// SourceRemoved is set for a destination whose source was removed. It may still read the last
	// events, but no recovery could repair their loss.
	SourceRemoved bool

	// starts holds the watermarks of the registrations that began the subscription, and end that of
	// the removal. Any of them is nil if Kafka was unavailable.
	starts []*Watermark
	end    *Watermark
}

// Active reports whether neither the destination nor the source has been removed.
func (s Subscription) Active() bool { return s.Until.IsZero() && !s.SourceRemoved }

// Range returns the offsets of a partition that the group has to read: from first up to, but not
// including, limit. Either is -1 if it is unknown.
func (s Subscription) Range(topicID uuid.UUID, partition int32) (first, limit int64) {
	for _, w := range s.starts {
		if w == nil {
			first = -1
			break
		}
		if w.Covers(topicID) {
			first = max(first, w.Ends[partition])
		}
	}
	switch {
	case s.Until.IsZero():
		return first, math.MaxInt64
	case s.end.Covers(topicID):
		return first, s.end.Ends[partition]
	}
	return first, -1
}

// Subscriptions returns the subscriptions of the destinations, the compensator and the outcome
// webhooks.
func (defs *Definitions) Subscriptions(ctx context.Context) ([]Subscription, error) {
	versions, err := defs.Versions(ctx)
	if err != nil {
		return nil, err
	}
	ns := defs.cfg.Namespace
	set := defs.catalog.sourceSet()
	var subs []Subscription
	latest := Latest(versions)
	for _, name := range slices.Sorted(maps.Keys(latest)) {
		d := latest[name]
		source := set.Get(d.Aggregate)
		sub := sourceSubscription(ns, set, source, ns.Group(name))
		sub.Destination = name
		sub.SourceRemoved = source.Removed
		if d.Removed {
			sub.Until = d.AppliedAt
			sub.end = d.Watermark
		}
		added := lastAdded(versions, d)
		sub.starts = append(sub.starts, added.Watermark)
		if added.AppliedAt.After(sub.Since) {
			sub.Since = added.AppliedAt
		}
		subs = append(subs, sub)
	}
	subs = append(subs, Subscription{Group: ns.CompensatorGroup(), Topic: ns.Topic(schemas.AggregateCompensation)})
	for _, v := range set.Active() {
		subs = append(subs, sourceSubscription(ns, set, v, ns.CancelGroup(v.Aggregate)))
	}
	for _, v := range set.Latest() {
		if since, enabled := set.WebhookSince(v.Aggregate); enabled {
			subs = append(subs, outcomeSubscription(ns, set, v, since))
		}
	}
	return subs, nil
}

// sourceSubscription returns a subscription to all events of a source.
func sourceSubscription(ns names.Namespace, set sources.Set, v *sources.Version, group string) Subscription {
	sub := Subscription{Group: group, Topic: v.Topic(ns), Source: v.Aggregate}
	if v.HasFile() {
		added := set.LastAdded(ns, v)
		sub.Since = added.AppliedAt
		sub.starts = []*Watermark{WatermarkOf(added)}
	}
	return sub
}

func outcomeSubscription(ns names.Namespace, set sources.Set, v *sources.Version, since time.Time) Subscription {
	var start *Watermark
	for _, enabling := range set {
		if w := WatermarkOf(enabling); w != nil && enabling.Aggregate == v.Aggregate && enabling.AppliedAt.Equal(since) {
			start = w.Outcomes
		}
	}
	return Subscription{Group: ns.OutcomeGroup(v.Aggregate), Topic: ns.Topic(schemas.AggregateSaga), Since: since, starts: []*Watermark{start}}
}

// lastAdded returns the version that added a destination to its aggregate type, or added it again.
func lastAdded(versions []*Version, latest *Version) *Version {
	added := latest
	for _, v := range slices.Backward(versions) {
		if v.Name != latest.Name || v == latest {
			continue
		}
		if v.Removed || v.Aggregate != latest.Aggregate {
			break
		}
		added = v
	}
	return added
}
