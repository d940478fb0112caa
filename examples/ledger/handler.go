package main

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/consumers"
)

type entry struct {
	Document string      `json:"document"`
	Amount   json.Number `json:"amount"`
	Currency string      `json:"currency"`
}

type receipt struct {
	Reference string `json:"reference"`
}

type ledger struct{ db *pgxpool.Pool }

// Do books the entry. The idempotency key is the primary key, so a retry adds no second row.
func (l ledger) Do(ctx context.Context, call consumers.Call[entry]) (receipt, error) {
	_, err := l.db.Exec(ctx, `INSERT INTO accounting.entries (reference, document, amount, currency)
		VALUES ($1, $2, $3::text::numeric, $4) ON CONFLICT (reference) DO NOTHING`,
		call.IdempotencyKey, call.Input.Document, call.Input.Amount.String(), call.Input.Currency)
	if pg, ok := errors.AsType[*pgconn.PgError](err); ok && pg.Code == "23514" { // check_violation
		return receipt{}, consumers.Reject(err)
	}
	return receipt{Reference: call.IdempotencyKey}, err
}

// Undo cancels the entry.
func (l ledger) Undo(ctx context.Context, _ consumers.Call[entry], r receipt) error {
	tag, err := l.db.Exec(ctx, "UPDATE accounting.entries SET canceled_at = coalesce(canceled_at, now()) WHERE reference = $1", r.Reference)
	if err == nil && tag.RowsAffected() == 0 {
		return consumers.Reject(errors.New("no such entry"))
	}
	return err
}
