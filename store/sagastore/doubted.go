package sagastore

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/saga"
)

// SaveDoubtedEvents records that a recovery has refused to import some events of Ebb's own topics, because a copy of the
// database may have written them. They stay in Kafka, but count neither as lost nor as outcomes.
func (s *Store) SaveDoubtedEvents(ctx context.Context, ids []saga.ID) error {
	_, err := s.pool.Exec(ctx, "INSERT INTO ebb.erased_events (id, doubted) SELECT unnest($1::uuid[]), true ON CONFLICT DO NOTHING", ids)
	if err != nil {
		return fmt.Errorf("save doubted events: %w", err)
	}
	return nil
}

// DoubtedEvents returns those of ids that were passed to [Store.SaveDoubtedEvents].
func (s *Store) DoubtedEvents(ctx context.Context, ids []saga.ID) (map[saga.ID]bool, error) {
	// ForEachRow returns the error
	rows, _ := s.pool.Query(ctx, "SELECT id FROM ebb.erased_events WHERE doubted AND id = ANY ($1::uuid[])", ids)
	doubted := map[saga.ID]bool{}
	var id [16]byte
	_, err := pgx.ForEachRow(rows, []any{&id}, func() error {
		doubted[id] = true
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read doubted events: %w", err)
	}
	return doubted, nil
}

// UnreleasedDoubtsSQL selects the event_id, aggregate_id and digest of the events of source $1 that [Store.HoldDoubted] has
// held, and that no operator has released. The service's table need not have their rows.
//
// Compare the digest too, if it is known. The service and its copy issue the same serial IDs, so a real event can have the ID
// and the aggregate of a doubted one.
const UnreleasedDoubtsSQL = `SELECT event_id, aggregate_id, digest FROM ebb.held_events
WHERE aggregate_type = $1 AND doubted AND resolution <> '` + heldReleased + `'`

// HoldDoubted holds the events among records because a copy of their service may have written them. It skips those that are
// stored or erased, and those from before the source or the retention horizon. Call it before the records are ingested.
// It is idempotent.
func (s *Store) HoldDoubted(ctx context.Context, topicID [16]byte, records []Record, reason string) error {
	var events []Event
	var needs []loadScope
	for _, rec := range records {
		if rec.Event == nil {
			continue
		}
		e := *rec.Event
		e.Origin.TopicID = topicID
		e.Origin.HoldReason = reason
		e.doubted = true
		events = append(events, e)
		needs = append(needs, scopeForSaga(e.Aggregate, e.ID))
	}
	if len(events) == 0 {
		return nil
	}
	if err := s.refresh(ctx); err != nil {
		return err
	}
	return s.transact(ctx, "hold", needs, func(u *unitOfWork) error {
		for _, e := range events {
			if err := u.holdIfNew(ctx, &e); err != nil {
				return err
			}
		}
		return nil
	})
}

func (u *unitOfWork) holdIfNew(ctx context.Context, e *Event) error {
	if u.store.catalog.predatesSource(e.Aggregate.Type, e.Origin) {
		return nil
	}
	if u.store.catalog.lacksPayload(e) { // it becomes a dead letter
		return nil
	}
	purged, err := u.predatesHorizon(ctx, u.createdAt(e))
	if err != nil {
		return err
	}
	var known bool
	err = u.tx.QueryRow(ctx, `SELECT EXISTS (SELECT FROM ebb.events WHERE id = $1 AND aggregate_id = $3)
		OR EXISTS (SELECT FROM ebb.erased_payloads WHERE id = $1 AND aggregate_id = $3)
		OR EXISTS (SELECT FROM ebb.cancels WHERE (aggregate_type, aggregate_id, event_id, digest) = ($2, $3, $1, $4))`,
		[16]byte(e.ID), e.Aggregate.Type, e.Aggregate.ID, e.digest()).Scan(&known)
	if err != nil {
		return fmt.Errorf("find event %s: %w", e.PublishedID, err)
	}
	if purged || known {
		return nil
	}
	return u.saveHeld(ctx, e)
}
