package services

import (
	"context"

	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/store/dbidentity"
	"github.com/ebbline/ebb/internal/store/service"
)

// ReadOnlyGuard returns an identity checker for database roles, such as the relay's, without write
// access.
func ReadOnlyGuard(env process.Env) (*dbidentity.Checker, error) {
	return dbidentity.New(dbidentity.Config{Env: env, ReadOnly: true})
}

// IdentityCheck returns a read-only check of whether services would accept the database.
func IdentityCheck(env process.Env) func(ctx context.Context) error {
	return func(ctx context.Context) error {
		return service.CheckIdentity(ctx, dbidentity.Config{Env: env, ReadOnly: true})
	}
}
