package service

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/kafka/auth"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/process/lifecycle"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/store/dbidentity"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/store/keyring"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
)

// Session holds the connections of a process.
type Session struct {
	process.Env
	// Service is the name of the long-running service that has opened the session, or "".
	Service string
	// Codec decodes records. Without a registry, it decodes only JSON.
	Codec *schemas.Codec
	Store *sagastore.Store
	// Encoder encodes the events of Store.
	Encoder *Encoder
	// Guard verifies that the database matches Kafka. It is nil if no brokers are configured.
	Guard *dbidentity.Checker
	// Keyring is the keyring that encrypts stored events and requests.
	Keyring keyring.Keyring

	closers []func()
}

// Open creates a session with at most conns pooled connections. It does not wait for any server, so
// code that publishes events must load Encoder first.
func Open(ctx context.Context, cfg Config, conns int32) (*Session, error) {
	s := &Session{}
	if err := s.open(ctx, cfg, conns); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

func (s *Session) open(ctx context.Context, cfg Config, conns int32) error {
	pool, err := cfg.PoolConfig(conns)
	if err != nil {
		return err
	}
	s.Env, err = cfg.Env()
	if err != nil {
		return err
	}
	if len(cfg.Brokers) > 0 {
		s.Guard, err = dbidentity.New(dbidentity.Config{Env: s.Env})
		if err != nil {
			return err
		}
		s.OnClose(s.Guard.Close)
		s.Guard.GuardPool(pool)
	}
	guardRelease(pool)
	s.Pool, err = pgxpool.NewWithConfig(ctx, pool)
	if err != nil {
		return fmt.Errorf("connect to PostgreSQL: %w", err)
	}
	s.OnClose(s.Pool.Close)
	registry, err := cfg.RegistryClient(s.Pool)
	if err != nil {
		return err
	}
	s.OnClose(registry.Close)
	s.Keyring, err = keyring.Load(os.LookupEnv)
	if err != nil {
		return &ConfigError{err}
	}
	s.Encoder = newEncoder(s.Pool, registry, s.Logger)
	s.Codec = s.Encoder.codec
	s.Store, err = OpenStore(s.Env, s.Encoder, s.Keyring)
	return err
}

// OpenStore returns the saga store of env. It does not connect.
func OpenStore(env process.Env, encoder sagastore.Encoder, keys keyring.Keyring) (*sagastore.Store, error) {
	watermark := func(ctx context.Context, topic string) (*sagastore.Watermark, error) {
		client, err := env.Kafka.NewMetadataClient()
		if err != nil {
			return nil, err
		}
		defer client.Close()
		return inbox.Watermark(ctx, client, topic)
	}
	return sagastore.Open(sagastore.Config{Env: env, Encoder: encoder, Keyring: keys, Watermark: watermark})
}

// OnClose registers a function for Close to call. It is not safe for concurrent use.
func (s *Session) OnClose(f func()) { s.closers = append(s.closers, f) }

// Close calls the registered functions in reverse order, then closes the connections.
func (s *Session) Close() {
	for _, f := range slices.Backward(s.closers) {
		f()
	}
}

// Writable is the readiness check of a service that writes to the database.
func (s *Session) Writable(ctx context.Context) error {
	return auth.ExplainPostgres(pgsession.Writable(ctx, s.Pool))
}

// Admit restricts the session's pool to the server that matches Kafka, and checks the current
// server. It fails only if that server is rejected.
func (s *Session) Admit(ctx context.Context) error {
	if err := s.Guard.Start(ctx); err != nil {
		return err
	}
	s.Pool.Reset() // existing connections have not been checked
	return nil
}

// Ready wraps run so that it starts once the database is admitted and the encoder is loaded.
func (s *Session) Ready(run func(ctx context.Context) error) func(ctx context.Context) error {
	return s.Guard.WhenVerified(lifecycle.After(s.Encoder.loaded, run))
}

const identityCheck = "database identity"

// AddIdentityCheck runs guard in the group and registers its readiness check.
func AddIdentityCheck(g *lifecycle.Group, ops *lifecycle.Ops, guard *dbidentity.Checker) {
	ops.Check(identityCheck, func(context.Context) error { return MarkStarting(guard.Verified()) })
	g.Add(identityCheck, guard.Run)
}

// MarkStarting returns [heartbeat.ErrStarting] itself if err wraps it, or means that the first check of the database's
// identity is still running. It returns any other err unchanged.
func MarkStarting(err error) error {
	if errors.Is(err, heartbeat.ErrStarting) || errors.Is(err, dbidentity.ErrNotVerified) {
		return heartbeat.ErrStarting
	}
	return err
}
