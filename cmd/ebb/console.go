package main

import (
	"context"
	"log/slog"
	"net/http"
	"time"

	"github.com/ebbline/ebb/console"
	"github.com/ebbline/ebb/embedded/simulator"
	"github.com/ebbline/ebb/internal/lifecycle"
	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/producer/postgres"
	"github.com/ebbline/ebb/saga/inbox"
	"github.com/ebbline/ebb/saga/service"
	"github.com/ebbline/ebb/schemas"
)

type consoleCmd struct {
	where
	served
	publishing
	access
	slotFlag
	HTTP      string `help:"Listen address for the console and its API." default:"127.0.0.1:0" name:"http" env:"EBB_HTTP" placeholder:"HOST:PORT"`
	Simulator string `help:"URL of a simulator to show in the console, such as http://127.0.0.1:8090." env:"EBB_SIMULATOR_URL" placeholder:"URL"`
	recordFlags
}

func (c *consoleCmd) Run(e *env) error {
	if err := c.fill(true, true); err != nil {
		return err
	}
	gate, err := c.gate(e, c.HTTP)
	if err != nil {
		return err
	}
	return e.role("console", c.on(c.where), c.served, 10, func(g *lifecycle.Group, ops *lifecycle.Ops, s *service.Session) error {
		mux := http.NewServeMux()
		orders, err := addOrders(ops, mux, s, e.log)
		if err != nil {
			return err
		}
		if err := addConsole(mux, s, orders, consoleSettings{slot: c.slot(c.where), simulator: c.Simulator, envelope: c.envelope()}, e.log); err != nil {
			return err
		}
		return c.listen(e, g, "http", c.HTTP, public(s, gate, ops, mux))
	})
}

type consoleSettings struct {
	slot      string
	simulator string // simulator URL; empty if there is none
	envelope  inbox.Envelope
}

// addConsole registers the console as the catch-all handler on mux.
func addConsole(mux *http.ServeMux, s *service.Session, orders *postgres.Store, set consoleSettings, log *slog.Logger) error {
	client, err := s.Kafka.Client()
	if err != nil {
		return err
	}
	s.OnClose(client.Close)
	cfg := console.Config{
		StatusConfig: inspect.StatusConfig{Pool: s.Pool, Store: s.Store, Slot: set.slot, Kafka: client},
		Orders:       orders, CurrencyScale: schemas.CurrencyScale, Learn: learner(s, set.envelope, log), Envelope: set.envelope, Outcome: outcomeOf(s, orders), Logger: log,
	}
	cfg.Identity = func(context.Context) error { return s.Guard.Verified() }
	if set.simulator != "" {
		cfg.Simulator = simulator.NewClient(set.simulator, &http.Client{Timeout: 10 * time.Second})
	}
	c, err := console.New(cfg)
	if err != nil {
		return err
	}
	mux.Handle("/", guarded(s, c))
	return nil
}
