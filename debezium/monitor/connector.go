package monitor

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/process/loop"
	"github.com/ebbline/ebb/internal/sources"
)

// sourceWatch monitors the connector of one version of a source. It restarts the connector as directed
// by a connector.Watchdog, and stops it if its stream has a gap.
type sourceWatch struct {
	cfg      SourcesConfig
	source   *sources.Version
	name     string // of the connector
	stream   cdc.Stream
	watchdog *connector.Watchdog
	restarts prometheus.Counter
	stop     func()

	// pool is connected to dsn, the database of the source's table.
	pool *pgxpool.Pool
	dsn  string

	// last and err are the outcome of the previous check, so that only changes are logged.
	last connector.Action
	err  error
}

const pollInterval = 5 * time.Second

func (w *sourceWatch) poll(ctx context.Context) {
	polls := loop.Loop{
		Name:     "check connector",
		Interval: w.cfg.Interval,
		Timeout:  30 * time.Second, // a worker that cannot reach Kafka may hang
		Logger:   w.cfg.Logger,
	}
	polls.Run(ctx, func(ctx context.Context) error {
		w.check(ctx)
		return nil // the state of the connector is not a failure of the loop
	})
}

// check runs reconcile once and logs any change in state.
func (w *sourceWatch) check(ctx context.Context) {
	action, err := w.reconcile(ctx)
	if errors.Is(ctx.Err(), context.Canceled) {
		return
	}
	log := w.cfg.Logger.With("connector", w.name)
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
func (w *sourceWatch) reconcile(ctx context.Context) (connector.Action, error) {
	status, err := w.cfg.Client.Status(ctx, w.name)
	if err != nil {
		return connector.NoAction, err
	}
	stream, err := w.track(ctx, status)
	if err != nil { // a restart could resume the stream on an unknown server
		return connector.NoAction, err
	}
	if err := stream.Err(); err != nil {
		return connector.Hold, errors.Join(err, w.stopAtGap(ctx, status))
	}
	d := w.watchdog.Observe(connector.Observation{At: time.Now(), Status: status, Slot: stream.Slot})
	if d.Action == connector.Restart {
		if err := w.cfg.Client.Restart(ctx, w.name, false); err != nil {
			return d.Action, fmt.Errorf("%s; restart failed: %w", d.Reason, err)
		}
		w.watchdog.Restarted(time.Now())
		w.restarts.Inc()
	}
	if d.Action == connector.NoAction && status.IsRunning() {
		return d.Action, nil
	}
	return d.Action, errors.New(d.Reason)
}

// track assesses the stream with the connector's offsets and its failure, and stores any gap.
func (w *sourceWatch) track(ctx context.Context, status connector.Status) (cdc.Assessment, error) {
	if err := w.open(ctx); err != nil {
		return cdc.Assessment{}, err
	}
	var reader cdc.Reader
	// The offsets of a stopped connector are stale during a recovery, or while the relay streams.
	if status.Connector.State != connector.Stopped {
		reader = func(ctx context.Context) (cdc.Position, error) {
			lsn, err := w.cfg.Client.Position(ctx, w.name)
			return cdc.Position{LSN: lsn}, err
		}
	}
	a, err := cdc.Check(ctx, w.cfg.Pool, w.pool, w.stream, reader)
	if err != nil {
		return a, err
	}
	if connector.SlotGone(status.Failure()) {
		reason := "replication slot " + w.stream.Slot + " no longer has the WAL that follows the connector's offsets"
		a.Add(cdc.Gap{Source: w.stream.Source(), Cause: cdc.SlotLost, Reason: reason, From: a.Record.StreamedUntil})
	}
	return a, a.Store(ctx, w.cfg.Pool)
}

// stopAtGap stops the connector if its stream has a stored gap, so that new rows cannot overtake the
// missed ones. Evidence that was not stored, such as a misconfigured slot, is no reason to stop it.
func (w *sourceWatch) stopAtGap(ctx context.Context, status connector.Status) error {
	if status.Connector.State == connector.Stopped {
		return nil
	}
	open, err := cdc.OpenGaps(ctx, w.cfg.Pool)
	if err != nil {
		return err
	}
	if len(open.Of(w.stream.Source()).Stopping()) == 0 {
		return nil
	}
	return w.cfg.Client.Stop(ctx, w.name)
}
