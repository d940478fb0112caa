package main

import (
	"context"
	"fmt"

	"github.com/ebbline/ebb/consumers"
)

type charge struct {
	Card  string `json:"card"`
	Cents int64  `json:"cents"` // never float64
}

type payment struct {
	ID string `json:"id"`
}

// A refund is the output of Undo. Ebb shows it with the trip, and sends it in the outcome.
type refund struct {
	ID    string `json:"id"`
	Cents int64  `json:"cents"`
}

type paymentHandler struct{ api *sandbox }

func (h paymentHandler) Do(ctx context.Context, call consumers.Call[charge]) (payment, error) {
	got, err := h.api.Charge(ctx, call.IdempotencyKey, call.Input.Card, call.Input.Cents)
	if err != nil {
		return payment{}, err
	}
	return resultOf(got)
}

func (h paymentHandler) Poll(ctx context.Context, _ consumers.Call[charge], pending payment) (payment, error) {
	got, err := h.api.Get(ctx, pending.ID)
	if err != nil {
		return payment{}, err
	}
	return resultOf(got)
}

func (h paymentHandler) Abort(ctx context.Context, _ consumers.Call[charge], pending payment) error {
	return h.api.Expire(ctx, pending.ID)
}

func (h paymentHandler) Undo(ctx context.Context, call consumers.Call[charge], paid payment) (refund, error) {
	id, cents, err := h.api.Refund(ctx, call.IdempotencyKey, paid.ID)
	return refund{ID: id, Cents: cents}, err
}

func resultOf(got record) (payment, error) {
	switch got.Status {
	case confirmed:
		return payment{ID: got.ID}, nil
	case waiting:
		return payment{ID: got.ID}, consumers.ErrPending
	case declined, expired:
		return payment{}, consumers.Reject(fmt.Errorf("payment %s", got.Status))
	}
	return payment{}, fmt.Errorf("payment %s has the unexpected status %s", got.ID, got.Status)
}
