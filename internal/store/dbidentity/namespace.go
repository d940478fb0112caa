package dbidentity

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/process/pgsession"
)

// CheckNamespace returns a [*RejectedError] with the code [OtherNamespace] if the database was
// migrated in another namespace. A database that has not been migrated has none.
func CheckNamespace(ctx context.Context, db pgsession.Database, want names.Namespace) error {
	missing, err := pgsession.MissingTables(ctx, db, []string{"ebb.namespace"})
	if err != nil {
		return err
	}
	if len(missing) > 0 {
		return nil
	}
	var have string
	if err := db.QueryRow(ctx, "SELECT name FROM ebb.namespace").Scan(&have); err != nil {
		return fmt.Errorf("read ebb.namespace: %w", err)
	}
	if have == string(want) {
		return nil
	}
	return reject(OtherNamespace, "the database belongs to %s, but this process uses %s", describe(have), describe(string(want)))
}

// GuardNamespace makes a pool reject connections to a database of another namespace. It is for a
// process without a [Checker].
func GuardNamespace(cfg *pgxpool.Config, want names.Namespace) {
	before := cfg.AfterConnect
	cfg.AfterConnect = func(ctx context.Context, conn *pgx.Conn) error {
		if err := CheckNamespace(ctx, conn, want); err != nil {
			return err
		}
		if before == nil {
			return nil
		}
		return before(ctx, conn)
	}
}

func describe(namespace string) string {
	if namespace == "" {
		return "the empty namespace"
	}
	return fmt.Sprintf("namespace %q", namespace)
}

// checkNamespace checks each server instance once, because the namespace of a database is immutable.
func (c *Checker) checkNamespace(ctx context.Context, server Server) error {
	c.mu.Lock()
	admitted := c.verified != nil && c.verified.instance() == server.instance()
	c.mu.Unlock()
	if admitted {
		return nil
	}
	return CheckNamespace(ctx, c.conn, c.cfg.Namespace)
}
