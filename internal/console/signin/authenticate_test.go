package signin_test

import (
	"bytes"
	"encoding/base64"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/console/signin"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

// validToken must never appear in a log.
const validToken = "SECRET-" + adaToken

func TestMain(m *testing.M) { testkit.Main(m) }

// newSession signs in, removes the session cookie from the browser, and returns it.
func (s *stack) newSession(t *testing.T) string {
	t.Helper()
	_, _, at := s.open(t, s.url)
	cookies := s.browser.Jar.Cookies(at)
	require.Len(t, cookies, 1)
	s.browser.Jar.SetCookies(at, []*http.Cookie{{Name: cookies[0].Name, MaxAge: -1}})
	return cookies[0].String()
}

// config returns the configuration of another process that accepts the stack's sessions.
func (s *stack) config(t *testing.T) signin.Config {
	t.Helper()
	return config(write(t, `users: [{ name: ada@example.com, role: viewer, token_sha256: %s }]
proxy: { header: X-User, from: [192.0.2.1/32] }
openid: { issuer: "%s", client: ebb, secret_file: %s, session_key_file: %s, url: "%s" }`,
		hash(validToken), s.provider, write(t, "s3cret"), write(t, sessionKey), s.url))
}

func TestSignOut_RevokesSessionInEveryProcess(t *testing.T) {
	t.Parallel()
	s := start(t)
	cookie := s.newSession(t)
	other := s.newSession(t)
	// the least privileged service
	pool := testkit.Pool(t, testkit.DB(t, sagastore.Migrate)+"&role=ebb_console")
	cfg := s.config(t)
	cfg.Revocations = signin.PostgresRevocations{Pool: pool}
	expect := func(want int, h http.Handler, method, path, cookie string, headers ...string) http.Header {
		t.Helper()
		status, text, header := send(h, method, path, append(headers, "Cookie", cookie)...)
		require.Equal(t, want, status, text)
		return header
	}
	first := protectedBy(t, cfg)
	replica := protectedBy(t, cfg)
	for _, foreign := range [][]string{{"Origin", "https://evil.example"}, {"Origin", "null"}, {"Sec-Fetch-Site", "same-site"}} {
		require.Empty(t, expect(403, first, "POST", "/signout", cookie, foreign...).Get("Set-Cookie"))
		expect(200, replica, "GET", "/", cookie)
	}
	for range 2 {
		expect(200, first, "POST", "/signout", cookie, "Sec-Fetch-Site", "same-origin")
	}
	for _, h := range []http.Handler{first, replica, protectedBy(t, cfg)} {
		expect(401, h, "GET", "/", cookie)
		expect(200, h, "GET", "/", other)
	}

	pool.Close()
	expect(503, first, "GET", "/", cookie)
	require.Empty(t, expect(503, first, "POST", "/signout", other).Get("Set-Cookie"))
}

func TestGate_RejectsSessionsWithoutRevocations(t *testing.T) {
	t.Parallel()
	s := start(t)
	cfg := s.config(t)
	cfg.Revocations = nil
	status, text, _ := send(protectedBy(t, cfg), "GET", "/", "Cookie", s.newSession(t))
	require.Equal(t, http.StatusUnauthorized, status, text)
}

func TestGate_LogsFailuresWithoutSecrets(t *testing.T) {
	t.Parallel()
	s := start(t)
	revoked := s.newSession(t)
	var log bytes.Buffer
	cfg := s.config(t)
	cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
	h := protectedBy(t, cfg)
	send(h, "POST", "/signout", "Cookie", revoked)
	send(h, "GET", "/", "Authorization", "Bearer "+validToken)
	_, _, header := send(h, "GET", "/", "Accept", "text/html")
	require.Empty(t, log.String(), "valid and missing credentials are not failures")
	flow, _, _ := strings.Cut(header.Get("Set-Cookie"), ";")
	provider, err := url.Parse(strings.TrimPrefix(header.Get("Refresh"), "0; url="))
	require.NoError(t, err)

	basic := func(text string) string { return "Basic " + base64.StdEncoding.EncodeToString([]byte(text)) }
	for _, c := range []struct{ path, header, value, want string }{
		{"/?token=SECRET", "Authorization", "Bearer SECRET", `bearer user=""`},
		{"/", "Authorization", "Bearer SECRET-" + bobToken, `bearer user=""`},
		{"/", "Authorization", "Digest SECRET", `bearer user=""`},
		{"/", "Authorization", basic("ada@example.com:SECRET"), "basic user=ada@example.com"},
		{"/", "Authorization", basic(validToken + ":"), `basic user=""`},
		{"/", "X-User", "", `proxy user=""`},
		{"/", "X-User", "eve", "proxy user=eve"},
		{"/", "Cookie", "ebb-session=SECRET", `session user=""`},
		{"/", "Cookie", revoked, "session user=ada@example.com"},
		{"/signin?code=SECRET&state=SECRET", "Cookie", flow, `openid user=""`},
		{"/signin?code=SECRET&state=" + provider.Query().Get("state"), "Cookie", flow, `openid user=""`},
	} {
		log.Reset()
		status, _, _ := send(h, "GET", c.path, c.header, c.value)
		require.Contains(t, []int{401, 403}, status, c)
		require.Contains(t, log.String(), `msg="sign-in failed" method=`+c.want+" remote=192.0.2.1:", c)
		require.NotRegexp(t, "SECRET|s3cret|eyJ|Basic ", log.String())
	}
}

func TestGate_FoldsOnlyASCIICase(t *testing.T) {
	t.Parallel()
	h := protected(t, write(t, `users: [{ name: sam.k@example.com, role: admin }, { name: "é\uFFFD", role: admin }]
proxy: { header: X-User, from: [192.0.2.1/32] }`))
	for name, want := range map[string]int{
		"SAM.K@Example.com": 200, "\u017fam.k@example.com": 403, "sam.\u212a@example.com": 403, "é\uFFFD": 200, "É\uFFFD": 403, "é\xff": 403,
	} {
		status, _, _ := send(h, "GET", "/", "X-User", name)
		require.Equal(t, want, status, name)
	}
}

func TestNewGate_RejectsExampleToken(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../../../docs/guides/security.md")
	require.NoError(t, err)
	require.NotRegexp(t, "[0-9a-fA-F]{64}", string(text))
	for _, sum := range []string{"HASH_OF_YOUR_TOKEN", hash("")} {
		_, err := signin.NewGate(config(write(t, "users: [{ name: shop, role: admin, token_sha256: %s }]", sum)))
		require.ErrorContains(t, err, "users[0].token_sha256")
	}
}
