package payments

import (
	"testing"

	"github.com/ebbline/ebb/consumers"
	"github.com/ebbline/ebb/consumers/consumertest"
)

func TestContract(t *testing.T) {
	bank := fakeBank{}
	err := consumertest.CheckContract(t.Context(), consumertest.Contract{
		File:     "../../consumers/payments.yaml",
		Register: func(client *consumers.Client) { consumers.Add(client, "payments", Handler{Bank: bank}) },
		Input:    Input{Customer: "ada"},
		Effects:  func() (int, error) { return len(bank), nil },
	})
	if err != nil {
		t.Fatal(err)
	}
}
