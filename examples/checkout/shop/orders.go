// Package shop is a small order service. It never calls the stock, payment or shipping APIs. It
// writes each change and its event in one transaction (orders.go), and learns the results from
// Ebb's outcome webhook (outcomes.go). It also passes the payment provider's webhooks on to Ebb
// (payment_webhooks.go). Its tables are in ../sources/dev.sql.
package shop

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

const currency = "EUR"

// Status is the state of an order.
type Status string

// The statuses of an order.
const (
	Placed          Status = "placed"
	AwaitingPayment Status = "awaiting_payment" // the customer must visit Order.RedirectURL
	Confirmed       Status = "confirmed"        // ready to ship
	Shipped         Status = "shipped"          // the capture is in progress
	Paid            Status = "paid"
	Unpaid          Status = "unpaid"      // shipped, but the capture waits for an operator
	WrittenOff      Status = "written_off" // shipped, and an operator has given up on the capture
	Closing         Status = "closing"     // being undone, after which it is rejected, expired or canceled
	Rejected        Status = "rejected"
	Expired         Status = "expired"
	Canceled        Status = "canceled"
)

// Progress is the state of a cancellation or a refund. It is empty until one is requested.
type Progress string

// The states of a cancellation or a refund.
const (
	Requested Progress = "requested"
	Blocked   Progress = "blocked" // a refund waits for an operator
	Done      Progress = "done"
	Refused   Progress = "refused"
)

// Order is an order and what is known of its results.
type Order struct {
	ID           string   `json:"id"`
	Status       Status   `json:"status"`
	Cancellation Progress `json:"cancellation,omitempty"`
	RedirectURL  string   `json:"redirectUrl,omitempty"`
	Items        []Item   `json:"items"`
	Customer     string   `json:"customer"`
	Country      string   `json:"country"`
	// Attempt counts the cards that the customer has tried, starting at 1.
	Attempt int `json:"attempt"`

	placedEventID string // of the latest attempt
}

// attemptID identifies the latest attempt. Ebb ignores an order.placed, order.canceled or
// order.shipped event if it already has one with the same attempt ID.
func (order *Order) attemptID() string {
	return fmt.Sprintf("%s/%d", order.ID, order.Attempt)
}

func (order *Order) total() int64 {
	var total int64
	for _, item := range order.Items {
		total += item.Price
	}
	return total
}

func (order *Order) skus() []string {
	var skus []string
	for _, item := range order.Items {
		skus = append(skus, item.SKU)
	}
	return skus
}

func (order *Order) hasStatus(statuses ...Status) bool {
	return slices.Contains(statuses, order.Status)
}

// Item is one unit of a product. Its price is in cents.
type Item struct {
	SKU    string   `json:"sku"`
	Price  int64    `json:"price"`
	Refund Progress `json:"refund,omitempty"`
}

// Cart is a request to place an order. The client chooses the order's ID, so that it can retry.
type Cart struct {
	OrderID   string   `json:"orderId"`
	Customer  string   `json:"customer"`
	Country   string   `json:"country"`
	CardToken string   `json:"cardToken"`
	SKUs      []string `json:"skus"`
}

// The errors that a client can cause.
var (
	ErrInvalid  = errors.New("invalid request")
	ErrNotFound = errors.New("no such order")
	ErrConflict = errors.New("not allowed")
)

// Shop manages orders.
type Shop struct {
	db *pgxpool.Pool
}

// New returns a shop that keeps its orders and its outbox in db.
func New(db *pgxpool.Pool) *Shop {
	return &Shop{db: db}
}

