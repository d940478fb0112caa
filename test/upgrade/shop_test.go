package upgrade

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgxpool"
)

const createOutbox = `CREATE TABLE outbox (
	id         uuid        PRIMARY KEY,
	order_id   text        NOT NULL,
	type       text        NOT NULL,
	payload    jsonb       NOT NULL,
	created_at timestamptz NOT NULL DEFAULT clock_timestamp()
);
CREATE INDEX ON outbox (created_at)`

// The types of the shop's events.
const (
	placed   = "order.placed"  // calls stock, and then payment
	flagged  = "order.flagged" // a create that calls stock, and then review
	prepaid  = "order.prepaid" // a create that calls stock, and then the Go handler of voucher
	shipped  = "order.shipped" // calls capture
	canceled = "order.canceled"
)

// order is an order of the shop, and how it must end.
type order struct {
	id string
	// eventIDs lists the events other than cancels, oldest first.
	eventIDs []string
	// effects and outcomes are the expected results of [api.effects] and [api.outcomes].
	effects, outcomes string
}

// shop is the service whose events Ebb delivers.
type shop struct {
	db  *pgxpool.Pool
	api *api

	mu      sync.Mutex
	load    []*order // oldest first
	loadErr error
}

func (s *shop) write(o *order, eventType string) error {
	id := uuid.NewString()
	if eventType != canceled {
		o.eventIDs = append(o.eventIDs, id)
	}
	const insert = "INSERT INTO outbox VALUES ($1, $2, $3, jsonb_build_object('order', $2::text))"
	_, err := s.db.Exec(context.Background(), insert, id, o.id, eventType)
	return err
}

// loadKinds are the orders that the load consists of, in turn. Together they need every service
// except the console and the monitor.
var loadKinds = []struct {
	events            []string
	answers           answers
	effects, outcomes string
}{
	{events: []string{placed}, effects: "stock payment", outcomes: "COMPLETED"},
	{events: []string{placed}, answers: answers{"payment": declined}, effects: "stock release", outcomes: "COMPENSATED"},
	{events: []string{placed, shipped}, effects: "stock payment capture", outcomes: "COMPLETED COMPLETED"},
	{events: []string{prepaid}, effects: "stock voucher", outcomes: "COMPLETED"},
}

// maxOpenOrders limits the load, so that a slow machine does not fall further and further behind.
const maxOpenOrders = 12

// startLoad places up to five orders a second until stop is called.
func (s *shop) startLoad() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		ticker := time.NewTicker(200 * time.Millisecond)
		defer ticker.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-ticker.C:
				s.placeLoadOrder()
			}
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

// placeLoadOrder places the next order, unless too many are open.
func (s *shop) placeLoadOrder() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.mismatches(s.load)) >= maxOpenOrders {
		return
	}
	n := len(s.load)
	kind := loadKinds[n%len(loadKinds)]
	o := &order{id: fmt.Sprintf("load-%d", n), effects: kind.effects, outcomes: kind.outcomes}
	s.api.setAnswers(o.id, kind.answers)
	for _, eventType := range kind.events {
		if err := s.write(o, eventType); err != nil {
			s.loadErr = err
		}
	}
	s.load = append(s.load, o)
}

// loadOrders returns the orders that the load has placed so far, and its last error.
func (s *shop) loadOrders() ([]*order, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.load), s.loadErr
}

// mismatches describes each order that has not ended as it must.
func (s *shop) mismatches(orders []*order) (found []string) {
	for _, o := range orders {
		effects := s.api.effects(o.id)
		outcomes := s.api.outcomes(o.id, o.eventIDs)
		if effects != o.effects || outcomes != o.outcomes {
			found = append(found, fmt.Sprintf("%s has effects %q and outcomes %q, want %q and %q", o.id, effects, outcomes, o.effects, o.outcomes))
		}
	}
	return found
}
