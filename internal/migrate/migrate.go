// Package migrate migrates a database schema to its latest version.
package migrate

import (
	"context"
	"database/sql"
	"fmt"
	"log/slog"

	"github.com/pressly/goose/v3"
	"github.com/pressly/goose/v3/lock"
)

// Schema is a database schema with its migrations.
type Schema struct {
	// Table records which versions have run.
	Table string
	// Versions lists the SQL migrations, oldest first. Each runs once in its own transaction. A
	// released version must never change.
	Versions []string
	// Grants is SQL that runs on every call to Up, because database roles may have been created
	// since the last one.
	Grants string
}

// Up applies pending migrations and then the grants. If several processes call it concurrently, one
// migrates while the others wait. New objects are owned by the connection's role.
func (s Schema) Up(ctx context.Context, db *sql.DB) error {
	locker, err := lock.NewPostgresSessionLocker(lock.WithLockTimeout(1, 600)) // retry every second for ten minutes
	if err != nil {
		return err
	}
	versions := make([]*goose.Migration, len(s.Versions))
	for i, statements := range s.Versions {
		versions[i] = goose.NewGoMigration(int64(i+1), &goose.GoFunc{RunTx: func(ctx context.Context, tx *sql.Tx) error {
			_, err := tx.ExecContext(ctx, statements)
			return err
		}}, nil)
	}
	provider, err := goose.NewProvider(goose.DialectPostgres, db, nil,
		goose.WithTableName(s.Table),
		goose.WithSessionLocker(locker),
		goose.WithDisableGlobalRegistry(true),
		goose.WithGoMigrations(versions...),
		goose.WithSlog(slog.New(slog.DiscardHandler)),
	)
	if err != nil {
		return err
	}
	if _, err := provider.Up(ctx); err != nil {
		return err
	}
	if _, err := db.ExecContext(ctx, s.Grants); err != nil {
		return fmt.Errorf("grants: %w", err)
	}
	return nil
}
