package service

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/ebbline/ebb/internal/sleep"
	"github.com/ebbline/ebb/schemas"
)

// SchemaWait waits for the ids of a role's schemas: without them no event can be published, so no call may be made
// either. Once they are known the registry is not needed.
type SchemaWait struct {
	registry *schemas.Client
	known    chan struct{} // closed when the ids are known

	mu   sync.Mutex
	err  error // of the last attempt
	lost error // of the last refresh that reached the registry
}

func newSchemaWait(registry *schemas.Client) *SchemaWait {
	return &SchemaWait{registry: registry, known: make(chan struct{}), err: errors.New("not asked yet")}
}

// Wait queries the registry until the ids are known. It returns an error if the registry answers but lacks them: waiting
// would not help.
func (w *SchemaWait) Wait(ctx context.Context) error {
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

// actor is run as an actor of a role: it returns only when ctx ends.
func (w *SchemaWait) actor(ctx context.Context) error {
	if err := w.Wait(ctx); err != nil {
		return err
	}
	for sleep.For(ctx, schemaRefreshInterval) {
		err := w.registry.Refresh(ctx)
		if _, unavailable := errors.AsType[*schemas.UnavailableError](err); !unavailable {
			w.mu.Lock()
			w.lost = err
			w.mu.Unlock()
		}
	}
	return nil
}

// current is the readiness check. It also fails while the registry has lost the schemas.
func (w *SchemaWait) current(ctx context.Context) error {
	if err := w.Check(ctx); err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.lost
}

// after runs a part of a role once the ids are known.
func (w *SchemaWait) after(run func(ctx context.Context) error) func(ctx context.Context) error {
	return func(ctx context.Context) error {
		select {
		case <-w.known:
			return run(ctx)
		case <-ctx.Done():
			return nil
		}
	}
}

// Check fails until the ids are known.
func (w *SchemaWait) Check(context.Context) error {
	select {
	case <-w.known:
		return nil
	default:
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return waitingError{w.err}
}

const schemaRefreshInterval = 10 * time.Second

// waitingError says what the role waits for.
type waitingError struct{ error }

func (e waitingError) Error() string {
	return "waiting for the schema registry, nothing is lost: " + e.error.Error()
}
