package orderservice

import (
	"cmp"
	"context"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/internal/kafka/auth"
	"github.com/ebbline/ebb/internal/process/lifecycle"
	"github.com/ebbline/ebb/internal/process/loop"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/process/sleep"
	"github.com/ebbline/ebb/producer/sample/httpapi"
	"github.com/ebbline/ebb/producer/sample/incident"
	"github.com/ebbline/ebb/producer/sample/orderpages"
	"github.com/ebbline/ebb/producer/sample/outcome"
	"github.com/ebbline/ebb/producer/sample/postgres"
	"github.com/ebbline/ebb/schemas"
)

// Options configures a running service. The zero value is valid.
type Options struct {
	// PoolSize is the maximum number of connections for requests and outcomes. The default is 20.
	PoolSize int32
	// ConsoleURL is where the pages link to Ebb's console; see [orderpages.Config].
	ConsoleURL string
	// SimulatorURL enables the pages of the incidents and the simulator.
	SimulatorURL string
	// Authorize returns the name of a request's user, which is empty if unknown, or an error that
	// explains why the user lacks the permission. If nil, all requests are allowed.
	Authorize func(r *http.Request, p orderpages.Permission) (user string, err error)
	// LastRestore returns a time after the database last lost commits, or zero if it never has. It returns an error while
	// that is unknown. If LastRestore is nil, whoever restores the database must advance its order IDs.
	LastRestore func(ctx context.Context) (time.Time, error)
}

// Service is the order service. Create it with New, and close it after its group has stopped.
type Service struct {
	cfg      Config
	opts     Options
	registry *schemas.Client
	codec    *schemas.Codec
	pool     *pgxpool.Pool
	store    *postgres.Store
	metrics  *metrics

	schemasLoaded atomic.Bool
	schemasErr    atomic.Pointer[error]
	hasSlot       atomic.Bool
}

// New returns a service that is not running yet. It fails if the database rejects the connection or
// needs a migration. An unreachable database is not an error, because the service waits for it.
func New(ctx context.Context, cfg Config, opts Options) (*Service, error) {
	s := &Service{cfg: cfg, opts: opts, metrics: newMetrics()}
	s.schemasErr.Store(&errSchemasNotLoaded)
	if err := s.open(ctx); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

func (s *Service) open(ctx context.Context) (err error) {
	s.pool, err = s.cfg.openPool(ctx, cmp.Or(s.opts.PoolSize, 20), s.skipLostIDs)
	if err != nil {
		return err
	}
	s.registry, err = s.cfg.openRegistry(s.pool)
	if err != nil {
		return err
	}
	s.codec = schemas.NewCodec(s.registry)
	s.store = postgres.New(postgres.Config{
		Pool: s.pool, Encoder: s.codec, CheckWrite: s.checkWrite, OnFinished: s.metrics.observeFinished, Logger: s.cfg.Logger,
	})
	return preflight(ctx, s.pool)
}

// Close closes the connections.
func (s *Service) Close() {
	s.registry.Close()
	if s.pool != nil {
		s.pool.Close()
	}
}

// Register adds the service's background work to g, its readiness checks and metrics to ops, and
// its API and pages to mux.
func (s *Service) Register(g *lifecycle.Group, ops *lifecycle.Ops, mux *http.ServeMux) error {
	if err := s.mount(mux); err != nil {
		return err
	}
	ops.Metrics.MustRegister(s.metrics.outcomes, s.metrics.latency)
	ops.Check("order database", func(ctx context.Context) error { return auth.ExplainPostgres(pgsession.Writable(ctx, s.pool)) })
	ops.Check("order schemas", func(context.Context) error { return *s.schemasErr.Load() })
	g.Add("order schemas", s.keepSchemasLoaded)
	g.Add("order outcomes", s.applyOutcomes)
	g.Add("order maintenance", s.maintain)
	if s.opts.SimulatorURL != "" {
		g.Add("order incidents", s.cancelIncidentOrders)
	}
	return nil
}

func (s *Service) mount(mux *http.ServeMux) error {
	api := httpapi.New(httpapi.Config{Store: s.store, User: s.apiUser, Logger: s.cfg.Logger})
	cfg := orderpages.Config{Store: s.store, ConsoleURL: s.opts.ConsoleURL, Authorize: s.opts.Authorize, Logger: s.cfg.Logger}
	if s.opts.SimulatorURL != "" {
		cfg.Simulator = simulator.NewClient(s.opts.SimulatorURL, &http.Client{Timeout: 10 * time.Second})
	}
	pages, err := orderpages.New(cfg)
	if err != nil {
		return err
	}
	mux.Handle("/api/orders", api)
	mux.Handle("/api/orders/", api)
	mux.Handle(orderpages.Path, pages)
	return nil
}

func (s *Service) apiUser(r *http.Request) (string, error) {
	switch {
	case s.opts.Authorize == nil:
		return "", nil
	case r.Method == http.MethodGet, r.Method == http.MethodHead:
		return s.opts.Authorize(r, orderpages.View)
	}
	return s.opts.Authorize(r, orderpages.ChangeOrders)
}

func (s *Service) applyOutcomes(ctx context.Context) error {
	return outcome.Run(ctx, outcome.Config{Env: s.cfg.Env, Store: s.store, Decoder: s.codec})
}

func (s *Service) cancelIncidentOrders(ctx context.Context) error {
	l := loop.Loop{Name: "cancel the orders of an incident", Interval: time.Second, Timeout: time.Minute, LogOnly: true, Logger: s.cfg.Logger}
	l.Run(ctx, func(ctx context.Context) error { return incident.CancelConfirmed(ctx, s.store) })
	return nil
}

func (s *Service) maintain(ctx context.Context) error {
	for s.pool.Ping(ctx) != nil { // otherwise a database that starts late would wait for an hour
		if !sleep.For(ctx, time.Second) {
			return nil
		}
	}
	l := loop.Loop{Name: "maintain the order tables", Interval: time.Hour, Timeout: 10 * time.Minute, LogOnly: true, Logger: s.cfg.Logger}
	l.Run(ctx, s.store.Maintain)
	return nil
}
