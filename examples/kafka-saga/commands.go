package main

import (
	"context"
	"encoding/json"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/consumers"
)

// participant is the handler of a service that reads commands from one topic, and replies on another.
type participant struct {
	name  string // of its destination
	kafka *kgo.Client
	ebb   console
}

type order struct {
	CustomerID string `json:"customerId"`
	Amount     int64  `json:"amount"` // in minor units
	Currency   string `json:"currency"`
}

type command struct {
	ID      string `json:"commandId"`
	Type    string `json:"type"`              // "request" or "cancel"
	Cancels string `json:"cancels,omitempty"` // the ID of the request
	OrderID string `json:"orderId"`
	Order   order  `json:"order"`
}

// request is the output of Do. The reply replaces it, so its fields must be among those of the reply.
type request struct {
	CommandID string `json:"commandId"`
}

// Do sends a request. The step is pending until its reply is delivered.
func (p participant) Do(ctx context.Context, call consumers.Call[order]) (request, error) {
	err := p.send(ctx, command{ID: call.IdempotencyKey, Type: "request", OrderID: call.Event.AggregateID, Order: call.Input})
	if err != nil {
		return request{}, err
	}
	return request{CommandID: call.IdempotencyKey}, consumers.ErrPending
}

// Undo cancels a request that the service has carried out. It is pending until its own reply is delivered.
func (p participant) Undo(ctx context.Context, call consumers.Call[order], done request) error {
	cancel := command{ID: call.IdempotencyKey, Type: "cancel", Cancels: done.CommandID, OrderID: call.Event.AggregateID, Order: call.Input}
	err := p.send(ctx, cancel)
	if err != nil {
		return err
	}
	return consumers.PendingUndo(cancel.ID)
}

// send leaves its errors unclassified, because Kafka may have stored the command despite one.
func (p participant) send(ctx context.Context, c command) error {
	value, err := json.Marshal(c)
	if err != nil {
		return err
	}
	return p.kafka.ProduceSync(ctx, &kgo.Record{Key: []byte(c.OrderID), Value: value}).FirstErr()
}
