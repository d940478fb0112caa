package main

import (
	"context"
	"fmt"

	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit/storetest"
)

// composeRelay measures the Compose stack without Debezium, so that the relay streams the sample's outbox too.
func composeRelay(ctx context.Context, b *bench) error {
	return measureVariant(ctx, b, func(ctx context.Context, h *host, api string) (program, error) {
		return startComposeWith(ctx, h, api, "deploy/compose/relay.yml")
	})
}

// composeMillion measures the Compose stack with a million finished orders in Ebb's database. PostgreSQL analyzes such a
// database less often than a young one, and holds less of it in memory.
func composeMillion(ctx context.Context, b *bench) error {
	return measureVariant(ctx, b, func(ctx context.Context, h *host, api string) (program, error) {
		p, err := startCompose(ctx, h, api)
		if err != nil {
			return nil, err
		}
		return p, p.(*sample).storeHistory(ctx, h, scaled(b, 1_000_000, 1000))
	})
}

func measureVariant(ctx context.Context, b *bench, start starter) error {
	return b.withDockerHost(ctx, func(ctx context.Context, h *host) error {
		return runProgram(ctx, h, start, func(p program) error {
			figures, err := observeStack(ctx, b, h, p.(*sample))
			if err != nil {
				return err
			}
			b.recordFigures("", figures)
			return nil
		})
	})
}

// storeHistory finishes one order, and stores copies of it in Ebb's database.
func (s *sample) storeHistory(ctx context.Context, h *host, copies int) error {
	_, err := s.order(ctx, customer(1))
	if err != nil {
		return err
	}
	original := sagastore.Key{Type: schemas.AggregateOrder}
	if err := s.db.QueryRow(ctx, "SELECT aggregate_id FROM ebb.sagas").Scan(&original.ID); err != nil {
		return fmt.Errorf("find the order to copy: %w", err)
	}
	if err := storetest.CopyAggregateWithCalls(ctx, s.db, original, copies); err != nil {
		return err
	}
	s.copiedCalls = h.count(ctx, "ebb.calls WHERE saga_id <> (SELECT id FROM ebb.sagas WHERE aggregate_id = $1)", original.ID)
	return h.vacuumAndCheckpoint(ctx)
}
