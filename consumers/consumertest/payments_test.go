package consumertest_test

import (
	"context"
	"errors"
	"fmt"

	"github.com/ebbline/ebb/consumers"
)

type Order struct {
	Card  string `json:"card"`
	Cents int    `json:"cents"`
}

type Charge struct {
	ID string `json:"id"`
}

// Bank is a fake payment provider. It declines the card "declined", and holds "needs-approval" until Approve.
type Bank struct {
	balance  int
	charges  map[string]*record // by idempotency key
	refunded map[string]bool    // likewise
}

type record struct {
	Charge
	cents  int
	result error
}

func NewBank() *Bank { return &Bank{charges: map[string]*record{}, refunded: map[string]bool{}} }

func (b *Bank) Balance() (int, error) { return b.balance, nil }

func (b *Bank) Approve(key string) error {
	b.charges[key].result = nil
	b.balance += b.charges[key].cents
	return nil
}

// Payments is a correct handler for testdata/shop/consumers/payments.yaml.
type Payments struct{ bank *Bank }

type call = consumers.Call[Order]

func (p Payments) Do(_ context.Context, c call) (Charge, error) {
	if r := p.bank.charges[c.IdempotencyKey]; r != nil {
		return r.Charge, r.result
	}
	r := &record{Charge: Charge{ID: fmt.Sprint("ch_", len(p.bank.charges)+1)}, cents: c.Input.Cents}
	p.bank.charges[c.IdempotencyKey] = r
	switch c.Input.Card {
	case "declined":
		r.result = consumers.Reject(errors.New("card declined"))
	case "needs-approval":
		r.result = consumers.ErrPending
	default:
		p.bank.balance += r.cents
	}
	return r.Charge, r.result
}

func (p Payments) Undo(_ context.Context, c call, _ Charge) error {
	if !p.bank.refunded[c.IdempotencyKey] {
		p.bank.refunded[c.IdempotencyKey] = true
		p.bank.balance -= c.Input.Cents
	}
	return nil
}

func (p Payments) Find(_ context.Context, c call) (Charge, error) {
	if r := p.bank.charges[c.IdempotencyKey]; r != nil {
		return r.Charge, r.result
	}
	return Charge{}, consumers.ErrNotFound
}

func (p Payments) Poll(ctx context.Context, c call, _ Charge) (Charge, error) { return p.Find(ctx, c) }

func (p Payments) Abort(_ context.Context, c call, _ Charge) error {
	if r := p.bank.charges[c.IdempotencyKey]; errors.Is(r.result, consumers.ErrPending) {
		r.result = consumers.Reject(errors.New("canceled"))
	}
	return nil
}

// altered is Payments with other methods, where those are not nil.
type altered struct {
	Payments
	do, find, poll func(context.Context, Payments, call) (Charge, error)
	undo           func(context.Context, Payments, call) error
}

func (a altered) Do(ctx context.Context, c call) (Charge, error) {
	if a.do == nil {
		return a.Payments.Do(ctx, c)
	}
	return a.do(ctx, a.Payments, c)
}

func (a altered) Find(ctx context.Context, c call) (Charge, error) {
	if a.find == nil {
		return a.Payments.Find(ctx, c)
	}
	return a.find(ctx, a.Payments, c)
}

func (a altered) Poll(ctx context.Context, c call, pending Charge) (Charge, error) {
	if a.poll == nil {
		return a.Payments.Poll(ctx, c, pending)
	}
	return a.poll(ctx, a.Payments, c)
}

func (a altered) Undo(ctx context.Context, c call, charge Charge) error {
	if a.undo == nil {
		return a.Payments.Undo(ctx, c, charge)
	}
	return a.undo(ctx, a.Payments, c)
}

// slowRefunds is Payments whose refunds are pending until they are polled.
type slowRefunds struct{ Payments }

func (slowRefunds) Undo(context.Context, call, Charge) error { return consumers.PendingUndo("re_1") }

func (s slowRefunds) PollUndo(ctx context.Context, c call, charge Charge, _ string) error {
	return s.Payments.Undo(ctx, c, charge)
}
