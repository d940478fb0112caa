package monitor

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/internal/loop"
	"github.com/ebbline/ebb/internal/process"
)

// ConnectorConfig configures a Connector. All fields are required, but zero fields in Rules use
// their defaults.
type ConnectorConfig struct {
	process.Env
	Client     *connector.Client
	Name       string // of the connector that reads Slot
	Rules      connector.Rules
	Registerer prometheus.Registerer
}

// Connector monitors the Debezium connector and restarts it as directed by a connector.Watchdog.
// Use NewConnector to create one.
type Connector struct {
	cfg ConnectorConfig
	// db and slot locate the connector's replication slot, which may be a source's.
	db       Querier
	slot     string
	watchdog *connector.Watchdog
	restarts prometheus.Counter
	// guard, if set, runs before the watchdog and preempts it by returning an error.
	guard func(context.Context, connector.Status) (connector.Action, error)
	// audit, if set, checks a connector that the watchdog considers healthy.
	audit func(context.Context) error

	mu   sync.Mutex
	last connector.Action
	err  error
}

// NewConnector returns a Connector and registers its metrics. It does not connect.
func NewConnector(cfg ConnectorConfig) *Connector {
	restarts := prometheus.NewCounter(prometheus.CounterOpts{
		Name: "ebb_connector_restarts_total", Help: "Number of Debezium connector restarts performed by ebb run monitor.",
	})
	cfg.Registerer.MustRegister(restarts)
	return newConnector(cfg, restarts)
}

func newConnector(cfg ConnectorConfig, restarts prometheus.Counter) *Connector {
	return &Connector{
		cfg: cfg, db: cfg.Pool, slot: cfg.Slot, watchdog: connector.NewWatchdog(cfg.Rules), restarts: restarts,
		err: errors.New("connector has not been checked yet"),
	}
}

const pollInterval = 5 * time.Second

// Run monitors the connector until ctx is canceled.
func (w *Connector) Run(ctx context.Context) error {
	w.poll(ctx, pollInterval)
	return nil
}

func (w *Connector) poll(ctx context.Context, interval time.Duration) {
	polls := loop.Loop{
		Name:     "check connector",
		Interval: interval,
		Timeout:  30 * time.Second, // a worker that cannot reach Kafka may hang
		Logger:   w.cfg.Logger,
	}
	polls.Run(ctx, func(ctx context.Context) error {
		w.check(ctx)
		return nil // the state of the connector is not a failure of the loop
	})
}

// Healthy returns an error if the connector is stalled or not running. If a restart will not help,
// the error includes remediation steps.
func (w *Connector) Healthy() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.err
}

// check runs reconcile once and logs any change in state.
func (w *Connector) check(ctx context.Context) {
	action, err := w.reconcile(ctx)
	if errors.Is(ctx.Err(), context.Canceled) {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	log := w.cfg.Logger.With("connector", w.cfg.Name)
	switch changed := action != w.last || action == connector.Restart || (err == nil) != (w.err == nil); {
	case !changed:
	case err == nil:
		log.InfoContext(ctx, "connector is running")
	case action == connector.Hold:
		log.ErrorContext(ctx, "automatic connector restarts suspended", "error", err)
	default:
		log.WarnContext(ctx, "connector is not running", "action", action.String(), "error", err)
	}
	w.last = action
	w.err = err
}

// reconcile observes the connector once and applies the watchdog's decision. It returns an error if
// the connector is unhealthy.
func (w *Connector) reconcile(ctx context.Context) (connector.Action, error) {
	status, err := w.cfg.Client.Status(ctx, w.cfg.Name)
	if err != nil {
		return connector.NoAction, err
	}
	if w.guard != nil {
		if action, err := w.guard(ctx, status); err != nil {
			return action, err
		}
	}
	o := connector.Observation{At: time.Now(), Status: status}
	if s, err := Read(ctx, w.db, w.slot); err == nil { // Monitor reports read errors
		o.Slot = connector.Slot{Confirmed: s.Confirmed, Current: s.Current, Lost: s.Lost()}
	}
	d := w.watchdog.Observe(o)
	if d.Action == connector.Restart {
		if err := w.cfg.Client.Restart(ctx, w.cfg.Name, false); err != nil {
			return d.Action, fmt.Errorf("%s; restart failed: %w", d.Reason, err)
		}
		w.watchdog.Restarted(time.Now())
		w.restarts.Inc()
	}
	if d.Action == connector.NoAction && status.IsRunning() {
		if w.audit != nil {
			err = w.audit(ctx)
		}
		return d.Action, err
	}
	return d.Action, errors.New(d.Reason)
}
