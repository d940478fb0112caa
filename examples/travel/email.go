package main

import (
	"context"
	"errors"

	"github.com/ebbline/ebb/consumers"
)

type confirmation struct {
	To   string `json:"to"`
	Seat string `json:"seat"`
}

type emailHandler struct{ api *sandbox }

func (h emailHandler) Do(ctx context.Context, call consumers.Call[confirmation]) (struct{}, error) {
	err := h.api.SendEmail(ctx, call.IdempotencyKey, call.Input.To, call.Input.Seat)
	if errors.Is(err, errBadAddress) {
		return struct{}{}, consumers.Reject(err)
	}
	return struct{}{}, err
}
