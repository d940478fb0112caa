package invoices

import (
	"context"
	"encoding/json"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/consumers"
)

type Invoice struct {
	Total json.Number `json:"total"` // never float64
}

type Entry struct {
	ID string `json:"id"`
}

type Books struct{ DB *pgxpool.Pool }

func (b Books) Do(ctx context.Context, call consumers.Call[Invoice]) (Entry, error) {
	const insert = "INSERT INTO invoices (id, order_id, total) VALUES ($1, $2, $3) ON CONFLICT (id) DO NOTHING"
	_, err := b.DB.Exec(ctx, insert, call.IdempotencyKey, call.Event.AggregateID, call.Input.Total.String())
	return Entry{ID: call.IdempotencyKey}, err
}

func (b Books) Undo(ctx context.Context, _ consumers.Call[Invoice], entry Entry) error {
	_, err := b.DB.Exec(ctx, "UPDATE invoices SET status = 'void' WHERE id = $1", entry.ID)
	return err
}
