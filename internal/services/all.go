package services

import (
	"net/http"
	"time"

	"github.com/ebbline/ebb/consumers/host"
	"github.com/ebbline/ebb/consumers/worker"
	"github.com/ebbline/ebb/internal/console/signin"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/process/lifecycle"
	"github.com/ebbline/ebb/internal/recovery/failover"
	"github.com/ebbline/ebb/internal/store/service"
)

// AllConfig configures AddAll.
type AllConfig struct {
	// Service describes the process. The console is served on its API listener.
	Service service.Service
	Gate    *signin.Gate

	// Worker identifies the process in claims. No two replicas may share it.
	Worker       string
	Batch        int   // maximum claims or results per transaction
	MemoryBudget int64 // see worker.ProcessConfig
	// Lookup resolves the references in source and destination files.
	Lookup config.Lookup
	// Handlers holds the Go handlers that are part of the binary. It may be nil.
	Handlers *host.Handlers

	Keep          time.Duration // the retention period
	AuditInterval time.Duration
	Failovers     *failover.Recoverer
}

// AddAll adds the console, relay, monitor, compensator and consumers to g, as [RunAll] and `ebb up` run them.
// The console serves whatever mux has no route for.
func AddAll(g *lifecycle.Group, ops *lifecycle.Ops, mux *http.ServeMux, s *service.Session, cfg AllConfig) error {
	if err := AddConsole(mux, s, cfg.Gate); err != nil {
		return err
	}
	streams := RelayConfig{Env: s.Env, Follower: s.Store.Definitions.SourceFollower(), Guard: s.Guard}
	if err := AddRelay(g, ops, streams); err != nil {
		return err
	}
	monitoring := MonitorConfig{
		Env: s.Env, Store: s.Store, Conn: cfg.Service.Config, Guard: s.Guard,
		Keep: cfg.Keep, AuditInterval: cfg.AuditInterval, Failovers: cfg.Failovers,
	}
	if err := AddMonitor(g, ops, monitoring); err != nil {
		return err
	}
	p := host.NewProcess(g, s, worker.ProcessConfig{
		Worker: cfg.Worker, Batch: cfg.Batch, MemoryBudget: cfg.MemoryBudget, Grace: cfg.Service.Grace,
		Metrics: worker.NewMetrics(ops.Metrics),
	})
	if err := AddCompensator(g, ops, s, p, cfg.Lookup); err != nil {
		return err
	}
	consuming := host.Config{Worker: cfg.Worker, Lookup: cfg.Lookup, Handlers: cfg.Handlers, ServeHTTP: true, Grace: cfg.Service.Grace}
	if err := host.Add(g, ops, s, p, consuming); err != nil {
		return err
	}
	cfg.Service.Serve(g, "http", cfg.Service.API, PublicHandler(cfg.Gate, ops, mux))
	return nil
}
