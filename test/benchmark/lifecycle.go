package main

import (
	"context"
	"fmt"
)

// lifecycle measures what pivots and dependencies between events cost. The same events go to the same
// three destinations twice: once independently, and once as a checkout.
func lifecycle(ctx context.Context, b *bench) error {
	for _, w := range []struct {
		name            string
		orders, returns int
	}{
		{"three events per order", scaled(b, 3000, 100), 1},
		{"one long order", 1, scaled(b, 2000, 100)},
	} {
		independent, err := measureLifecycle(ctx, b, w.orders, w.returns, false)
		if err != nil {
			return fmt.Errorf("%s, independent: %w", w.name, err)
		}
		linked, err := measureLifecycle(ctx, b, w.orders, w.returns, true)
		if err != nil {
			return fmt.Errorf("%s, linked: %w", w.name, err)
		}
		b.record(w.name+", independent: CPU per event, ms", independent.cpu)
		b.record(w.name+", linked: CPU per event, ms", linked.cpu)
		b.record(w.name+", linked / independent: CPU per event", linked.cpu/independent.cpu)
		b.record(w.name+", independent: step rows per event", independent.stepRows)
		b.require(w.name+", linked: step rows per event", linked.stepRows, under, 100)
	}
	return nil
}

// eventCost is the average cost of an event. cpu is in milliseconds.
type eventCost struct{ cpu, stepRows float64 }

// measureLifecycle creates and ships orders, each with the given number of returns. If linked is set,
// shipping is a pivot, and each destination depends on the one before it.
func measureLifecycle(ctx context.Context, b *bench, orders, returns int, linked bool) (cost eventCost, err error) {
	cfg := shopConfig{specialists: []specialist{{on: "Created"}, {on: "Shipped"}, {on: "Returned"}}}
	if linked {
		cfg.specialists[1].keys = "pivot: true\nwhen: has(from.d0)\n"
		cfg.specialists[2].keys = "when: has(from.d1)\n"
	}
	events := orders * (2 + returns)
	err = b.withShop(ctx, cfg, func(ctx context.Context, s shop) error {
		cpu := s.cpu(ctx)
		statements := s.statements(ctx)
		// Each destination numbers its own events from 1.
		_, err := s.db.Exec(ctx, `INSERT INTO public.outbox (aggregateid, type, payload)
SELECT 'order-' || o, CASE e WHEN -1 THEN 'Created' WHEN 0 THEN 'Shipped' ELSE 'Returned' END, json_build_object('number', greatest(e, 1))
FROM generate_series(-1, $2::int) AS e, generate_series(1, $1::int) AS o ORDER BY e, o`, orders, returns)
		if err != nil {
			return err
		}
		if err := s.settle(ctx, events); err != nil {
			return err
		}
		cpu = s.cpu(ctx).since(cpu)
		cost.cpu = 1000 * (cpu.ebb + cpu.postgres) / float64(events)
		cost.stepRows = s.statements(ctx).since(statements).stepRows / float64(events)
		return nil
	})
	return cost, err
}
