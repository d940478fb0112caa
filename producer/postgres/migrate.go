package postgres

import (
	"context"
	_ "embed"
	"fmt"

	"github.com/ebbline/ebb/internal/migrate"
	"github.com/ebbline/ebb/internal/pgsession"
	"github.com/ebbline/ebb/producer/outbox"
)

var (
	//go:embed schema.sql
	schema string
	//go:embed grants.sql
	grants string
)

// Migrate migrates the "orders" schema to the latest version. If multiple processes call it
// concurrently, one runs the migration while the others wait.
func Migrate(ctx context.Context, dsn string) error {
	db, err := pgsession.DB(dsn, "ebb-migrate")
	if err != nil {
		return fmt.Errorf("migrate schema orders: %w", err)
	}
	defer db.Close()
	err = migrate.Schema{
		Table:    "public.ebb_order_versions",
		Versions: []string{outbox.Table{}.DDL() + schema},
		Grants:   grants,
	}.Up(ctx, db)
	if err != nil {
		return fmt.Errorf("migrate schema orders: %w", err)
	}
	return nil
}
