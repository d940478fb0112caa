package main

import (
	"context"
	"errors"

	"github.com/ebbline/ebb/consumers"
)

type flight struct {
	Number string `json:"number"`
}

type seat struct {
	ID string `json:"id"`
}

type flightHandler struct{ api *sandbox }

func (h flightHandler) Do(ctx context.Context, call consumers.Call[flight]) (seat, error) {
	id, err := h.api.BookSeat(ctx, call.IdempotencyKey, call.Input.Number)
	if errors.Is(err, errSoldOut) {
		return seat{}, consumers.Reject(err)
	}
	if limit, ok := errors.AsType[rateLimitError](err); ok {
		return seat{}, consumers.RetryAfter(limit.Wait, err)
	}
	return seat{ID: id}, err // after a 5xx or a timeout, the seat may be booked
}

func (h flightHandler) Undo(ctx context.Context, call consumers.Call[flight], booked seat) error {
	return h.api.CancelSeat(ctx, call.IdempotencyKey, booked.ID)
}
