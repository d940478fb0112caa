package main

import (
	"testing"

	"github.com/ebbline/ebb/consumers"
	"github.com/ebbline/ebb/consumers/consumertest"
)

// An Undo that returns nil without reaching its provider would pass every flow.
func TestAbandonedTrip_LeavesNothingBooked(t *testing.T) {
	api := &sandbox{}
	err := consumertest.RunFlows(t.Context(), consumertest.Flows{
		Path:  "flows/abandoned.yaml",
		Setup: func(client *consumers.Client) { addHandlers(client, api) },
	})
	if err != nil {
		t.Fatal(err)
	}
	records := api.Records()
	if len(records) != 3 {
		t.Errorf("the providers have the records %v, want a seat, a room and a payment", records)
	}
	for _, r := range records {
		if r.Status != canceled && r.Status != expired {
			t.Errorf("%s is still %s", r.ID, r.Status)
		}
	}
}
