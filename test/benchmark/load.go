package main

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/process/sleep"
)

// program is a system under test, such as Ebb, Restate or the plain pool.
type program interface {
	// order creates an order and waits for any order to finish, not necessarily the same one. It returns the time
	// at which the creation was committed.
	order(ctx context.Context, customer string) (committed time.Time, err error)
	// open returns the number of orders in flight at full load.
	open() int
	// table returns the database and name of the orders table, which has the columns status,
	// created_at and updated_at.
	table() (db *pgxpool.Pool, name string)
	// totals returns the ledger according to the program's tables.
	totals(ctx context.Context) (ledger, error)
}

// starter starts a program that calls the API at the given URL.
type starter func(ctx context.Context, h *host, api string) (program, error)

// runProgram starts the API and a program, calls run, and compares their ledgers.
func runProgram(ctx context.Context, h *host, start starter, run func(program) error) error {
	api, err := startAPI(h.apiHost, h.apiLatency)
	if err != nil {
		return err
	}
	h.cleanup(api.stop)
	h.api = api
	p, err := start(ctx, h, api.url)
	if err != nil {
		return err
	}
	if err := run(p); err != nil {
		return err
	}
	return compare(ctx, p, api)
}

// compare returns an error if the program's tables do not match the API's ledger.
func compare(ctx context.Context, p program, api *apiProcess) error {
	said, err := p.totals(ctx)
	if err != nil {
		return fmt.Errorf("read the program's tables: %w", err)
	}
	did, err := api.ledger(ctx)
	if err != nil {
		return fmt.Errorf("read API ledger: %w", err)
	}
	if !said.matches(did) {
		return fmt.Errorf("the program's tables do not match the API ledger: tables %+v, API %+v", said, did)
	}
	return nil
}

// load creates orders in the background.
type load struct {
	created, finished atomic.Int64
	stopped           atomic.Bool
	clients           sync.WaitGroup
	commits           sync.Map // customer to the time.Time at which its order was committed
}

// fullLoad is the rate at which only the program's concurrency limit applies.
const fullLoad = 0

// startLoad creates rate orders per second, up to the program's concurrency limit. An error cancels
// the run.
func startLoad(ctx context.Context, h *host, p program, rate int) *load {
	l := &load{}
	ticks := make(chan struct{})
	go func() {
		defer close(ticks)
		for next := time.Now(); !l.stopped.Load() && sleep.For(ctx, time.Until(next)); {
			select {
			case ticks <- struct{}{}:
			case <-ctx.Done():
			}
			if rate != fullLoad {
				next = next.Add(time.Second / time.Duration(rate))
			}
		}
	}()
	for range p.open() {
		l.clients.Go(func() {
			for range ticks {
				name := customer(l.created.Add(1))
				committed, err := p.order(ctx, name)
				if err != nil {
					h.fail(err)
				}
				l.commits.Store(name, committed)
				l.finished.Add(1)
			}
		})
	}
	return l
}

// await waits until n orders have finished.
func (l *load) await(ctx context.Context, n int) error {
	return await(ctx, "finished orders", n, func() int { return int(l.finished.Load()) })
}

// stop stops creating orders and waits for the open ones to finish.
func (l *load) stop() {
	l.stopped.Store(true)
	l.clients.Wait()
}

// medianFirstCall returns the median time in milliseconds from a commit to the order's first call, for the orders that were
// committed between from and to. It returns NaN if there were none.
func (l *load) medianFirstCall(firstCalls map[string]time.Time, from, to time.Time) float64 {
	var delays []float64
	for name, called := range firstCalls {
		value, _ := l.commits.Load(name)
		committed, _ := value.(time.Time)
		if committed.After(from) && committed.Before(to) {
			delays = append(delays, called.Sub(committed).Seconds()*1000)
		}
	}
	if len(delays) == 0 {
		return math.NaN()
	}
	return median(delays)
}

// customer returns the customer name for the nth order. The API rejects every tenth order, rotating
// through the destinations.
func customer(n int64) string {
	if n%10 != 0 {
		return fmt.Sprintf("customer-%d", n)
	}
	at := []string{"inventory", "fraudCheck", "shipping", "billing"}[n/10%4]
	return fmt.Sprintf("customer-%d-reject-%s", n, at)
}

// window holds the measurements for one time interval.
type window struct {
	orders    float64 // that reached a final status
	seconds   float64
	cpu       cpu
	writes    writes
	p50, p99  float64 // milliseconds from creation to final status
	firstCall float64 // median milliseconds from the commit to the first call
}

// perOrder converts seconds in the window to milliseconds per order.
func (w window) perOrder(seconds float64) float64 { return seconds * 1000 / w.orders }

// cpuPerOrder returns the milliseconds of CPU per order in all processes.
func (w window) cpuPerOrder() float64 { return w.perOrder(w.cpu.total()) }

// relativeCPU returns the CPU of the system under test as a multiple of that of the load generator and the API. Their work
// per order is constant, so the result depends little on the machine's speed.
func (w window) relativeCPU() float64 { return (w.cpu.total() - w.cpu.rest) / w.cpu.rest }

// rate returns the orders per second.
func (w window) rate() float64 { return w.orders / w.seconds }

// observe puts a program under load and measures it for the given length of time, after a warm-up.
// It extends the window until an order has finished in it, and returns when all orders have.
func observe(ctx context.Context, h *host, p program, rate int, length time.Duration) (window, error) {
	l := startLoad(ctx, h, p, rate)
	defer l.stop()
	if err := l.await(ctx, cmp.Or(rate, p.open())); err != nil { // the first orders are slow
		return window{}, err
	}
	sleep.For(ctx, length/4)
	from := time.Now()
	before := h.cpu(ctx)
	written := h.writes(ctx)
	sleep.For(ctx, length)
	db, table := p.table()
	ended := table + " WHERE status <> 'PENDING' AND updated_at >= $1"
	anyEnded := func() (exists bool) {
		if err := db.QueryRow(ctx, "SELECT EXISTS (SELECT FROM "+ended+")", from).Scan(&exists); err != nil {
			h.fail(fmt.Errorf("look for finished orders: %w", err))
		}
		return exists
	}
	if err := until(ctx, "finished orders", anyEnded); err != nil {
		return window{}, err
	}
	to := time.Now()
	w := window{seconds: to.Sub(from).Seconds(), cpu: h.cpu(ctx).since(before), writes: h.writes(ctx).since(written)}
	l.stop()
	firstCalls, err := h.api.takeFirstCalls(ctx)
	if err != nil {
		return window{}, fmt.Errorf("read the times of the first calls: %w", err)
	}
	w.firstCall = l.medianFirstCall(firstCalls, from, to)
	err = db.QueryRow(ctx, `SELECT count(*), percentile_cont(0.5) WITHIN GROUP (ORDER BY took),
	percentile_cont(0.99) WITHIN GROUP (ORDER BY took)
FROM (SELECT extract(epoch FROM updated_at - created_at)::float8 * 1000 AS took FROM `+ended+` AND updated_at < $2) AS ended`,
		from, to).Scan(&w.orders, &w.p50, &w.p99)
	return w, err
}
