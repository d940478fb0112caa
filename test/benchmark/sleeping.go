package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/fakeapi"
	"github.com/ebbline/ebb/test/testkit/storetest"
)

// delayedShop calls d0 at the time in the event, and then d1.
var delayedShop = shopConfig{specialists: []specialist{{"Created", "delay: $.at\n"}, {"Created", "after: [d0]\n"}}}

// fewSleeping is the number of sleeping orders in the baseline. They fill a page of the console.
const fewSleeping = 100

// sleeping compares a shop that has a million sleeping orders with one that has few, and then makes them all due.
// Storing them takes minutes, so the first call measures all rounds.
func sleeping(ctx context.Context, b *bench) error {
	if b.round > 0 {
		return nil
	}
	asleep := scaled(b, 1_000_000, 31_000)
	// The console samples events by powers of two. With eight times as many events, its samples have the same size.
	finished := asleep / 7
	return b.withShop(ctx, delayedShop, func(ctx context.Context, full shop) error {
		if err := full.storeOrders(ctx, finished, asleep); err != nil {
			return err
		}
		err := b.withShop(ctx, delayedShop, func(ctx context.Context, baseline shop) error {
			if err := baseline.storeOrders(ctx, finished, fewSleeping); err != nil {
				return err
			}
			b.compareShops(ctx, full, baseline)
			return baseline.compareLedger(ctx)
		})
		if err != nil {
			return err
		}
		if err := b.measureBurst(ctx, full, asleep); err != nil {
			return err
		}
		return full.compareLedger(ctx)
	})
}

// storeOrders runs one order that finishes and one that sleeps, and copies their rows.
func (s shop) storeOrders(ctx context.Context, finished, asleep int) error {
	for _, kind := range []struct {
		orders    int
		delay     time.Duration
		condition string
	}{{finished, -time.Hour, "state = 'COMPLETED'"}, {asleep, 24 * time.Hour, "asleep"}} {
		original := sagastore.Key{Type: "purchase", ID: s.writeDelayedOrders(ctx, 1, kind.delay)[0]}
		if err := s.awaitRows(ctx, 1, "ebb.sagas WHERE "+kind.condition); err != nil {
			return err
		}
		if err := storetest.CopyAggregate(ctx, s.db, original, kind.orders-1); err != nil {
			return err
		}
	}
	if err := s.vacuumAndCheckpoint(ctx); err != nil {
		return err
	}
	return s.awaitPublished(ctx)
}

// writeDelayedOrders commits n orders, and returns their IDs. An error cancels the run.
func (s shop) writeDelayedOrders(ctx context.Context, n int, delay time.Duration) []string {
	prefix := time.Now().UnixNano()
	ids := make([]string, n)
	for i := range ids {
		ids[i] = fmt.Sprint(prefix, ".", i)
	}
	_, err := s.db.Exec(ctx, `INSERT INTO public.outbox (aggregateid, type, payload)
SELECT id, 'Created', json_build_object('number', 1, 'at', now() + $2::interval) FROM unnest($1::text[]) AS id`, ids, delay)
	if err != nil {
		s.fail(fmt.Errorf("write orders: %w", err))
	}
	return ids
}

// timeOrders returns the milliseconds in which n orders complete whose time has passed. An error cancels the run.
func (s shop) timeOrders(ctx context.Context, n int) float64 {
	const completed = `unnest($1::text[]) AS wanted, LATERAL (SELECT state, updated_at FROM ebb.sagas
		WHERE aggregate_type = 'purchase' AND aggregate_id = wanted OFFSET 0) AS s WHERE state = 'COMPLETED'`
	started := time.Now()
	ids := s.writeDelayedOrders(ctx, n, -time.Hour)
	if err := await(ctx, "new orders", n, func() int { return s.count(ctx, completed, ids) }); err != nil {
		s.fail(err)
	}
	return s.number(ctx, "SELECT 1000 * extract(epoch FROM max(updated_at) - $2::timestamptz) FROM "+completed, ids, started)
}

// timeAction returns the milliseconds that an action takes. An error cancels the run.
func (s shop) timeAction(action func() error) float64 {
	started := time.Now()
	if err := action(); err != nil {
		s.fail(err)
	}
	return 1000 * time.Since(started).Seconds()
}

