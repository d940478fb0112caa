package postgres

import (
	"context"
	"embed"

	"github.com/ebbline/ebb/internal/process/migrate"
	"github.com/ebbline/ebb/producer/outbox"
)

var (
	//go:embed migrations
	migrations embed.FS
	//go:embed grants.sql
	grants string
)

var outboxTable = outbox.Table{Schema: "orders", Name: "outbox"}

// Schema returns the "orders" schema.
func Schema() migrate.Schema {
	return migrate.Schema{
		Name: "orders", Table: "public.orders_migrations", Files: migrations, Grants: grants,
		Placeholders: []string{"{{outbox}}", outboxTable.DDL()},
	}
}

// Migrate migrates the "orders" schema to the latest version. If multiple processes call it
// concurrently, one runs the migration while the others wait.
func Migrate(ctx context.Context, dsn string) error { return Schema().Up(ctx, dsn) }
