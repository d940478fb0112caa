package inspect

import (
	"context"

	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// UndeliveredEvent is an event of an aggregate that is an open dead letter.
type UndeliveredEvent struct {
	// DeadLetter is the ID of its dead letter.
	DeadLetter int64
	// Type is empty if it is unknown.
	Type     string
	Cancels  bool
	Headline wording.Headline
	// Reason says why the event is a dead letter, and Fix what to do about it.
	Reason string
	Fix    suggest.Fix
}

// UndeliveredEvents returns the undelivered event that Why names, for each of the aggregates that has one.
func UndeliveredEvents(ctx context.Context, cfg StatusConfig, keys []sagastore.Key) (map[sagastore.Key]UndeliveredEvent, error) {
	found, err := findUndelivered(ctx, cfg, keys)
	if err != nil {
		return nil, err
	}
	events := map[sagastore.Key]UndeliveredEvent{}
	for _, key := range keys {
		if event, exists := found[key]; exists {
			events[key] = UndeliveredEvent{
				DeadLetter: event.ID, Type: event.eventType, Cancels: event.cancels,
				Headline: event.headline(), Reason: event.Reason, Fix: event.Advice(),
			}
		}
	}
	return events, nil
}
