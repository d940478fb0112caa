package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/sync/errgroup"

	"github.com/ebbline/ebb/embedded/pgserver"
	"github.com/ebbline/ebb/internal/pgsession"
	"github.com/ebbline/ebb/internal/sleep"
)

// steadyRate is the load at which latency is measured, in orders per second. At full load, latency
// would only reflect the number of orders in flight.
const steadyRate = 100

// host is the environment that a program runs in. It is recreated for each run.
type host struct {
	dir string        // scratch directory
	dsn string        // points to an empty database
	db  *pgxpool.Pool // connected to dsn
	api string        // URL
}

// program is a system under test, either Ebb or the baseline worker pool.
type program interface {
	// order creates an order and waits for any order to finish, not necessarily the same one.
	order(ctx context.Context, customer string) error
	// open returns the number of orders in flight at full load.
	open() int
	// table returns the name of the orders table, which has the columns status, created_at and
	// updated_at.
	table() string
	// totals returns the ledger according to the program's tables.
	totals(ctx context.Context) (ledger, error)
	stop()
}

// result holds one program's measurements for one round.
type result struct {
	PerSecond float64 `json:"ordersPerSecond"`   // at full load
	CPU       float64 `json:"cpuSecondsPer1000"` // at full load, across all processes
	P50       float64 `json:"latencyP50Millis"`  // creation to final status, at steadyRate
	P99       float64 `json:"latencyP99Millis"`
}

// measure runs a program at the steady rate, then at full load, and compares its ledger with the
// API's.
func measure(ctx context.Context, start func(context.Context, host) (program, error), length time.Duration) (r result, err error) {
	dir, err := os.MkdirTemp("", "ebb-benchmark-")
	if err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	pg, err := pgserver.Start(ctx, pgserver.Config{
		DataDir: filepath.Join(dir, "postgres"), Sync: true, Ephemeral: true, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, pg.Stop(context.WithoutCancel(ctx))) }()
	api, err := startAPI()
	if err != nil {
		return r, err
	}
	defer api.stop()
	cfg, err := pgsession.Pool(pg.DSN("postgres"), "benchmark", 64)
	if err != nil {
		return r, err
	}
	db, err := pgxpool.NewWithConfig(ctx, cfg)
	if err != nil {
		return r, err
	}
	defer db.Close()
	p, err := start(ctx, host{dir: dir, dsn: pg.DSN("postgres"), db: db, api: api.url})
	if err != nil {
		return r, err
	}
	defer p.stop()

	steady, err := observe(ctx, db, p, time.Tick(time.Second/steadyRate), steadyRate, length)
	if err != nil {
		return r, fmt.Errorf("at %d orders/s: %w", steadyRate, err)
	}
	always := make(chan time.Time)
	close(always)
	full, err := observe(ctx, db, p, always, p.open(), length) // the initial burst of orders is slow
	if err != nil {
		return r, fmt.Errorf("at full load: %w", err)
	}
	return result{
		PerSecond: float64(full.done) / full.seconds, CPU: full.cpu / float64(full.done) * 1000, P50: steady.p50, P99: steady.p99,
	}, compare(ctx, p, api)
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
	if said != did {
		return fmt.Errorf("the program's tables do not match the API ledger: tables %+v, API %+v", said, did)
	}
	return nil
}

// window holds the measurements for one time interval.
type window struct {
	done         int // orders that reached a final status
	seconds, cpu float64
	p50, p99     float64 // milliseconds
}

// observe puts a program under load and measures it for the given length of time, starting shortly
// after warmup orders have finished. It returns when all orders have finished.
func observe(ctx context.Context, db *pgxpool.Pool, p program, pace <-chan time.Time, warmup int, length time.Duration) (window, error) {
	loading, stop := context.WithCancel(ctx)
	defer stop()
	g, inGroup := errgroup.WithContext(loading)
	warm := make(chan struct{})
	g.Go(func() error { return load(inGroup, p, pace, warmup, warm) })
	select {
	case <-warm:
	case <-inGroup.Done():
	}
	sleep.For(inGroup, length/4)
	from, cpu := time.Now(), cpuSeconds()
	sleep.For(inGroup, length)
	until, cpu := time.Now(), cpuSeconds()-cpu
	stop()
	if err := errors.Join(g.Wait(), ctx.Err()); err != nil {
		return window{}, err
	}
	w := window{seconds: until.Sub(from).Seconds(), cpu: cpu}
	err := db.QueryRow(ctx, `SELECT count(*), coalesce(percentile_cont(0.5) WITHIN GROUP (ORDER BY took), 0),
		coalesce(percentile_cont(0.99) WITHIN GROUP (ORDER BY took), 0)
FROM (SELECT extract(epoch FROM updated_at - created_at)::float8 * 1000 AS took FROM `+p.table()+`
	WHERE status <> 'PENDING' AND updated_at >= $1 AND updated_at < $2) AS ended`, from, until).Scan(&w.done, &w.p50, &w.p99)
	if err == nil && w.done == 0 {
		err = errors.New("no orders finished in the measurement window")
	}
	return w, err
}
