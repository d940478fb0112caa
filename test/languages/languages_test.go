//go:build languages

package languages

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/doctest"
	"github.com/ebbline/ebb/test/fakeapi"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

func TestMain(m *testing.M) { harness.Main(m) }

const (
	// total has more digits than a float64, and a trailing zero.
	total = "12345678901234567.90"
	// order is not ASCII, so that a handler must verify the right bytes.
	order = "Zoë-1"
)

const exampleDir = "../../examples/other-languages"

// script returns the first script in a section of the example's README.
func script(t *testing.T, heading string) string {
	t.Helper()
	readme, err := os.ReadFile(filepath.Join(exampleDir, "README.md"))
	require.NoError(t, err)
	match := regexp.MustCompile("(?s)# " + heading + "\n.*?```sh\n(.*?)\n```").FindSubmatch(readme)
	require.NotNil(t, match, "the README has no script under %q", heading)
	return string(match[1])
}

func TestExample(t *testing.T) {
	for _, language := range []string{"Python", "Java", "Node"} {
		t.Run(language, func(t *testing.T) {
			s := startShop(t, language)
			s.checkFailedInsert()
			s.checkOrder()
			s.checkReplayedOutcomes()
			s.checkForgedOutcomes()
		})
	}
}

// shop is the example's service in one language, with its own installation of Ebb.
type shop struct {
	*testing.T
	url string
	db  *pgxpool.Pool

	mu       sync.Mutex
	outcomes []outcome // those that the service has accepted from Ebb
}

// outcome is a signed request of Ebb's webhook.
type outcome struct {
	header http.Header
	body   []byte
}

func startShop(t *testing.T, language string) *shop {
	t.Helper()
	bin := t.TempDir()
	require.NoError(t, os.Symlink(harness.Build(t), filepath.Join(bin, "ebb")))
	sh := doctest.New(t, bin)
	require.NoError(t, os.CopyFS(sh.Dir, os.DirFS(exampleDir)))
	// The last command runs the service. Those before it enter its directory and install its libraries.
	install, run, _ := strings.CutLast(script(t, language), "\n")
	sh.Run(install)

	leaveEmpty := func(context.Context, string) error { return nil }
	dsn := testkit.StartCluster(t, testkit.Databases{"shop": leaveEmpty}).DSN("shop")
	port := testkit.Port(t)
	s := &shop{T: t, url: fmt.Sprint("http://127.0.0.1:", port), db: testkit.Pool(t, dsn)}
	schema, err := os.ReadFile(filepath.Join(exampleDir, "schema.sql"))
	require.NoError(t, err)
	s.exec(string(schema))

	// The provider repeats the request, so its response has the amount that it was sent.
	payments := &fakeapi.API{Handler: func(r fakeapi.Request) fakeapi.Response { return fakeapi.JSON(http.StatusOK, r.Body) }}
	proxy := httptest.NewServer(http.HandlerFunc(s.recordOutcome))
	t.Cleanup(proxy.Close)
	secret := strings.TrimSpace(sh.Output(script(t, "Run it")))
	sh.Env = append(sh.Env, secret, fmt.Sprint("PORT=", port),
		"SHOP_DSN="+dsn, "SHOP_JDBC_URL="+jdbcURL(t, dsn), "SHOP_URL="+proxy.URL, "PAYMENTS_URL="+payments.Start(t))
	sh.Start(run)
	sh.Run("cd ..")
	sh.Start("ebb up --http 127.0.0.1:0")
	sh.Await("ebb status", "…\n…outbox, read by …\n…")
	testkit.Eventually(t, func() (bool, string) {
		return s.post("/outcomes", nil, []byte("{}")) == http.StatusUnauthorized, "the service does not refuse an unsigned outcome"
	})
	return s
}

func jdbcURL(t *testing.T, dsn string) string {
	t.Helper()
	cfg, err := pgx.ParseConfig(dsn)
	require.NoError(t, err)
	credentials := url.Values{"user": {cfg.User}, "password": {cfg.Password}}
	return fmt.Sprintf("jdbc:postgresql://%s:%d/%s?%s", cfg.Host, cfg.Port, cfg.Database, credentials.Encode())
}

