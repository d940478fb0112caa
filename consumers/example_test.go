package consumers_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"sync"
	"syscall"

	"github.com/ebbline/ebb/consumers"
)

type Order struct {
	OrderID     int64       `json:"orderId"`
	TotalAmount json.Number `json:"totalAmount"`
	Currency    string      `json:"currency"`
}

type Charge struct {
	ID string `json:"id"`
}

// Payments stands in for a payment provider that deduplicates by idempotency key.
type Payments struct{ charges, refunds sync.Map }

func (p *Payments) Do(_ context.Context, call consumers.Call[Order]) (Charge, error) {
	if call.Input.Currency != "USD" {
		return Charge{}, consumers.Reject(errors.New("unsupported currency"))
	}
	charge := Charge{ID: fmt.Sprint("ch_", call.Input.OrderID)}
	if _, retry := p.charges.LoadOrStore(call.IdempotencyKey, charge); !retry {
		fmt.Println("charged", call.Input.TotalAmount)
	}
	return charge, nil
}

func (p *Payments) Undo(_ context.Context, call consumers.Call[Order], charge Charge) error {
	if _, retry := p.refunds.LoadOrStore(call.IdempotencyKey, charge); !retry {
		fmt.Println("refunded", call.Input.TotalAmount, "of", charge.ID)
	}
	return nil
}

func (p *Payments) Find(_ context.Context, call consumers.Call[Order]) (Charge, error) {
	if charge, ok := p.charges.Load(call.IdempotencyKey); ok {
		return charge.(Charge), nil
	}
	return Charge{}, consumers.ErrNotFound
}

// This program serves a handler beside `ebb up`, given this file in consumers/payments.yaml:
//
//	destination: payments
//	on: OrderCreated
//	handler: go
//	idempotent: true
//	find: true
func Example() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	client := consumers.NewClient(consumers.Config{})
	consumers.Add(client, "payments", &Payments{})
	if err := client.Run(ctx); err != nil {
		log.Print(err)
	}
}

// A handler is an ordinary value, so a test can call it without a pipeline.
func ExampleHandler() {
	handler := &Payments{}
	ctx := context.Background()
	call := consumers.Call[Order]{IdempotencyKey: "do-7", Input: Order{OrderID: 7, TotalAmount: "99.90", Currency: "USD"}}

	charge, _ := handler.Do(ctx, call)
	_, _ = handler.Do(ctx, call) // a retry has the same key
	call.IdempotencyKey = "undo-7"
	_ = handler.Undo(ctx, call, charge)
	// Output:
	// charged 99.90
	// refunded 99.90 of ch_7
}

func ExampleFinder() {
	var finder consumers.Finder[Order, Charge] = &Payments{}
	_, err := finder.Find(context.Background(), consumers.Call[Order]{IdempotencyKey: "never-sent"})
	fmt.Println(errors.Is(err, consumers.ErrNotFound))
	// Output: true
}

// Transfers stands in for a bank that settles a transfer some time after it has accepted it.
type Transfers struct{ states sync.Map }

func (t *Transfers) Do(_ context.Context, call consumers.Call[Order]) (Charge, error) {
	t.states.LoadOrStore(call.IdempotencyKey, "accepted")
	return Charge{ID: call.IdempotencyKey}, consumers.ErrPending
}

func (t *Transfers) Poll(_ context.Context, _ consumers.Call[Order], pending Charge) (Charge, error) {
	state, _ := t.states.Load(pending.ID)
	switch state {
	case "settled":
		return pending, nil
	case "recalled":
		return Charge{}, consumers.Reject(errors.New("recalled"))
	}
	return pending, consumers.ErrPending
}

func (t *Transfers) Abort(_ context.Context, _ consumers.Call[Order], pending Charge) error {
	t.states.CompareAndSwap(pending.ID, "accepted", "recalled")
	return nil
}

func (t *Transfers) Undo(_ context.Context, _ consumers.Call[Order], settled Charge) error {
	t.states.Store(settled.ID, "returned")
	return nil
}

// Ebb makes these calls if an order is canceled while its transfer is pending, given "poll: true" and
// "abort: true" in the destination file.
func ExamplePoller() {
	transfers := &Transfers{}
	ctx := context.Background()
	call := consumers.Call[Order]{IdempotencyKey: "do-7"}

	pending, err := transfers.Do(ctx, call)
	fmt.Println("Do:", err)
	_ = transfers.Abort(ctx, call, pending)
	_, err = transfers.Poll(ctx, call, pending)
	fmt.Println("Poll:", err)
	// Output:
	// Do: pending
	// Poll: recalled
}
