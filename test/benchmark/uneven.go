package main

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/ebbline/ebb/internal/process/sleep"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/fakeapi"
)

// This file holds the scenarios with uneven load. They fail if Ebb misses a requirement or stalls.

// otherOrders is the number of unrelated orders that follow the events of a busy aggregate.
const otherOrders = 100

// finishOthers writes the unrelated orders and waits until their sagas have completed.
func (s shop) finishOthers(ctx context.Context) error {
	if err := s.writeOrders(ctx, otherOrders, padding{}); err != nil {
		return err
	}
	return s.awaitRows(ctx, otherOrders, "ebb.sagas WHERE state = 'COMPLETED' AND aggregate_id <> '"+hotID+"'")
}

// hotAggregate checks that an aggregate with a backlog delays only itself. The backlogs are not
// scaled down, because they are cheap and a small one would not cause backpressure.
func hotAggregate(ctx context.Context, b *bench) error {
	for _, v := range []struct {
		name    string
		events  int
		respond func(delivery) fakeapi.Response
	}{
		{"300 ms calls", 500, func(delivery) fakeapi.Response { return fakeapi.Response{Latency: 300 * time.Millisecond} }},
		{"429 for one aggregate", 250, func(d delivery) fakeapi.Response {
			if d.Aggregate == hotID {
				return fakeapi.Response{Status: http.StatusTooManyRequests, Header: http.Header{"Retry-After": {"1"}}}
			}
			return fakeapi.Response{}
		}},
	} {
		err := b.withShop(ctx, shopConfig{subscribers: 1}, func(ctx context.Context, s shop) error {
			s.api.respondWith(v.respond)
			if err := s.writeQueue(ctx, v.events); err != nil {
				return err
			}
			if err := s.awaitRows(ctx, 1, "ebb.calls"); err != nil {
				return err
			}
			started := time.Now()
			if err := s.finishOthers(ctx); err != nil {
				return err
			}
			backlog := v.events + otherOrders - s.api.effects()
			b.record(fmt.Sprintf("%s: time to finish %d other orders, s", v.name, otherOrders), time.Since(started).Seconds())
			b.require(fmt.Sprintf("%s: backlog left by then, of %d", v.name, v.events), float64(backlog), atLeast, float64(v.events/2))
			s.api.heal()
			return s.settle(ctx, v.events+otherOrders)
		})
		if err != nil {
			return fmt.Errorf("%s: %w", v.name, err)
		}
	}
	return nil
}

// longQueue checks that the cost of an event does not depend on the length of its aggregate's queue.
func longQueue(ctx context.Context, b *bench) error {
	const destinations = 2
	for _, v := range []struct {
		name   string
		events int
		run    func(shop, context.Context, int) error
	}{
		{"one aggregate", scaled(b, 2000, 300), shop.runQueue},
		{"behind a parked event", scaled(b, 10_000, 300), shop.runParkedQueue},
	} {
		err := b.withShop(ctx, shopConfig{subscribers: destinations}, func(ctx context.Context, s shop) error {
			cpu := s.cpu(ctx)
			statements := s.statements(ctx)
			if err := v.run(s, ctx, v.events); err != nil {
				return err
			}
			events := v.events + otherOrders
			if err := s.settle(ctx, events*destinations); err != nil {
				return err
			}
			cpu = s.cpu(ctx).since(cpu)
			statements = s.statements(ctx).since(statements)
			b.require(v.name+": step rows per event", statements.stepRows/float64(events), under, 100)
			b.record(v.name+": pages per event", statements.pages/float64(events))
			b.record(v.name+": CPU per event, ms", 1000*(cpu.ebb+cpu.postgres)/float64(events))
			return nil
		})
		if err != nil {
			return fmt.Errorf("%s: %w", v.name, err)
		}
	}
	return nil
}

// runQueue writes n events of one aggregate, and finishes the unrelated orders that follow them.
func (s shop) runQueue(ctx context.Context, n int) error {
	if err := s.writeQueue(ctx, n); err != nil {
		return err
	}
	return s.finishOthers(ctx)
}

// runParkedQueue is like runQueue, but the first event parks at d0. It is retried after d1 has
// received the whole queue.
func (s shop) runParkedQueue(ctx context.Context, n int) error {
	s.api.respondWith(func(d delivery) fakeapi.Response {
		if d.queue == (queue{"d0", hotID}) {
			return fakeapi.Response{Status: http.StatusBadRequest} // matches no result rule
		}
		return fakeapi.Response{}
	})
	if err := s.runQueue(ctx, n); err != nil {
		return err
	}
	if err := s.settle(ctx, n+2*otherOrders); err != nil {
		return err
	}
	s.api.heal()
	return s.run(ctx, "saga", "retry", "purchase/"+hotID, "--yes", "--reason", "the API is fixed")
}

// pending checks that steps that wait for a poll do not count as a backlog. A consumer stops reading
// at 10,000 due steps, so even the quick form needs more orders than that.
func pending(ctx context.Context, b *bench) error {
	orders := scaled(b, 13_000, 12_000)
	return b.withShop(ctx, shopConfig{subscribers: 1}, func(ctx context.Context, s shop) error {
		s.api.respondWith(func(delivery) fakeapi.Response {
			return fakeapi.Response{Status: http.StatusAccepted, Header: http.Header{"Retry-After": {"3600"}}}
		})
		if err := s.writeOrders(ctx, orders, padding{}); err != nil {
			return err
		}
		err := s.settle(ctx, orders)
		b.require("orders sent", float64(s.api.effects()), atLeast, float64(orders))
		return err
	})
}

// outage checks that events are not reported as overdue when their consumer has stopped reading
// because of its own backlog. One of two destinations is down, and then recovers.
func outage(ctx context.Context, b *bench) error {
	orders := scaled(b, 50_000, 14_000) // see pending
	return b.withShop(ctx, shopConfig{subscribers: 2}, func(ctx context.Context, s shop) error {
		s.api.respondWith(func(d delivery) fakeapi.Response {
			if d.Destination == "d0" {
				return fakeapi.Response{Status: http.StatusServiceUnavailable}
			}
			return fakeapi.Response{}
		})
		if err := s.writeOrders(ctx, orders, padding{}); err != nil {
			return err
		}
		if err := s.settle(ctx, orders); err != nil {
			return err
		}
		if err := s.awaitRows(ctx, 1, "ebb.backpressure"); err != nil {
			return err
		}
		// The 15 minutes that a consumer has to read an event are not configurable, so move the
		// deadlines instead of waiting. The sweeper checks them every second.
		unread, err := s.db.Exec(ctx, `UPDATE ebb.steps SET expect_by = expect_by - interval '15 minutes'
WHERE (saga_id, destination) IN (SELECT saga_id, destination FROM ebb.steps WHERE state = 'EXPECTED' FOR UPDATE SKIP LOCKED)`)
		if err != nil {
			return err
		}
		b.require("events unread past their deadline", float64(unread.RowsAffected()), atLeast, 1)
		sleep.For(ctx, scaled(b, 30*time.Second, 2*time.Second))
		s.api.heal()
		err = s.settle(ctx, 2*orders)
		b.require("SagaParked events", float64(s.count(ctx, "ebb.outbox WHERE type = $1", schemas.EventSagaParked)), atMost, 0)
		return err
	})
}
