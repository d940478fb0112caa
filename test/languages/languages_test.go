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

const paymentsFile = `destination: payments
on: order.placed
base_url: "${env:PAYMENTS_URL}"
idempotent: true
request: { url: /payments, body: { amount: "{{ event.total }}" } }
result: &ok [{ succeeded: status == 200 }]
undo: { method: POST, url: /refunds, result: *ok }
`

func TestRecipe(t *testing.T) {
	for _, language := range []struct{ name, install, run string }{
		{
			"Python",
			"python3 -m venv venv && venv/bin/pip install --quiet 'psycopg[binary]==3.3.11' standardwebhooks==1.4.2",
			"venv/bin/python server.py",
		},
		{
			"Java",
			"mvn --quiet --batch-mode dependency:copy-dependencies -DoutputDirectory=lib && javac -cp 'lib/*' Shop.java Server.java",
			"java -cp '.:lib/*' Server",
		},
		{"Node", "npm install --prefix . --silent --ignore-scripts pg@8.23.1 standardwebhooks@1.4.2", "node server.mjs"},
	} {
		t.Run(language.name, func(t *testing.T) {
			s := startShop(t, language.install, language.run)
			s.checkFailedInsert()
			s.checkOrder()
			s.checkReplayedOutcomes()
			s.checkForgedOutcomes()
		})
	}
}

// shop is the recipe's service in one language, with its own installation of Ebb.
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

func startShop(t *testing.T, install, run string) *shop {
	t.Helper()
	page, err := os.ReadFile("../../docs/recipes/other-languages.md")
	require.NoError(t, err)
	recipe, err := doctest.ParseRecipe(string(page))
	require.NoError(t, err)
	bin := t.TempDir()
	require.NoError(t, os.Symlink(harness.Build(t), filepath.Join(bin, "ebb")))
	sh := doctest.New(t, bin)
	require.NoError(t, recipe.WriteProject(sh.Dir, ""))
	require.NoError(t, os.CopyFS(sh.Dir, os.DirFS("testdata")))
	sh.Run("mkdir consumers && cat >consumers/payments.yaml <<'END'\n" + paymentsFile + "END")
	sh.Run(install)

	leaveEmpty := func(context.Context, string) error { return nil }
	dsn := testkit.StartCluster(t, testkit.Databases{"shop": leaveEmpty}).DSN("shop")
	port := testkit.Port(t)
	s := &shop{T: t, url: fmt.Sprint("http://127.0.0.1:", port), db: testkit.Pool(t, dsn)}
	schema, err := os.ReadFile(filepath.Join(sh.Dir, "schema.sql"))
	require.NoError(t, err)
	s.exec(string(schema))

	// The provider repeats the request, so its response has the amount that it was sent.
	payments := &fakeapi.API{Handler: func(r fakeapi.Request) fakeapi.Response { return fakeapi.JSON(http.StatusOK, r.Body) }}
	proxy := httptest.NewServer(http.HandlerFunc(s.recordOutcome))
	t.Cleanup(proxy.Close)
	createSecret := regexp.MustCompile("(?s)```sh\n(.*?)```").FindSubmatch(page)[1]
	sh.Env = append(sh.Env, strings.TrimSpace(sh.Output(string(createSecret))), fmt.Sprint("PORT=", port),
		"SHOP_DSN="+dsn, "SHOP_JDBC_URL="+jdbcURL(t, dsn), "SHOP_URL="+proxy.URL, "PAYMENTS_URL="+payments.Start(t))
	sh.Start(run)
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
