package service

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/process/loop"
	"github.com/ebbline/ebb/schemas"
)

// SchemaWaiter waits for a service's schema IDs. Until they are known, the service cannot publish
// events and therefore must not make calls. After that, it can run without the registry.
type SchemaWaiter struct {
	registry *schemas.Client
	log      *slog.Logger
	known    chan struct{} // closed once the IDs are known

	mu   sync.Mutex
	err  error // from the last attempt
	lost error // from the last refresh that reached the registry
}

func newSchemaWaiter(registry *schemas.Client, log *slog.Logger) *SchemaWaiter {
	return &SchemaWaiter{registry: registry, log: log, known: make(chan struct{}), err: heartbeat.ErrStarting}
}

// Wait polls the registry until the IDs are known. It fails if the registry is reachable but lacks
// the schemas, because waiting would not help.
func (w *SchemaWaiter) Wait(ctx context.Context) error {
	err := w.registry.Await(ctx, func(err error) {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.err = err
	})
	if err == nil {
		close(w.known)
	}
	return err
}

// actor waits for the IDs and then refreshes them until ctx is canceled.
func (w *SchemaWaiter) actor(ctx context.Context) error {
	if err := w.Wait(ctx); err != nil {
		return err
	}
	refreshes := loop.Loop{
		Name: "refresh schemas", Interval: schemaRefreshInterval, Timeout: 10 * time.Minute, WaitFirst: true, LogOnly: true, Logger: w.log,
	}
	refreshes.Run(ctx, w.refresh)
	return nil
}

func (w *SchemaWaiter) refresh(ctx context.Context) error {
	err := w.registry.Refresh(ctx)
	if _, unavailable := errors.AsType[*schemas.UnavailableError](err); unavailable {
		return nil // the known IDs are enough
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lost = err
	return err
}

// current is the readiness check. It also fails while the registry has lost the schemas.
func (w *SchemaWaiter) current(ctx context.Context) error {
	if err := w.Check(ctx); err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.lost
}

// Check returns an error until the IDs are known.
func (w *SchemaWaiter) Check(context.Context) error {
	select {
	case <-w.known:
		return nil
	default:
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return errors.New("waiting for the schema registry: " + w.err.Error())
}

const schemaRefreshInterval = 10 * time.Second
