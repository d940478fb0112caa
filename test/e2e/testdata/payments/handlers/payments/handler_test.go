package payments

import (
	"context"
	"strings"
	"testing"

	"github.com/ebbline/ebb/consumers"
	"github.com/ebbline/ebb/consumers/consumertest"
)

func flows(path string) consumertest.Flows {
	var bank fakeBank
	return consumertest.Flows{
		Path: path,
		Setup: func(client *consumers.Client) {
			bank = fakeBank{}
			consumers.Add(client, "payments", Handler{Bank: bank})
		},
		BeforeCall: func(call consumertest.ExpectedCall) {
			if call.Kind == "poll" && call.Result == "succeeded" {
				bank[call.IdempotencyKey] = "paid"
			}
		},
	}
}

func TestFlows(t *testing.T) {
	err := consumertest.RunFlows(t.Context(), flows("../.."))
	if err != nil {
		t.Fatal(err)
	}
}

func TestWhatIf(t *testing.T) {
	list, err := consumertest.WhatIf(t.Context(), flows("../../flows/approved.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	t.Log(list)
}

// fakeBank holds the status of each payment and refund, by idempotency key.
type fakeBank map[string]string

func (b fakeBank) Pay(ctx context.Context, key, customer string) (Payment, error) {
	switch {
	case b[key] != "": // a retry
	case customer == "needs-approval":
		b[key] = "waiting"
	case customer == "no-funds":
		b[key] = "declined"
	default:
		b[key] = "paid"
	}
	return b.Get(ctx, "pay_"+key)
}

func (b fakeBank) Get(_ context.Context, id string) (Payment, error) {
	return Payment{ID: id, Status: b[strings.TrimPrefix(id, "pay_")]}, nil
}

func (b fakeBank) Refund(_ context.Context, key, _ string) error {
	b[key] = "refunded"
	return nil
}
