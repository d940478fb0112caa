package httpapi

import (
	"context"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"net/http"
	"strings"

	"github.com/ebbline/ebb/internal/parse/tracecontext"
	"github.com/ebbline/ebb/producer/sample/order"
	"github.com/ebbline/ebb/schemas"
)

// Store persists orders. It returns the errors defined in package order.
type Store interface {
	Create(ctx context.Context, n order.New, r order.Request) (order.Result, error)
	UpdateStatus(ctx context.Context, id int64, to order.Status, r order.Request) (order.Result, error)
	Cancel(ctx context.Context, id int64, reason string, r order.Request) (order.Result, error)
	SoftDelete(ctx context.Context, id int64) error
	Get(ctx context.Context, id int64) (order.Order, error)
	List(ctx context.Context, f order.Filter) (orders []order.Order, nextBefore int64, err error)
}

// Config configures an API.
type Config struct {
	// Store is required.
	Store Store
	// User authorizes a request. It returns the caller's name, which is empty if unknown, or an
	// error explaining why access is denied. If nil, all requests are allowed.
	User func(*http.Request) (name string, err error)
	// Logger logs server-side errors. If nil, logging is disabled.
	Logger *slog.Logger
}

// API is the HTTP handler for the orders API. Use New to create one.
type API struct {
	cfg   Config
	mux   *http.ServeMux
	guard *http.CrossOriginProtection
}

// New returns an API that serves all paths under /api/orders.
func New(cfg Config) *API {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	if cfg.User == nil {
		cfg.User = func(*http.Request) (string, error) { return "", nil }
	}
	a := &API{cfg: cfg, mux: http.NewServeMux(), guard: http.NewCrossOriginProtection()}
	a.route("/api/orders", methods{http.MethodPost: a.create, http.MethodGet: a.list})
	a.route("/api/orders/{id}", methods{http.MethodGet: a.get, http.MethodDelete: a.remove})
	a.route("/api/orders/{id}/status", methods{http.MethodPut: a.updateStatus})
	a.route("/api/orders/{id}/cancel", methods{http.MethodPost: a.cancel, http.MethodDelete: a.cancel})
	a.mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		a.fail(w, r, notFound.problem("no such path"))
	})
	return a
}

// ServeHTTP implements http.Handler. It rejects cross-origin writes, because any site can make a
// browser send a cancel request with no body.
func (a *API) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if err := a.guard.Check(r); err != nil {
		a.fail(w, r, crossOrigin.problem("cross-origin browser requests cannot modify orders"))
		return
	}
	if _, err := a.cfg.User(r); err != nil {
		a.fail(w, r, forbidden.problem("%s", err))
		return
	}
	a.mux.ServeHTTP(w, r)
}

// methods maps HTTP methods to the handlers for a path. A handler either writes a response or
// returns an error.
type methods map[string]func(http.ResponseWriter, *http.Request) error

func (a *API) route(path string, handlers methods) {
	var allowed []string
	for _, method := range []string{http.MethodGet, http.MethodPost, http.MethodPut, http.MethodDelete} {
		handle, ok := handlers[method]
		if !ok {
			continue
		}
		allowed = append(allowed, method)
		if method == http.MethodGet {
			allowed = append(allowed, http.MethodHead) // the mux calls the same handler
		}
		a.mux.HandleFunc(method+" "+path, func(w http.ResponseWriter, r *http.Request) {
			if err := handle(w, r); err != nil {
				a.fail(w, r, err)
			}
		})
	}
	allow := strings.Join(allowed, ", ")
	a.mux.HandleFunc(path, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Allow", allow)
		a.fail(w, r, methodNotAllowed.problem("allowed methods: %s", allow))
	})
}

func (a *API) create(w http.ResponseWriter, r *http.Request) error {
	b, err := readBody(w, r, true)
	if err != nil {
		return err
	}
	n, err := a.newOrder(b)
	if err != nil {
		return err
	}
	request, err := newRequest(r, b.raw, http.StatusCreated)
	if err != nil {
		return err
	}
	result, err := a.cfg.Store.Create(r.Context(), n, request)
	if err != nil {
		return err
	}
	w.Header().Set("Location", fmt.Sprintf("/api/orders/%d", result.Order.ID))
	return writeResult(w, result)
}

