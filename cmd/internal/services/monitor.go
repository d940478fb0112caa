package services

import (
	"context"
	"errors"
	"os"
	"time"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/internal/lifecycle"
	"github.com/ebbline/ebb/internal/loop"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/ops/retention"
	"github.com/ebbline/ebb/ops/traces"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/store/sagastore"
	"github.com/ebbline/ebb/store/service"
)

// AddRetention adds an hourly task that creates partitions for the upcoming days and deletes
// expired data.
func AddRetention(g *lifecycle.Group, env process.Env, store *sagastore.Store, cfg retention.Config) error {
	cleaner, err := retention.New(cfg)
	if err != nil {
		return cmderr.Usage(err)
	}
	hourly := loop.Loop{
		Name:     "apply retention",
		Interval: time.Hour,
		Timeout:  24 * time.Hour, // deletion is throttled, and a backlog may be large
		LogOnly:  true,
		Logger:   env.Logger,
	}
	g.Add("retention", func(ctx context.Context) error {
		hourly.Run(ctx, func(ctx context.Context) error {
			partitionErr := store.Maintain(ctx)
			_, deleteErr := cleaner.Run(ctx)
			return errors.Join(partitionErr, deleteErr)
		})
		return nil
	})
	return nil
}

// AddTraces adds a trace exporter for finished sagas if a collector is configured.
func AddTraces(g *lifecycle.Group, env process.Env, conn service.Config) error {
	collector, err := traces.NewCollector(os.Getenv)
	if err != nil {
		return cmderr.Usage(err)
	}
	if collector == nil {
		return nil
	}
	registry, err := conn.RegistryClient()
	if err != nil {
		return err
	}
	g.Add("traces", func(ctx context.Context) error {
		defer registry.Close()
		return traces.Run(ctx, traces.Config{Env: env, Collector: collector, Decoder: schemas.NewCodec(registry)})
	})
	return nil
}