// recordOutcome passes Ebb's request on to the service.
func (s *shop) recordOutcome(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	s.mu.Lock()
	defer s.mu.Unlock()
	status := s.post(r.URL.Path, r.Header, body)
	if status == http.StatusNoContent {
		s.outcomes = append(s.outcomes, outcome{r.Header.Clone(), body})
	}
	w.WriteHeader(status)
}

// accepted returns the first accepted outcome that has the state.
func (s *shop) accepted(state string) outcome {
	s.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	i := slices.IndexFunc(s.outcomes, func(o outcome) bool { return bytes.Contains(o.body, []byte(`"state":"`+state+`"`)) })
	require.GreaterOrEqual(s, i, 0, "no outcome is %s", state)
	return s.outcomes[i]
}

// post returns the status of the service's response, or 502 if there is none.
func (s *shop) post(path string, header http.Header, body []byte) int {
	request, err := http.NewRequestWithContext(s.Context(), http.MethodPost, s.url+path, bytes.NewReader(body))
	if err != nil {
		return http.StatusBadGateway
	}
	if header != nil {
		request.Header = header.Clone()
	}
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return http.StatusBadGateway
	}
	defer response.Body.Close()
	return response.StatusCode
}

func (s *shop) exec(sql string) {
	s.Helper()
	_, err := s.db.Exec(s.Context(), sql)
	require.NoError(s, err)
}

// orders returns the status and the charged amount of all orders.
func (s *shop) orders() (text string) {
	s.Helper()
	const sql = "SELECT coalesce(string_agg(concat_ws(' ', status, charged), ', '), '') FROM orders"
	require.NoError(s, s.db.QueryRow(s.Context(), sql).Scan(&text))
	return text
}

func (s *shop) awaitOrders(want string) {
	s.Helper()
	testkit.Eventually(s, func() (bool, string) { return s.orders() == want, s.orders() })
}

// checkFailedInsert checks that no order is stored without its event.
func (s *shop) checkFailedInsert() {
	s.exec("ALTER TABLE outbox ADD CHECK (aggregate_id <> 'refused')")
	require.Equal(s, http.StatusInternalServerError, s.post("/orders", nil, []byte("refused 1.00 EUR")))
	require.Empty(s, s.orders())
}

// checkOrder places an order and then cancels it.
func (s *shop) checkOrder() {
	require.Equal(s, http.StatusNoContent, s.post("/orders", nil, []byte(order+" "+total+" EUR")))
	s.awaitOrders("paid " + total)
	s.exec("INSERT INTO outbox (aggregate_id, event_type, payload) SELECT id, 'order.canceled', '{}' FROM orders")
	s.awaitOrders("closed")
}

func (s *shop) checkReplayedOutcomes() {
	replay := func(state string) {
		o := s.accepted(state)
		require.Equal(s, http.StatusNoContent, s.post("/outcomes", o.header, o.body))
	}
	replay("COMPLETED")
	require.Equal(s, "closed", s.orders(), "an older outcome")

	s.exec("UPDATE orders SET status = 'archived'")
	replay("COMPENSATED")
	require.Equal(s, "archived", s.orders(), "a duplicate")

	s.exec("UPDATE orders SET status = 'processing', event_id = DEFAULT, revision = 0")
	replay("COMPENSATED")
	require.Equal(s, "processing", s.orders(), "the outcome of an earlier attempt")
}

func (s *shop) checkForgedOutcomes() {
	o := s.accepted("COMPENSATED")
	forged := bytes.Replace(o.body, []byte("COMPENSATED"), []byte("COMPLETED"), 1)
	require.Equal(s, http.StatusUnauthorized, s.post("/outcomes", o.header, forged))

	malformed := o.header.Clone()
	malformed.Set("Webhook-Signature", "malformed")
	require.Equal(s, http.StatusUnauthorized, s.post("/outcomes", malformed, o.body))
}
