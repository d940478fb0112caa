// Package dial opens connections for one-shot commands. Unlike services, which wait for unreachable
// servers, these commands fail fast with an error that names the source of the address.
package dial

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/internal/kafka/auth"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/services"
	"github.com/ebbline/ebb/internal/store/dbidentity"
	"github.com/ebbline/ebb/internal/store/keyring"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/store/service"
	"github.com/ebbline/ebb/schemas"
)

// Timeout is how long a one-shot command waits for the database or the registry. It must cover one
// registry request per event type, which can be slow on a busy machine. A refused connection fails
// sooner.
const Timeout = 30 * time.Second

// Dialer opens connections for one-shot commands.
type Dialer struct {
	service.Config
	// These hints name the source of each address. They are appended to connection errors.
	PostgresHint, KafkaHint, RegistryHint string
}

// Reader holds the connections for commands that do not publish events.
type Reader struct {
	process.Env
	Store       *sagastore.Store
	KafkaClient *kgo.Client // nil unless the command also queries Kafka
}

// Reader opens the saga store for a command that publishes no events and so needs no registry.
func (d Dialer) Reader(ctx context.Context) (*Reader, error) {
	keys, err := keyring.Load(os.LookupEnv)
	if err != nil {
		return nil, cmderr.Usage(err)
	}
	env, err := d.Connect(ctx, 2)
	if err != nil {
		return nil, err
	}
	store, err := sagastore.Open(sagastore.Config{Env: env, Encoder: NoEncoder{}, Keyring: keys})
	if err != nil {
		env.Pool.Close()
		return nil, err
	}
	return &Reader{Env: env, Store: store}, nil
}

// Close closes the connections.
func (r *Reader) Close() {
	r.Pool.Close()
	if r.KafkaClient != nil {
		r.KafkaClient.Close()
	}
}

// Connect returns the environment of a command, with a pool from [Dialer.Pool] that the caller must
// close. It does not contact Kafka.
func (d Dialer) Connect(ctx context.Context, conns int32) (process.Env, error) {
	env, err := d.Env()
	if err != nil {
		return env, err
	}
	env.Pool, err = d.Pool(ctx, conns)
	return env, err
}

// ConnectAll is like Connect, but also fails if the brokers reject the connection.
func (d Dialer) ConnectAll(ctx context.Context, conns int32) (process.Env, error) {
	env, err := d.CheckedEnv(ctx)
	if err != nil {
		return env, err
	}
	env.Pool, err = d.Pool(ctx, conns)
	return env, err
}

// Pool opens a pool and checks the connection and the namespace of the database.
func (d Dialer) Pool(ctx context.Context, conns int32) (*pgxpool.Pool, error) {
	cfg, err := d.PoolConfig(conns)
	if err != nil {
		return nil, err
	}
	bounded, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	pool, err := pgxpool.NewWithConfig(bounded, cfg)
	if err == nil {
		err = pool.Ping(bounded)
		if err == nil {
			checkNamespace := func(ctx context.Context) error { return dbidentity.CheckNamespace(ctx, pool, d.Namespace) }
			err = pgsession.ReadUnlessLocked(bounded, d.DSN, checkNamespace)
		}
		if err == nil {
			return pool, nil
		}
		pool.Close()
	}
	if cmderr.Is[*dbidentity.RejectedError](err) {
		return nil, err
	}
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	return nil, cmderr.Unreachable(d.postgresError(err))
}

// postgresError adds the hint about the address, unless the server has answered with a problem of its own.
func (d Dialer) postgresError(err error) error {
	explained := auth.ExplainPostgres(err)
	answered := cmderr.Is[*pgconn.PgError](err) || cmderr.Is[*pgsession.LockedError](err)
	if answered && !cmderr.Is[*auth.RejectedError](explained) {
		return err
	}
	return fmt.Errorf("%w%s", explained, d.PostgresHint)
}

// Registrar opens the saga store for a command that registers files. It fails if services would reject
// the database, because a restored one does not know all of its sources. The caller must close the
// pool.
func (d Dialer) Registrar(ctx context.Context) (process.Env, *sagastore.Store, error) {
	env, err := d.ConnectAll(ctx, 4)
	if err != nil {
		return env, nil, err
	}
	var store *sagastore.Store
	err = service.CheckDatabase(ctx, env.Pool, []string{"ebb.sources"})
	if err == nil {
		err = services.IdentityCheck(env)(ctx)
	}
	if err == nil {
		store, err = service.OpenStore(env, NoEncoder{}, keyring.Keyring{})
	}
	if err != nil {
		env.Pool.Close()
		return env, nil, d.KafkaError(err)
	}
	return env, store, nil
}

// NoEncoder is a stub encoder for commands that do not publish events.
type NoEncoder struct{}

// Encode always returns an error.
func (NoEncoder) Encode(context.Context, schemas.Event) ([]byte, error) {
	return nil, errors.New("this command cannot publish events")
}

// Session opens a session and loads its encoder. It fails if the database is unavailable, or if the registry is down
// and its schemas are not stored.
func (d Dialer) Session(ctx context.Context, conns int32) (*service.Session, error) {
	pool, err := d.Pool(ctx, 1)
	if err != nil {
		return nil, err
	}
	pool.Close()
	s, err := service.Open(ctx, d.Config, conns)
	if err != nil {
		return nil, err
	}
	bounded, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	if err := s.Encoder.Load(bounded); err != nil {
		s.Close()
		return nil, d.RegistryError(err)
	}
	return s, nil
}

// RegistryError wraps err with a hint if it indicates that the schema registry is unavailable.
func (d Dialer) RegistryError(err error) error {
	unavailable, ok := errors.AsType[*schemas.UnavailableError](err)
	switch {
	case ok && unavailable.Status != 0: // the registry responded
		return cmderr.Unreachable(fmt.Errorf("%w%s", err, d.RegistryHint))
	case ok, errors.Is(err, context.DeadlineExceeded):
		return cmderr.Unreachable(fmt.Errorf("%w%s", &auth.UnreachableError{Server: "the schema registry", Err: err}, d.RegistryHint))
	}
	return err
}

// KafkaError wraps err with a hint if it indicates that Kafka is unreachable.
func (d Dialer) KafkaError(err error) error {
	unreachable := cmderr.Is[*net.OpError](err) || errors.Is(err, context.DeadlineExceeded)
	if !unreachable || cmderr.Is[*pgconn.ConnectError](err) || cmderr.Is[*schemas.UnavailableError](err) ||
		cmderr.Is[*connector.UnreachableError](err) {
		return err
	}
	return cmderr.Unreachable(fmt.Errorf("%w%s", &auth.UnreachableError{Server: "Kafka", Err: err}, d.KafkaHint))
}
