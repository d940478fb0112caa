package main

import (
	"context"
	"net/http"
	"time"

	"github.com/ebbline/ebb/cmd/internal/services"
	"github.com/ebbline/ebb/internal/lifecycle"
	"github.com/ebbline/ebb/internal/pgsession"
	"github.com/ebbline/ebb/internal/sleep"
	"github.com/ebbline/ebb/saga/service"
	"github.com/ebbline/ebb/sources"
)

type producerCmd struct {
	connFlags
	serverFlags
	schemaCacheFlag
	authFlags
	HTTP string `help:"Listen address for the order API." default:"127.0.0.1:0" name:"http" env:"EBB_HTTP" placeholder:"HOST:PORT"`
}

func (c *producerCmd) Run(e *env) error {
	if err := c.resolveAddrs(true, true); err != nil {
		return err
	}
	gate, err := c.newGate(e, c.HTTP)
	if err != nil {
		return err
	}
	if err := c.idle(e); err != nil || e.ctx.Err() != nil {
		return err
	}
	w := c.withSchemaFile(c.connFlags)
	w.lenient = true // accept orders while Kafka is unreachable
	return e.runWithSession("producer", w, c.serverFlags, 20, func(g *lifecycle.Group, ops *lifecycle.Ops, s *service.Session) error {
		if err := services.RequireSample(e.ctx, s); err != nil { // idle, so that one deployment serves both cases
			e.log.Warn("the order API is disabled", "reason", err)
		}
		mux := http.NewServeMux()
		if _, err := services.AddProducer(g, ops, mux, s, e.log); err != nil {
			return err
		}
		return c.listen(e, g, "http", c.HTTP, services.PublicHandler(s, gate, ops, mux))
	})
}

// idle serves only health checks until the sample is registered, so that one deployment works with
// and without it. It returns immediately if the sources cannot be read.
func (c *producerCmd) idle(e *env) error {
	if active, known := c.sampleActive(e.ctx); active || !known {
		return nil
	}
	e.log.InfoContext(e.ctx, "the sample order service is not a registered source; idling until it is")
	ctx, cancel := context.WithCancel(e.ctx)
	defer cancel()
	var g lifecycle.Group
	g.Add("sample", func(ctx context.Context) error {
		defer cancel()
		for active := false; !active && sleep.For(ctx, 2*time.Second); {
			active, _ = c.sampleActive(ctx)
		}
		return nil
	})
	if err := c.serveOps(e, &g, lifecycle.NewOps()); err != nil {
		return err
	}
	return g.Run(ctx)
}

func (c *producerCmd) sampleActive(ctx context.Context) (active, known bool) {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	conn, err := pgsession.Connect(ctx, c.DSN, "ebb-producer")
	if err != nil {
		return false, false
	}
	defer func() { _ = conn.Close(ctx) }()
	if missing, err := pgsession.MissingTables(ctx, conn, []string{"ebb.sources"}); err != nil || len(missing) > 0 {
		return false, false
	}
	set, err := sources.Load(ctx, conn)
	return set.HasSample(), err == nil
}
