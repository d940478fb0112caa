package sagastore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/saga"
)

// ReplayIgnored applies records that were ignored under the latest files, in order and in one
// transaction. It is idempotent, and leaves offsets and counts unchanged. It skips the events of
// erased aggregates and those older than the retention horizon. A record that a consumer would not
// have accepted becomes a dead letter.
func (s *Store) ReplayIgnored(ctx context.Context, topicID [16]byte, records []Record) (deadLetters int, err error) {
	records = slices.Clone(records)
	var needs []loadScope
	var events []*Event
	for i, rec := range records {
		if rec.Event == nil {
			continue
		}
		e := rec.Event.asRedriven()
		e.replayed = true
		e.Origin.TopicID = topicID
		records[i].Event = e
		events = append(events, e)
		needs = append(needs, loadScope{key: e.Aggregate, saga: e.ID, from: wholeHistory})
	}
	erased, err := s.erasedUntil(ctx, events)
	if err != nil {
		return 0, err
	}
	err = s.transact(ctx, "replay ignored events", needs, func(u *unitOfWork) error {
		u.byOperator = true
		deadLetters = 0
		holds := knownHolds{}
		lost := lostPeriods{}
		b := &pgx.Batch{}
		holds.queue(b, needs)
		lost.queue(b)
		if err := u.tx.SendBatch(ctx, b).Close(); err != nil {
			return err
		}
		for _, rec := range records {
			if e := rec.Event; e != nil && !e.CreatedAt.Before(erased[e.Aggregate]) {
				lost.mark(e)
				if err := u.replayIgnored(ctx, &rec, holds); err != nil {
					return err
				}
			}
			if rec.DeadLetter != nil {
				deadLetters++
				u.rows.deadLetter(rec.Position, topicID, rec.DeadLetter)
			}
		}
		return nil
	})
	if err != nil {
		return 0, err
	}
	s.notifyNow(ctx)
	return deadLetters, nil
}

// replayIgnored applies or holds a record's event, or turns the record into a dead letter.
func (u *unitOfWork) replayIgnored(ctx context.Context, rec *Record, holds knownHolds) error {
	e := rec.Event
	purged, err := u.ignoreIfPurged(ctx, u.createdAt(e))
	if err != nil {
		return err
	}
	if purged || holds.withholds(e) {
		return nil
	}
	if holds.mustHold(e) {
		return u.holdRecord(ctx, rec, holds)
	}
	if u.store.catalog.kindOf(e) == saga.Canceling {
		if err := u.redriveCancel(ctx, e); err != nil {
			return err
		}
	}
	plan := u.store.catalog.plan(e)
	if len(plan) == 0 {
		return nil
	}
	admitted, admission, err := u.store.readmit(ctx, u.tx, e, u.createdAt(e))
	switch {
	case errors.Is(err, ErrNotComparable):
		return rec.reject(ErrNotComparable)
	case err != nil:
		return err
	case e.NoPayload != nil:
		return rec.reject(e.NoPayload)
	case admission.Match == ReusedID:
		return rec.reject(ErrReusedID)
	case admission.Reordered:
		return rec.reject(errUnordered)
	case admitted == nil:
		return nil
	}
	return u.applyToAll(ctx, Record{Position: rec.Position, Event: admitted}, plan)
}

// applyToAll applies an event for every destination of its plan. If a replay to one destination has
// started the saga, the others join it.
func (u *unitOfWork) applyToAll(ctx context.Context, rec Record, plan []saga.Planned) error {
	agg := u.aggs[rec.Event.Aggregate].agg
	for _, d := range plan {
		if err := u.applyEvent(ctx, d.Dest, rec, plan); err != nil {
			return err
		}
		formerNames := u.store.catalog.find(d.Dest, d.SpecVersion).FormerNames
		if !slices.ContainsFunc(formerNames, func(name string) bool { return step(agg, rec.Event.ID, name, saga.Do) != nil }) {
			_ = agg.Join(u.env, rec.Event.ID, d) // each error is a reason why the step is not needed
		}
	}
	return nil
}

// CloseIgnored deletes a count after its events were replayed or dismissed, as action says. A count
// that has grown since it was read stays. expired is the number of events that could not be replayed
// because Kafka no longer has them. They become a gap, so that a recovery sends them again.
func (s *Store) CloseIgnored(ctx context.Context, i Ignored, action string, expired int64, by Action) error {
	if by.Who == "" || by.Reason == "" {
		return ErrNoReason
	}
	err := pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, deleteIgnoredSQL, i.Source, i.Aggregate, i.Type, i.Events); err != nil {
			return err
		}
		target := fmt.Sprintf("%d ignored events of source %s with %s", i.Events, i.Source, i.Name())
		_, err := tx.Exec(ctx, "INSERT INTO ebb.operator_actions (who, action, target, reason) VALUES ($1, $2, $3, $4)",
			sanitize(by.Who), action, target, sanitize(by.Reason))
		if err != nil {
			return err
		}
		if expired <= 0 {
			return nil
		}
		set := s.catalog.sourceSet()
		source := set.Get(i.Source)
		return cdc.RecordGap(ctx, tx, cdc.Gap{
			Source: i.Source, Cause: cdc.RecordsExpired, Key: source.Topic(s.cfg.Namespace),
			Reason: fmt.Sprintf("Kafka deleted %d ignored events with %s before they were replayed", expired, i.Name()),
			From:   set.LastAdded(s.cfg.Namespace, source).AppliedAt, To: i.Last,
		})
	})
	if err != nil {
		return fmt.Errorf("close ignored events: %w", err)
	}
	return nil
}
