package console_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/console"
	"github.com/ebbline/ebb/console/signin"
	"github.com/ebbline/ebb/embedded/simulator"
	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/producer/order"
	"github.com/ebbline/ebb/producer/orderpages"
	"github.com/ebbline/ebb/producer/postgres"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/orders"
)

func TestMain(m *testing.M) { testkit.Main(m) }

type fixture struct {
	*testing.T
	pool      *pgxpool.Pool
	sagas     *sagastore.Store
	console   *console.Console
	orders    *postgres.Store
	simulator *simulator.Simulator
}

func setup(t *testing.T) fixture {
	t.Helper()
	pool := testkit.Pool(t, testkit.DB(t, postgres.Migrate, sagastore.Migrate, testkit.SampleSource))
	sagas, err := sagastore.Open(sagastore.Config{Env: testkit.Env(pool), Encoder: orders.Encoder{}})
	require.NoError(t, err)
	store, err := postgres.New(postgres.Config{Pool: pool, Encoder: orders.Encoder{}})
	require.NoError(t, err)
	sim, err := simulator.Open(simulator.Config{LedgerPath: filepath.Join(t.TempDir(), "ledger"), NoSync: true})
	require.NoError(t, err)
	t.Cleanup(func() { _ = sim.Close() })
	at := httptest.NewServer(sim.Handler())
	t.Cleanup(at.Close)
	status := inspect.StatusConfig{Pool: pool, Store: sagas, Slot: "none", Sample: postgres.Inspector{Pool: pool}}
	return fixture{t, pool, sagas, newConsole(t, console.Config{
		StatusConfig: status, Sample: orderpages.Service{Orders: store, Ebb: status, CurrencyScale: orders.Scale},
		Simulator: simulator.NewClient(at.URL, at.Client()),
	}), store, sim}
}

// newConsole returns a console that does not use Kafka.
func newConsole(t testing.TB, cfg console.Config) *console.Console {
	t.Helper()
	cfg.Backfill = func(context.Context, *sagastore.Version, time.Time, time.Time) error { return nil }
	cfg.Outcome = func(context.Context, *kgo.Record) error { return nil }
	c, err := console.New(cfg)
	require.NoError(t, err)
	return c
}

type response struct {
	status int
	header http.Header
	text   string
}

