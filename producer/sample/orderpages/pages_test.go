package orderpages_test

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/producer/sample/order"
	"github.com/ebbline/ebb/producer/sample/orderpages"
	"github.com/ebbline/ebb/producer/sample/postgres"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/orders"
)

func TestMain(m *testing.M) { testkit.Main(m) }

const consoleURL = "https://ebb.example.com"

type fixture struct {
	*testing.T
	pages     http.Handler
	orders    *postgres.Store
	simulator *simulator.Simulator
}

// setup returns pages with an empty order store and a simulator. Each option may change their
// Config.
func setup(t *testing.T, options ...func(*orderpages.Config)) fixture {
	t.Helper()
	store := postgres.New(postgres.Config{Pool: testkit.Pool(t, testkit.DB(t, postgres.Migrate)), Encoder: orders.Encoder{}})
	sim, err := simulator.Open(simulator.Config{LedgerPath: filepath.Join(t.TempDir(), "ledger"), NoSync: true})
	require.NoError(t, err)
	t.Cleanup(func() { _ = sim.Close() })
	server := httptest.NewServer(sim.Handler())
	t.Cleanup(server.Close)
	cfg := orderpages.Config{Store: store, ConsoleURL: consoleURL, Simulator: simulator.NewClient(server.URL, server.Client())}
	for _, option := range options {
		option(&cfg)
	}
	pages, err := orderpages.New(cfg)
	require.NoError(t, err)
	return fixture{t, pages, store, sim}
}

type response struct {
	status int
	header http.Header
	text   string
}

// call sends a request with headers given as pairs of name and value.
func (b fixture) call(method, path string, form url.Values, headers ...string) response {
	b.Helper()
	r := httptest.NewRequestWithContext(b.Context(), method, path, strings.NewReader(form.Encode()))
	if form != nil {
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	for header := range slices.Chunk(headers, 2) {
		r.Header.Set(header[0], header[1])
	}
	w := httptest.NewRecorder()
	b.pages.ServeHTTP(w, r)
	a := response{status: w.Code, header: w.Header(), text: w.Body.String()}
	a.requireSecure(b.T)
	return a
}

func (b fixture) get(path string) response {
	b.Helper()
	return b.call("GET", path, nil)
}

func (b fixture) post(path string, form url.Values) response {
	b.Helper()
	return b.call("POST", path, form)
}

var (
	inlineScript = regexp.MustCompile(`(?i)<script[^>]*>[^<]|<style|\sstyle=|\son[a-z]+=|javascript:`)
	reference    = regexp.MustCompile(`(?:src|href|action)="([^"]*)"`)
)

// requireSecure checks that a response has the security headers, no inline scripts or styles, and
// no references to hosts other than the console's.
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
		require.Regexp(t, `^(#|/($|[^/])|`+consoleURL+`/)`, m[1], "reference to an external host")
	}
	require.NotContains(t, a.text, "ZgotmplZ")
}

func TestRoutes_CheckPathMethodAndOrigin(t *testing.T) {
	t.Parallel()
	b := setup(t)
	page := b.create()
	for _, path := range []string{"nothing", "orders/2", "orders/0", "orders/x", "orders/01", "orders/9223372036854775808"} {
		a := b.get("/sample/" + path)
		require.Equal(t, 404, a.status, path)
		require.Contains(t, a.text, "</html>")
	}
	require.Equal(t, 405, b.call("PUT", page, nil).status)
	require.Equal(t, 404, b.get(page+"/cancel").status, "a link cannot cancel an order")
	for _, path := range []string{"/sample/orders", page + "/cancel", page + "/ship", "/sample/simulator", "/sample/incidents/outage"} {
		for _, headers := range [][]string{{"Sec-Fetch-Site", "cross-site"}, {"Origin", "https://elsewhere.example"}, {"Origin", "null"}} {
			a := b.call("POST", path, form(), headers...)
			require.Equal(t, 403, a.status, path)
			require.Contains(t, a.text, "cross-origin request rejected")
		}
	}
	require.Equal(t, 404, b.get("/sample/orders/2").status)
	require.Equal(t, 303, b.call("POST", "/sample/orders", form(), "Sec-Fetch-Site", "same-origin").status)
}

func TestPages_LoadTheirAssets(t *testing.T) {
	t.Parallel()
	b := setup(t)
	assets := regexp.MustCompile(`/sample/assets/[a-z.]+`).FindAllString(b.get("/sample/").text, -1)
	require.NotEmpty(t, assets)
	for _, path := range assets {
		require.Equal(t, 200, b.get(path).status, path)
	}
}

func TestPages_EscapeValues(t *testing.T) {
	t.Parallel()
	const evil = `<script>alert(1)</script>"'>`
	b := setup(t)
	page := b.create("customerId", evil)
	b.applyOutcome(page, order.SagaParked)
	for _, path := range []string{"/sample/", page, "/sample/?customer=" + url.QueryEscape(evil)} {
		text := b.get(path).text
		require.Contains(t, text, "&lt;script&gt;alert(1)", path)
		require.Contains(t, text, "billing do needs action: &lt;why&gt;", path)
		require.NotContains(t, text, "<script>alert", path)
	}
}

