package main

import (
	"context"
	"log/slog"
	"net/http"

	"github.com/ebbline/ebb/saga/dbidentity"
	"github.com/ebbline/ebb/saga/service"
)

func identityConfig(w where, at service.Kafka, log *slog.Logger) dbidentity.Config {
	return w.connection(log).Identity(at)
}

// relayGuard returns a read-only identity checker, because the relay's database role has no write
// access.
func relayGuard(w where, at service.Kafka, log *slog.Logger) (*dbidentity.Checker, error) {
	cfg := identityConfig(w, at, log)
	cfg.ReadOnly = true
	return dbidentity.New(cfg)
}

// guarded rejects writes with 503 until the database identity is verified and the schemas are
// loaded.
func guarded(s *service.Session, next http.Handler) http.Handler {
	admitted := func(context.Context) error { return s.Guard.Verified() }
	return changesOnceOpen(requireSchemas(next, s.Schemas.Check), admitted, problem{"database-not-admitted", "The database is being compared with Kafka",
		"it is not known yet whether the database is the one that belongs to the pipeline, so that nothing was changed; try again"})
}
