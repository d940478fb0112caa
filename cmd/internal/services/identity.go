package services

import (
	"context"

	"github.com/ebbline/ebb/saga/dbidentity"
	"github.com/ebbline/ebb/saga/service"
)

// ReadOnlyGuard returns an identity checker for database roles, such as the relay's, without write
// access.
func ReadOnlyGuard(conn service.Config, kafka service.Kafka) (*dbidentity.Checker, error) {
	cfg := conn.Identity(kafka)
	cfg.ReadOnly = true
	return dbidentity.New(cfg)
}

// IdentityCheck returns a read-only check of whether services would accept the database.
func IdentityCheck(conn service.Config, kafka service.Kafka) func(ctx context.Context) error {
	return func(ctx context.Context) error {
		guard, err := ReadOnlyGuard(conn, kafka)
		if err != nil {
			return err
		}
		defer guard.Close()
		return guard.Verify(ctx)
	}
}
