package sagastore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/ebbline/ebb/saga"
)

// ErrReusedID reports an event that reuses the ID of another aggregate's event. The ID determines
// the idempotency keys, so the event cannot be sent.
var ErrReusedID = errors.New("event ID is already used by another aggregate; republish the event with a new ID")

// isReusedID reports whether err is a conflict with a saga that the locked aggregate does not have.
func isReusedID(err error) bool {
	pg, ok := errors.AsType[*pgconn.PgError](err)
	return ok && pg.ConstraintName == "sagas_pkey"
}

// rejectReusedIDs returns a copy of polls in which events with a reused ID are dead letters, and
// reports whether there were any.
func (s *Store) rejectReusedIDs(ctx context.Context, polls []Poll) (out []Poll, found bool, err error) {
	out = slices.Clone(polls)
	var records []*Record
	var ids [][16]byte
	for i := range out {
		out[i].Records = slices.Clone(out[i].Records)
		for j, rec := range out[i].Records {
			if rec.Event != nil && rec.Reject != nil {
				records, ids = append(records, &out[i].Records[j]), append(ids, rec.Event.ID)
			}
		}
	}
	rows, _ := s.pool.Query(ctx, "SELECT id, aggregate_type, aggregate_id FROM ebb.sagas WHERE id = ANY ($1)", ids)
	owners := map[saga.ID]Key{}
	var id [16]byte
	var key Key
	if _, err := pgx.ForEachRow(rows, []any{&id, &key.Type, &key.ID}, func() error { owners[id] = key; return nil }); err != nil {
		return nil, false, fmt.Errorf("find reused event IDs: %w", err)
	}
	for _, rec := range records {
		if owner, ok := owners[rec.Event.ID]; !ok {
			owners[rec.Event.ID] = rec.Event.Aggregate
		} else if owner != rec.Event.Aggregate {
			rec.Event, rec.DeadLetter, found = nil, rec.Reject(ErrReusedID.Error()), true
		}
	}
	return out, found, nil
}
