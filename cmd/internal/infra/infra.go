// Package infra runs the embedded database, broker and schema registry in one data directory.
package infra

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/ebbline/ebb/internal/embedded/kafkaserver"
	"github.com/ebbline/ebb/internal/embedded/pgserver"
	"github.com/ebbline/ebb/internal/ops/setup"
	"github.com/ebbline/ebb/internal/parse/secretfile"
	"github.com/ebbline/ebb/internal/process/lifecycle"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/process/runfile"
	"github.com/ebbline/ebb/internal/recovery"
	"github.com/ebbline/ebb/internal/recovery/republish"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/store/service"
	"github.com/ebbline/ebb/schemas"
)

// Database is the name of the embedded database.
const Database = "ebb"

const stopTimeout = 20 * time.Second

// Config configures the embedded servers.
type Config struct {
	Dir       string // data directory
	Postgres  string // DSN of an existing server; if empty, an embedded one is started
	Slot      string // replication slot name
	Sync      bool   // fsync every commit
	Fresh     bool   // delete existing data first
	DevSQL    string // path of an optional script to run in the embedded database
	Namespace names.Namespace
	// EventFormat is the setting that [setup.Migrate] takes.
	EventFormat schemas.Format
	Logger      *slog.Logger
	// OnFetch is called before PostgreSQL is downloaded.
	OnFetch func(version string)
}

// Servers holds the running embedded servers.
type Servers struct {
	// RunFile holds the servers' addresses. The caller adds its own and writes the file.
	RunFile runfile.File
	// Sources holds the sources that were registered when Start returned.
	Sources sources.Set

	server   *pgserver.Server
	broker   *kafkaserver.Broker
	registry *kafkaserver.SchemaRegistry
}

// Start starts and migrates the database, broker and registry. The data directory must be
// locked. On failure, it stops any servers that it started.
func Start(ctx context.Context, cfg Config, partitions int32) (*Servers, error) {
	s := new(Servers)
	err := s.start(ctx, cfg)
	if err == nil {
		err = s.setUp(ctx, cfg, partitions)
	}
	if err != nil {
		err = errors.Join(err, s.Stop(ctx))
	}
	return s, err
}

// Reopen starts the servers on existing data without migrating it, and locks the data directory
// until stop is called.
func Reopen(ctx context.Context, cfg Config) (addrs runfile.File, stop func(), err error) {
	lock, err := Lock(cfg.Dir)
	if err != nil {
		return addrs, nil, err
	}
	s := new(Servers)
	if err := s.start(ctx, cfg); err != nil {
		_ = s.Stop(ctx)
		_ = lock.Close()
		return addrs, nil, err
	}
	return s.RunFile, func() {
		if err := s.Stop(ctx); err != nil {
			cfg.Logger.Warn("failed to stop embedded servers", "error", err)
		}
		_ = lock.Close()
	}, nil
}

// start starts the servers.
func (s *Servers) start(ctx context.Context, cfg Config) (err error) {
	if cfg.Fresh {
		if err := reset(cfg.Dir); err != nil {
			return fmt.Errorf("--fresh: %w", err)
		}
	}
	s.RunFile.DSN, err = s.startPostgres(ctx, cfg)
	if err != nil {
		return err
	}
	s.broker, err = kafkaserver.StartBroker(kafkaserver.BrokerConfig{
		DataDir: filepath.Join(cfg.Dir, "kafka"), Sync: cfg.Sync, Logger: cfg.Logger,
		Republishable: func(topic string) bool { return strings.HasPrefix(topic, cfg.Namespace.Topic("")) }, // the relay resends these
	})
	if err != nil {
		return err
	}
	s.registry, err = kafkaserver.StartSchemaRegistry(kafkaserver.SchemaRegistryConfig{
		Path: filepath.Join(cfg.Dir, "registry.jsonl"), Logger: cfg.Logger,
	})
	if err != nil {
		return err
	}
	s.RunFile.PID = os.Getpid()
	s.RunFile.Brokers = []string{s.broker.Addr()}
	s.RunFile.Registry = []string{s.registry.URL()}
	s.RunFile.Namespace = cfg.Namespace
	s.RunFile.Slot = cfg.Slot
	s.RunFile.Variables = map[string]string{}
	return nil
}