func (s shop) loadPage(ctx context.Context, path string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, s.console+path, nil)
	if err != nil {
		return err
	}
	response, err := http.DefaultTransport.RoundTrip(request) // follows no redirect
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("GET %s: %s", path, response.Status)
	}
	_, err = io.Copy(io.Discard, response.Body)
	return err
}

// compareShops records how much slower the full shop is. The two take turns for each measurement.
func (b *bench) compareShops(ctx context.Context, full, baseline shop) {
	compare := func(name string, turns int, measure func(shop) float64) {
		measure(full) // warms up
		measure(baseline)
		for range b.rounds {
			var with, without []float64
			for range turns {
				with = append(with, measure(full))
				without = append(without, measure(baseline))
			}
			b.record(name+", ms", median(with))
			b.expect(name+", relative to the baseline", median(with)/median(without), atMost, 1.1)
		}
	}
	turns := scaled(b, 11, 3)
	compare("one new order", 2*turns, func(s shop) float64 { return s.timeOrders(ctx, 1) })
	compare("ebb status", turns, func(s shop) float64 { return s.timeAction(func() error { return s.run(ctx, "status") }) })
	for _, path := range []string{"/", "/aggregates", "/aggregates?status=waiting", "/aggregates?status=completed", "/destinations"} {
		compare("console "+path, turns, func(s shop) float64 { return s.timeAction(func() error { return s.loadPage(ctx, path) }) })
	}
	batch := b.orderBatch()
	compare(fmt.Sprint(batch, " new orders"), turns, func(s shop) float64 { return s.timeOrders(ctx, batch) })
}

// orderBatch is the number of new orders that are written at once.
func (b *bench) orderBatch() int { return scaled(b, 1000, 100) }

// measureBurst makes all sleeping steps due, and checks that new orders overtake them without stopping them.
func (b *bench) measureBurst(ctx context.Context, s shop, asleep int) error {
	const woken = "ebb.sagas WHERE state = 'COMPLETED' AND woke_at IS NOT NULL AND NOT asleep"
	// The steps are late enough to be a problem, which gives the console the most to do.
	_, err := s.db.Exec(ctx, `UPDATE ebb.steps SET not_before = now() - $1::interval, next_attempt_at = now() - $1::interval
		WHERE asleep`, 10*time.Minute)
	if err != nil {
		return err
	}
	// Unlike the update, the passing of time leaves no dead rows.
	if _, err := s.db.Exec(ctx, "VACUUM ebb.steps"); err != nil {
		return err
	}
	s.timeOrders(ctx, 1) // waits until the relay has read past the update, which a real burst does not need
	if err := s.awaitRows(ctx, 1, woken); err != nil {
		return err
	}
	for range b.rounds {
		started := time.Now()
		before := s.count(ctx, woken)
		var single []float64
		for range scaled(b, 21, 5) {
			single = append(single, s.timeOrders(ctx, 1))
		}
		b.record("burst: one new order, ms", median(single))
		b.record(fmt.Sprintf("burst: %d new orders, ms", b.orderBatch()), s.timeOrders(ctx, b.orderBatch()))
		after := s.count(ctx, woken)
		b.require("burst: woken orders completed per second", float64(after-before)/time.Since(started).Seconds(), atLeast, 1)
		b.require("burst: woken orders left by then, %", 100*float64(asleep-after)/float64(asleep), atLeast, 25)
		b.record("burst: console /, ms", s.timeAction(func() error { return s.loadPage(ctx, "/") }))
	}
	b.require("burst: consumers that stopped reading", float64(s.count(ctx, "ebb.backpressure")), atMost, 0)
	return nil
}

// compareLedger makes the API refuse further requests, and waits until Ebb has recorded exactly those that took effect.
func (s shop) compareLedger(ctx context.Context) error {
	s.api.respondWith(func(delivery) fakeapi.Response { return fakeapi.Response{Status: http.StatusServiceUnavailable} })
	return until(ctx, "calls that match the API's ledger", func() bool { return s.count(ctx, "ebb.calls WHERE settled") == s.api.effects() })
}
