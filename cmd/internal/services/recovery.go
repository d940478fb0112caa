package services

import (
	"context"
	"log/slog"

	"github.com/ebbline/ebb/ops/recovery"
	"github.com/ebbline/ebb/producer/postgres"
	"github.com/ebbline/ebb/saga/service"
)

// RecoveredService returns the sample order service for a recovery, or nil if it is not a source.
func RecoveredService(ctx context.Context, s *service.Session, log *slog.Logger) (recovery.Service, error) {
	set, err := s.Store.Sources(ctx)
	if err != nil || !set.HasSample() {
		return nil, err
	}
	return postgres.New(postgres.Config{Pool: s.Pool, Encoder: s.Codec, Logger: log})
}
