package signin_test

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/console/signin"
)

const (
	adaToken = "a7c41e9b03d85f26c1b0e47a9d3f5c82"
	bobToken = "b2e90d6f4a17c853e6f1a09b7d24c5e3"
)

// write writes a users file.
func write(t *testing.T, format string, args ...any) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "users.yaml")
	require.NoError(t, os.WriteFile(path, fmt.Appendf(nil, format, args...), 0o600))
	return path
}

func config(path string) signin.Config {
	return signin.Config{UsersFile: path, AnonymousName: "anonymous", Revocations: &revocations{}, Logger: slog.New(slog.DiscardHandler)}
}

type revocations struct{ sync.Map }

func (r *revocations) Revoke(_ context.Context, id string) error {
	r.Store(id, true)
	return nil
}

func (r *revocations) IsRevoked(_ context.Context, id string) (bool, error) {
	_, ok := r.Load(id)
	return ok, nil
}

func hash(token string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(token))) }

// protected returns a handler behind a Gate. It echoes the user, and responds with 403 if a viewer
// attempts a write.
func protected(t *testing.T, path string) http.Handler {
	t.Helper()
	return protectedBy(t, config(path))
}

func protectedBy(t *testing.T, cfg signin.Config) http.Handler {
	t.Helper()
	gate, err := signin.NewGate(cfg)
	require.NoError(t, err)
	return gate.Handler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		required := signin.Viewer
		if r.Method != http.MethodGet {
			required = signin.Operator
		}
		if err := signin.Require(r.Context(), required); err != nil {
			http.Error(w, err.Error(), http.StatusForbidden)
			return
		}
		u := signin.UserOf(r.Context())
		_, _ = fmt.Fprint(w, u.Name, " ", u.Role)
	}))
}

