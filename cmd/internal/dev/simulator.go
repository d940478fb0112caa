package dev

import (
	"context"
	"net"
	"net/http"
	"time"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/internal/process/lifecycle"
)

// ServeSimulator serves the simulated destinations and their health checks until ctx is canceled.
// grace and hosts are those of [lifecycle.Serve].
func ServeSimulator(ctx context.Context, ln net.Listener, cfg simulator.Config, grace time.Duration, hosts []string) error {
	s, err := simulator.Open(cfg)
	if err != nil {
		return err
	}
	defer s.Close()
	ops := lifecycle.NewOps()
	ops.Check("ledger", func(context.Context) error { return s.Err() })
	mux := http.NewServeMux()
	mux.Handle("GET /healthz", ops.Handler())
	mux.Handle("GET /readyz", ops.Handler())
	mux.Handle("/", s.Handler())
	cfg.Logger.InfoContext(ctx, "simulator listening", "http", "http://"+ln.Addr().String())
	return lifecycle.Serve(ctx, ln, mux, grace, hosts...)
}
