package main

import (
	"context"

	"github.com/ebbline/ebb/consumers"
)

type confirmation struct {
	To   string `json:"to"`
	Seat string `json:"seat"`
}

type emailHandler struct{ api *sandbox }

func (h emailHandler) Do(ctx context.Context, call consumers.Call[confirmation]) (struct{}, error) {
	return struct{}{}, h.api.SendEmail(ctx, call.IdempotencyKey, call.Input.To, call.Input.Seat)
}
