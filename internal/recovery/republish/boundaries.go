package republish

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// boundary is a change of the files at which an event type gained or lost a destination, or became a cancel.
//
// Consumers place a live record on one side of it by its offset. A republished record has lost that offset, so they go by
// the time of its row. A recovery holds the rows for which that time may give the wrong side.
type boundary struct {
	eventType string
	at        time.Time
	mark      *sagastore.Watermark // of the source's topic at that time, or nil
	// isFirst is set if no file handled the type before. An earlier event may then have left no trace. For example, if
	// billing was added a week after the source, that week's rows look as if they were never published.
	isFirst bool
	// hidesRows is set if a row that Ebb does not know may have had a record before the boundary.
	hidesRows bool
}

// everyType is the event type of a boundary at which the source made other rows its own, by changing its aggregate value or column.
const everyType = ""

// boundaries holds the boundaries of a source in the order of time.
type boundaries []boundary

const (
	reasonMayBeIgnored = "may have been ignored before the files handled it"
	reasonNearBoundary = "may have been written before or after the files for its type changed; a retry treats it as written after"
)

// findHoldReason returns why a row with the given time bounds cannot be placed among the boundaries, or "".
func (bs boundaries) findHoldReason(eventType string, earliest, latest time.Time) string {
	for _, b := range bs {
		switch {
		case !b.hidesRows || !earliest.Before(b.at):
		case b.eventType == everyType: // consumers cannot recognize even a row that is certainly earlier
			return reasonMayBeIgnored
		case b.eventType != eventType, !latest.IsZero() && latest.Before(b.at):
		case b.isFirst:
			return reasonMayBeIgnored
		default:
			return reasonNearBoundary
		}
	}
	if bs.advance(eventType, latest).After(latest) {
		return reasonNearBoundary
	}
	return ""
}

// advance returns the time of the last boundary that closely follows a row's time, or else the row's time.
//
// The row may have been committed after that boundary. Its time may be that of the start of its transaction, or be
// rounded, or come from a clock that is behind. The margin also covers the moment between a source and the destinations
// that start with it.
func (bs boundaries) advance(eventType string, rowTime time.Time) time.Time {
	limit := rowTime.Add(sagastore.BoundaryMargin)
	for _, b := range slices.Backward(bs) {
		if b.eventType == eventType && b.at.After(rowTime) && !b.at.After(limit) {
			return b.at
		}
	}
	return rowTime
}

// boundariesOf returns the boundaries of a source, without hidesRows. The versions of each destination must be in ascending order.
func boundariesOf(source string, versions []*sagastore.Version, set sources.Set) boundaries {
	var all boundaries
	addMissing := func(eventTypes, from []string, at time.Time, mark *sagastore.Watermark) {
		for _, eventType := range eventTypes {
			if !slices.Contains(from, eventType) {
				all = append(all, boundary{eventType: eventType, at: at, mark: mark})
			}
		}
	}
	subscribed := map[string][]string{} // by destination
	for _, v := range versions {
		var eventTypes []string
		if v.Aggregate == source && !v.Removed {
			eventTypes = v.EventTypes
		}
		addMissing(eventTypes, subscribed[v.Name], v.AppliedAt, v.Watermark)
		addMissing(subscribed[v.Name], eventTypes, v.AppliedAt, v.Watermark)
		subscribed[v.Name] = eventTypes
	}
	var previous *sources.Spec
	var cancels []string
	for _, v := range set {
		if v.Aggregate != source {
			continue
		}
		mark := sagastore.WatermarkOf(v)
		addMissing(v.CanceledBy, cancels, v.AppliedAt, mark)
		cancels = append(cancels, v.CanceledBy...)
		if previous != nil && !ownsRowsOf(previous, v.Spec) {
			all = append(all, boundary{eventType: everyType, at: v.AppliedAt, mark: mark})
		}
		previous = v.Spec
	}

	slices.SortStableFunc(all, func(a, b boundary) int { return a.at.Compare(b.at) })
	handled := map[string]bool{}
	for i, b := range all {
		all[i].isFirst = b.eventType == everyType || !handled[b.eventType]
		handled[b.eventType] = true
	}
	return all
}

// setBoundaries gives the plan its source's boundaries, and finds those that hide rows.
func (p *Plan) setBoundaries(all boundaries, topic topics.Topic) {
	for i, b := range all {
		// Once a type is handled, Ebb knows all of its rows but those that the stream has missed.
		followsUnknownRows := b.at.After(p.outbox.Start) && (b.isFirst || b.at.After(p.missedSince))
		all[i].hidesRows = followsUnknownRows && !keepsRecordsBefore(topic, b.mark)
	}
	p.boundaries = all
}

// loadBoundaries sets the boundaries of the report's plan.
func (s *sourceStream) loadBoundaries(ctx context.Context) error {
	versions, err := s.cfg.Store.Definitions.Versions(ctx)
	if err != nil {
		return err
	}
	client, err := s.cfg.Kafka.NewClient()
	if err != nil {
		return fmt.Errorf("create Kafka client: %w", err)
	}
	defer client.Close()
	name := s.spec.Topic(s.cfg.Namespace)
	observed, err := topics.Observe(ctx, client, name)
	if err != nil {
		return err
	}
	s.Report.setBoundaries(boundariesOf(s.spec.Aggregate, versions, s.cfg.Sources), observed[name])
	return nil
}

// keepsRecordsBefore reports whether a topic still has all the records that preceded a watermark, which may be nil.
func keepsRecordsBefore(topic topics.Topic, mark *sagastore.Watermark) bool {
	if mark == nil {
		return topic.Exists && topic.Complete()
	}
	for partition, end := range mark.Ends {
		if end > 0 && topics.Assess(topics.Position{TopicID: mark.TopicID}, topic, partition) != topics.Intact {
			return false
		}
	}
	return true
}
