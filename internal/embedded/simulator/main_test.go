package simulator

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) {
	if path := os.Getenv(childLedger); path != "" {
		serveUntilKilled(path)
	}
	goleak.VerifyTestMain(m)
}

// fixture is a simulator behind a test HTTP server.
type fixture struct {
	*Simulator
	url, path string
	http      *http.Client
}

func setup(t *testing.T, settings ...Settings) *fixture {
	return reopen(t, filepath.Join(t.TempDir(), "ledger"), settings...)
}

func reopen(t *testing.T, path string, settings ...Settings) *fixture {
	t.Helper()
	s, err := Open(Config{LedgerPath: path, Settings: Quiet()})
	require.NoError(t, err)
	for _, change := range settings {
		_, err := s.ChangeSettings(change)
		require.NoError(t, err)
	}
	server := httptest.NewServer(s.Handler())
	w := &fixture{s, server.URL, path, server.Client()}
	t.Cleanup(func() {
		_ = s.Close()
		server.Close()
	})
	return w
}

type result struct {
	status int
	header http.Header
	body   string
}

// at returns the raw text of the response field at path.
func (r result) at(t *testing.T, path ...string) string {
	t.Helper()
	raw := json.RawMessage(r.body)
	for _, name := range path {
		var m map[string]json.RawMessage
		require.NoError(t, json.Unmarshal(raw, &m), r.body)
		raw = m[name]
	}
	return strings.Trim(string(raw), `"`)
}

func (w *fixture) try(method, path, key, order, body string) (result, error) {
	req, err := http.NewRequest(method, w.url+path, strings.NewReader(body))
	if err != nil {
		return result{}, err
	}
	if key != "" {
		req.Header["Idempotency-key"] = []string{key} // non-canonical, so net/http does not retry
	}
	req.Header.Set("X-Aggregate-Id", order)
	resp, err := w.http.Do(req)
	if err != nil {
		return result{}, err
	}
	defer func() { _ = resp.Body.Close() }()
	data, err := io.ReadAll(resp.Body)
	return result{resp.StatusCode, resp.Header, string(data)}, err
}

func (w *fixture) call(t *testing.T, method, path, key, order, body string) result {
	t.Helper()
	r, err := w.try(method, path, key, order, body)
	require.NoError(t, err)
	return r
}

const bill = `{"amount":12345678901234567.90,"currency":"USD"}`

func (w *fixture) charge(t *testing.T, key, order string) result {
	t.Helper()
	return w.call(t, "POST", "/api/billing", key, order, bill)
}

func until(t *testing.T, what string, cond func() bool) {
	t.Helper()
	require.Eventually(t, cond, time.Minute, time.Millisecond, what)
}
