package compensator

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/ebbline/ebb/consumers/worker"
	"github.com/ebbline/ebb/internal/destinations"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/kafka/groupconsumer"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/loop"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
)

// Decoder decodes the records of sources and Ebb's own event types.
type Decoder interface {
	inbox.Decoder
	DecodeMessage(ctx context.Context, payload []byte) (schemas.Event, error)
}

// Config configures a Compensator.
type Config struct {
	process.Env
	// Store is the saga store. Required.
	Store *sagastore.Store
	// Process makes the undo calls. Consumers in the same process share it. Required.
	Process *worker.Process
	// Lookup resolves the destinations' addresses and credentials. The zero value reads the
	// environment and files.
	Lookup config.Lookup
	// Decoder decodes record values. Required.
	Decoder Decoder
	// SweepInterval is the sweep interval. The default is 1s.
	SweepInterval time.Duration
	// StalledAfter is how long a saga may stay FAILING before the sweeper picks it up. The default is
	// 5s.
	StalledAfter time.Duration
}

func (c Config) withDefaults() Config {
	c.SweepInterval = cmp.Or(c.SweepInterval, time.Second)
	c.StalledAfter = cmp.Or(c.StalledAfter, 5*time.Second)
	return c
}

func (c Config) validate() error {
	var problems []error
	for _, p := range []struct {
		bad  bool
		what string
	}{
		{c.Store == nil, "Store is nil"},
		{c.Process == nil, "Process is nil"},
		{c.Decoder == nil, "Decoder is nil"},
		{len(c.Kafka.Brokers) == 0, "Kafka.Brokers is empty"},
		{c.SweepInterval < 0, "SweepInterval is negative"},
		{c.StalledAfter < 0, "StalledAfter is negative"},
	} {
		if p.bad {
			problems = append(problems, errors.New("compensator: Config."+p.what))
		}
	}
	return errors.Join(problems...)
}

// Compensator undoes the steps of failed sagas. Create one with New, then call Run once.
type Compensator struct {
	cfg          Config
	destinations *destinations.Runner
	signals      *groupconsumer.Consumer

	mu      sync.Mutex
	cancels map[string]*cancelReader // by aggregate type
}

// New validates cfg and returns a Compensator. It does not connect.
func New(cfg Config) (*Compensator, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	c := &Compensator{cfg: cfg.withDefaults()}
	c.destinations = destinations.New(destinations.Config{Env: cfg.Env, Versions: cfg.Store.Definitions, Run: c.undo})
	signals, err := c.newSignalReader()
	if err != nil {
		return nil, err
	}
	c.signals = signals
	return c, nil
}

// Run compensates sagas until ctx is canceled, then waits up to the grace period for in-flight
// calls. It returns nil after a graceful shutdown, and otherwise the error that stopped it.
func (c *Compensator) Run(ctx context.Context) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var loops sync.WaitGroup
	loops.Go(func() { stop(c.signals.Run(ctx)) })
	loops.Go(func() { c.runCancelReaders(ctx) })
	loops.Go(func() { c.sweep(ctx) })
	loops.Go(func() { stop(c.destinations.Run(ctx)) })
	loops.Wait()
	if cause := context.Cause(ctx); !errors.Is(cause, context.Canceled) {
		return cause
	}
	return nil
}

// sweep periodically advances sagas for which no message has arrived.
func (c *Compensator) sweep(ctx context.Context) {
	sweeps := loop.Loop{Name: "sweep sagas", Interval: c.cfg.SweepInterval, Timeout: 10 * time.Minute, WaitFirst: true, Logger: c.cfg.Logger}
	sweeps.Run(ctx, func(ctx context.Context) error {
		got, err := c.cfg.Store.Compensations.Sweep(ctx, c.cfg.StalledAfter, 256)
		if got.Started > 0 || got.Overdue > 0 {
			c.cfg.Logger.InfoContext(ctx, "sweeper resumed stalled sagas", "started", got.Started, "aged", got.Overdue)
		}
		return err
	})
}
