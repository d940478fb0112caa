// Package incident stages failures of the simulated APIs, so that a visitor can watch how Ebb
// handles them.
//
// An incident changes the simulator's settings and places ordinary orders. It has no state of its
// own: its orders are those of its customers, and what is broken is in the simulator's settings.
//
// This package is not a supported API, and can change in any release.
package incident

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/producer/sample/order"
)

// Store persists orders. It returns the errors defined in package order.
type Store interface {
	Create(ctx context.Context, n order.New, r order.Request) (order.Result, error)
	Cancel(ctx context.Context, id int64, reason string, r order.Request) (order.Result, error)
	List(ctx context.Context, f order.Filter) (orders []order.Order, nextBefore int64, err error)
}

// Incident is a change to the simulated APIs, and the orders that show its effect.
type Incident struct {
	change    simulator.Settings
	purchases []purchase
}

// purchase is one customer's orders.
type purchase struct {
	customer string
	amounts  []string // in EUR, one for each order
}

// cancelingCustomer cancels every order as soon as it is confirmed. See [CancelConfirmed].
const cancelingCustomer = "always-cancels"

// The simulator acts on "reject-billing" and "lose-billing" in a customer ID.
var (
	// DeclinedCard has billing accept one order and reject another. Without the accepted one, repeating
	// the incident would start a compensation hold.
	DeclinedCard = Incident{
		purchases: []purchase{{"good-card", []string{"64.00"}}, {"reject-billing", []string{"129.90"}}},
	}
	// Outage fails every call to billing. It has enough orders to open the circuit breaker.
	Outage = Incident{
		change:    simulator.Outage(simulator.Billing),
		purchases: []purchase{{"shops-in-outage", []string{"39.90", "215.00", "88.50", "19.99", "142.00"}}},
	}
	// LostResponse has billing charge an order without answering.
	LostResponse = Incident{
		purchases: []purchase{{"lose-billing", []string{"249.00"}}},
	}
	// RefusedRefund has billing refuse all refunds, and places orders that will need one.
	RefusedRefund = Incident{
		change:    simulator.Settings{RefuseRefunds: new(true)},
		purchases: []purchase{{cancelingCustomer, []string{"612.50", "74.90", "180.00"}}},
	}
	// Repair ends all failures, including those that were set by hand.
	Repair = Incident{
		change: simulator.Settings{
			RefuseRefunds: new(false),
			Latency:       map[string]simulator.Duration{"*": 0},
			Reject:        map[string][]string{"*": {}},
		},
		purchases: []purchase{{"shops-after-repair", []string{"45.00"}}},
	}
)

// Settings returns the change to make to the simulator before [Incident.PlaceOrders].
//
// It resets all other failure and rejection rates, which also ends an outage. Otherwise, an
// incident would depend on the ones before it: no refund can be refused while billing is too
// broken to charge.
func (i Incident) Settings() simulator.Settings {
	change := i.change
	quiet := simulator.Quiet()
	change.Rejections = quiet.Rejections
	change.Rates = quiet.Rates
	maps.Copy(change.Rates, i.change.Rates)
	return change
}

// PlaceOrders creates a new set of the incident's orders.
func (i Incident) PlaceOrders(ctx context.Context, store Store) error {
	for _, p := range i.purchases {
		for _, text := range p.amounts {
			amount, err := order.ParseAmount(text, 2)
			if err != nil {
				return err
			}
			n := order.New{CustomerID: p.customer, Amount: amount, Currency: "EUR", ShippingType: order.Domestic}
			if _, err := store.Create(ctx, n, order.Request{}); err != nil {
				return fmt.Errorf("place an order for %s: %w", p.customer, err)
			}
		}
	}
	return nil
}

// LatestOrders returns the latest set of the incident's orders, in the order in which they were
// placed. It returns none if the incident has never been staged.
func (i Incident) LatestOrders(ctx context.Context, store Store) ([]order.Order, error) {
	var all []order.Order
	for _, p := range i.purchases {
		orders, _, err := store.List(ctx, order.Filter{CustomerID: p.customer, Limit: len(p.amounts)})
		if err != nil {
			return nil, err
		}
		slices.Reverse(orders)
		all = append(all, orders...)
	}
	return all, nil
}

// CancelConfirmed cancels the orders of [RefusedRefund] that have been confirmed. Call it
// periodically. An earlier cancel would stop the order before the charge, and leave nothing to
// refund.
func CancelConfirmed(ctx context.Context, store Store) error {
	orders, _, err := store.List(ctx, order.Filter{CustomerID: cancelingCustomer, Status: order.StatusConfirmed})
	if err != nil {
		return err
	}
	var failures []error
	for _, o := range orders {
		_, err := store.Cancel(ctx, o.ID, "the customer changed their mind", order.Request{})
		failures = append(failures, err)
	}
	return errors.Join(failures...)
}
