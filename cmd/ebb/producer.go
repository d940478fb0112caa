package main

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/lifecycle"
	"github.com/ebbline/ebb/ops/bulk"
	"github.com/ebbline/ebb/producer/httpapi"
	"github.com/ebbline/ebb/producer/order"
	"github.com/ebbline/ebb/producer/outcome"
	"github.com/ebbline/ebb/producer/postgres"
	"github.com/ebbline/ebb/saga/inbox"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/saga/service"
	"github.com/ebbline/ebb/schemas"
)

type producerCmd struct {
	where
	served
	publishing
	access
	HTTP string `help:"Listen address for the order API." default:"127.0.0.1:0" name:"http" env:"EBB_HTTP" placeholder:"HOST:PORT"`
}

func (c *producerCmd) Run(e *env) error {
	if err := c.fill(true, true); err != nil {
		return err
	}
	gate, err := c.gate(e, c.HTTP)
	if err != nil {
		return err
	}
	w := c.on(c.where)
	w.lenient = true // accept orders while Kafka is unreachable
	return e.role("producer", w, c.served, 20, func(g *lifecycle.Group, ops *lifecycle.Ops, s *service.Session) error {
		mux := http.NewServeMux()
		if _, err := addProducer(g, ops, mux, s, e.log); err != nil {
			return err
		}
		return c.listen(e, g, "http", c.HTTP, public(s, gate, ops, mux))
	})
}

// orderSagas reads the saga store for the order API.
type orderSagas struct{ store *sagastore.Store }

func (o orderSagas) OrderSagas(ctx context.Context, orderID string) (any, error) {
	return o.store.SagasOf(ctx, sagastore.Key{Type: schemas.AggregateOrder, ID: orderID})
}

// measureOrders returns a function that records order outcomes in a histogram.
func measureOrders(r prometheus.Registerer) func(status order.Status, took time.Duration) {
	ended := prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: "ebb_order_seconds",
		Help: "Time from an order to its outcome: confirmed, rejected or canceled.", Buckets: prometheus.ExponentialBuckets(0.01, 2, 20)}, []string{"outcome"})
	r.MustRegister(ended)
	for _, outcome := range []string{"confirmed", "rejected", "canceled"} {
		ended.WithLabelValues(outcome) // rate() needs a sample before the first order
	}
	return func(status order.Status, took time.Duration) {
		ended.WithLabelValues(strings.ToLower(string(status))).Observe(took.Seconds())
	}
}

// addOrders registers the order API on mux and returns the order store.
func addOrders(ops *lifecycle.Ops, mux *http.ServeMux, s *service.Session, log *slog.Logger) (*postgres.Store, error) {
	orders, err := postgres.New(postgres.Config{
		Pool: s.Pool, Encoder: s.Codec, Forgotten: sagastore.Forgotten, Ended: measureOrders(ops.Registry), Logger: log,
	})
	if err != nil {
		return nil, err
	}
	api, err := httpapi.New(httpapi.Config{Store: orders, CurrencyScale: schemas.CurrencyScale, Sagas: orderSagas{s.Store}, User: orderUser, Logger: log})
	if err != nil {
		return nil, err
	}
	taken := onceTrue(func(ctx context.Context) error { return ordersTaken(ctx, s.Store) })
	ops.Check("orders", taken)
	handler := guarded(s, changesOnceOpen(api, taken, problem{"no-destination", "No destination takes new orders yet",
		"an order that is created now would wait forever, so that nothing was changed; try again once the consumers have registered their files"}))
	mux.Handle("/api/orders", handler)
	mux.Handle("/api/orders/", handler)
	return orders, nil
}

// addProducer sets up the order service. It registers the API on mux and adds the outcome consumer
// to g.
func addProducer(g *lifecycle.Group, ops *lifecycle.Ops, mux *http.ServeMux, s *service.Session, log *slog.Logger) (*postgres.Store, error) {
	orders, err := addOrders(ops, mux, s, log)
	if err != nil {
		return nil, err
	}
	g.Add("outcome", s.Ready(func(ctx context.Context) error {
		return outcome.Run(ctx, outcome.Config{
			Brokers: s.Kafka.Brokers, Options: s.Kafka.Options, Store: orders, Decoder: s.Codec, Logger: log,
			DeadLetter: func(ctx context.Context, r *kgo.Record, why error) error {
				return s.Store.SaveDeadLetter(ctx, inbox.PositionOf(r), inbox.DeadLetter(r, why.Error()))
			},
		})
	}))
	g.Add("cancels", s.Ready(bulk.New(bulk.Config{Pool: s.Pool, Logger: log, Every: time.Second, Cancel: canceler(orders)}).Run))
	g.Add("maintenance", func(ctx context.Context) error {
		every(ctx, time.Hour, func() {
			if err := orders.Maintain(ctx); err != nil && ctx.Err() == nil {
				log.WarnContext(ctx, "maintenance of the orders failed", "error", err)
			}
		})
		return nil
	})
	return orders, nil
}

// canceler returns a function that cancels an order for a bulk operation.
func canceler(orders *postgres.Store) func(ctx context.Context, id string, by sagastore.Action) (rejection string, err error) {
	return func(ctx context.Context, id string, by sagastore.Action) (string, error) {
		n, err := strconv.ParseInt(id, 10, 64)
		if err != nil {
			return "it is no order of the order service", nil
		}
		_, err = orders.Cancel(ctx, n, by.Reason, order.Request{By: by.Who})
		if isAny[*order.NotFoundError](err) || isAny[*order.TransitionError](err) || isAny[*order.InvalidError](err) {
			return err.Error(), nil
		}
		return "", err
	}
}

// ordersTaken returns an error until a destination subscribes to new orders, because a destination
// receives only orders created after it is registered.
func ordersTaken(ctx context.Context, store *sagastore.Store) error {
	versions, err := store.Versions(ctx)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(versions, func(v *sagastore.Version) bool { return slices.Contains(v.EventTypes, schemas.EventOrderCreated) }) {
		return errors.New("no destination takes new orders yet: does `ebb consumer` run?")
	}
	return nil
}
