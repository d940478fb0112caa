// Package orderservice assembles the sample order service. It is an ordinary source: it has its own
// database, writes events to its outbox table, and learns their results from the outcome topic. It
// never connects to Ebb's database.
//
// Set it up in this order, because Ebb delivers an event only to the destinations that were
// registered when it was written:
//
//	ebb admin migrate          Ebb's tables, topics and schemas
//	ebb run producer migrate   the service's tables and schemas; see Migrate
//	ebb apply                  its replication slot and its destinations
//	ebb run producer           see New
//
// After a restore, `ebb recover` lists the orders that it has lost, as for any service. Their IDs must
// not be used again; see [postgres.SkipIDs].
//
// This package is not a supported API, and can change in any release.
package orderservice

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/producer/sample/postgres"
	"github.com/ebbline/ebb/schemas"
)

// DSNVariable is the environment variable through which the service and its source file locate its
// database.
const DSNVariable = "SAMPLE_DSN"

// Config locates the service's servers. DSN is that of the service's own database, to which the
// service opens its own pool.
type Config struct {
	process.Env
	// Registry locates the schema registry. Its Events and Cache fields are ignored.
	Registry schemas.ClientConfig
}

// Migrate creates the service's tables and registers its event schemas. It is idempotent and does
// not use Kafka.
func Migrate(ctx context.Context, cfg Config) ([]schemas.Registration, error) {
	if err := postgres.Migrate(ctx, cfg.DSN); err != nil {
		return nil, err
	}
	pool, err := cfg.openPool(ctx, 1, nil)
	if err != nil {
		return nil, err
	}
	defer pool.Close()
	registry, err := cfg.openRegistry(pool)
	if err != nil {
		return nil, err
	}
	defer registry.Close()
	return registry.Register(ctx)
}

// openRegistry returns a client that keeps its schemas in the service's database, so that the service can start while
// the registry is down.
func (c Config) openRegistry(pool *pgxpool.Pool) (*schemas.Client, error) {
	c.Registry.Cache = schemas.Cache{Pool: pool, Table: "orders.schemas"}
	c.Registry.Events = schemas.OrderEvents()
	return schemas.NewClient(c.Registry)
}

// openPool returns a pool that connects on first use. admit can reject a connection.
func (c Config) openPool(ctx context.Context, size int32, admit func(context.Context, *pgx.Conn) error) (*pgxpool.Pool, error) {
	cfg, err := pgsession.Pool(c.DSN, "order-service", size)
	if err != nil {
		return nil, fmt.Errorf("%s is %w", DSNVariable, err)
	}
	cfg.AfterConnect = admit
	return pgxpool.NewWithConfig(ctx, cfg)
}
