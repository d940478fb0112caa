package sagastore

import (
	"context"
	"embed"

	"github.com/ebbline/ebb/internal/process/migrate"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/producer/outbox"
	"github.com/ebbline/ebb/schemas"
)

var (
	//go:embed migrations
	migrations embed.FS
	//go:embed grants.sql
	grants string
)

// Outbox is the outbox table for saga events.
var Outbox = outbox.Table{Schema: "ebb", Name: "outbox"}

// Schema returns the ebb schema. Its first migration records ns, which never changes afterward. A database that has no
// event format yet gets Avro.
func Schema(ns names.Namespace) migrate.Schema { return SchemaWithFormat(ns, schemas.Avro) }

// SchemaWithFormat is like Schema, but records the given event format.
func SchemaWithFormat(ns names.Namespace, format schemas.Format) migrate.Schema {
	return migrate.Schema{
		Name: "ebb", Table: "public.ebb_migrations", Files: migrations, Grants: grants, CheckUpgrade: checkUpgrade,
		Placeholders: []string{"{{outbox}}", Outbox.DDL(), "{{namespace}}", string(ns), "{{event_format}}", string(format)},
	}
}

// Migrate migrates the ebb schema of the default namespace to the latest version.
func Migrate(ctx context.Context, dsn string) error { return Schema(names.Default).Up(ctx, dsn) }