// send sends a request from 192.0.2.1. headers holds alternating names and values.
func send(h http.Handler, method, path string, headers ...string) (int, string, http.Header) {
	r := httptest.NewRequest(method, path, nil)
	for i := 0; i < len(headers); i += 2 {
		r.Header.Add(headers[i], headers[i+1])
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	text, _ := io.ReadAll(w.Result().Body)
	return w.Code, strings.TrimSpace(string(text)), w.Header()
}

func TestGate_AllowsAllWithoutUsersFile(t *testing.T) {
	t.Parallel()
	status, text, _ := send(protected(t, ""), "POST", "/")
	require.Equal(t, http.StatusOK, status)
	require.Equal(t, "anonymous admin", text)
}

func TestTokens(t *testing.T) {
	t.Parallel()
	path := write(t, `users:
  - { name: ada, role: operator, token_sha256: %s }
  - { name: bob, role: viewer, token_sha256: %s }
  - { name: eve, role: admin }
`, hash(adaToken), hash(bobToken))
	h := protected(t, path)
	basic := func(name, token string) string {
		r := httptest.NewRequest("GET", "/", nil)
		r.SetBasicAuth(name, token)
		return r.Header.Get("Authorization")
	}
	for _, c := range []struct {
		method, authorization string
		status                int
		text                  string
	}{
		{"POST", "Bearer " + adaToken, http.StatusOK, "ada operator"},
		{"POST", basic("ada", adaToken), http.StatusOK, "ada operator"},
		{"GET", "Bearer " + bobToken, http.StatusOK, "bob viewer"},
		{"POST", "Bearer " + bobToken, http.StatusForbidden, "the operator role is required, but bob has the viewer role"},
		{"GET", basic("ada", bobToken), http.StatusUnauthorized, "not signed in"},
		{"GET", "Bearer " + hash(adaToken), http.StatusUnauthorized, "not signed in"},
		{"GET", basic("eve", ""), http.StatusUnauthorized, "not signed in"},
		{"GET", "", http.StatusUnauthorized, "not signed in"},
	} {
		status, text, header := send(h, c.method, "/", "Authorization", c.authorization)
		require.Equal(t, c.status, status, "%s %s: %s", c.method, c.authorization, text)
		require.Contains(t, text, c.text)
		require.Equal(t, c.status == http.StatusUnauthorized, header.Get("WWW-Authenticate") != "")
	}
	_, text, header := send(h, "POST", "/api/operations")
	require.Equal(t, "application/problem+json", header.Get("Content-Type"))
	require.Contains(t, text, `"status":401`)

	// Changes to the file take effect immediately, and an invalid file is ignored.
	require.NoError(t, os.WriteFile(path, []byte("users: [{ name: bob, role: boss }]"), 0o600))
	_, text, _ = send(h, "GET", "/", "Authorization", "Bearer "+adaToken)
	require.Equal(t, "ada operator", text)
	require.NoError(t, os.WriteFile(path, fmt.Appendf(nil, "users: [{ name: bob, role: admin, token_sha256: %s }]", hash(bobToken)), 0o600))
	_, text, _ = send(h, "GET", "/", "Authorization", "Bearer "+bobToken)
	require.Equal(t, "bob admin", text)
	status, _, _ := send(h, "GET", "/", "Authorization", "Bearer "+adaToken)
	require.Equal(t, http.StatusUnauthorized, status)
}

func TestGate_TrustedProxyHeader(t *testing.T) {
	t.Parallel()
	const file = `users: [{ name: Ada@example.com, role: operator }, { name: hooks, role: callback, destinations: [pay], token_sha256: %s }]
proxy: { header: X-Forwarded-User, from: [%s] }`
	trusted := protected(t, write(t, file, hash(adaToken), "10.0.0.0/8, 192.0.2.1/32"))
	foreign := protected(t, write(t, file, hash(adaToken), "10.0.0.0/8"))
	for _, c := range []struct {
		h       http.Handler
		headers []string
		status  int
		text    string
	}{
		{trusted, []string{"X-Forwarded-User", "ada@example.com", "Authorization", "Basic YWRhOnB3"}, http.StatusOK, "ada@example.com operator"},
		{trusted, []string{"X-Forwarded-User", "bob@example.com"}, http.StatusForbidden, `"bob@example.com" has no role`},
		{trusted, []string{"X-Forwarded-User", "hooks"}, http.StatusForbidden, `"hooks" has no role`},
		{
			trusted, []string{"X-Forwarded-User", "ada@example.com", "X-Forwarded-User", "bob@example.com"},
			http.StatusUnauthorized, "not signed in",
		},
		{trusted, nil, http.StatusUnauthorized, "not signed in"},
		{foreign, []string{"X-Forwarded-User", "ada@example.com"}, http.StatusUnauthorized, "not signed in"},
	} {
		status, text, _ := send(c.h, "POST", "/", c.headers...)
		require.Equal(t, c.status, status, "%v: %s", c.headers, text)
		require.Contains(t, text, c.text)
	}
}

// Validation errors must name the field and the expected value.
func TestNewGate_RejectsInvalidUsersFile(t *testing.T) {
	t.Parallel()
	const user = "users: [{ name: ada, role: admin }]\n"
	for text, want := range map[string]string{
		"":                       "the file is empty; add at least one user",
		"users: [{ name: ada }]": `users[0].role: invalid role ""; use viewer, operator, admin, callback or outcomes`,
		"users: [{ name: hooks, role: callback }]":                   "users[0].token_sha256 is required for the callback role",
		"users: [{ name: hooks, role: callback, destinations: [] }]": "users[0].destinations is required for the callback role",
		"users: [{ name: ada, role: admin, destinations: [pay] }]":   "users[0].destinations applies only to the callback role",
		"users: [{ name: shop, role: outcomes }]":                    "users[0].token_sha256 is required for the outcomes role",
		"users: [{ name: shop, role: outcomes, sources: [] }]":       "users[0].sources is required for the outcomes role",
		"users: [{ name: shop, role: outcomes, sources: [''] }]":     "users[0].sources: a name is empty",
		"users: [{ name: ada, role: viewer, sources: [order] }]":     "users[0].sources applies only to the outcomes role",
		"users: [{ role: admin }]":                                   "users[0]: exactly one of name and group is required",
		"user: []":                                                   `unknown field "user"`,
		user + "proxy: { header: X-A }":                              "proxy.from is required",
		user + "proxy: { from: [10.1] }":                             `proxy.from: invalid network "10.1"; use CIDR notation`,
		user + "openid: { client: ebb }":                             "openid.issuer is required",
		user + "openid: { url: ebb }":                                `openid.url: invalid URL; use Ebb's public URL`,
		user + "openid: { issuer: https://a.example }":               "openid.session_key_file is required",
		user + "openid: { issuer: https://a.example, client: ebb, secret_file: /nowhere, session_key_file: /nowhere, url: " +
			"https://ebb.example }": "openid.secret_file: cannot read the file",
		"users: [{ name: ada, role: admin, " +
			"token_sha256: hunter2 }]": "use the 64 hex digits that sha256sum prints",
		"users: [{ group: ops, role: admin, token_sha256: " + hash("x") +
			" }]": "a group cannot have a token",
	} {
		_, err := signin.NewGate(config(write(t, "%s", text)))
		require.ErrorContains(t, err, want)
	}
	_, err := signin.NewGate(config("/nowhere"))
	require.ErrorIs(t, err, os.ErrNotExist)
}

// TestNewGate_AcceptsDocumentedExamples checks that the examples in the security guide are
// valid once the secret path and token hash are filled in.
func TestNewGate_AcceptsDocumentedExamples(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../../../docs/guides/security.md")
	require.NoError(t, err)
	examples := regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllStringSubmatch(string(text), -1)
	require.Len(t, examples, 3)
	secret := write(t, "s3cret")
	fill := strings.NewReplacer("/etc/ebb/users/openid-secret", secret, "/etc/ebb/users/session-key", write(t, sessionKey),
		"HASH_OF_YOUR_TOKEN", hash(adaToken), "HASH_OF_ANOTHER_TOKEN", hash(bobToken))
	for _, e := range examples {
		_, err := signin.NewGate(config(write(t, "%s", fill.Replace(e[1]))))
		require.NoError(t, err)
	}
}

func TestGate_RemovingLastUserRevokesAccess(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"users: []", "users:\n", "users:\n# - { name: ada }\n"} {
		path := write(t, "users: [{ name: ada, role: admin, token_sha256: %s }]", hash(adaToken))
		h := protected(t, path)
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
		status, _, _ := send(h, "GET", "/", "Authorization", "Bearer "+adaToken)
		require.Equal(t, http.StatusUnauthorized, status, text)

		restarted := protected(t, path)
		status, _, _ = send(restarted, "GET", "/", "Authorization", "Bearer "+adaToken)
		require.Equal(t, http.StatusUnauthorized, status, text)
	}
}

