package services

import (
	"context"
	"time"

	"github.com/ebbline/ebb/internal/lifecycle"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/recovery/audit"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/store/sagastore"
	"github.com/ebbline/ebb/store/service"
)

// addAudit adds the delivery audit of every stream, and exports its coverage as a metric.
func addAudit(
	g *lifecycle.Group, ops *lifecycle.Ops, env process.Env, store *sagastore.Store, conn service.Config, interval time.Duration,
) error {
	registry, err := conn.RegistryClient()
	if err != nil {
		return err
	}
	auditor, err := audit.New(audit.Config{Env: env, Decoder: schemas.NewCodec(registry)}, interval)
	if err != nil {
		return err
	}
	ops.Registry.MustRegister(audit.Collector{DB: env.Pool})
	g.Add("audit", func(ctx context.Context) error {
		defer registry.Close()
		auditor.Run(ctx, store.SourceFollower())
		return nil
	})
	return nil
}
