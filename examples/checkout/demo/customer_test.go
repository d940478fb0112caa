package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"example.com/invoicing/checkout/fakeapi"
	"example.com/invoicing/checkout/shop"
)

const maxAttempts = 3

// customer takes one order through the shop, and makes a random choice at each turn. It also plays
// the warehouse, and an outbox library that writes some rows twice.
type customer struct {
	stack   *stack
	orderID string
	random  *rand.Rand
	// openLinks are the 3-D Secure pages that the customer has left, and may still complete.
	openLinks []string
}

// shop places the order and follows it to its end. It then causes the late events.
func (c *customer) shop(ctx context.Context) error {
	country := "DE"
	if c.chance(5) {
		country = fakeapi.UnservedCountry
	}
	carts := [][]string{{"kettle", "mug"}, {"kettle", "mug"}, {"kettle", "mug", "sticker"}, {"mug"}, {"sticker"}}
	if err := c.do(ctx, placeItems(c.drawCard(), country, pick(c.random, carts)...)); err != nil {
		return err
	}
	for finished := false; !finished; {
		var err error
		finished, err = c.takeTurn(ctx)
		if err != nil {
			return err
		}
	}
	for _, link := range c.openLinks {
		if err := c.maybe(ctx, 60, visit(link)); err != nil {
			return err
		}
	}
	for range 3 {
		if err := c.maybe(ctx, 50, c.repeatAnyRow()); err != nil {
			return err
		}
	}
	return nil
}

// takeTurn waits until the order needs the customer, and responds. Sometimes it acts without waiting.
func (c *customer) takeTurn(ctx context.Context) (finished bool, err error) {
	if c.chance(15) {
		pause(ctx, time.Duration(c.random.Int64N(int64(maxDelay))))
		if c.chance(50) {
			return true, c.do(ctx, cancel)
		}
		return false, c.do(ctx, tryCard(c.drawCard()))
	}
	order, err := c.awaitOther(ctx, shop.Placed)
	if err != nil {
		return false, err
	}
	switch {
	case order.Status == shop.AwaitingPayment:
		return c.answerChallenge(ctx, order.RedirectURL)
	case order.Status == shop.Confirmed:
		return true, c.fulfill(ctx, order)
	case order.Attempt < maxAttempts && c.chance(75):
		return false, c.do(ctx, tryCard(c.drawCard()))
	}
	return true, nil
}

func (c *customer) answerChallenge(ctx context.Context, link string) (finished bool, err error) {
	switch pick(c.random, []string{"pass", "pass", "fail", "abandon", "try another card", "try another card", "cancel"}) {
	case "pass":
		err = c.do(ctx, visit(link))
	case "fail":
		err = c.do(ctx, visit(link+"/fail"))
	case "abandon":
		c.openLinks = append(c.openLinks, link)
	case "try another card":
		c.openLinks = append(c.openLinks, link)
		return false, c.do(ctx, tryCard(c.drawCard()))
	case "cancel":
		c.openLinks = append(c.openLinks, link)
		return true, c.do(ctx, cancel)
	}
	if err != nil {
		return false, err
	}
	_, err = c.awaitOther(ctx, shop.AwaitingPayment)
	return false, err
}

// fulfill takes a confirmed order through its shipment and returns, with a cancel at any point.
func (c *customer) fulfill(ctx context.Context, order shop.Order) error {
	if c.chance(20) {
		return c.maybe(ctx, 60, cancel)
	}
	if err := c.do(ctx, ship); err != nil {
		return err
	}
	if err := c.maybe(ctx, 20, cancel); err != nil {
		return err
	}
	if _, err := c.awaitOther(ctx, shop.Shipped); err != nil {
		return err
	}
	for _, item := range order.Items {
		if err := c.maybe(ctx, 70, returnItem(item.SKU)); err != nil {
			return err
		}
	}
	return c.maybe(ctx, 20, cancel)
}

// awaitOther waits until the order has left a status, and returns it.
func (c *customer) awaitOther(ctx context.Context, status shop.Status) (order shop.Order, err error) {
	err = poll(ctx, func() error {
		order, err = c.stack.order(ctx, c.orderID)
		if err != nil {
			return err
		}
		if order.Status == status {
			return fmt.Errorf("the order is still %s", status)
		}
		return nil
	})
	return order, err
}

// do performs an action, and sometimes duplicates one of the order's rows afterward.
func (c *customer) do(ctx context.Context, act action) error {
	if err := c.insist(ctx, act); err != nil {
		return err
	}
	if c.chance(25) {
		return c.insist(ctx, c.repeatAnyRow())
	}
	return nil
}

func (c *customer) maybe(ctx context.Context, percent int, act action) error {
	if !c.chance(percent) {
		return nil
	}
	return c.do(ctx, act)
}

// insist repeats an action while the shop's database is down, which a kill of `ebb up` causes. It
// accepts that the shop or the provider refuses an action that comes too late.
func (c *customer) insist(ctx context.Context, act action) error {
	return poll(ctx, func() error {
		err := act(ctx, c.stack, c.orderID)
		refusal, ok := errors.AsType[*statusError](err)
		if ok && slices.Contains([]int{http.StatusConflict, http.StatusUnprocessableEntity}, refusal.status) {
			return nil
		}
		return err
	})
}

// repeatAnyRow returns an action that copies one of the order's rows under a new ID.
func (c *customer) repeatAnyRow() action {
	n := c.random.Int32()
	return func(ctx context.Context, s *stack, orderID string) error {
		const insert = `INSERT INTO shop.outbox (order_id, event_type, payload)
			SELECT order_id, event_type, payload FROM shop.outbox WHERE order_id = $1 ORDER BY id
			OFFSET $2 % (SELECT count(*) FROM shop.outbox WHERE order_id = $1) LIMIT 1`
		_, err := s.db.Exec(ctx, insert, orderID, n)
		return err
	}
}

func visit(link string) action {
	return func(ctx context.Context, _ *stack, _ string) error {
		return post(ctx, link, nil)
	}
}

func (c *customer) drawCard() string {
	return pick(c.random, []string{
		fakeapi.CardValid, fakeapi.CardValid, fakeapi.Card3DSecure, fakeapi.Card3DSecure, fakeapi.Card3DSecure,
		fakeapi.CardExpiring, fakeapi.CardClosing, fakeapi.CardClosing, cardDeclined, cardDeclined,
	})
}

func (c *customer) chance(percent int) bool {
	return c.random.IntN(100) < percent
}

func pick[T any](random *rand.Rand, options []T) T {
	return options[random.IntN(len(options))]
}