func TestGate_StaleWhileUsersFileIsUnusable(t *testing.T) {
	t.Parallel()
	path := write(t, "users: [{ name: ada, role: admin }]")
	gate, err := signin.NewGate(config(path))
	require.NoError(t, err)
	require.NoError(t, os.Rename(path, path+".old"))
	require.NotEmpty(t, gate.Problems())
	for _, text := range []string{"", "users: ["} {
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
		require.NotEmpty(t, gate.Problems(), text)
	}
	require.NoError(t, os.Rename(path+".old", path))
	require.Empty(t, gate.Problems())
}

func TestGate_ServesOnlyItsOwnAssetsWithoutCredentials(t *testing.T) {
	t.Parallel()
	h := protected(t, write(t, "users: [{ name: ada, role: admin, token_sha256: %s }]", hash(adaToken)))
	_, page, header := send(h, "GET", "/")
	require.Contains(t, header.Get("Content-Security-Policy"), "default-src 'none'; style-src 'self'")
	paths := regexp.MustCompile(`/signin/assets/[^"]+`).FindAllString(page, -1)
	require.NotEmpty(t, paths)
	for _, path := range paths {
		status, _, _ := send(h, "GET", path)
		require.Equal(t, http.StatusOK, status, path)
	}
	for _, path := range []string{"/signin/assets/", "/signin/assets/none.css", "/signin/assets/../components.html", "/assets/base.css"} {
		status, _, _ := send(h, "GET", path)
		require.Equal(t, http.StatusUnauthorized, status, path)
	}
}
