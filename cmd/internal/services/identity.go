package services

import (
	"context"
	"log/slog"

	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/saga/dbidentity"
)

// ReadOnlyGuard returns an identity checker for database roles, such as the relay's, without write
// access.
func ReadOnlyGuard(env process.Env) (*dbidentity.Checker, error) {
	return dbidentity.New(dbidentity.Config{Env: env, ReadOnly: true})
}

// IdentityCheck returns a read-only check of whether services would accept the database.
func IdentityCheck(env process.Env) func(ctx context.Context) error {
	env.Logger = slog.New(slog.DiscardHandler) // the caller reports the result
	return func(ctx context.Context) error {
		guard, err := ReadOnlyGuard(env)
		if err != nil {
			return err
		}
		defer guard.Close()
		return guard.Verify(ctx)
	}
}