// setUp creates the tables, slot, topics and schemas if they do not exist.
func (s *Servers) setUp(ctx context.Context, cfg Config, partitions int32) error {
	if _, err := setup.Migrate(ctx, s.RunFile.DSN, cfg.Namespace, cfg.Slot, cfg.EventFormat); err != nil {
		return err
	}
	format, err := s.readDatabase(ctx)
	if err != nil {
		return err
	}
	if err := s.runDevSQL(ctx, cfg); err != nil {
		return fmt.Errorf("%s: %w", cfg.DevSQL, err)
	}
	conn := service.Config{
		DSN: s.RunFile.DSN, Brokers: s.RunFile.Brokers, EmbeddedKafka: true, Namespace: cfg.Namespace, Slot: cfg.Slot, Logger: cfg.Logger,
	}
	env, err := conn.Env()
	if err != nil {
		return err
	}
	topics := setup.OwnTopics(cfg.Namespace, partitions, 1)
	if _, err := republish.EnsureTopics(ctx, env, topics); err != nil {
		return err
	}
	if err := recovery.Rewind(ctx, env, cfg.Sync); err != nil {
		return err
	}
	if format == schemas.JSON {
		return nil // the registry is left to the sources
	}
	client, err := schemas.NewClient(schemas.ClientConfig{URLs: s.RunFile.Registry, Namespace: cfg.Namespace, Logger: cfg.Logger})
	if err != nil {
		return err
	}
	defer client.Close()
	_, err = client.Register(ctx)
	return err
}

// readDatabase sets Sources, and returns the event format.
func (s *Servers) readDatabase(ctx context.Context) (schemas.Format, error) {
	conn, err := pgsession.Connect(ctx, s.RunFile.DSN, "ebb-infra")
	if err != nil {
		return "", err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	s.Sources, err = sources.Load(ctx, conn)
	if err != nil {
		return "", err
	}
	return sagastore.ReadEventFormat(ctx, conn)
}

// maxDevSQLBytes leaves room for a script that also loads sample data.
const maxDevSQLBytes = 256 << 20

// runDevSQL runs the project's script, but never on a server that Ebb did not start.
func (s *Servers) runDevSQL(ctx context.Context, cfg Config) error {
	script, err := secretfile.ReadProjectFile(cfg.DevSQL, maxDevSQLBytes)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return nil
	case err != nil:
		return err
	case s.server == nil:
		cfg.Logger.WarnContext(ctx, "skipping script, which runs only in the embedded database", "file", cfg.DevSQL)
		return nil
	}
	conn, err := pgsession.Connect(ctx, s.RunFile.DSN, "ebb-infra")
	if err != nil {
		return err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	// The default path starts with the schema that is named after the role, which is Ebb's own.
	if _, err := conn.Exec(ctx, "SET search_path = public"); err != nil {
		return err
	}
	_, err = conn.Exec(ctx, string(script))
	return err
}

func (s *Servers) startPostgres(ctx context.Context, cfg Config) (string, error) {
	if cfg.Postgres != "" {
		return cfg.Postgres, nil
	}
	server, err := pgserver.Start(ctx, pgserver.Config{
		DataDir: filepath.Join(cfg.Dir, "postgres"), Sync: cfg.Sync, Fresh: cfg.Fresh, Logger: cfg.Logger,
		OnFetch: cfg.OnFetch,
	})
	if err != nil {
		return "", err
	}
	s.server = server
	s.RunFile.Postgres = server.DataDir()
	secretfile.Reserve(server.DataDir())
	return EnsureDatabase(ctx, server.DSN("postgres"), Database)
}

// Watch stops g if the embedded PostgreSQL server exits.
func (s *Servers) Watch(g *lifecycle.Group) {
	if s.server == nil {
		return
	}
	g.Add("postgres", func(ctx context.Context) error {
		select {
		case <-ctx.Done():
			return nil
		case <-s.server.Done():
			return fmt.Errorf("embedded server exited: %w", s.server.Err())
		}
	})
}

// Stop stops the servers in reverse start order.
func (s *Servers) Stop(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopTimeout)
	defer cancel()
	var errs []error
	if s.registry != nil {
		errs = append(errs, s.registry.Close())
	}
	if s.broker != nil {
		errs = append(errs, s.broker.Close())
	}
	if s.server != nil {
		errs = append(errs, s.server.Stop(ctx))
	}
	return errors.Join(errs...)
}
