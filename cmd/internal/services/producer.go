package services

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/cmd/internal/setup"
	"github.com/ebbline/ebb/internal/lifecycle"
	"github.com/ebbline/ebb/producer/httpapi"
	"github.com/ebbline/ebb/producer/order"
	"github.com/ebbline/ebb/producer/outcome"
	"github.com/ebbline/ebb/producer/postgres"
	"github.com/ebbline/ebb/saga/inbox"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/saga/service"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/sources"
)

// orderSagas reads the saga store for the order API.
type orderSagas struct{ store *sagastore.Store }

func (o orderSagas) OrderSagas(ctx context.Context, orderID string) (any, error) {
	return o.store.SagasOf(ctx, sagastore.Key{Type: schemas.AggregateOrder, ID: orderID})
}

// orderObserver returns a function that records the outcomes of orders and their latency.
func orderObserver(r prometheus.Registerer) func(status order.Status, age time.Duration) {
	outcomes := prometheus.NewCounterVec(prometheus.CounterOpts{Name: "ebb_orders_total",
		Help: "Orders by outcome: confirmed, rejected or canceled."}, []string{"outcome"})
	latency := prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: "ebb_order_seconds",
		Help: "Time from order creation until it is confirmed or rejected.", Buckets: prometheus.ExponentialBuckets(0.01, 2, 20)},
		[]string{"outcome"})
	r.MustRegister(outcomes, latency)
	for _, outcome := range []string{"confirmed", "rejected"} { // rate() needs a sample before the first order
		outcomes.WithLabelValues(outcome)
		latency.WithLabelValues(outcome)
	}
	outcomes.WithLabelValues("canceled")
	return func(status order.Status, age time.Duration) {
		outcome := strings.ToLower(string(status))
		outcomes.WithLabelValues(outcome).Inc()
		if status == order.StatusConfirmed || status == order.StatusRejected { // a cancel may come at any age
			latency.WithLabelValues(outcome).Observe(age.Seconds())
		}
	}
}

func checkSample(ctx context.Context, store *sagastore.Store) error {
	set, err := store.Sources(ctx)
	if err == nil && !set.HasSample() {
		return setup.ErrNoSample
	}
	return err
}

// RequireSample returns setup.ErrNoSample if the sample order service is not a source. Otherwise, it
// makes the session wait for the sample's schemas. An unreachable database is not an error, because
// services wait for it.
func RequireSample(ctx context.Context, s *service.Session) error {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	set, err := sources.Load(ctx, s.Pool)
	if err == nil && !set.HasSample() {
		return setup.ErrNoSample
	}
	return nil
}

// withSample wraps run so that it starts once the session is ready and the sample is a source.
func withSample(s *service.Session, run func(context.Context) error) func(context.Context) error {
	return s.Ready(func(ctx context.Context) error {
		var active bool
		for set := range s.Store.SourceFollower().Follow(ctx) {
			if active = set.HasSample(); active {
				break
			}
		}
		if !active {
			return nil
		}
		return run(ctx)
	})
}

// AddOrders registers the order API on mux and returns the order store. The API responds with 404
// until the sample is a source.
func AddOrders(ops *lifecycle.Ops, mux *http.ServeMux, s *service.Session, log *slog.Logger) (*postgres.Store, error) {
	orders, err := postgres.New(postgres.Config{
		Pool: s.Pool, Encoder: s.Codec, IsPurged: sagastore.IsPurged, OnFinished: orderObserver(ops.Registry), Logger: log,
	})
	if err != nil {
		return nil, err
	}
	api, err := httpapi.New(httpapi.Config{
		Store: orders, CurrencyScale: schemas.CurrencyScale, Sagas: orderSagas{s.Store}, User: orderUser, Logger: log,
	})
	if err != nil {
		return nil, err
	}
	subscribed := latchSuccess(func(ctx context.Context) error { return checkOrderSubscriber(ctx, s.Store) })
	active := latchSuccess(func(ctx context.Context) error { return checkSample(ctx, s.Store) })
	ops.Check("orders", func(ctx context.Context) error {
		if errors.Is(active(ctx), setup.ErrNoSample) {
			return nil
		}
		return subscribed(ctx)
	})
	gated := requireReady(s, gateWrites(api, subscribed, problem{"no-destination", "No destination subscribes to new orders",
		"a new order would never be processed; nothing was changed, so retry after a consumer has registered a destination"}))
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if errors.Is(active(r.Context()), setup.ErrNoSample) {
			http.Error(w, setup.ErrNoSample.Error(), http.StatusNotFound)
			return
		}
		gated.ServeHTTP(w, r)
	})
	mux.Handle("/api/orders", handler)
	mux.Handle("/api/orders/", handler)
	return orders, nil
}

// AddProducer sets up the order service. It registers the API on mux and adds the outcome consumer
// to g.
func AddProducer(
	g *lifecycle.Group, ops *lifecycle.Ops, mux *http.ServeMux, s *service.Session, log *slog.Logger,
) (*postgres.Store, error) {
	orders, err := AddOrders(ops, mux, s, log)
	if err != nil {
		return nil, err
	}
	g.Add("outcome", withSample(s, func(ctx context.Context) error {
		return outcome.Run(ctx, outcome.Config{
			Brokers: s.Kafka.Brokers, Options: s.Kafka.Options, Namespace: s.Namespace, Store: orders, Decoder: s.Codec, Logger: log,
			DeadLetter: func(ctx context.Context, r *kgo.Record, cause error) error {
				return s.Store.SaveDeadLetter(ctx, inbox.PositionOf(r), inbox.DeadLetter(r, cause.Error()))
			},
		})
	}))
	g.Add("maintenance", withSample(s, func(ctx context.Context) error {
		every(ctx, time.Hour, func() {
			if err := orders.Maintain(ctx); err != nil && ctx.Err() == nil {
				log.WarnContext(ctx, "order maintenance failed", "error", err)
			}
		})
		return nil
	}))
	return orders, nil
}

// checkOrderSubscriber returns an error until a destination subscribes to new orders, because a
// destination receives only orders created after it is registered.
func checkOrderSubscriber(ctx context.Context, store *sagastore.Store) error {
	versions, err := store.Versions(ctx)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(versions, func(v *sagastore.Version) bool { return slices.Contains(v.EventTypes, schemas.EventOrderCreated) }) {
		return errors.New("no destination subscribes to new orders; check that `ebb run consumer` is running")
	}
	return nil
}

// latchSuccess returns a check that calls check until it succeeds, and then always succeeds.
func latchSuccess(check func(ctx context.Context) error) func(ctx context.Context) error {
	var passed atomic.Bool
	return func(ctx context.Context) error {
		if passed.Load() {
			return nil
		}
		err := check(ctx)
		passed.Store(err == nil)
		return err
	}
}

// OutcomeHandler returns a function that applies a saga's outcome to its order.
func OutcomeHandler(s *service.Session, orders *postgres.Store) func(context.Context, *kgo.Record) error {
	return func(ctx context.Context, r *kgo.Record) error {
		out, err := outcome.Read(ctx, s.Codec, r)
		if err != nil {
			return err
		}
		_, err = orders.ApplyOutcomes(ctx, []order.Outcome{out})
		return err
	}
}