// newOrder parses an order from the body and reports all validation errors together.
func (a *API) newOrder(b *body) (order.New, error) {
	n := order.New{
		CustomerID:   b.text("customerId"),
		Currency:     b.text("currency"),
		ShippingType: order.ShippingType(b.text("shippingType")),
	}
	scale, known := schemas.CurrencyScale(n.Currency)
	if !known {
		b.report("currency", "must be an ISO 4217 currency code with a defined minor unit, such as EUR")
		scale = order.MaxScale // still validate the rest of the amount
	}
	n.Amount = b.amount("totalAmount", scale)
	n.Lines = b.lines(scale)
	n.Metadata = b.metadata()
	b.rejectUnknown("customerId", "totalAmount", "currency", "shippingType", "lines", "metadata")
	b.merge(n.Validate())
	return n, b.err(true)
}

func (a *API) updateStatus(w http.ResponseWriter, r *http.Request) error {
	id, err := pathID(r)
	if err != nil {
		return err
	}
	b, err := readBody(w, r, true)
	if err != nil {
		return err
	}
	to := order.Status(b.text("status"))
	b.rejectUnknown("status")
	if _, err := order.CommandFor(to); err != nil {
		b.merge(err)
	}
	if err := b.err(true); err != nil {
		return err
	}
	request, err := newRequest(r, b.raw, http.StatusOK)
	if err != nil {
		return err
	}
	result, err := a.cfg.Store.UpdateStatus(r.Context(), id, to, request)
	if err != nil {
		return err
	}
	return writeResult(w, result)
}

// defaultReason is used when a cancel request does not specify a reason.
const defaultReason = "canceled by request"

func (a *API) cancel(w http.ResponseWriter, r *http.Request) error {
	id, err := pathID(r)
	if err != nil {
		return err
	}
	b, err := readBody(w, r, false)
	if err != nil {
		return err
	}
	reason := defaultReason
	if b.has("reason") {
		reason = b.text("reason")
		b.merge(order.CheckReason(reason))
	}
	b.rejectUnknown("reason")
	if err := b.err(true); err != nil {
		return err
	}
	request, err := newRequest(r, b.raw, http.StatusOK)
	if err != nil {
		return err
	}
	request.By, err = a.cfg.User(r)
	if err != nil {
		return err
	}
	result, err := a.cfg.Store.Cancel(r.Context(), id, reason, request)
	if err != nil {
		return err
	}
	return writeResult(w, result)
}

func (a *API) remove(w http.ResponseWriter, r *http.Request) error {
	id, err := pathID(r)
	if err != nil {
		return err
	}
	if err := a.cfg.Store.SoftDelete(r.Context(), id); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

func (a *API) get(w http.ResponseWriter, r *http.Request) error {
	id, err := pathID(r)
	if err != nil {
		return err
	}
	o, err := a.cfg.Store.Get(r.Context(), id)
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, newOrderView(o))
}

func (a *API) list(w http.ResponseWriter, r *http.Request) error {
	filter, err := parseFilter(r.URL.RawQuery)
	if err != nil {
		return err
	}
	orders, next, err := a.cfg.Store.List(r.Context(), filter)
	if err != nil {
		return err
	}
	page := pageView{Orders: make([]orderView, len(orders))}
	for i, o := range orders {
		page.Orders[i] = newOrderView(o)
	}
	if next != 0 {
		path := nextPath(r.URL.Query(), next)
		page.NextBefore = &next
		page.Next = &path
		w.Header().Set("Link", "<"+path+`>; rel="next"`)
	}
	return writeJSON(w, http.StatusOK, page)
}

// newRequest returns the request's idempotency key, hash and trace parent.
func newRequest(r *http.Request, raw []byte, status int) (order.Request, error) {
	key, err := idempotencyKey(r)
	if err != nil {
		return order.Request{}, err
	}
	hash := sha256.New()
	hash.Write([]byte(r.Method + " " + r.URL.Path + "\n"))
	hash.Write(raw)
	return order.Request{
		Key: key, Hash: [32]byte(hash.Sum(nil)), TraceParent: traceParent(r),
		Respond: func(o order.Order) order.Response { return newResponse(o, status) },
	}, nil
}

func idempotencyKey(r *http.Request) (string, error) {
	values := r.Header.Values("Idempotency-Key")
	if len(values) == 0 {
		return "", nil
	}
	invisible := func(c rune) bool { return c <= ' ' || c > '~' }
	if key := values[0]; len(values) == 1 && key != "" && len(key) <= order.MaxKey && !strings.ContainsFunc(key, invisible) {
		return key, nil
	}
	return "", invalid(false, []order.Problem{{
		Field:  "Idempotency-Key",
		Detail: fmt.Sprintf("must be a single header of 1 to %d visible ASCII characters", order.MaxKey),
	}})
}

func traceParent(r *http.Request) string {
	value := r.Header.Get("traceparent")
	if _, ok := tracecontext.Parse(value); !ok {
		return ""
	}
	return value
}
