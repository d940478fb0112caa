package sagastore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/saga"
)

// role is what a consumer has to do with a record. The zero value skips it.
type role struct {
	plan []saga.Planned
	// starts is set if the event's saga must be created, and cancels if it is a cancel to apply.
	starts, cancels bool
	// held is set if a recovery has given the event a hold reason.
	held bool
	// reports is set if the record is a dead letter to store.
	reports bool
}

// needsBody reports whether the event is applied or held, which requires its body.
func (r role) needsBody() bool { return r.starts || r.cancels || r.held }

// roleOf returns a consumer's role for an event. subscribed reports whether its own destination
// receives the event, and hasPlan whether any destination does.
//
// A service may create an aggregate again after a rejection or a cancel. Every destination's consumer
// therefore applies creates and cancels even if it does not subscribe to them, so that it knows them
// before the events that follow. See also [Definitions.SpansEvents].
func (c *catalog) roleOf(e *Event, destination string, subscribed, hasPlan bool) role {
	kind := c.kindOf(e)
	startsForOthers := kind == saga.Create && destination != "" || c.spansEvents(e.Aggregate.Type)
	return role{starts: subscribed || hasPlan && startsForOthers, cancels: kind == saga.Canceling, held: e.Origin.HoldReason != ""}
}

// assignRoles returns a copy of a poll's records in which each has its role.
func (in *Inbox) assignRoles(ctx context.Context, conn *pgxpool.Conn, p Poll) ([]Record, error) {
	plans, err := in.definitions.planAll(ctx, conn, p)
	if err != nil {
		return nil, err
	}
	c := in.catalog
	records := slices.Clone(p.Records)
	for i := range records {
		rec := &records[i]
		topicID := p.Reader.TopicIDs[rec.Topic]
		switch {
		case rec.DeadLetter != nil && p.Source == nil:
			rec.role.reports = true
		case rec.DeadLetter != nil:
			isExcused := rec.Label != nil && c.treatment(p.Source.Aggregate, rec.Label.EventName) == excused
			origin := Origin{Position: rec.Position, Timestamp: rec.DeadLetter.Time, TopicID: topicID}
			rec.role.reports = !isExcused && !c.predatesSource(p.Source.Aggregate, origin)
		case rec.Event != nil:
			e := *rec.Event
			e.Origin.TopicID = topicID
			rec.role = c.roleOf(&e, p.Reader.Destination, planned(plans[i], p.Reader.Destination), len(plans[i]) > 0)
			rec.role.plan = plans[i]
		}
	}
	return records, nil
}

// priorEvents holds what is known about the IDs and aggregates of incoming events.
type priorEvents struct {
	byID      knownEvents
	cancels   knownCancels
	timelines timelines
	// holds and lost are loaded only for Ingest and Retry.
	holds knownHolds
	lost  lostPeriods
	// rows is loaded only for Ingest.
	rows priorRows
}

// queuePriorEvents queues the statements that fill the result, for events and for the aggregates of
// cancels.
func queuePriorEvents(b *pgx.Batch, events []*Event, canceled []Key) priorEvents {
	p := priorEvents{knownEvents{}, knownCancels{}, timelines{}, knownHolds{}, lostPeriods{}, priorRows{}}
	p.byID.queue(b, events)
	p.cancels.queue(b, canceled)
	p.timelines.queue(b, events, canceled...)
	return p
}

// admit changes a poll's records so that only the events and cancels to apply are left, with their
// final versions. The others are skipped or become dead letters. The records must be the copies
// that assignRoles returned.
func (u *unitOfWork) admit(ctx context.Context, p Poll, prior priorEvents) error {
	if slices.ContainsFunc(p.OmittedTypes, func(t string) bool { return u.store.definitions.MaySubscribe(p.Reader.Destination, t) }) {
		return ErrBodyOmitted
	}
	events := make([]*Event, len(p.Records))
	for i := range p.Records {
		rec := &p.Records[i]
		if rec.role.needsBody() {
			if rec.Event.BodyOmitted {
				return ErrBodyOmitted
			}
			e := *rec.Event
			e.Origin.TopicID = p.Reader.TopicIDs[rec.Topic]
			prior.lost.mark(&e)
			rec.Event = &e
			events[i] = &e
		} else if !rec.role.reports {
			rec.DeadLetter = nil
			rec.skip()
		}
	}
	for _, i := range mergeByTime(events) {
		if err := u.admitRecord(ctx, &p.Records[i], prior); err != nil {
			return err
		}
	}
	return nil
}

func (u *unitOfWork) admitRecord(ctx context.Context, rec *Record, prior priorEvents) error {
	if prior.holds.withholds(rec.Event) {
		rec.skip()
		return nil
	}
	if !rec.role.starts && !rec.role.cancels {
		return u.admitHeld(ctx, rec, prior.holds)
	}
	if rec.role.cancels {
		if err := u.admitCancel(ctx, rec, prior); err != nil {
			return err
		}
		if rec.cancel == nil {
			return nil
		}
	}
	if !rec.role.starts {
		rec.skip()
		return nil
	}
	return u.admitEvent(ctx, rec, prior)
}

func (u *unitOfWork) admitEvent(ctx context.Context, rec *Record, prior priorEvents) error {
	e := rec.Event
	if e.NoPayload != nil {
		return rec.reject(e.NoPayload)
	}
	m, stored, err := u.store.inbox.match(ctx, u.tx, prior.byID[e.ID], e)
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
	purged, err := u.ignoreIfPurged(ctx, u.createdAt(e))
	switch {
	case err != nil:
		return err
	case purged:
		rec.skip()
		return nil
	case undecided:
		return rec.reject(ErrNotComparable)
	case m == ReusedID:
		return rec.reject(ErrReusedID)
	case prior.rows.has(e):
		return rec.reject(errPriorRow)
	}
	switch old, err := u.mayBeHistory(ctx, e, rec.role.plan); {
	case err != nil:
		return err
	case old:
		return rec.reject(errTooOld)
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
	case prior.holds.mustHold(rec.Event):
		return u.holdRecord(ctx, rec, prior.holds)
	}
	rec.Event = e
	prior.byID.add(e)
	prior.timelines.add(e, at)
	return nil
}

func (r *Record) skip() {
	r.Event = nil
	r.Skip = true
}

// reject turns the record into a dead letter.
func (r *Record) reject(reason error) error {
	if r.Reject == nil {
		return reason
	}
	r.Event = nil
	r.DeadLetter = r.Reject(reason.Error())
	if coded, ok := errors.AsType[codedError](reason); ok {
		r.DeadLetter.Code = coded.code
	}
	return nil
}
