package service

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/process/loop"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/process/sleep"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
)

// ErrRegistryRequired reports that a process of an Avro installation has no registry URL.
var ErrRegistryRequired = &ConfigError{
	errors.New("this installation writes its events as Avro, which needs a schema registry; set EBB_REGISTRY_URL"),
}

// CheckRegistry returns [ErrRegistryRequired] if the installation needs a registry and has none. An unreachable database is
// not an error, because services wait for it.
func (c Config) CheckRegistry(ctx context.Context, db pgsession.Database) error {
	if len(c.Registry) > 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, preflightTimeout)
	defer cancel()
	if format, _ := sagastore.ReadEventFormat(ctx, db); format == schemas.Avro {
		return ErrRegistryRequired
	}
	return nil
}

// Encoder encodes Ebb's own events in the installation's format. It must first load that format and, for Avro, the schema IDs.
// Until then, the service cannot publish events and therefore must not make calls. After that, it needs no server.
type Encoder struct {
	db       pgsession.Database
	registry *schemas.Client // nil without a registry
	codec    *schemas.Codec
	log      *slog.Logger

	loaded   chan struct{} // closed once format is set
	loadOnce sync.Once
	format   schemas.Format

	mu   sync.Mutex
	err  error // from the last attempt to load
	lost error // from the last refresh that reached the registry
}

func newEncoder(db pgsession.Database, registry *schemas.Client, log *slog.Logger) *Encoder {
	return &Encoder{
		db: db, registry: registry, codec: schemas.NewCodec(registry), log: log, loaded: make(chan struct{}), err: heartbeat.ErrStarting,
	}
}

// Encode implements [sagastore.Encoder].
func (e *Encoder) Encode(ctx context.Context, event schemas.Event) ([]byte, error) {
	if err := e.Check(ctx); err != nil {
		return nil, err
	}
	if e.format == schemas.JSON {
		return schemas.EncodeJSON(event)
	}
	return e.codec.Encode(ctx, event)
}

// Load makes one attempt to load the format and the schema IDs.
func (e *Encoder) Load(ctx context.Context) error {
	format, err := sagastore.ReadEventFormat(ctx, e.db)
	if err != nil {
		return err
	}
	return e.loadSchemas(ctx, format)
}

func (e *Encoder) loadSchemas(ctx context.Context, format schemas.Format) error {
	if format == schemas.Avro {
		if e.registry == nil {
			return ErrRegistryRequired
		}
		if err := e.registry.Warm(ctx); err != nil {
			return err
		}
	}
	e.loadOnce.Do(func() {
		e.format = format
		close(e.loaded)
	})
	return nil
}

// Wait is like Load, but waits for the database and the registry. It fails if the registry is reachable but lacks the
// schemas, because waiting would not help.
func (e *Encoder) Wait(ctx context.Context) error {
	format, err := e.awaitFormat(ctx)
	if err != nil {
		return err
	}
	if format == schemas.Avro && e.registry != nil {
		failed := func(err error) { e.setErr(fmt.Errorf("waiting for the schema registry: %w", err)) }
		if err := e.registry.Await(ctx, failed); err != nil {
			return err
		}
	}
	return e.loadSchemas(ctx, format)
}

func (e *Encoder) awaitFormat(ctx context.Context) (schemas.Format, error) {
	for {
		format, err := sagastore.ReadEventFormat(ctx, e.db)
		if err == nil {
			return format, nil
		}
		// Other checks report a database that does not answer.
		if errors.Is(err, sagastore.ErrNoEventFormat) || pgsession.ErrorCode(err) != "" {
			e.setErr(err)
		}
		if !sleep.For(ctx, loadRetryInterval) {
			return "", ctx.Err()
		}
	}
}

func (e *Encoder) setErr(err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.err = err
}

// run waits until the encoder is loaded, and then follows the registry until ctx is canceled.
func (e *Encoder) run(ctx context.Context) error {
	if err := e.Wait(ctx); err != nil {
		return err
	}
	if e.registry == nil {
		<-ctx.Done()
		return nil
	}
	refreshes := loop.Loop{
		Name: "refresh schemas", Interval: schemaRefreshInterval, Timeout: 10 * time.Minute, WaitFirst: true, LogOnly: true, Logger: e.log,
	}
	refreshes.Run(ctx, e.refresh)
	return nil
}

func (e *Encoder) refresh(ctx context.Context) error {
	err := e.registry.Refresh(ctx)
	if _, unavailable := errors.AsType[*schemas.UnavailableError](err); unavailable {
		return nil // the known IDs are enough
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.lost = err
	return err
}

// current is the readiness check. It also fails while the registry has lost the schemas.
func (e *Encoder) current(ctx context.Context) error {
	if err := e.Check(ctx); err != nil {
		return err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.lost
}

// Check returns an error until the encoder is loaded.
func (e *Encoder) Check(context.Context) error {
	select {
	case <-e.loaded:
		return nil
	default:
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.err
}

const (
	loadRetryInterval     = 500 * time.Millisecond
	schemaRefreshInterval = 10 * time.Second
)