func TestPages_RejectInputTheyCannotApply(t *testing.T) {
	t.Parallel()
	b := setup(t)
	page := b.create()
	for _, query := range []string{"custmer=a", "customer=a&customer=b", "customer=a%00", "customer=a%ff", "attention=maybe"} {
		require.Equal(t, 400, b.get("/sample/?"+query).status, query)
	}
	require.Equal(t, 400, b.post("/sample/orders", form("discount", "5")).status)
	require.Equal(t, 400, b.post("/sample/orders", form("customerId", "a\x00")).status)
	require.Equal(t, 400, b.post(page+"/cancel", url.Values{"reason": {"a\xff"}}).status)
}

func TestPages_LinkToConsole(t *testing.T) {
	t.Parallel()
	for base, want := range map[string]string{
		"/": "/aggregates/order/1", consoleURL + "/": consoleURL + "/aggregates/order/1", "": "",
	} {
		b := setup(t, func(cfg *orderpages.Config) { cfg.ConsoleURL = base })
		text := b.get(b.create()).text
		if want == "" {
			require.NotRegexp(t, `id="(sagas|console)"`, text)
		} else {
			require.Contains(t, text, `id="sagas" href="`+want+`"`)
		}
	}
	for _, base := range []string{"localhost:8080", "javascript:alert(1)", "https://ebb.example.com/?a=b"} {
		_, err := orderpages.New(orderpages.Config{Store: failingStore{}, ConsoleURL: base})
		require.ErrorContains(t, err, "invalid console URL", base)
	}
}

func TestPages_RequirePermissions(t *testing.T) {
	t.Parallel()
	granted := []orderpages.Permission{orderpages.View, orderpages.ChangeOrders}
	b := setup(t, func(cfg *orderpages.Config) {
		cfg.Authorize = func(_ *http.Request, p orderpages.Permission) (string, error) {
			if !slices.Contains(granted, p) {
				return "", errors.New("kim may not do this")
			}
			return "kim", nil
		}
	})
	page := b.create()
	require.NotContains(t, b.get(page).text, "disabled")
	require.Contains(t, b.get("/sample/simulator").text, `id="save" disabled`)
	require.Equal(t, 403, b.post("/sample/simulator", url.Values{"rejection:billing": {"1"}}).status)
	require.Contains(t, b.get("/sample/incidents").text, `id="outage-button" disabled`)
	require.Equal(t, 403, b.post("/sample/incidents/outage", url.Values{}).status)

	granted = []orderpages.Permission{orderpages.View, orderpages.ChangeSimulator}
	require.Equal(t, 403, b.post("/sample/incidents/outage", url.Values{}).status, "an incident places orders")

	granted = []orderpages.Permission{orderpages.View}
	require.Contains(t, b.get(page).text, `id="cancel" disabled`)
	require.NotContains(t, b.get("/sample/").text, "New order")
	require.Contains(t, b.get("/sample/orders/new").text, "kim may not do this")
	for _, path := range []string{"/sample/orders", page + "/ship", page + "/deliver", page + "/cancel"} {
		require.Equal(t, 403, b.post(path, url.Values{}).status, path)
	}

	granted = nil
	for _, path := range []string{"/sample/", page, "/sample/simulator", "/sample/incidents"} {
		require.Equal(t, 403, b.get(path).status, path)
	}
}

// failingStore is an order store whose methods all return err.
type failingStore struct {
	err error
}

func (s failingStore) Create(context.Context, order.New, order.Request) (order.Result, error) {
	return order.Result{}, s.err
}

func (s failingStore) UpdateStatus(context.Context, int64, order.Status, order.Request) (order.Result, error) {
	return order.Result{}, s.err
}

func (s failingStore) Cancel(context.Context, int64, string, order.Request) (order.Result, error) {
	return order.Result{}, s.err
}

func (s failingStore) Get(context.Context, int64) (order.Order, error) { return order.Order{}, s.err }

func (s failingStore) List(context.Context, order.Filter) ([]order.Order, int64, error) {
	return nil, 0, s.err
}

func TestPages_StoreErrors(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		err    error
		status int
		text   string
	}{
		"down":     {&order.UnavailableError{Err: errors.New("secret-host rejected")}, 503, "nothing was changed"},
		"in doubt": {&order.UnavailableError{InDoubt: true, Err: errors.New("secret-host cut")}, 503, "may have been saved"},
		"bug":      {errors.New("secret-host: column missing"), 500, "log for details"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var log strings.Builder
			b := setup(t, func(cfg *orderpages.Config) {
				cfg.Store = failingStore{tt.err}
				cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
			})
			sent := b.post("/sample/orders", form("key", "page-KEPT"))
			require.Equal(t, tt.status == 503, strings.Contains(sent.text, `value="page-KEPT"`), "the form keeps its idempotency key")
			for _, a := range []response{b.get("/sample/"), sent} {
				require.Equal(t, tt.status, a.status)
				require.Contains(t, a.text, tt.text)
				require.NotContains(t, a.text, "secret-host")
			}
			require.Contains(t, log.String(), "secret-host")
		})
	}
}
