package main

import (
	"context"
	"fmt"

	"example.com/invoicing/checkout/fakeapi"
	"example.com/invoicing/checkout/shop"
)

// A story is what happens to one order.
type story struct {
	orderID string
	title   string
	steps   []step
}

// A step performs an action, and ends when the shop reports the wanted state of the order.
type step struct {
	name string
	do   action
	want string // in the words of describe
}

type action func(ctx context.Context, s *stack, orderID string) error

var stories = []story{
	{"order-1", "paid with 3-D Secure", []step{
		{"place", place(fakeapi.Card3DSecure, "DE"), "awaiting_payment"},
		{"repeat order.placed", repeatCreate, "awaiting_payment"},
		{"follow the redirect", followRedirect, "confirmed"},
		{"ship", ship, "paid"},
	}},
	{"order-2", "abandoned (the timeout is now " + shortTimeout + ")", []step{
		{"place, never pay", abandon, "expired"},
	}},
	{"order-3", "canceled before shipping", []step{
		{"place", place(fakeapi.CardValid, "DE"), "confirmed"},
		{"cancel", cancel, "canceled"},
	}},
	{"order-4", "canceled after shipping, and kept", []step{
		{"place", place(fakeapi.CardValid, "DE"), "confirmed"},
		{"ship", ship, "paid"},
		{"cancel", cancel, "paid, cancel refused"},
	}},
	{"order-5", "partly returned", []step{
		{"place", place(fakeapi.CardValid, "DE"), "confirmed"},
		{"ship", ship, "paid"},
		{"return the mug", returnMug, "paid, mug refund done"},
	}},
}

func place(cardToken, country string) action {
	return func(ctx context.Context, s *stack, orderID string) error {
		cart := shop.Cart{OrderID: orderID, Customer: "customer-1", Country: country, CardToken: cardToken, SKUs: []string{"kettle", "mug"}}
		return post(ctx, s.shop.URL+"/orders", cart)
	}
}

// repeatCreate copies the order's first outbox row, as a library does if a model is saved twice.
func repeatCreate(ctx context.Context, s *stack, orderID string) error {
	_, err := s.db.Exec(ctx, `INSERT INTO shop.outbox (order_id, event_type, payload)
		SELECT order_id, event_type, payload FROM shop.outbox WHERE order_id = $1 ORDER BY id LIMIT 1`, orderID)
	return err
}

// followRedirect completes 3-D Secure at the URL that the shop took from Ebb's pending outcome.
func followRedirect(ctx context.Context, s *stack, orderID string) error {
	order, err := s.order(ctx, orderID)
	if err != nil {
		return err
	}
	return post(ctx, order.RedirectURL, nil)
}

const shortTimeout = "2s"

// abandon places an order whose customer never completes 3-D Secure.
func abandon(ctx context.Context, s *stack, orderID string) error {
	if err := s.ebb.setPendingTimeout(ctx, shortTimeout); err != nil {
		return fmt.Errorf("shorten the timeout: %w", err)
	}
	return place(fakeapi.Card3DSecure, "DE")(ctx, s, orderID)
}

func ship(ctx context.Context, s *stack, orderID string) error {
	return post(ctx, s.shop.URL+"/orders/"+orderID+"/ship", nil)
}

func cancel(ctx context.Context, s *stack, orderID string) error {
	return post(ctx, s.shop.URL+"/orders/"+orderID+"/cancel", nil)
}

func returnMug(ctx context.Context, s *stack, orderID string) error {
	return post(ctx, s.shop.URL+"/orders/"+orderID+"/items/mug/return", nil)
}
