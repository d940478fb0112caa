package sagastore

import (
	"context"
	"errors"
	"slices"

	"github.com/ebbline/ebb/saga"
)

// admit returns a copy of a poll's records in which only the events to apply are left. The others
// are skipped or become dead letters.
func (u *unitOfWork) admit(ctx context.Context, p Poll, plans [][]saga.Planned, known knownEvents) ([]Record, error) {
	out := slices.Clone(p.Records)
	for i := range out {
		rec := &out[i]
		if rec.Event == nil {
			continue
		}
		if !planned(plans[i], p.Reader.Destination) {
			rec.skip()
		} else if err := u.admitEvent(ctx, rec, known); err != nil {
			return nil, err
		}
	}
	return out, nil
}

func (u *unitOfWork) admitEvent(ctx context.Context, rec *Record, known knownEvents) error {
	e := rec.Event
	switch m, id, err := u.store.match(ctx, u.tx, known[e.ID], e); {
	case errors.Is(err, ErrNotComparable):
		return u.reject(ctx, rec, err)
	case err != nil:
		return err
	case m == ReusedID:
		return u.reject(ctx, rec, errReusedID)
	case m == NewID:
		return u.admitNew(ctx, rec, known)
	case id != e.ID: // a redrive has ingested it for all destinations, under a new ID
		rec.skip()
	}
	return nil
}

// admitNew admits an event with an unknown ID, unless it may be a copy of an erased or purged one.
func (u *unitOfWork) admitNew(ctx context.Context, rec *Record, known knownEvents) error {
	e := rec.Event
	purged, err := u.isPurged(ctx, u.aggs[e.Aggregate].agg, u.createdAt(e))
	if purged || err != nil {
		rec.skip()
		return err
	}
	known.add(e)
	return nil
}

// reject turns a record into a dead letter, unless it may be a copy of an erased or purged event.
func (u *unitOfWork) reject(ctx context.Context, rec *Record, reason error) error {
	purged, err := u.isPurged(ctx, u.aggs[rec.Event.Aggregate].agg, u.createdAt(rec.Event))
	switch {
	case err != nil:
		return err
	case purged:
		rec.skip()
	case rec.Reject == nil:
		return reason
	default:
		rec.Event, rec.DeadLetter = nil, rec.Reject(reason.Error())
	}
	return nil
}

func (r *Record) skip() { r.Event, r.Skip = nil, true }
