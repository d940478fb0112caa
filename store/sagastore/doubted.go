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
