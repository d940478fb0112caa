package payments

import (
	"context"
	"errors"

	"github.com/ebbline/ebb/consumers"
)

type Input struct {
	Customer string `json:"customer"`
}

type Payment struct {
	ID     string `json:"id"`
	Status string `json:"status"`
}

type Bank interface {
	Pay(ctx context.Context, key, customer string) (Payment, error)
	Get(ctx context.Context, id string) (Payment, error)
	Refund(ctx context.Context, key, id string) error
}

type Handler struct{ Bank Bank }

func (h Handler) Do(ctx context.Context, call consumers.Call[Input]) (Payment, error) {
	return classify(h.Bank.Pay(ctx, call.IdempotencyKey, call.Input.Customer))
}

func (h Handler) Poll(ctx context.Context, _ consumers.Call[Input], pending Payment) (Payment, error) {
	return classify(h.Bank.Get(ctx, pending.ID))
}

func (h Handler) Undo(ctx context.Context, call consumers.Call[Input], payment Payment) error {
	return h.Bank.Refund(ctx, call.IdempotencyKey, payment.ID)
}

func classify(payment Payment, err error) (Payment, error) {
	if err != nil {
		return Payment{}, err
	}
	switch payment.Status {
	case "paid":
		return payment, nil
	case "waiting":
		return payment, consumers.ErrPending
	case "declined":
		return Payment{}, consumers.Reject(errors.New("payment declined"))
	}
	return Payment{}, errors.New("unknown status " + payment.Status)
}
