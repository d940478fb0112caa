// Package migrate applies numbered SQL migrations to a database schema.
package migrate

import (
	"context"
	"fmt"
	"io/fs"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/process/pgsession"
)

// Schema is a database schema with its migrations.
type Schema struct {
	// Name is the PostgreSQL schema, for error messages.
	Name string
	// Table records which migrations have run. Its name includes a schema that already exists, as in public.versions.
	Table string
	// Files holds migrations/0001_NAME.sql, migrations/0002_NAME.sql and so on. Each runs once in
	// its own transaction. A released migration must never change.
	Files fs.FS
	// Placeholders lists pairs of a placeholder in the files and its replacement.
	Placeholders []string
	// Grants is SQL that runs after the migrations on every call to Up, because database roles may
	// have been created since the last one.
	Grants string
}

// Migration is one file of a [Schema], with its placeholders replaced.
type Migration struct {
	File, SQL string
}

// Migrations returns the migrations, oldest first. It fails if a number is missing or repeated.
func (s Schema) Migrations() ([]Migration, error) {
	files, err := fs.Glob(s.Files, "migrations/*")
	if err != nil {
		return nil, err
	}
	all := make([]Migration, len(files))
	for i, file := range files {
		if prefix := fmt.Sprintf("migrations/%04d_", i+1); !strings.HasPrefix(file, prefix) {
			return nil, fmt.Errorf("%s is out of sequence: expected %sNAME.sql", file, prefix)
		}
		text, err := fs.ReadFile(s.Files, file)
		if err != nil {
			return nil, err
		}
		all[i] = Migration{File: file, SQL: strings.NewReplacer(s.Placeholders...).Replace(string(text))}
	}
	return all, nil
}

// Up applies pending migrations and then the grants. If several processes call it concurrently, one
// migrates while the others wait. New objects are owned by the connection's role. Up leaves a schema
// that a later release has migrated unchanged, so that a deployment can be rolled back.
func (s Schema) Up(ctx context.Context, dsn string) error {
	if err := s.up(ctx, dsn); err != nil {
		return fmt.Errorf("migrate schema %s: %w", s.Name, err)
	}
	return nil
}

func (s Schema) up(ctx context.Context, dsn string) error {
	all, err := s.Migrations()
	if err != nil {
		return err
	}
	conn, err := pgsession.Connect(ctx, dsn, "ebb-migrate")
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }() // which releases the lock
	if _, err := conn.Exec(ctx, "SELECT pg_advisory_lock(hashtextextended('ebb migrate', 0))"); err != nil {
		return fmt.Errorf("wait for another migration: %w", err)
	}
	const columns = " (version int PRIMARY KEY, applied_at timestamptz NOT NULL DEFAULT now())"
	if _, err := conn.Exec(ctx, "CREATE TABLE IF NOT EXISTS "+s.Table+columns); err != nil {
		return err
	}
	have, err := s.readVersion(ctx, conn)
	if err != nil {
		return err
	}
	if have > len(all) {
		return nil
	}
	for i := have; i < len(all); i++ {
		if err := s.apply(ctx, conn, i+1, all[i]); err != nil {
			return fmt.Errorf("%s: %w", all[i].File, err)
		}
	}
	// Every service reads the version table.
	if _, err := conn.Exec(ctx, "GRANT SELECT ON "+s.Table+" TO PUBLIC;"+s.Grants); err != nil {
		return fmt.Errorf("grants: %w", err)
	}
	return nil
}

// apply runs a migration and records its version, in one transaction.
func (s Schema) apply(ctx context.Context, conn *pgx.Conn, version int, m Migration) error {
	return pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, m.SQL); err != nil {
			return err
		}
		_, err := tx.Exec(ctx, "INSERT INTO "+s.Table+" (version) VALUES ($1)", version)
		return err
	})
}

// readVersion returns the number of migrations that have run.
func (s Schema) readVersion(ctx context.Context, db pgsession.Database) (version int, err error) {
	err = db.QueryRow(ctx, "SELECT coalesce(max(version), 0) FROM "+s.Table).Scan(&version)
	return version, err
}

// PendingError reports that a schema is older than this release requires.
type PendingError struct {
	Schema     string
	Have, Want int
}

func (e *PendingError) Error() string {
	return fmt.Sprintf("schema %s is at version %d, but this release requires version %d; run `ebb admin migrate`", e.Schema, e.Have, e.Want)
}

// Check returns a [*PendingError] if the database lacks any of the migrations. It accepts a newer
// schema, because a migration must stay compatible with the previous release.
func (s Schema) Check(ctx context.Context, db pgsession.Database) error {
	all, err := s.Migrations()
	if err != nil {
		return err
	}
	have, err := s.readVersion(ctx, db)
	if err != nil {
		return fmt.Errorf("read version of schema %s: %w", s.Name, err)
	}
	if have < len(all) {
		return &PendingError{Schema: s.Name, Have: have, Want: len(all)}
	}
	return nil
}
