//go:build chaos

package chaos

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/test/harness"
)

// order is a generated order and its customer's behavior.
type order struct {
	harness.Order
	rejected bool // a destination rejects the order
	cancels  int  // number of an earlier order to cancel, or 0
}

func (s seed) order(n int) order {
	o := order{
		Order: harness.Order{
			Customer: fmt.Sprintf("customer-%d", n), Amount: fmt.Sprintf("%d.%02d", 1+s.draw(5000, "units", n), s.draw(100, "cents", n)),
		},
	}
	if s.draw(2, "shipping", n) == 0 {
		o.Shipping = "international"
	}
	if s.draw(10, "rejected", n) == 0 {
		by := []string{simulator.Inventory, simulator.FraudCheck, simulator.Shipping, simulator.Billing}
		o.Customer += "-reject-" + by[s.draw(len(by), "rejected by", n)]
		o.rejected = true
	}
	if back := s.draw(30, "cancels", n); n%10 == 0 && back < n {
		o.cancels = n - back
	}
	return o
}

// clients creates and cancels orders, retrying each request until it gets a response.
type clients struct {
	t       *testing.T
	seed    seed
	orders  *harness.Orders
	limit   int // maximum number of orders
	allowed atomic.Int64
	taken   atomic.Int64
	created atomic.Int64
	running atomic.Int64
	all     sync.WaitGroup
	ctx     context.Context

	mu       sync.Mutex
	ids      map[int]string
	canceled map[string]bool // by order ID
}

// newClients starts clients that create orders until sending is canceled.
func newClients(sending context.Context, t *testing.T, s seed, orders *harness.Orders, limit int) *clients {
	ctx, stop := context.WithCancel(context.Background())
	c := &clients{t: t, seed: s, orders: orders, limit: limit, ctx: ctx, ids: map[int]string{}, canceled: map[string]bool{}}
	const n = 16
	c.running.Store(n)
	for range n {
		c.all.Go(func() {
			defer c.running.Add(-1)
			for c.next(sending) {
			}
		})
	}
	t.Cleanup(func() {
		stop()
		c.all.Wait()
	})
	return c
}

// next waits until another order is allowed and creates it. It returns false when there are no more
// orders to create.
func (c *clients) next(sending context.Context) bool {
	for c.taken.Load() >= c.allowed.Load() {
		if !pause(sending) || c.ctx.Err() != nil {
			return false
		}
	}
	n := int(c.taken.Add(1))
	if n > c.limit || sending.Err() != nil || c.ctx.Err() != nil {
		return false
	}
	o := c.seed.order(n)
	c.retry(fmt.Sprintf("create order %d", n), func() error {
		id, err := c.orders.CreateOnce(c.ctx, harness.ClientKey("order", n), o.Order)
		if err == nil {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.ids[n] = id
		}
		return err
	})
	c.created.Add(1)
	c.mu.Lock()
	id := c.ids[o.cancels]
	c.mu.Unlock()
	if id != "" {
		c.retry(fmt.Sprintf("cancel order %d", o.cancels), func() error { return c.cancel(n, id) })
	}
	return true
}

// cancel cancels an order. It ignores a conflict because the order may already be in a state that
// cannot be canceled.
func (c *clients) cancel(n int, id string) error {
	err := c.orders.CancelOnce(c.ctx, harness.ClientKey("cancel", n), id)
	var api *harness.APIError
	if errors.As(err, &api) && api.Status == http.StatusConflict {
		return nil
	}
	if err == nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.canceled[id] = true
	}
	return err
}

// retry retries until it gets a response other than 503.
func (c *clients) retry(what string, try func() error) {
	for {
		err := try()
		var api *harness.APIError
		if errors.As(err, &api) && api.Status != http.StatusServiceUnavailable {
			c.t.Errorf("%s: %v", what, err)
			return
		}
		if err == nil || !pause(c.ctx) {
			return
		}
	}
}

// pause waits briefly between attempts. It returns false if ctx is canceled.
func pause(ctx context.Context) bool {
	timer := time.NewTimer(20 * time.Millisecond)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-timer.C:
		return true
	}
}
