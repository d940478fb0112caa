package main

import (
	"context"
	"errors"

	"github.com/ebbline/ebb/consumers"
)

type hotel struct {
	Name string `json:"name"`
}

type room struct {
	ID string `json:"id"`
}

type hotelHandler struct{ api *sandbox }

func (h hotelHandler) Do(ctx context.Context, call consumers.Call[hotel]) (room, error) {
	id, err := h.api.BookRoom(ctx, call.IdempotencyKey, call.Input.Name)
	if errors.Is(err, errSoldOut) {
		return room{}, consumers.Reject(err)
	}
	return room{ID: id}, err
}

func (h hotelHandler) Find(ctx context.Context, call consumers.Call[hotel]) (room, error) {
	id, err := h.api.FindRoom(ctx, call.IdempotencyKey)
	if errors.Is(err, errNoRecord) {
		return room{}, consumers.ErrNotFound
	}
	return room{ID: id}, err
}

func (h hotelHandler) Undo(ctx context.Context, _ consumers.Call[hotel], booked room) error {
	return h.api.CancelRoom(ctx, booked.ID)
}
