// Package orderpages serves the web pages of the sample order service.
//
//	GET  /sample/                     the orders, latest first
//	GET  /sample/orders/new           a form that creates an order
//	POST /sample/orders               create an order
//	GET  /sample/orders/ID            an order and its commands
//	POST /sample/orders/ID/COMMAND    ship, deliver or cancel an order
//	GET  /sample/simulator            the simulator's rates and ledger, if there is a simulator
//	POST /sample/simulator            change the rates
//	GET  /sample/incidents            buttons that cause incidents, if there is a simulator
//	POST /sample/incidents/NAME       change the simulator and place the incident's orders
//
// The pages show what the service itself knows, and link to Ebb's console for an order's sagas.
// They work without JavaScript, which only keeps them up to date. The content security policy
// blocks inline code and other hosts, and cross-origin POST requests are rejected.
//
// This package is not a supported API, and can change in any release.
package orderpages

import (
	"context"
	"errors"
	"fmt"
	"html/template"
	"log/slog"
	"net/http"
	"net/url"
	"strings"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/internal/wording/theme"
	"github.com/ebbline/ebb/producer/sample/order"
)

// Path is the path of the order list, and the prefix of all other paths.
const Path = "/sample/"

// Store persists orders. It returns the errors defined in package order.
type Store interface {
	Create(ctx context.Context, n order.New, r order.Request) (order.Result, error)
	UpdateStatus(ctx context.Context, id int64, to order.Status, r order.Request) (order.Result, error)
	Cancel(ctx context.Context, id int64, reason string, r order.Request) (order.Result, error)
	Get(ctx context.Context, id int64) (order.Order, error)
	List(ctx context.Context, f order.Filter) (orders []order.Order, nextBefore int64, err error)
}

// Permission is what a request needs to be allowed.
type Permission int

// Permissions.
const (
	View            Permission = iota // see any page
	ChangeOrders                      // create, ship, deliver and cancel orders
	ChangeSimulator                   // set the simulator's rates; an incident also needs ChangeOrders
)

// Config configures the pages.
type Config struct {
	// Store is required.
	Store Store
	// ConsoleURL is where browsers reach Ebb's console: an HTTP URL, or "/" if it shares the
	// address of the pages. If empty, the pages do not link to it.
	ConsoleURL string
	// Simulator enables the pages of the incidents and the simulator. It may be nil.
	Simulator *simulator.Client
	// Authorize returns the name of a request's user, which is empty if unknown, or an error that
	// explains to the user why they lack the permission. If nil, all requests are allowed.
	Authorize func(r *http.Request, p Permission) (user string, err error)
	// Logger logs server-side errors. If nil, nothing is logged.
	Logger *slog.Logger
}

type site struct {
	Config
	templates map[string]*template.Template
}

// New validates cfg and returns the handler for all paths under Path.
func New(cfg Config) (http.Handler, error) {
	if cfg.Store == nil {
		return nil, errors.New("order pages: missing Store")
	}
	if !validConsoleURL(cfg.ConsoleURL) {
		return nil, fmt.Errorf("order pages: invalid console URL %q; use one such as https://ebb.example.com", cfg.ConsoleURL)
	}
	if cfg.Authorize == nil {
		cfg.Authorize = func(*http.Request, Permission) (string, error) { return "", nil }
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	s := &site{Config: cfg}
	if err := s.loadTemplates(); err != nil {
		return nil, fmt.Errorf("order pages: %w", err)
	}
	return withSecurityHeaders(s.routes()), nil
}

func validConsoleURL(text string) bool {
	if text == "" || text == "/" {
		return true
	}
	u, err := url.Parse(text)
	if err != nil {
		return false
	}
	return (u.Scheme == "http" || u.Scheme == "https") && u.Host != "" && !strings.ContainsAny(text, "?#")
}

// A handler either writes a response or returns an error.
type handler func(http.ResponseWriter, *http.Request) error

func (s *site) routes() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /sample/{$}", s.require(View, s.listOrders))
	mux.Handle("GET /sample/orders/new", s.require(ChangeOrders, s.showOrderForm))
	mux.Handle("POST /sample/orders", s.require(ChangeOrders, s.createOrder))
	mux.Handle("GET /sample/orders/{id}", s.require(View, s.showOrder))
	mux.Handle("POST /sample/orders/{id}/ship", s.require(ChangeOrders, s.setStatus(order.StatusShipped)))
	mux.Handle("POST /sample/orders/{id}/deliver", s.require(ChangeOrders, s.setStatus(order.StatusDelivered)))
	mux.Handle("POST /sample/orders/{id}/cancel", s.require(ChangeOrders, s.cancelOrder))
	if s.Simulator != nil {
		mux.Handle("GET /sample/simulator", s.require(View, s.showSimulator))
		mux.Handle("POST /sample/simulator", s.require(ChangeSimulator, s.changeRates))
		mux.Handle("GET /sample/incidents", s.require(View, s.showIncidents))
		mux.Handle("POST /sample/incidents/{name}", s.require(ChangeSimulator, s.stageIncident))
	}
	mux.HandleFunc("GET /sample/assets/{name}", s.serveAsset)
	mux.HandleFunc("GET /sample/", func(w http.ResponseWriter, r *http.Request) { s.fail(w, r, errNotFound) })

	guard := http.NewCrossOriginProtection()
	guard.SetDenyHandler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { s.fail(w, r, errCrossOrigin) }))
	return guard.Handler(mux)
}

// require returns a handler that calls handle if the user has the permission, and responds to its
// error.
func (s *site) require(p Permission, handle handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, err := s.Authorize(r, p); err != nil {
			s.fail(w, r, &statusError{http.StatusForbidden, err})
			return
		}
		r.Body = http.MaxBytesReader(w, r.Body, maxFormSize)
		if err := handle(w, r); err != nil {
			s.fail(w, r, err)
		}
	})
}

func withSecurityHeaders(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		theme.SetSecurityHeaders(w.Header())
		next.ServeHTTP(w, r)
	})
}