func call(t *testing.T, h http.Handler, method, path string, form url.Values, headers ...string) response {
	t.Helper()
	ctx := signin.WithUser(t.Context(), signin.User{Name: "operator-1", Role: signin.Admin})
	r := httptest.NewRequestWithContext(ctx, method, path, strings.NewReader(form.Encode()))
	if form != nil {
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	for i := 0; i+1 < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	a := response{status: w.Code, header: w.Header(), text: w.Body.String()}
	a.requireSecure(t)
	document.Check(t, r, form.Encode(), w)
	return a
}

var (
	inlineScript = regexp.MustCompile(`(?i)<script[^>]*>[^<]|<style|\sstyle=|\son[a-z]+=|javascript:`)
	reference    = regexp.MustCompile(`(?:src|href|action)="([^"]*)"`)
)

// requireSecure checks that a response has the security headers, no inline scripts or styles, and
// no references to other hosts.
func (a response) requireSecure(t *testing.T) {
	t.Helper()
	require.Contains(t, a.header.Get("Content-Security-Policy"), "default-src 'none'")
	require.NotContains(t, a.header.Get("Content-Security-Policy"), "unsafe")
	require.Equal(t, "nosniff", a.header.Get("X-Content-Type-Options"))
	require.Equal(t, "DENY", a.header.Get("X-Frame-Options"))
	require.Equal(t, "same-origin", a.header.Get("Referrer-Policy"))
	if !strings.HasPrefix(a.header.Get("Content-Type"), "text/html") || !strings.HasPrefix(a.text, "<!doctype") {
		return
	}
	require.Equal(t, "no-store", a.header.Get("Cache-Control"))
	require.NotRegexp(t, inlineScript, a.text)
	for _, m := range reference.FindAllStringSubmatch(a.text, -1) {
		require.Regexp(t, `^(/($|[^/])|#)`, m[1], "reference to an external host")
	}
	require.NotContains(t, a.text, "ZgotmplZ")
	if !strings.Contains(a.text, `action="/api/simulator"`) { // the simulator has no audit log
		require.NotRegexp(t, `name="reason"[^>]* value=`, a.text, "the audit reason is prefilled")
	}
}

func (b fixture) get(path string) response { b.Helper(); return call(b.T, b.console, "GET", path, nil) }

func (b fixture) post(path string, form url.Values) response {
	b.Helper()
	return call(b.T, b.console, "POST", path, form)
}

func form(values ...string) url.Values {
	v := url.Values{"customerId": {"customer-1"}, "totalAmount": {"99.90"}, "currency": {"EUR"}, "shippingType": {"domestic"}}
	for i := 0; i+1 < len(values); i += 2 {
		v.Set(values[i], values[i+1])
	}
	return v
}

// create creates an order with the form and returns the path of its page.
func (b fixture) create(values ...string) string {
	b.Helper()
	a := b.post("/orders", form(values...))
	require.Equal(b.T, http.StatusSeeOther, a.status, a.text)
	return a.header.Get("Location")
}

func (b fixture) applyOutcome(path string, kind order.Trigger) {
	b.Helper()
	var id int64
	_, err := fmt.Sscanf(path, "/aggregates/order/%d", &id)
	require.NoError(b.T, err)
	o, err := b.orders.Get(b.Context(), id)
	require.NoError(b.T, err)
	_, err = b.orders.ApplyOutcomes(b.Context(),
		[]order.Outcome{{OrderID: id, SagaID: o.CreatedEvent, Kind: kind, Revision: o.SagaRevision + 1, Reason: "billing do parked: <why>"}})
	require.NoError(b.T, err)
}

func TestOrderForm_CreatesOrder(t *testing.T) {
	t.Parallel()
	b := setup(t)
	require.Contains(t, b.get("/orders").text, "No orders found")
	blank := b.get("/orders/new")
	require.Equal(t, 200, blank.status)
	key := regexp.MustCompile(`name="key" value="(page-[A-Z0-9]+)"`).FindStringSubmatch(blank.text)
	require.Len(t, key, 2)

	path := b.create("key", key[1], "customerId", " customer-7 ", "totalAmount", "0012.5", "currency", "eur")
	require.Equal(t, path, b.create("key", key[1], "customerId", "customer-7", "totalAmount", "12.50"),
		"resubmitting the form must not create a duplicate")
	require.Equal(t, path, b.get("/orders/1").header.Get("Location"))
	shown := b.get(path)
	require.Equal(t, 200, shown.status)
	require.Contains(t, shown.text, "customer-7")
	require.Contains(t, shown.text, "12.50 EUR")
	require.Contains(t, shown.text, "PENDING")
	require.Contains(t, shown.text, "no consumer has read its event yet")

	again := b.post("/orders", form("key", key[1], "totalAmount", "13"))
	require.Equal(t, 409, again.status)
	require.Contains(t, again.text, "already used to create an order")
	require.NotContains(t, again.text, key[1], "the form has a new key")
	require.NotEqual(t, path, b.create("key", "invalid key"))
	list := b.get("/orders").text
	require.Equal(t, 2, strings.Count(list, `id="order-`))
}

func TestOrderForm_ReportsInvalidFields(t *testing.T) {
	t.Parallel()
	b := setup(t)
	a := b.post("/orders", form("customerId", "", "totalAmount", `9.999"><script>`, "currency", "<b>", "shippingType", "express"))
	require.Equal(t, 400, a.status)
	for _, text := range []string{
		"Customer must not be empty", "Amount is not a decimal number", "Currency must be an ISO 4217 code", "Shipping must be",
		`value="9.999&#34;&gt;&lt;script&gt;"`, `value="&lt;B&gt;"`,
	} {
		require.Contains(t, a.text, text)
	}
	for amount, problem := range map[string]string{
		"0.001": "3 decimal places, the limit is 2", "-1": "negative", "0": "greater than 0", "": "not a decimal",
	} {
		require.Contains(t, b.post("/orders", form("totalAmount", amount)).text, problem, amount)
	}
	require.Contains(t, b.post("/orders", form("totalAmount", "1.5", "currency", "JPY")).text, "the limit is 0")
	require.Equal(t, 413, b.post("/orders", form("customerId", strings.Repeat("x", 70_000))).status)
	require.Equal(t, 400, call(t, b.console, "POST", "/orders", nil).status, "empty body")
	require.Contains(t, b.get("/orders").text, "No orders found")
}

func TestOrderList_PaginatesAndFilters(t *testing.T) {
	t.Parallel()
	b := setup(t)
	var paths []string
	for range 27 {
		paths = append(paths, b.create())
	}
	b.applyOutcome(paths[0], order.SagaParked)
	first := b.get("/orders").text
	require.Contains(t, first, `href="`+paths[26]+`"`)
	require.NotContains(t, first, `href="`+paths[1]+`"`)
	older := regexp.MustCompile(`id="older" href="([^"]+)"`).FindStringSubmatch(first)
	require.Len(t, older, 2)
	second := b.get(older[1]).text
	require.Contains(t, second, `href="`+paths[1]+`"`)
	require.Contains(t, second, `id="latest" href="/orders"`)
	require.NotContains(t, second, `id="older"`)

	flagged := b.get("/orders?attention=true").text
	require.Contains(t, flagged, `href="`+paths[0]+`"`)
	require.Contains(t, flagged, "needs attention")
	require.NotContains(t, flagged, `href="`+paths[1]+`"`)
	require.Contains(t, b.get("/orders?status=SHIPPED").text, "No orders found")
	for _, bad := range []string{"/orders?status=open", "/orders?before=x", "/orders?before=-1", "/orders?status=%zz"} {
		require.Equal(t, 400, b.get(bad).status, bad)
	}
}

func TestRoutes_CheckPathMethodAndOrigin(t *testing.T) {
	t.Parallel()
	b := setup(t)
	for _, path := range []string{"/nothing", "/orders/1", "/orders/0", "/orders/x", "/orders/01", "/assets/none.css", "/favicon.ico"} {
		a := b.get(path)
		require.Equal(t, 404, a.status, path)
		require.Contains(t, a.text, "</html>")
	}
	for path, allow := range map[string]string{"/": "GET", "/orders": "GET, POST", "/orders/1": "GET", "/orders/new": "GET"} {
		a := call(t, b.console, "PUT", path, nil)
		require.Equal(t, 405, a.status, path)
		require.Equal(t, allow, a.header.Get("Allow"), path)
	}
	for _, headers := range [][]string{{"Sec-Fetch-Site", "cross-site"}, {"Origin", "https://elsewhere.example"}, {"Origin", "null"}} {
		a := call(t, b.console, "POST", "/orders", form(), headers...)
		require.Equal(t, 403, a.status)
		require.Contains(t, a.text, "cross-origin request rejected")
	}
	require.Contains(t, b.get("/orders").text, "No orders found")
	require.Equal(t, 303, call(t, b.console, "POST", "/orders", form(), "Sec-Fetch-Site", "same-origin").status)
}

func TestAssets_Immutable(t *testing.T) {
	t.Parallel()
	b := setup(t)
	found := regexp.MustCompile(`"(/assets/[a-z]+\.(css|js|svg)\?v=[0-9a-f]{16})"`).FindAllStringSubmatch(b.get("/orders").text, -1)
	types := map[string]string{}
	for _, m := range found {
		a := b.get(m[1])
		require.Equal(t, 200, a.status)
		require.Contains(t, a.header.Get("Cache-Control"), "immutable")
		require.NotRegexp(t, `(?i)https?://[^w]|@import|url\(`, a.text, "asset references an external resource")
		types[m[2]] = a.header.Get("Content-Type")
	}
	require.Equal(t, map[string]string{"css": "text/css; charset=utf-8", "js": "text/javascript; charset=utf-8", "svg": "image/svg+xml"},
		types)
}

func TestRoles_ViewerIsReadOnly(t *testing.T) {
	t.Parallel()
	b := setup(t)
	for _, method := range []string{"GET", "POST"} {
		r := httptest.NewRequestWithContext(t.Context(), method, "/orders/new", nil)
		if method == "POST" {
			r.URL.Path = "/api/destinations/billing/pause"
		}
		for role, want := range map[signin.Role]int{signin.NoRole: 403, signin.Viewer: 403} {
			w := httptest.NewRecorder()
			b.console.ServeHTTP(w, r.WithContext(signin.WithUser(r.Context(), signin.User{Role: role})))
			require.Equal(t, want, w.Code, "%s %s by %s", method, r.URL.Path, role)
			require.Contains(t, w.Body.String(), "operator")
		}
	}
}
