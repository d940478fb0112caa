package main

import (
	"testing"

	"github.com/ebbline/ebb/consumers"
	"github.com/ebbline/ebb/consumers/consumertest"
)

func TestContracts(t *testing.T) {
	api := &sandbox{}
	contracts := []consumertest.Contract{
		{
			File:     "consumers/flight.yaml",
			Register: func(client *consumers.Client) { consumers.Add(client, "flight", flightHandler{api}) },
			Input:    flight{Number: "LH400"},
		},
		{
			File:     "consumers/hotel.yaml",
			Register: func(client *consumers.Client) { consumers.Add(client, "hotel", hotelHandler{api}) },
			Input:    hotel{Name: "Plaza"},
		},
		{
			File:     "consumers/payment.yaml",
			Register: func(client *consumers.Client) { consumers.Add(client, "payment", paymentHandler{api}) },
			Input:    charge{Card: "visa", Cents: 89900},
		},
		{
			File:     "consumers/email.yaml",
			Register: func(client *consumers.Client) { consumers.Add(client, "email", emailHandler{api}) },
			Input:    confirmation{To: "ada@example.com", Seat: "seat-1"},
		},
	}
	for _, contract := range contracts {
		// Every refund must change this number. A count of paid orders would not show a second refund.
		contract.Effects = func() (int, error) { return api.Effects(), nil }
		if err := consumertest.CheckContract(t.Context(), contract); err != nil {
			t.Errorf("%s: %v", contract.File, err)
		}
	}
}
