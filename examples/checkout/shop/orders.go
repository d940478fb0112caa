// Package shop is a small order service. It never calls the stock, payment or shipping APIs. It
// writes each change and its event in one transaction (orders.go), and learns the results from
// Ebb's outcome webhook (outcomes.go). Its tables are in ../sources/dev.sql.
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
	Unpaid          Status = "unpaid" // shipped, but the capture was rejected
	Rejected        Status = "rejected"
	Expired         Status = "expired"
	Canceled        Status = "canceled"
)

// Progress is the state of a cancellation or a refund. It is empty until one is requested.
type Progress string

// The states of a cancellation or a refund.
const (
	Requested Progress = "requested"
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
		const insert = `INSERT INTO shop.orders (id, customer, status) VALUES ($1, $2, $3) ON CONFLICT DO NOTHING`
		inserted, err := tx.Exec(ctx, insert, cart.OrderID, cart.Customer, Placed)
		if err != nil {
			return err
		}
		if inserted.RowsAffected() == 0 {
			return fmt.Errorf("%w: the order exists", ErrConflict)
		}
		total, err := insertItems(ctx, tx, cart)
		if err != nil {
			return err
		}
		_, err = publish(ctx, tx, cart.OrderID, "order.placed", map[string]any{
			"orderId":   cart.OrderID,
			"customer":  cart.Customer,
			"country":   cart.Country,
			"cardToken": cart.CardToken,
			"skus":      cart.SKUs,
			"total":     total,
			"currency":  currency,
		})
		return err
	})
}

func insertItems(ctx context.Context, tx pgx.Tx, cart Cart) (total int64, err error) {
	const insert = `WITH items AS (
			INSERT INTO shop.items (order_id, sku, price) SELECT $1, sku, price FROM shop.products WHERE sku = ANY ($2) RETURNING price
		)
		SELECT count(*), coalesce(sum(price), 0) FROM items`
	var count int
	if err := tx.QueryRow(ctx, insert, cart.OrderID, cart.SKUs).Scan(&count, &total); err != nil {
		return 0, err
	}
	if count != len(cart.SKUs) {
		return 0, fmt.Errorf("%w: a SKU is unknown or listed twice", ErrInvalid)
	}
	return total, nil
}

// Ship publishes order.shipped, which captures the payment.
func (s *Shop) Ship(ctx context.Context, id string) error {
	return s.update(ctx, id, func(tx pgx.Tx, order *Order) error {
		if order.Status != Confirmed || order.Cancellation != "" {
			return fmt.Errorf("%w: only a confirmed order without a cancellation can ship", ErrConflict)
		}
		order.Status = Shipped
		_, err := publish(ctx, tx, id, "order.shipped", map[string]any{"orderId": id})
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
		// No pivot protects an unpaid order, so a cancel would release stock that has shipped.
		if slices.Contains([]Status{Unpaid, Rejected, Expired, Canceled}, order.Status) {
			return fmt.Errorf("%w: the order is %s", ErrConflict, order.Status)
		}
		order.Cancellation = Requested
		_, err := publish(ctx, tx, id, "order.canceled", map[string]any{"orderId": id})
		return err
	})
}

// Return publishes item.returned, which refunds the item's price. Ebb treats every such event as
// a new refund, so the shop makes sure that an item has only one.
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
		eventID, err := publish(ctx, tx, id, "item.returned", map[string]any{"orderId": id, "sku": sku, "amount": item.Price})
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
		const save = `UPDATE shop.orders SET status = $2, cancellation = $3, redirect_url = $4 WHERE id = $1`
		_, err = tx.Exec(ctx, save, id, order.Status, order.Cancellation, order.RedirectURL)
		return err
	})
}

const selectOrder = `SELECT id, status, cancellation, redirect_url,
		(SELECT json_agg(items ORDER BY sku) FROM shop.items WHERE order_id = orders.id)
	FROM shop.orders WHERE id = $1`

func scanOrder(row pgx.Row) (Order, error) {
	var order Order
	err := row.Scan(&order.ID, &order.Status, &order.Cancellation, &order.RedirectURL, &order.Items)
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
