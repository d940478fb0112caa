package console_test

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/console"
	"github.com/ebbline/ebb/internal/console/signin"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/keyring"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }

// encoder encodes Ebb's own events as JSON, so that the tests need no schema registry.
type encoder struct{}

func (encoder) Encode(_ context.Context, e schemas.Event) ([]byte, error) { return json.Marshal(e) }

type fixture struct {
	*testing.T
	pool    *pgxpool.Pool
	sagas   *sagastore.Store
	console *console.Console
}

// withoutSources returns a console with an empty database. It has the same privileges as in production.
func withoutSources(t *testing.T, keys keyring.Keyring) fixture {
	t.Helper()
	open := func(dsn string) inspect.StatusConfig {
		env := testkit.Env(testkit.Pool(t, dsn))
		store, err := sagastore.Open(sagastore.Config{Env: env, Encoder: encoder{}, Keyring: keys})
		require.NoError(t, err)
		return inspect.StatusConfig{Env: env, Store: store}
	}
	dsn := testkit.DB(t, sagastore.Migrate)
	owner := open(dsn)
	return fixture{t, owner.Pool, owner.Store, newConsole(t, console.Config{StatusConfig: open(dsn + "&role=ebb_console")})}
}

// bookingTopic is the topic of the source booking.
const bookingTopic = "booking.events"

// setup returns a console with the source booking and no destinations.
func setup(t *testing.T) fixture {
	t.Helper()
	b := withoutSources(t, keyring.Keyring{})
	b.registerSource("booking", guestFacts)
	return b
}

// registerSource registers a source that reads the topic NAME.events, with additional YAML keys.
func (b fixture) registerSource(name, keys string) {
	b.Helper()
	spec, err := sources.Parse(name+".yaml", fmt.Appendf(nil, "aggregate: %s\ntopic: %[1]s.events\n%s", name, keys))
	require.NoError(b, err)
	_, err = b.sagas.Definitions.RegisterSource(b.Context(), spec)
	require.NoError(b, err)
}

// ingestBooking delivers the create event of a new booking to a destination. Bookings are numbered
// from 1.
func (b fixture) ingestBooking(destination, body string) *sagastore.Event {
	b.Helper()
	var number int64
	require.NoError(b, b.pool.QueryRow(b.Context(), "SELECT coalesce(max(aggregate_id::bigint), 0) + 1 FROM ebb.sagas").Scan(&number))
	e := &sagastore.Event{
		ID: saga.ID(uuid.Must(uuid.NewV7())), Type: "placed", Aggregate: sagastore.Key{Type: "booking", ID: fmt.Sprint(number)},
		Version: 1, Body: []byte(body), CreatedAt: time.Now(),
	}
	_, err := b.sagas.Inbox.Ingest(b.Context(), sagastore.Poll{
		Reader:  sagastore.Reader{Name: "ebb." + destination, Destination: destination},
		Records: []sagastore.Record{{Position: sagastore.Position{Topic: bookingTopic, Offset: number}, Event: e}},
	})
	require.NoError(b, err)
	return e
}

// newConsole returns a console that does not use Kafka.
func newConsole(t testing.TB, cfg console.Config) *console.Console {
	t.Helper()
	cfg.Backfill = func(context.Context, *sagastore.Version, time.Time, time.Time) error { return nil }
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

// Each pattern begins with a literal, which makes it many times faster than an alternation. They expect lowercase text
// in which all white space is spaces.
var (
	inlineCode = []*regexp.Regexp{
		regexp.MustCompile(`<script[^>]*>[^<]`), regexp.MustCompile(`<style`), regexp.MustCompile(` style=`),
		regexp.MustCompile(` on[a-z]+=`), regexp.MustCompile(`javascript:`),
	}
	references = []*regexp.Regexp{
		regexp.MustCompile(` src="([^"]*)"`), regexp.MustCompile(` href="([^"]*)"`),
		regexp.MustCompile(` action="([^"]*)"`), regexp.MustCompile(` formaction="([^"]*)"`),
	}
	localReference  = regexp.MustCompile(`^(/($|[^/])|#)`)
	prefilledReason = regexp.MustCompile(`name="reason"[^>]* value=`)
	toSpaces        = strings.NewReplacer("\n", " ", "\r", " ", "\t", " ", "\f", " ")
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
	page := toSpaces.Replace(strings.ToLower(a.text))
	for _, pattern := range inlineCode {
		require.NotRegexp(t, pattern, page)
	}
	for _, pattern := range references {
		for _, m := range pattern.FindAllStringSubmatch(page, -1) {
			require.Regexp(t, localReference, m[1], "reference to an external host")
		}
	}
	require.NotContains(t, a.text, "ZgotmplZ")
	if a.status == http.StatusOK { // a refused form keeps the user's own reason
		require.NotRegexp(t, prefilledReason, page, "the audit reason is prefilled")
	}
}

func (b fixture) get(path string) response { b.Helper(); return call(b.T, b.console, "GET", path, nil) }

func (b fixture) post(path string, form url.Values) response {
	b.Helper()
	return call(b.T, b.console, "POST", path, form)
}

func TestRoutes_CheckPathMethodAndOrigin(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.parked("timeout")
	for _, path := range []string{"/nothing", "/aggregates/booking/2", "/aggregates/booking/01", "/assets/none.css", "/favicon.ico"} {
		a := b.get(path)
		require.Equal(t, 404, a.status, path)
		require.Contains(t, a.text, "</html>")
	}
	for path, allow := range map[string]string{"/": "GET", "/api/operations": "GET, POST", "/aggregates/booking/1": "GET"} {
		a := call(t, b.console, "PUT", path, nil)
		require.Equal(t, 405, a.status, path)
		require.Equal(t, allow, a.header.Get("Allow"), path)
	}
	const pause = "/api/destinations/inventory/pause"
	form := url.Values{"reason": {"maintenance"}}
	for _, headers := range [][]string{{"Sec-Fetch-Site", "cross-site"}, {"Origin", "https://elsewhere.example"}, {"Origin", "null"}} {
		a := call(t, b.console, "POST", pause, form, headers...)
		require.Equal(t, 403, a.status)
		require.Contains(t, a.text, "Cross-origin request rejected")
	}
	require.Equal(t, 413, b.post(pause, url.Values{"reason": {strings.Repeat("x", 70_000)}}).status)
	require.Contains(t, b.get("/api/destinations/inventory").text, `"paused":false`)
	require.Equal(t, 303, call(t, b.console, "POST", pause, form, "Sec-Fetch-Site", "same-origin").status)
}

func TestConsole_LogsUnexpectedErrorsWithoutShowingThem(t *testing.T) {
	t.Parallel()
	b := setup(t)
	var log strings.Builder
	b.console.Logger = slog.New(slog.NewTextHandler(&log, nil))
	b.exec("DROP TABLE ebb.dead_letters CASCADE")
	a := b.get("/deadletters")
	require.Equal(t, 500, a.status)
	require.Contains(t, a.text, "see the console log")
	require.NotContains(t, a.text, "dead_letters")
	require.Contains(t, log.String(), "dead_letters")
}

func TestAssets_Immutable(t *testing.T) {
	t.Parallel()
	b := setup(t)
	found := regexp.MustCompile(`"(/assets/[a-z]+\.(css|js|svg)\?v=[0-9a-f]{16})"`).FindAllStringSubmatch(b.get("/").text, -1)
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
		r := httptest.NewRequestWithContext(t.Context(), method, "/operations/new", nil)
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