// Place stores an order and publishes order.placed. It returns ErrConflict if the ID is taken.
func (s *Shop) Place(ctx context.Context, cart Cart) error {
	if cart.OrderID == "" || cart.Customer == "" || cart.Country == "" || cart.CardToken == "" || len(cart.SKUs) == 0 {
		return fmt.Errorf("%w: an order needs orderId, customer, country, cardToken and skus", ErrInvalid)
	}
	return pgx.BeginFunc(ctx, s.db, func(tx pgx.Tx) error {
		const insert = `INSERT INTO shop.orders (id, customer, country, status) VALUES ($1, $2, $3, $4) ON CONFLICT DO NOTHING`
		inserted, err := tx.Exec(ctx, insert, cart.OrderID, cart.Customer, cart.Country, Placed)
		if err != nil {
			return err
		}
		if inserted.RowsAffected() == 0 {
			return fmt.Errorf("%w: the order exists", ErrConflict)
		}
		if err := insertItems(ctx, tx, cart); err != nil {
			return err
		}
		order, err := scanOrder(tx.QueryRow(ctx, selectOrder, cart.OrderID))
		if err != nil {
			return err
		}
		if err := startAttempt(ctx, tx, &order, cart.CardToken); err != nil {
			return err
		}
		return saveOrder(ctx, tx, order)
	})
}

func insertItems(ctx context.Context, tx pgx.Tx, cart Cart) error {
	const insert = `INSERT INTO shop.items (order_id, sku, price) SELECT $1, sku, price FROM shop.products WHERE sku = ANY ($2)`
	inserted, err := tx.Exec(ctx, insert, cart.OrderID, cart.SKUs)
	if err != nil {
		return err
	}
	if inserted.RowsAffected() != int64(len(cart.SKUs)) {
		return fmt.Errorf("%w: a SKU is unknown or listed twice", ErrInvalid)
	}
	return nil
}

// TryCard publishes order.placed again, with another card. If the previous attempt has not ended,
// it cancels that one first. It returns ErrConflict if the order is confirmed or canceled.
func (s *Shop) TryCard(ctx context.Context, id, cardToken string) error {
	if cardToken == "" {
		return fmt.Errorf("%w: cardToken is required", ErrInvalid)
	}
	return s.update(ctx, id, func(tx pgx.Tx, order *Order) error {
		if order.Cancellation != "" || !order.hasStatus(Placed, AwaitingPayment, Closing, Rejected, Expired) {
			return fmt.Errorf("%w: the order is already confirmed or canceled", ErrConflict)
		}
		if order.hasStatus(Placed, AwaitingPayment) {
			if err := cancelAttempt(ctx, tx, order); err != nil {
				return err
			}
		}
		return startAttempt(ctx, tx, order, cardToken)
	})
}

// startAttempt publishes order.placed with a new attempt ID. From then on, the outcomes of earlier
// attempts no longer change the order.
func startAttempt(ctx context.Context, tx pgx.Tx, order *Order, cardToken string) error {
	order.Attempt++
	eventID, err := publish(ctx, tx, order.ID, "order.placed", map[string]any{
		"orderId":   order.ID,
		"attemptId": order.attemptID(),
		"customer":  order.Customer,
		"country":   order.Country,
		"cardToken": cardToken,
		"skus":      order.skus(),
		"total":     order.total(),
		"currency":  currency,
	})
	if err != nil {
		return err
	}
	order.placedEventID = eventID
	order.Status = Placed
	order.RedirectURL = ""
	return nil
}

// cancelAttempt publishes order.canceled for the latest attempt, and withdraws its payment link.
func cancelAttempt(ctx context.Context, tx pgx.Tx, order *Order) error {
	order.RedirectURL = ""
	_, err := publish(ctx, tx, order.ID, "order.canceled", map[string]any{"orderId": order.ID, "attemptId": order.attemptID()})
	return err
}

// Ship publishes order.shipped, which captures the payment.
func (s *Shop) Ship(ctx context.Context, id string) error {
	return s.update(ctx, id, func(tx pgx.Tx, order *Order) error {
		if order.Status != Confirmed || order.Cancellation != "" {
			return fmt.Errorf("%w: only a confirmed order without a cancellation can ship", ErrConflict)
		}
		order.Status = Shipped
		_, err := publish(ctx, tx, id, "order.shipped", map[string]any{"orderId": id, "attemptId": order.attemptID(), "total": order.total()})
		return err
	})
}

