package simulation

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/simulation/oracle"
	"github.com/ebbline/ebb/test/simulation/story"
)

// reader is a consumer group on the source's topic.
type reader struct {
	sagastore.Subscription
	offset  int
	stalled bool
}

func (w *world) startReaders(ctx context.Context) error {
	subscriptions, err := w.Store.Definitions.Subscriptions(ctx)
	for _, s := range subscriptions {
		if s.Source == story.SourceName {
			w.readers = append(w.readers, &reader{Subscription: s})
		}
	}
	return err
}

// reader returns the consumer of a destination, or the compensator for "".
func (w *world) reader(destination string) *reader {
	return w.readers[slices.IndexFunc(w.readers, func(r *reader) bool { return r.Destination == destination })]
}

// write adds an event to the topic.
func (w *world) write(m story.Move) error {
	o := w.order(m.Order)
	if o == nil {
		o = w.addOrder(m.Order)
	}
	if o.Event(m.Event) != nil {
		return errImpossible
	}
	e := &oracle.Event{
		Number: m.Event, Type: m.What, Version: w.versionFor(o, m), Ref: cmp.Or(m.Ref, m.Event), Unwanted: m.Unwanted, Lacks: m.Lacks,
		SagaID: w.sagaID(m.Order, m.Event).String(), Written: w.nextMoment(),
	}
	o.Events = append(o.Events, e)
	w.tick()
	e.Time = w.now
	e.SendAt = w.sendAtFor(m)
	w.publish(o, e, payloadOf(o, e))
	return nil
}

func (w *world) addOrder(number int) *order {
	o := &order{Order: &oracle.Order{Number: number, Project: &w.project, Confirmed: map[story.Call]oracle.Moment{}}}
	w.orders = append(w.orders, o)
	w.run.Orders++
	return o
}

// publish appends an event to the topic.
func (w *world) publish(o *order, e *oracle.Event, payload []byte) {
	e.Payload = string(payload)
	record := w.recordOf(o, e, payload)
	w.events[record.Event.ID] = story.Call{Order: o.Number, Event: e.Number}
	w.topic = append(w.topic, record)
}

// sendAtFor returns the time in a new event's payload, or "" if it has none.
func (w *world) sendAtFor(m story.Move) string {
	switch m.SendAt {
	case "soon":
		return w.now.Add(5 * time.Minute).In(time.FixedZone("", -8*60*60)).Format(time.RFC3339Nano)
	case "late":
		return w.now.Add(30 * time.Hour).Format(time.RFC3339)
	case "zoneless":
		return w.now.Format("2006-01-02T15:04:05")
	case "missing":
		return ""
	}
	return startTime.Format(time.RFC3339)
}

// versionFor returns the version of a new event. Versions rise in steps of two, which leaves room for a late event.
func (w *world) versionFor(o *order, m story.Move) int64 {
	if !w.project.Source.Versioned {
		return int64(len(w.topic)) + 1
	}
	var highest int64
	for _, e := range o.Events {
		highest = max(highest, e.Version)
	}
	switch {
	case highest == 0 || m.Version == "":
		return highest + 2
	case m.Version == "same":
		return highest
	}
	return highest - 1
}

func payloadOf(o *order, e *oracle.Event) []byte {
	members := story.Mapping{"ref": e.Ref, "amount": 100, "unwanted": e.Unwanted, "customer": o.Number % 7}
	if e.SendAt != "" {
		members["sendAt"] = e.SendAt
	}
	delete(members, e.Lacks)
	payload, _ := json.Marshal(members) // numbers and strings
	return payload
}

// recordOf returns an event as the topic's next record.
func (w *world) recordOf(o *order, e *oracle.Event, payload []byte) sagastore.Record {
	id := w.sagaID(o.Number, e.Number)
	position := sagastore.Position{Topic: w.readers[0].Topic, Offset: int64(len(w.topic))}
	return sagastore.Record{
		Position: position,
		Event: &sagastore.Event{
			ID: id, PublishedID: id.String(), Type: e.Type, Aggregate: o.key(), Version: e.Version, Unversioned: !w.project.Source.Versioned,
			Payload: payload, Body: payload, CreatedAt: w.now, OccurredAt: w.now,
			Origin: sagastore.Origin{Position: position, Timestamp: w.now},
		},
		Reject: func(reason string) *sagastore.DeadLetter {
			e.DeadLetter = true
			w.note(o.Number, "event %d is a dead letter", e.Number)
			return &sagastore.DeadLetter{Reason: reason, Key: []byte(o.key().ID), Value: payload, Time: w.now}
		},
	}
}

// readTopic lets the readers that are not stalled read to the end, one record at a time.
func (w *world) readTopic(ctx context.Context) error {
	for offset, record := range w.topic {
		event := w.events[record.Event.ID]
		var polls []sagastore.Poll
		for _, r := range w.readers {
			if r.stalled || r.offset != offset {
				continue
			}
			r.offset++
			own := record
			own.Event = new(*record.Event) // the store changes it
			polls = append(polls, sagastore.Poll{
				Reader: sagastore.Reader{Name: r.Group, Destination: r.Destination}, Records: []sagastore.Record{own},
			})
		}
		if len(polls) == 0 {
			continue
		}
		slices.SortFunc(polls, func(a, b sagastore.Poll) int {
			return cmp.Compare(w.rank(event, a.Reader.Name), w.rank(event, b.Reader.Name))
		})
		w.order(event.Order).changed = true
		w.order(event.Order).Event(event.Event).Read = w.reader("").offset > offset
		w.tick()
		if _, err := w.Store.Inbox.Ingest(ctx, polls...); err != nil {
			return err
		}
	}
	return nil
}

// Encode implements sagastore.Encoder. Instead of encoding what Ebb publishes, it tells the oracle.
func (w *world) Encode(_ context.Context, published schemas.Event) ([]byte, error) {
	if w.previewing {
		return []byte{}, nil
	}
	switch p := published.(type) {
	case schemas.SagaEvent:
		e := w.touch(saga.ID(p.SagaID))
		e.Published = oracle.Outcome{State: p.State, RequiresAction: p.Attention != "", TopicEvent: p.Type, GivenUp: p.GivenUp}
		w.markProgress(e, e.Published)
		o := w.order(w.events[saga.ID(p.SagaID)].Order)
		o.published = append(o.published, publication{event: e.Number, eventType: p.Type})
	case schemas.CompensationRequested:
		w.markProgress(w.touch(saga.ID(p.SagaID)), oracle.Outcome{State: saga.Failing.String()})
	case schemas.StepEvent:
		if p.Type != schemas.EventStepFailed {
			c := w.callOf(saga.ID(p.SagaID), p.Destination, p.Direction)
			w.order(c.Order).Confirmed[c] = w.nextMoment()
		}
	}
	return []byte{}, nil
}

// touch marks the order of a saga as changed, and returns the saga's event.
func (w *world) touch(id saga.ID) *oracle.Event {
	o := w.order(w.events[id].Order)
	o.changed = true
	return o.Event(w.events[id].Event)
}

// markProgress records when Ebb has first reported an event as finished, or as being undone.
func (w *world) markProgress(e *oracle.Event, reported oracle.Outcome) {
	if e.Finished == 0 && reported.IsDone() {
		e.Finished = w.nextMoment()
	}
	if e.Undoing == 0 && reported.IsUndoing() {
		e.Undoing = w.nextMoment()
	}
}
