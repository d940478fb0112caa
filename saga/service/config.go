// Package service connects a process to PostgreSQL, Kafka and the schema registry, and runs it with
// the database identity guard and health reporting. The ebb command and programs that serve Go
// handlers share it.
package service

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"os"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/kafkaclient"
	"github.com/ebbline/ebb/internal/names"
	"github.com/ebbline/ebb/internal/pgsession"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/kafka/auth"
	"github.com/ebbline/ebb/saga/dbidentity"
	"github.com/ebbline/ebb/saga/inbox"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/schemas"
)

// Config holds connection settings. Kafka and registry credentials and encryption keys are read
// from the environment.
type Config struct {
	DSN string
	// DSNSource names the flag or variable that DSN came from, for error messages.
	DSNSource string
	Brokers   []string
	Registry  []string
	// Namespace qualifies topics, groups and subjects. It must be that of the database.
	Namespace names.Namespace
	// Slot is the replication slot of the database. The default is that of the namespace.
	Slot string
	// EmbeddedKafka and EmbeddedRegistry mark the servers of `ebb up`, which take no credentials.
	EmbeddedKafka, EmbeddedRegistry bool
	// SchemaFile optionally caches schemas, so that the process can start without the registry.
	SchemaFile string
	// App is the PostgreSQL application_name. The default is "ebb".
	App string
	// PoolSize is the maximum number of pooled connections, at least MinPoolSize. Zero selects the
	// service's default.
	PoolSize int32
	// Lenient allows the process to start while Kafka is unreachable.
	Lenient bool
	Logger  *slog.Logger
}

// ConfigError reports an invalid setting.
type ConfigError struct{ error }

func (e *ConfigError) Unwrap() error { return e.error }

// MinPoolSize is the smallest valid PoolSize. No transaction needs a second connection, so one
// cannot deadlock, but a slow statement would then block heartbeats and readiness checks.
const MinPoolSize = 2

// PoolConfig returns the configuration of a pool with at most conns connections, unless PoolSize is
// set.
func (c Config) PoolConfig(conns int32) (*pgxpool.Config, error) {
	if c.PoolSize != 0 && c.PoolSize < MinPoolSize {
		return nil, &ConfigError{fmt.Errorf("the pool size (EBB_POOL_SIZE) must be at least %d, got %d", MinPoolSize, c.PoolSize)}
	}
	cfg, err := pgsession.Pool(c.DSN, cmp.Or(c.App, "ebb"), cmp.Or(c.PoolSize, conns))
	if err != nil {
		return nil, &ConfigError{fmt.Errorf("%s is %w; expected postgres://ROLE@HOST:5432/DATABASE", c.DSNSource, err)}
	}
	sagastore.Prepare(cfg)
	return cfg, nil
}

// RegistryClient returns a schema registry client. It does not connect.
func (c Config) RegistryClient() (*schemas.Client, error) {
	cfg := schemas.ClientConfig{URLs: c.Registry}
	if !c.EmbeddedRegistry {
		var err error
		if cfg, err = auth.Registry(c.Registry, os.LookupEnv); err != nil {
			return nil, &ConfigError{err}
		}
	}
	cfg.Namespace, cfg.CacheFile, cfg.Logger = c.Namespace, c.SchemaFile, c.Logger
	return schemas.NewClient(cfg)
}

// Kafka returns the settings of Kafka clients.
func (c Config) Kafka() (k Kafka, err error) {
	k.Brokers, k.Namespace = c.Brokers, c.Namespace
	if c.EmbeddedKafka {
		return k, nil
	}
	if k.Options, err = auth.KafkaOptions(os.LookupEnv); err != nil {
		return k, &ConfigError{err}
	}
	return k, nil
}

// CheckKafka is like Kafka, but fails if the brokers reject the connection. Unreachable brokers are
// not an error.
func (c Config) CheckKafka(ctx context.Context) (Kafka, error) {
	k, err := c.Kafka()
	if err != nil || c.EmbeddedKafka {
		return k, err
	}
	return k, auth.Check(ctx, c.Env(k).Kafka)
}

// Identity returns the configuration of the database identity guard.
func (c Config) Identity(k Kafka) dbidentity.Config {
	return dbidentity.Config{Env: c.Env(k), Lenient: c.Lenient}
}

// Env returns the environment of the process, without a pool.
func (c Config) Env(k Kafka) process.Env {
	return process.Env{
		DSN:       c.DSN,
		Kafka:     process.Kafka{Brokers: k.Brokers, Options: k.Options},
		Namespace: c.Namespace,
		Slot:      cmp.Or(c.Slot, c.Namespace.Slot()),
		Logger:    cmp.Or(c.Logger, slog.New(slog.DiscardHandler)),
	}
}

// Kafka holds the brokers, options and namespace that all Kafka clients of a process share.
type Kafka struct {
	Brokers   []string
	Options   []kgo.Opt
	Namespace names.Namespace
}

// Client returns a client for metadata requests. It retries once, so that failures surface quickly.
func (k Kafka) Client() (*kgo.Client, error) {
	return kafkaclient.New(k.Brokers, k.Options, kgo.RequestRetries(1))
}

// Watermark returns the current end offsets of a topic.
func (k Kafka) Watermark(ctx context.Context, topic string) (*sagastore.Watermark, error) {
	client, err := k.Client()
	if err != nil {
		return nil, err
	}
	defer client.Close()
	return inbox.Watermark(ctx, client, topic)
}
