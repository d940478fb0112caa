package testkit

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/names"
	"github.com/ebbline/ebb/sources"
)

// SampleSource is a Migration that registers the sample order service as a source, without a
// journal entry. It must follow sagastore.Migrate.
func SampleSource(ctx context.Context, dsn string) error {
	conn, err := pgx.Connect(ctx, dsn)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	return pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, "SET LOCAL ebb.restoring = on"); err != nil {
			return err
		}
		return sources.Insert(ctx, tx, names.Default, &sources.Version{Spec: sources.Sample(), Number: 1, AppliedAt: time.Unix(0, 0)})
	})
}
