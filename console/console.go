package console

import (
	"context"
	"errors"
	"fmt"
	"html/template"
	"io/fs"
	"log/slog"
	"net/http"
	"slices"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/embedded/simulator"
	"github.com/ebbline/ebb/ops/bulk"
	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/saga/inbox"
)

// Config configures a Console.
type Config struct {
	// StatusConfig provides access to the saga store. Required.
	inspect.StatusConfig
	// Sample provides the pages of the sample order service. It may be nil.
	Sample Sample
	// Backfill loads the missing events for a replay. Required.
	Backfill bulk.Backfill
	// Decoder and Outcome are used to redrive dead letters; see bulk.Redriver.
	Decoder inbox.Decoder
	Outcome func(context.Context, *kgo.Record) error
	// Simulator is the simulator client, or nil if there is no simulator.
	Simulator *simulator.Client
	// Logger logs server-side errors. If nil, nothing is logged.
	Logger *slog.Logger
}

// Console is the HTTP handler of the console. Create it with New.
type Console struct {
	Config
	templates map[string]*template.Template
	table     []route
	handler   http.Handler
	// sampleActive caches the last result of hasSample.
	sampleActive atomic.Bool
}

// New checks the configuration and returns a Console that handles all paths.
func New(cfg Config) (*Console, error) {
	if cfg.Pool == nil || cfg.Store == nil || cfg.Backfill == nil {
		return nil, errors.New("console: Config requires Pool, Store and Backfill")
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	c, dirs := &Console{Config: cfg, table: slices.Clone(routeTable)}, []fs.FS{files}
	if cfg.Sample != nil {
		pages, dir := cfg.Sample.Pages()
		for _, p := range pages {
			c.table = append(c.table, p.route())
		}
		dirs = append(dirs, dir)
	}
	var err error
	if c.templates, err = loadTemplates(dirs); err != nil {
		return nil, fmt.Errorf("console: %w", err)
	}
	c.handler = c.routes()
	return c, nil
}

// ServeHTTP implements http.Handler. The request context must carry the user (see package signin).
func (c *Console) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	setSecurityHeaders(w.Header())
	c.handler.ServeHTTP(w, r)
}

// setSecurityHeaders sets security headers that disable all browser capabilities the pages do not
// need.
func setSecurityHeaders(h http.Header) {
	h.Set("Content-Security-Policy", "default-src 'none'; style-src 'self'; script-src 'self'; img-src 'self'; connect-src 'self'; "+
		"form-action 'self'; base-uri 'none'; frame-ancestors 'none'")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("X-Frame-Options", "DENY")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	// Avoid no-referrer because it makes browsers submit forms with `Origin: null`, which a
	// cross-origin page can also send.
	h.Set("Referrer-Policy", "same-origin")
	h.Set("Cache-Control", "no-store")
}
