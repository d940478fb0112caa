package sagastore

import (
	"context"
	_ "embed"
	"fmt"

	"github.com/ebbline/ebb/internal/migrate"
	"github.com/ebbline/ebb/internal/names"
	"github.com/ebbline/ebb/internal/pgsession"
	"github.com/ebbline/ebb/producer/outbox"
)

var (
	//go:embed schema.sql
	schema string
	//go:embed journal.sql
	journal string
	//go:embed grants.sql
	grants string
)

// Outbox is the outbox table for saga events.
var Outbox = outbox.Table{Schema: "ebb", Name: "outbox"}

// Migrate is [MigrateIn] for the empty namespace.
func Migrate(ctx context.Context, dsn string) error { return MigrateIn(ctx, dsn, names.Default) }

// MigrateIn migrates the ebb schema to the latest version. A new schema records ns, and an existing
// one keeps its namespace. If several processes call it, one migrates while the others wait.
func MigrateIn(ctx context.Context, dsn string, ns names.Namespace) error {
	db, err := pgsession.DB(dsn, "ebb-migrate")
	if err != nil {
		return fmt.Errorf("migrate schema ebb: %w", err)
	}
	defer db.Close()
	err = migrate.Schema{
		Table:    "public.ebb_saga_versions",
		Versions: []string{Outbox.DDL() + schema + journal + "INSERT INTO ebb.namespace VALUES ('" + string(ns) + "');"},
		Grants:   grants,
	}.Up(ctx, db)
	if err != nil {
		return fmt.Errorf("migrate schema ebb: %w", err)
	}
	return nil
}