// Cancel publishes order.canceled. It only records the request: Ebb decides whether the cancel came
// in time, and reports that in an outcome.
func (s *Shop) Cancel(ctx context.Context, id string) error {
	return s.update(ctx, id, func(tx pgx.Tx, order *Order) error {
		if order.Cancellation != "" {
			return nil
		}
		if order.hasStatus(Rejected, Expired, Canceled) {
			return fmt.Errorf("%w: the order is %s", ErrConflict, order.Status)
		}
		order.Cancellation = Requested
		return cancelAttempt(ctx, tx, order)
	})
}

// Return publishes item.returned, which refunds the item's price. An item can be returned
// only once, so its SKU identifies the return.
func (s *Shop) Return(ctx context.Context, id, sku string) error {
	return s.update(ctx, id, func(tx pgx.Tx, order *Order) error {
		i := slices.IndexFunc(order.Items, func(item Item) bool { return item.SKU == sku })
		if i < 0 {
			return fmt.Errorf("%w: the order has no %q", ErrInvalid, sku)
		}
		item := order.Items[i]
		if order.Status != Paid || item.Refund != "" {
			return fmt.Errorf("%w: an item can be returned once, after the order is paid", ErrConflict)
		}
		eventID, err := publish(ctx, tx, id, "item.returned", map[string]any{
			"orderId":  id,
			"returnId": id + "/" + sku,
			"sku":      sku,
			"amount":   item.Price,
		})
		if err != nil {
			return err
		}
		const update = `UPDATE shop.items SET refund = $3, return_event_id = $4 WHERE order_id = $1 AND sku = $2`
		_, err = tx.Exec(ctx, update, id, sku, Requested, eventID)
		return err
	})
}

// Get returns an order, or ErrNotFound.
func (s *Shop) Get(ctx context.Context, id string) (Order, error) {
	return scanOrder(s.db.QueryRow(ctx, selectOrder, id))
}

// update locks an order, calls change and saves the order, all in one transaction. The lock keeps
// the order's outbox rows in the order of their commits.
func (s *Shop) update(ctx context.Context, id string, change func(pgx.Tx, *Order) error) error {
	return pgx.BeginFunc(ctx, s.db, func(tx pgx.Tx) error {
		// The lock has its own statement, so that the next one sees the previous holder's items.
		if _, err := tx.Exec(ctx, `SELECT FROM shop.orders WHERE id = $1 FOR UPDATE`, id); err != nil {
			return err
		}
		order, err := scanOrder(tx.QueryRow(ctx, selectOrder, id))
		if err != nil {
			return err
		}
		if err := change(tx, &order); err != nil {
			return err
		}
		return saveOrder(ctx, tx, order)
	})
}

func saveOrder(ctx context.Context, tx pgx.Tx, order Order) error {
	const save = `UPDATE shop.orders SET status = $2, cancellation = $3, redirect_url = $4, attempt = $5, placed_event_id = $6 WHERE id = $1`
	_, err := tx.Exec(ctx, save, order.ID, order.Status, order.Cancellation, order.RedirectURL, order.Attempt, order.placedEventID)
	return err
}

const selectOrder = `SELECT id, customer, country, status, cancellation, redirect_url, attempt, placed_event_id,
		(SELECT json_agg(items ORDER BY sku) FROM shop.items WHERE order_id = orders.id)
	FROM shop.orders WHERE id = $1`

func scanOrder(row pgx.Row) (Order, error) {
	var order Order
	err := row.Scan(
		&order.ID, &order.Customer, &order.Country, &order.Status, &order.Cancellation, &order.RedirectURL,
		&order.Attempt, &order.placedEventID, &order.Items,
	)
	if errors.Is(err, pgx.ErrNoRows) {
		return order, ErrNotFound
	}
	return order, err
}

// publish inserts an event into the outbox, and returns the ID by which its outcomes refer to it.
func publish(ctx context.Context, tx pgx.Tx, orderID, eventType string, payload map[string]any) (eventID string, err error) {
	const insert = `INSERT INTO shop.outbox (order_id, event_type, payload) VALUES ($1, $2, $3) RETURNING id::text`
	err = tx.QueryRow(ctx, insert, orderID, eventType, payload).Scan(&eventID)
	return eventID, err
}
