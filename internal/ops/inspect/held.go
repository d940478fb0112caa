package inspect

import (
	"cmp"
	"context"
	"time"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// HeldAggregate is what an operator needs to decide on the held events of an aggregate.
type HeldAggregate struct {
	// Events lists the events that need a decision. Their order means nothing unless OrderKnown is set.
	Events     []HeldEvent `json:"events"`
	OrderKnown bool        `json:"sequenceKnown"`
	// MayBeOvertaken reports that a release may apply the events after one that was committed later, such as their cancel.
	// OrderKnown is then false.
	MayBeOvertaken bool `json:"mayBeOvertaken"`
	// Waiting counts the later events, which follow by themselves.
	Waiting int `json:"waiting"`
}

// HeldEvent describes an event that a recovery has held.
type HeldEvent struct {
	DeadLetter int64 `json:"deadLetter"`
	// EventID is the ID that the service gave the event.
	EventID string `json:"eventId"`
	Type    string `json:"eventType"`
	// Cancels reports that the event is a cancel. It undoes only the events that are applied before it.
	Cancels bool `json:"cancels"`
	// Version and Time are the values of the source's fields. Time may be the start of the transaction.
	Version int64     `json:"version,omitempty"`
	Time    time.Time `json:"occurredAt,omitzero"`
	// Excerpt is the start of the payload, without the values of redacted fields.
	Excerpt string `json:"excerpt"`
}

// OvertakenWarning returns what an operator must know if [HeldAggregate.MayBeOvertaken] is set.
func (l DeadLetter) OvertakenWarning() string {
	aggregate := sagastore.Key{Type: l.HeldSource, ID: string(l.Key)}
	return "Ebb has processed, or has yet to read, an event of this aggregate that may have been committed later; see " +
		suggest.Why(aggregate.String()).Code() + ". A retry applies a held event after it, so a cancel that Ebb has processed " +
		"does not undo the held event. A dismissed event is never sent."
}

// Advice returns how to decide on the events. If their order is unknown it has no command, which would be pasted
// with a guessed order in it.
func (a HeldAggregate) Advice() suggest.Fix {
	if !a.OrderKnown && len(a.Events) == 1 {
		return suggest.Fix{Note: "find out from the service when it committed this event, then pass its ID to `ebb dlq retry`; " +
			"if it must not be sent, use `ebb dlq dismiss` instead"}
	}
	if !a.OrderKnown {
		return suggest.Fix{Note: "find out from the service in which order it committed these events, then pass all of their IDs to " +
			"`ebb dlq retry` in that order; first dismiss any that must not be sent"}
	}
	ids := make([]int64, len(a.Events))
	for i, e := range a.Events {
		ids[i] = e.DeadLetter
	}
	retry := suggest.RetryDeadLetter(ids...)
	fix := retry.DryRun().WithChoice(explain.QuestionAbout(sagastore.DeadLetterHeld).Ask(retry, suggest.DismissDeadLetter(ids...)))
	if len(ids) > 1 {
		fix = fix.AddNote("if the answer differs between the events, first dismiss those that must not be sent")
	}
	return fix
}

// addHeld sets Held and the value of a held event, unless it has been decided.
func (l *FullDeadLetter) addHeld(ctx context.Context, store *sagastore.Store) error {
	events, err := store.DeadLetters.HeldWith(ctx, l.ID)
	if err != nil {
		return err
	}
	if len(events) == 0 {
		return nil
	}
	for _, e := range events {
		if e.DeadLetter == l.ID && e.Body != nil {
			l.Value = e.Body
			l.Size = len(e.Body)
		}
	}
	set, err := store.Definitions.Sources(ctx)
	if err != nil {
		return err
	}
	masks, err := loadEventMasks(ctx, store)
	if err != nil {
		return err
	}
	held := sagastore.NeedDecision(events)
	l.Held = &HeldAggregate{
		Events: []HeldEvent{}, OrderKnown: sagastore.OrderKnown(events), MayBeOvertaken: sagastore.MayBeOvertaken(events),
		Waiting: len(events) - len(held),
	}
	for _, e := range held {
		l.Held.Events = append(l.Held.Events, HeldEvent{
			DeadLetter: e.DeadLetter, EventID: cmp.Or(e.PublishedID, e.Event.String()), Type: e.Type,
			Cancels: sagastore.EventKindOf(set.Get(l.HeldSource).Spec, e.Type) == saga.Canceling,
			Version: e.Version, Time: e.OccurredAt, Excerpt: masks.excerpt(l.HeldSource, e.Body),
		})
	}
	return nil
}
