package orderservice

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/kafka/auth"
	"github.com/ebbline/ebb/internal/process/loop"
	"github.com/ebbline/ebb/internal/process/migrate"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/producer/sample/order"
	"github.com/ebbline/ebb/producer/sample/postgres"
	"github.com/ebbline/ebb/schemas"
)

const migrateHint = "run `ebb run producer migrate`"

var (
	errNotMigrated      = errors.New("the order service's tables are missing or outdated; " + migrateHint)
	errSchemasNotLoaded = errors.New("waiting for the schema registry")
	errNoSlot           = errors.New("no replication slot streams the order service's outbox; " +
		"apply its source file with `ebb apply`, or run `ebb recover` after a restore")
)

// preflight returns the errors that waiting for the database would not solve.
func preflight(ctx context.Context, pool *pgxpool.Pool) error {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	err := auth.ExplainPostgres(checkMigrated(ctx, pool))
	if _, rejected := errors.AsType[*auth.RejectedError](err); rejected {
		return err
	}
	if errors.Is(err, errNotMigrated) {
		return errNotMigrated
	}
	return nil
}

func checkMigrated(ctx context.Context, pool *pgxpool.Pool) error {
	schema := postgres.Schema()
	missing, err := pgsession.MissingTables(ctx, pool, []string{schema.Table})
	if err != nil {
		return err
	}
	if len(missing) > 0 {
		return errNotMigrated
	}
	err = schema.Check(ctx, pool)
	if _, pending := errors.AsType[*migrate.PendingError](err); pending {
		return errNotMigrated
	}
	return err
}

// skipLostIDs prepares a new connection. A restore ends all connections, so no order can be placed before it has run.
func (s *Service) skipLostIDs(ctx context.Context, conn *pgx.Conn) error {
	if s.opts.LastRestore == nil {
		return nil
	}
	restored, err := s.opts.LastRestore(ctx)
	if err != nil {
		return &order.UnavailableError{Err: err}
	}
	if restored.IsZero() {
		return nil
	}
	return postgres.SkipIDs(ctx, conn, restored)
}

// keepSchemasLoaded waits for the schema IDs, so that no transaction has to, and then follows
// changes to them. Once they are loaded, the service works without the registry.
func (s *Service) keepSchemasLoaded(ctx context.Context) error {
	err := s.registry.Await(ctx, func(err error) {
		s.setSchemasErr(fmt.Errorf("%w: %w", errSchemasNotLoaded, err))
	})
	if err != nil {
		return explainSchemas(err)
	}
	// If this fails, the outcome consumer loads each schema when it needs it.
	_ = s.registry.Preload(ctx, schemas.OwnEvents())
	s.schemasLoaded.Store(true)
	s.setSchemasErr(nil)
	l := loop.Loop{
		Name: "refresh the order schemas", Interval: 10 * time.Second, Timeout: time.Minute, WaitFirst: true, LogOnly: true,
		Logger: s.cfg.Logger,
	}
	l.Run(ctx, func(ctx context.Context) error {
		err := s.registry.Refresh(ctx)
		if _, unavailable := errors.AsType[*schemas.UnavailableError](err); !unavailable {
			s.setSchemasErr(explainSchemas(err))
		}
		return err
	})
	return nil
}

func (s *Service) setSchemasErr(err error) { s.schemasErr.Store(&err) }

// explainSchemas replaces the advice of a missing schema's error, which applies to Ebb's own.
func explainSchemas(err error) error {
	if missing, ok := errors.AsType[*schemas.NotRegisteredError](err); ok {
		return fmt.Errorf("schema %s is not registered; %s", missing.Subject, migrateHint)
	}
	return err
}

// checkWrite rejects changes until their events can be encoded and would be delivered. A missing
// slot does not affect readiness, so that a deployment without the source file is still healthy.
// Once there has been a slot, its loss does not stop the service, because Ebb republishes the rows.
func (s *Service) checkWrite(ctx context.Context) error {
	if !s.schemasLoaded.Load() {
		return &order.UnavailableError{Reason: errSchemasNotLoaded.Error(), Err: errSchemasNotLoaded}
	}
	if s.hasSlot.Load() {
		return nil
	}
	exists, err := s.store.HasSlot(ctx)
	if err != nil {
		return err
	}
	if !exists {
		return &order.UnavailableError{Reason: errNoSlot.Error(), Err: errNoSlot}
	}
	s.hasSlot.Store(true)
	return nil
}
