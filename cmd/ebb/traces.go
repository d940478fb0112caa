package main

import (
	"context"
	"os"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/lifecycle"
	"github.com/ebbline/ebb/internal/tracecontext"
	"github.com/ebbline/ebb/ops/traces"
	"github.com/ebbline/ebb/saga/service"
	"github.com/ebbline/ebb/schemas"
)

// traced reports whether traces are exported.
func traced() bool { return tracecontext.Collector(os.Getenv) != "" }

// addTraces adds a trace exporter for finished sagas if a collector is configured.
func addTraces(e *env, g *lifecycle.Group, w where, pool *pgxpool.Pool, at service.Kafka) error {
	collector, err := traces.NewCollector(os.Getenv)
	if err != nil {
		return &usageError{err}
	}
	if collector == nil {
		return nil
	}
	registry, err := e.schemas(w)
	if err != nil {
		return err
	}
	g.Add("traces", func(ctx context.Context) error {
		defer registry.Close()
		return traces.Run(ctx, traces.Config{
			Collector: collector, Pool: pool, Decoder: schemas.NewCodec(registry), Brokers: at.Brokers, Options: at.Options, Logger: e.log,
		})
	})
	return nil
}
