package main

import (
	"testing"

	"github.com/ebbline/ebb/consumers"
	"github.com/ebbline/ebb/consumers/consumertest"
)

func TestFlows(t *testing.T) {
	var api *sandbox
	err := consumertest.RunFlows(t.Context(), consumertest.Flows{
		Path: ".",
		Setup: func(client *consumers.Client) {
			api = &sandbox{}
			addHandlers(client, api)
		},
		BeforeCall: func(call consumertest.ExpectedCall) {
			if call.Kind == "poll" && call.Result == "succeeded" {
				approve(t, api, call.IdempotencyKey)
			}
		},
	})
	if err != nil {
		t.Fatal(err)
	}
}

// approve acts as the customer whose payment has an idempotency key.
func approve(t *testing.T, api *sandbox, key string) {
	for _, r := range api.Records() {
		if r.Key != key {
			continue
		}
		if err := api.Approve(r.ID); err != nil {
			t.Error(err)
		}
	}
}
