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
	figures, err := measureVariant(ctx, b, withOverride("deploy/compose/relay.yml"))
	b.recordFigures("", figures)
	return err
}

// composeAll compares one process of `ebb run all` with the separate services behind Debezium.
func composeAll(ctx context.Context, b *bench) error {
	var all, separate []measurement
	err := b.takeTurns(func() (err error) {
		all, err = measureVariant(ctx, b, withOverride("deploy/compose/all.yml"))
		return err
	}, func() (err error) {
		separate, err = measureVariant(ctx, b, startCompose)
		return err
	})
	if err != nil {
		return err
	}
	b.recordFigures("one process ", all)
	b.recordFigures("Compose ", separate)
	for _, name := range []string{fmt.Sprintf("at %d orders/s: p50", ordinaryRate), idleCPUName} {
		b.expect("one process / Compose "+name, valueOf(all, name)/valueOf(separate, name), atMost, 0.75)
	}
	return nil
}

func withOverride(file string) starter {
	return func(ctx context.Context, h *host, api string) (program, error) {
		return startComposeWith(ctx, h, api, file)
	}
}

// composeMillion measures the Compose stack with a million finished orders in Ebb's database. PostgreSQL analyzes such a
// database less often than a young one, and holds less of it in memory.
func composeMillion(ctx context.Context, b *bench) error {
	figures, err := measureVariant(ctx, b, func(ctx context.Context, h *host, api string) (program, error) {
		p, err := startCompose(ctx, h, api)
		if err != nil {
			return nil, err
		}
		return p, p.(*sample).storeHistory(ctx, h, scaled(b, 1_000_000, 1000))
	})
	b.recordFigures("", figures)
	return err
}

func measureVariant(ctx context.Context, b *bench, start starter) (figures []measurement, err error) {
	err = b.withDockerHost(ctx, func(ctx context.Context, h *host) error {
		return runProgram(ctx, h, start, func(p program) error {
			figures, err = observeStack(ctx, b, h, p.(*sample))
			return err
		})
	})
	return figures, err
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
