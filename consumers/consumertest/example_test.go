package consumertest_test

import (
	"context"
	"fmt"
	"strings"

	"github.com/ebbline/ebb/consumers"
	"github.com/ebbline/ebb/consumers/consumertest"
)

// In this flow, a payment is pending until the customer approves it. Afterward, the fake shows what was charged.
func ExampleRunFlows() {
	var bank *Bank
	err := consumertest.RunFlows(context.Background(), consumertest.Flows{
		Path: "testdata/shop/flows/approved.yaml",
		Setup: func(client *consumers.Client) {
			bank = NewBank()
			consumers.Add(client, "payments", Payments{bank})
		},
		BeforeCall: func(call consumertest.ExpectedCall) {
			if call.Kind == "poll" && call.Result == "succeeded" {
				_ = bank.Approve(call.IdempotencyKey)
			}
		},
	})
	if err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println("charged", bank.balance)
	// Output: charged 500
}

func ExampleWhatIf() {
	list, err := consumertest.WhatIf(context.Background(), consumertest.Flows{
		Path:  "testdata/shop/flows/declined.yaml",
		Setup: func(client *consumers.Client) { consumers.Add(client, "payments", Payments{NewBank()}) },
	})
	if err != nil {
		fmt.Println(err)
		return
	}
	for line := range strings.Lines(list) {
		if strings.HasPrefix(line, "If ") {
			fmt.Print(line)
		}
	}
	// Output:
	// If canceled follows placed: Undone
	// If canceled arrives for an unknown order: Needs action
}

func ExampleCheckContract() {
	bank := NewBank()
	err := consumertest.CheckContract(context.Background(), consumertest.Contract{
		File:     "testdata/shop/consumers/payments.yaml",
		Register: func(client *consumers.Client) { consumers.Add(client, "payments", Payments{bank}) },
		Input:    Order{Card: "needs-approval", Cents: 500},
		Effects:  bank.Balance,
		Complete: bank.Approve,
	})
	fmt.Println(err)
	// Output: <nil>
}
