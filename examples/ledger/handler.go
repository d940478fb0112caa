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
	const insert = `INSERT INTO accounting.entries (reference, document, amount, currency)
		VALUES ($1, $2, $3::text::numeric, $4) ON CONFLICT (reference) DO NOTHING`
	_, err := l.db.Exec(ctx, insert, call.IdempotencyKey, call.Input.Document, call.Input.Amount.String(), call.Input.Currency)
	if isCheckViolation(err) {
		return receipt{}, consumers.Reject(err)
	}
	if err != nil {
		return receipt{}, err
	}
	return receipt{Reference: call.IdempotencyKey}, nil
}

// Undo cancels the entry.
func (l ledger) Undo(ctx context.Context, _ consumers.Call[entry], booked receipt) error {
	const cancel = "UPDATE accounting.entries SET canceled_at = coalesce(canceled_at, now()) WHERE reference = $1"
	updated, err := l.db.Exec(ctx, cancel, booked.Reference)
	if err != nil {
		return err
	}
	if updated.RowsAffected() == 0 {
		return consumers.Reject(errors.New("no such entry"))
	}
	return nil
}

// isCheckViolation reports whether the ledger has refused a value, such as a currency that it does not keep.
func isCheckViolation(err error) bool {
	refusal, ok := errors.AsType[*pgconn.PgError](err)
	return ok && refusal.Code == "23514" // check_violation, in appendix A of PostgreSQL's manual
}
