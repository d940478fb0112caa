package sagastore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/saga"
)

// priorEvents holds what is known about the IDs and aggregates of incoming events.
type priorEvents struct {
	byID      knownEvents
	timelines timelines
}

// queuePriorEvents queues the statements that fill the result.
func queuePriorEvents(b *pgx.Batch, events ...*Event) priorEvents {
	p := priorEvents{knownEvents{}, timelines{}}
	p.byID.queue(b, events)
	p.timelines.queue(b, events)
	return p
}

// admit returns a copy of a poll's records in which only the events to apply are left, with their
// final versions. The others are skipped or become dead letters.
func (u *unitOfWork) admit(ctx context.Context, p Poll, plans [][]saga.Planned, prior priorEvents) ([]Record, error) {
	out, events := slices.Clone(p.Records), make([]*Event, len(p.Records))
	for i := range out {
		rec := &out[i]
		if planned(plans[i], p.Reader.Destination) {
			e := *rec.Event
			e.Origin.TopicID = p.Reader.TopicIDs[rec.Topic]
			rec.Event, events[i] = &e, &e
		} else if rec.Event != nil {
			rec.skip()
		}
	}
	for _, i := range mergeByTime(events) {
		if err := u.admitEvent(ctx, &out[i], prior); err != nil {
			return nil, err
		}
	}
	return out, nil
}

func (u *unitOfWork) admitEvent(ctx context.Context, rec *Record, prior priorEvents) error {
	e := rec.Event
	if e.NoPayload != nil {
		return rec.reject(e.NoPayload)
	}
	m, stored, err := u.store.match(ctx, u.tx, prior.byID[e.ID], e)
	undecided := errors.Is(err, ErrNotComparable)
	switch {
	case err != nil && !undecided:
		return err
	case m == Duplicate:
		rec.Event = stored.resolve(e)
		rec.Skip = rec.Event == nil
		return nil
	}
	// A copy of an erased or purged event must neither run nor be kept as a dead letter.
	switch purged, err := u.isPurged(ctx, u.aggs[e.Aggregate].agg, u.createdAt(e)); {
	case purged || err != nil:
		rec.skip()
		return err
	case undecided:
		return rec.reject(ErrNotComparable)
	case m == ReusedID:
		return rec.reject(errReusedID)
	}
	return u.admitNew(ctx, rec, prior)
}

func (u *unitOfWork) admitNew(ctx context.Context, rec *Record, prior priorEvents) error {
	at := u.createdAt(rec.Event)
	e, ordered := prior.timelines.place(rec.Event, at)
	switch rejected, err := u.wasUnordered(ctx, e); {
	case err != nil:
		return fmt.Errorf("find dead letter: %w", err)
	case rejected || !ordered:
		return rec.reject(errUnordered)
	}
	rec.Event = e
	prior.byID.add(e)
	prior.timelines.add(e, at)
	return nil
}

func (r *Record) skip() { r.Event, r.Skip = nil, true }

// reject turns the record into a dead letter.
func (r *Record) reject(reason error) error {
	if r.Reject == nil {
		return reason
	}
	r.Event, r.DeadLetter = nil, r.Reject(reason.Error())
	return nil
}
