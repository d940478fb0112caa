package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/process/runfile"
	"github.com/ebbline/ebb/producer/sample/order"
	"github.com/ebbline/ebb/producer/sample/postgres"
	"github.com/ebbline/ebb/schemas"
)

// sample is Ebb with the sample order service and its destinations. It creates orders as a service
// would, writing the order and its event in one transaction.
type sample struct {
	db       *pgxpool.Pool // Ebb's
	orders   *pgxpool.Pool // the order service's
	store    *postgres.Store
	sagas    *kgo.Client   // consumes the saga topic
	finished chan struct{} // receives one value per finished saga
	// copiedCalls counts the rows of ebb.calls that were copied, and never sent.
	copiedCalls int
}

// ordersInFlight is the number of open orders at full load.
const ordersInFlight = 1000

// finishedInterval is how often the load generator asks which orders have finished. Asking costs CPU on the machine
// being measured. Latency is read from the service's table, so it does not include this wait.
const finishedInterval = 200 * time.Millisecond

// startSample runs the sample in one process.
func startSample(ctx context.Context, h *host, api string) (program, error) {
	h.env = append(h.env, destinationURLs(api)...)
	at, err := h.up(ctx)
	if err != nil {
		return nil, err
	}
	return connectSample(ctx, h, at)
}

// splitSample runs the sample with one process per service, and the given number of consumers.
func splitSample(consumers int) starter {
	return func(ctx context.Context, h *host, api string) (program, error) {
		h.env = append(h.env, destinationURLs(api)...)
		if err := h.copyFiles("consumers/*.yaml"); err != nil {
			return nil, err
		}
		at, err := h.upSplit(ctx, append(slices.Repeat([]string{"consumer"}, consumers), "relay", "compensator")...)
		if err != nil {
			return nil, err
		}
		if err := h.startHandler(ctx); err != nil {
			return nil, err
		}
		if _, err := h.start(ctx, "run", "producer", "--ops", "127.0.0.1:0", "--http", "127.0.0.1:0"); err != nil {
			return nil, err
		}
		return connectSample(ctx, h, at)
	}
}

// destinationURLs returns the variables that point the shipped destinations at the API.
func destinationURLs(api string) (env []string) {
	for _, name := range []string{"INVENTORY", "FRAUDCHECK", "SHIPPING", "BILLING", "NOTIFICATIONS"} {
		env = append(env, name+"_URL="+api)
	}
	return env
}

func connectSample(ctx context.Context, h *host, at runfile.File) (program, error) {
	registry, err := schemas.NewClient(schemas.ClientConfig{URLs: at.Registry, Events: schemas.OrderEvents()})
	if err != nil {
		return nil, err
	}
	h.cleanup(registry.Close)
	if err := registry.Warm(ctx); err != nil {
		return nil, err
	}
	s := &sample{db: h.db, finished: make(chan struct{})}
	s.orders, err = h.openPool(ctx, at.Variables["SAMPLE_DSN"])
	if err != nil {
		return nil, err
	}
	s.store = postgres.New(postgres.Config{Pool: s.orders, Encoder: schemas.NewCodec(registry)})
	s.sagas, err = kgo.NewClient(kgo.SeedBrokers(at.Brokers...), kgo.ConsumeTopics(names.Default.Topic(schemas.AggregateSaga)),
		kgo.ConsumeStartOffset(kgo.NewOffset().AtStart()), kgo.FetchMinBytes(1<<20), kgo.FetchMaxWait(finishedInterval))
	if err != nil {
		return nil, err
	}
	h.cleanup(s.sagas.Close)
	go s.watch(ctx)
	return s, nil
}

// watch consumes terminal saga events until the client is closed.
func (s *sample) watch(ctx context.Context) {
	for {
		fetches := s.sagas.PollFetches(ctx)
		if fetches.IsClientClosed() || ctx.Err() != nil {
			return
		}
		fetches.EachRecord(func(r *kgo.Record) {
			for _, h := range r.Headers {
				if h.Key != schemas.HeaderEventType || !schemas.EndsSaga(string(h.Value)) {
					continue
				}
				select {
				case s.finished <- struct{}{}:
				case <-ctx.Done():
				}
			}
		})
	}
}

// create commits an order and its event.
func (s *sample) create(ctx context.Context, customer string) (order.Order, error) {
	amount, err := order.ParseAmount(orderAmount, 2)
	if err != nil {
		return order.Order{}, err
	}
	n := order.New{CustomerID: customer, Amount: amount, Currency: "USD", ShippingType: order.Domestic}
	created, err := s.store.Create(ctx, n, order.Request{})
	return created.Order, err
}

func (s *sample) order(ctx context.Context, customer string) (committed time.Time, err error) {
	if _, err := s.create(ctx, customer); err != nil {
		return time.Time{}, err
	}
	committed = time.Now()
	return committed, s.awaitFinished(ctx)
}

// awaitFinished waits until one more saga has finished.
func (s *sample) awaitFinished(ctx context.Context) error {
	late := time.NewTimer(stallTimeout)
	defer late.Stop()
	select {
	case <-s.finished:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-late.C:
		return fmt.Errorf("no saga finished within %s", stallTimeout)
	}
}

func (*sample) open() int { return ordersInFlight }

func (s *sample) table() (*pgxpool.Pool, string) { return s.orders, "orders.orders" }

func (s *sample) totals(ctx context.Context) (l ledger, err error) {
	var orders int
	if err := s.orders.QueryRow(ctx, "SELECT count(*) FROM orders.orders").Scan(&orders); err != nil {
		return l, err
	}
	err = s.db.QueryRow(ctx, `SELECT compensated, $1 - compensated, calls, undone, unanswered
FROM (SELECT count(*) AS compensated FROM ebb.sagas WHERE kind = 'create' AND state = 'COMPENSATED') s,
	(SELECT count(*) FILTER (WHERE sent AND NOT queried) AS calls,
		count(*) FILTER (WHERE settled AND direction = 'undo') AS undone,
		count(*) FILTER (WHERE sent AND NOT queried AND outcome = 'UNKNOWN' AND status = 0) AS unanswered
	FROM ebb.calls) c`, orders).
		Scan(&l.Rejected, &l.Charged, &l.Calls, &l.Undone, &l.Unanswered)
	l.Calls -= s.copiedCalls
	return l, err
}
