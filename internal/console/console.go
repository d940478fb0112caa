package console

import (
	"context"
	"errors"
	"fmt"
	"html/template"
	"net/http"

	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/ops/health"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/outcomes"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/wording/theme"
)

// Config configures a Console.
type Config struct {
	// StatusConfig provides access to the saga store. Required.
	inspect.StatusConfig
	// Checks finds the problems to show. It defaults to a checker that has only StatusConfig.
	Checks *health.Checker
	// Backfill loads the missing events for a replay. Required.
	Backfill bulk.Backfill
	// Decoder reads the dead letters that are retried.
	Decoder inbox.Decoder
	// CheckWritable, if set, is called before each write. If it fails, the write is rejected with 503.
	CheckWritable func(context.Context) error
}

// Console is the HTTP handler of the console. Create it with New.
type Console struct {
	Config
	templates map[string]*template.Template
	handler   http.Handler
	querier   *outcomes.Querier

	sharedChecks *sharedChecks
}

// New checks the configuration and returns a Console that handles all paths.
func New(cfg Config) (*Console, error) {
	if cfg.Pool == nil || cfg.Store == nil || cfg.Backfill == nil {
		return nil, errors.New("console: Config requires Pool, Store and Backfill")
	}
	templates, err := pageTemplates()
	if err != nil {
		return nil, fmt.Errorf("console: %w", err)
	}
	if cfg.Checks == nil {
		cfg.Checks = health.NewChecker(health.Config{StatusConfig: cfg.StatusConfig})
	}
	c := &Console{
		Config:    cfg,
		templates: templates,
		querier:   outcomes.NewQuerier(cfg.Pool, cfg.Store, maxWaiting),

		sharedChecks: newSharedChecks(),
	}
	c.handler = c.routes()
	return c, nil
}

// ServeHTTP implements http.Handler. The request context must carry the user (see package signin).
func (c *Console) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	theme.SetSecurityHeaders(w.Header())
	c.handler.ServeHTTP(w, r)
}
