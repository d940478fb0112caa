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

// The last story shortens the timeout, which would make the customers of the others too slow.
var stories = []story{
	{"order-1", "paid with 3-D Secure", []step{
		{"place", place(fakeapi.Card3DSecure, "DE"), "awaiting_payment"},
		{"repeat order.placed", repeat("order.placed"), "awaiting_payment"},
		{"follow the redirect", followRedirect, "confirmed"},
		{"ship", ship, "paid"},
	}},
	{"order-2", "declined, then paid with another card", []step{
		{"place", place(cardDeclined, "DE"), "rejected"},
		{"try another card", tryCard(fakeapi.CardValid), "confirmed"},
		{"ship", ship, "paid"},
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
		{"return the mug", returnItem("mug"), "paid, mug refund done"},
	}},
	{"order-6", "shipped after the authorization expired", []step{
		{"place", place(fakeapi.CardExpiring, "DE"), "confirmed"},
		{"ship", ship, "unpaid"},
		{"renew and retry", inOrder(renewCard, retry), "paid"},
	}},
	{"order-7", "abandoned (the timeout is now " + shortTimeout + ")", []step{
		{"place, never pay", abandon, "expired"},
	}},
}

const cardDeclined = "tok_declined"

func inOrder(actions ...action) action {
	return func(ctx context.Context, s *stack, orderID string) error {
		for _, do := range actions {
			if err := do(ctx, s, orderID); err != nil {
				return err
			}
		}
		return nil
	}
}

// place orders a kettle and a mug, for 54.50.
func place(cardToken, country string) action {
	return placeItems(cardToken, country, "kettle", "mug")
}

func placeItems(cardToken, country string, skus ...string) action {
	return func(ctx context.Context, s *stack, orderID string) error {
		cart := shop.Cart{OrderID: orderID, Customer: "customer-1", Country: country, CardToken: cardToken, SKUs: skus}
		return post(ctx, s.shop.URL+"/orders", cart)
	}
}

func tryCard(cardToken string) action {
	return func(ctx context.Context, s *stack, orderID string) error {
		return post(ctx, s.shop.URL+"/orders/"+orderID+"/card", map[string]string{"cardToken": cardToken})
	}
}

// repeat copies the order's first outbox row of a type under a new ID, as a library does if a model
// is saved twice.
func repeat(eventType string) action {
	return func(ctx context.Context, s *stack, orderID string) error {
		const insert = `INSERT INTO shop.outbox (order_id, event_type, payload)
			SELECT order_id, event_type, payload FROM shop.outbox WHERE order_id = $1 AND event_type = $2 ORDER BY id LIMIT 1`
		inserted, err := s.db.Exec(ctx, insert, orderID, eventType)
		if err != nil {
			return err
		}
		if inserted.RowsAffected() == 0 {
			return fmt.Errorf("the order has no %s to repeat", eventType)
		}
		return nil
	}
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

func returnItem(sku string) action {
	return func(ctx context.Context, s *stack, orderID string) error {
		return post(ctx, s.shop.URL+"/orders/"+orderID+"/items/"+sku+"/return", nil)
	}
}

// renewCard asks the provider to accept the capture or refund that it has refused.
func renewCard(_ context.Context, s *stack, orderID string) error {
	s.apis.RenewCard(orderID)
	return nil
}

// retry retries the order's parked step, as an operator.
func retry(ctx context.Context, s *stack, orderID string) error {
	_, err := s.ebb.run(ctx, "saga", "retry", orderID, "--reason", "the provider has renewed the card", "--yes")
	return err
}
