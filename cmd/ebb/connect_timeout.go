package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/internal/keyring"
	"github.com/ebbline/ebb/kafka/auth"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/saga/service"
	"github.com/ebbline/ebb/schemas"
)

// Services wait for unreachable servers. One-shot commands fail fast instead, with an error that
// names the source of the address.

// commandTimeout is how long a one-shot command waits for the database or the registry. It must cover one
// registry request per event type, which can be slow on a busy machine. A rejected connection fails
// sooner.
const commandTimeout = 30 * time.Second

// reader holds the connections for commands that do not publish events.
type reader struct {
	pool  *pgxpool.Pool
	store *sagastore.Store
	kafka *kgo.Client // nil unless the command also queries Kafka
}

// read opens the saga store for a command that publishes no events and so needs no registry.
func (e *env) read(w where) (*reader, error) {
	if err := w.fill(false, false); err != nil {
		return nil, err
	}
	pool, err := e.connect(w, 2)
	if err != nil {
		return nil, err
	}
	keyring, err := keyring.Load(os.LookupEnv, os.ReadFile)
	if err != nil {
		pool.Close()
		return nil, &usageError{err}
	}
	store, err := sagastore.Open(sagastore.Config{Pool: pool, Encoder: noEncoder{}, Keyring: keyring, Logger: e.log})
	if err != nil {
		pool.Close()
		return nil, err
	}
	return &reader{pool: pool, store: store}, nil
}

func (r *reader) close() {
	r.pool.Close()
	if r.kafka != nil {
		r.kafka.Close()
	}
}

// connect opens a pool and checks the connection.
func (e *env) connect(w where, conns int32) (*pgxpool.Pool, error) {
	cfg, err := w.connection(e.log).PoolConfig(conns)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(e.ctx, commandTimeout)
	defer cancel()
	pool, err := pgxpool.NewWithConfig(ctx, cfg)
	if err == nil {
		if err = pool.Ping(ctx); err == nil {
			return pool, nil
		}
		pool.Close()
	}
	if e.ctx.Err() != nil {
		return nil, e.ctx.Err()
	}
	return nil, &unreachableError{fmt.Errorf("%w%s", auth.ExplainPostgres(err), w.from(w.embedded.postgres, "EBB_DSN", w.DSN))}
}

// noEncoder is a stub encoder for commands that do not publish events.
type noEncoder struct{}

func (noEncoder) Encode(context.Context, schemas.Event) ([]byte, error) {
	return nil, errors.New("this command publishes nothing")
}

// operate opens the saga store for an operator's command that publishes events and so needs the
// registry.
func (e *env) operate(w where) (*service.Session, error) {
	if err := w.fill(false, true); err != nil {
		return nil, err
	}
	return e.openSoon(w, 3)
}

// openSoon is like open, but fails fast if the database or the registry is unavailable. It is for
// one-shot commands.
func (e *env) openSoon(w where, conns int32) (*service.Session, error) {
	pool, err := e.connect(w, 1)
	if err != nil {
		return nil, err
	}
	pool.Close()
	s, err := service.Open(e.ctx, w.connection(e.log), conns)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(e.ctx, commandTimeout)
	defer cancel()
	if err := s.Registry.Warm(ctx); err != nil {
		s.Close()
		return nil, w.registryAway(err)
	}
	return s, nil
}

// registryAway wraps err with a hint if it indicates that the schema registry is unavailable.
func (w *where) registryAway(err error) error {
	from := w.from(w.embedded.registry, "EBB_REGISTRY_URL", strings.Join(w.Registry, ","))
	away, ok := errors.AsType[*schemas.UnavailableError](err)
	switch {
	case ok && away.Status != 0: // the registry responded
		return &unreachableError{fmt.Errorf("%w%s", err, from)}
	case ok, errors.Is(err, context.DeadlineExceeded):
		return &unreachableError{fmt.Errorf("%w%s", &auth.UnreachableError{Server: "the schema registry", Err: err}, from)}
	}
	return err
}

// kafkaAway wraps err with a hint if it indicates that Kafka is unreachable.
func (w *where) kafkaAway(err error) error {
	away := isAny[*net.OpError](err) || errors.Is(err, context.DeadlineExceeded)
	if !away || isAny[*pgconn.ConnectError](err) || isAny[*schemas.UnavailableError](err) || isAny[*connector.UnreachableError](err) {
		return err
	}
	return &unreachableError{fmt.Errorf("%w%s", &auth.UnreachableError{Server: "Kafka", Err: err},
		w.from(w.embedded.kafka, "EBB_BROKERS", strings.Join(w.Brokers, ",")))}
}

// from returns a hint that names the source of an address, so that the user knows where to change
// it.
func (w *where) from(embedded bool, variable, value string) string {
	if embedded {
		return w.found.Hint()
	}
	return addressFrom(variable, value)
}

// addressFrom returns the hint for an unreachable address that was set in the environment or on the
// command line.
func addressFrom(variable, value string) string {
	return fmt.Sprintf("; the address is from %s: check it, or start what should answer there", given("the command line", variable, value))
}

// given returns variable if value came from that environment variable, and flag otherwise.
func given(flag, variable, value string) string {
	if os.Getenv(variable) == value {
		return variable
	}
	return flag
}
