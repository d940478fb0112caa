package console

import (
	"context"
	"errors"
	"fmt"
	"html/template"
	"log/slog"
	"net/http"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/embedded/simulator"
	"github.com/ebbline/ebb/ops/bulk"
	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/producer/order"
	"github.com/ebbline/ebb/saga/inbox"
)

// Orders is the order store. Its methods return the errors defined in package order.
type Orders interface {
	Create(ctx context.Context, n order.New, r order.Request) (order.Result, error)
	UpdateStatus(ctx context.Context, id int64, to order.Status, r order.Request) (order.Result, error)
	Cancel(ctx context.Context, id int64, reason string, r order.Request) (order.Result, error)
	Get(ctx context.Context, id int64) (order.Order, error)
	List(ctx context.Context, f order.Filter) (orders []order.Order, nextBefore int64, err error)
}

// Config configures a Console.
type Config struct {
	// StatusConfig provides access to the saga store. Required.
	inspect.StatusConfig
	// Orders is the order store. Required.
	Orders Orders
	// CurrencyScale returns the number of fraction digits of an ISO 4217 code, and false for an
	// unknown code. Required.
	CurrencyScale func(code string) (int, bool)
	// Backfill loads the missing events for a replay. Required.
	Backfill bulk.Backfill
	// Decoder and Outcome are used to redrive dead letters; see bulk.Redriver. Outcome is
	// required.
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
	handler   http.Handler
}

// New checks the configuration and returns a Console that handles all paths.
func New(cfg Config) (*Console, error) {
	if cfg.Pool == nil || cfg.Store == nil || cfg.Orders == nil || cfg.CurrencyScale == nil || cfg.Backfill == nil || cfg.Outcome == nil {
		return nil, errors.New("console: Config requires Pool, Store, Orders, CurrencyScale, Backfill and Outcome")
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	c := &Console{Config: cfg}
	var err error
	if c.templates, err = loadTemplates(); err != nil {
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
