package signin_test

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"github.com/stretchr/testify/require"
)

const tokenUsers = `users:
  - { name: ada, role: outcomes, sources: [order], token_sha256: %s }
  - { name: ada, role: operator, token_sha256: %s }
`

// enterToken submits the sign-in form from a page of the origin.
func enterToken(h http.Handler, origin, token, to string) *httptest.ResponseRecorder {
	form := url.Values{"token": {token}, "to": {to}}
	r := httptest.NewRequest("POST", "/signin", strings.NewReader(form.Encode()))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	r.Header.Set("Origin", origin)
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}

func signInAsAda(t *testing.T, h http.Handler) (cookie string) {
	t.Helper()
	w := enterToken(h, "http://example.com", " "+adaToken+"\n", "/")
	require.Equal(t, http.StatusSeeOther, w.Code, w.Body.String())
	cookie, _, _ = strings.Cut(w.Header().Get("Set-Cookie"), ";")
	return cookie
}

func TestTokenSession_EndsAtSignOutOrWithItsToken(t *testing.T) {
	t.Parallel()
	cfg := config(write(t, tokenUsers, hash(bobToken), hash(adaToken)))
	h := protectedBy(t, cfg)
	replica := protectedBy(t, cfg)
	status, text, header := send(h, "GET", "/audit?who=ada", "Accept", "text/html")
	require.Equal(t, http.StatusUnauthorized, status)
	require.Contains(t, text, `name="to" value="/audit?who=ada"`)
	require.NotContains(t, header.Get("WWW-Authenticate"), "Basic", "a browser would keep the credentials")

	cookie := signInAsAda(t, h)
	other := signInAsAda(t, h)
	require.NotContains(t, cookie, adaToken)
	_, text, _ = send(replica, "GET", "/", "Cookie", cookie)
	require.Equal(t, "ada operator", text)

	_, _, header = send(h, "POST", "/signout", "Cookie", cookie)
	require.Contains(t, header.Get("Set-Cookie"), "Max-Age=0")
	status, _, _ = send(replica, "GET", "/", "Cookie", cookie)
	require.Equal(t, http.StatusUnauthorized, status)
	for _, credential := range [][]string{{"Cookie", other}, {"Authorization", "Bearer " + adaToken}} {
		_, text, _ = send(replica, "GET", "/", credential...)
		require.Equal(t, "ada operator", text, credential[0])
	}

	replaced := fmt.Appendf(nil, "users: [{ name: ada, role: admin, token_sha256: %s }]", hash(bobToken))
	require.NoError(t, os.WriteFile(cfg.UsersFile, replaced, 0o600))
	status, _, _ = send(h, "GET", "/", "Cookie", other)
	require.Equal(t, http.StatusUnauthorized, status)
}

func TestTokenSession_RefusesWrongInput(t *testing.T) {
	t.Parallel()
	h := protected(t, write(t, tokenUsers, hash(bobToken), hash(adaToken)))
	for token, want := range map[string]string{
		"": "at least 32 characters", hash(adaToken): "No user has this token", bobToken: "This token is for a program",
	} {
		w := enterToken(h, "http://example.com", token, "/audit")
		require.Equal(t, http.StatusUnauthorized, w.Code)
		require.Contains(t, w.Body.String(), want)
		require.Contains(t, w.Body.String(), `name="to" value="/audit"`)
		require.Empty(t, w.Header().Get("Set-Cookie"))
	}
	require.Equal(t, http.StatusForbidden, enterToken(h, "http://other.example", adaToken, "/").Code)

	behindProxy := protected(t, write(t, tokenUsers+"proxy: { header: X-User, from: [10.0.0.0/8] }", hash(bobToken), hash(adaToken)))
	require.Empty(t, enterToken(behindProxy, "http://example.com", adaToken, "/").Header().Get("Set-Cookie"))
}

func TestTokenSession_ReturnsOnlyToOwnPages(t *testing.T) {
	t.Parallel()
	h := protected(t, write(t, tokenUsers, hash(bobToken), hash(adaToken)))
	for to, want := range map[string]string{
		"/audit?who=ada": "/audit?who=ada", "": "/", "/signout": "/", "https://other.example/audit": "/audit",
		"//other.example": "/other.example", "/\t/other.example": "/",
	} {
		w := enterToken(h, "https://example.com", adaToken, to)
		require.Equal(t, want, w.Header().Get("Location"), to)
		require.Contains(t, w.Header().Get("Set-Cookie"), "HttpOnly; Secure; SameSite=Lax")
	}
}

func TestTokenSession_NeedsTheTokenAndExpires(t *testing.T) {
	t.Parallel()
	h := protected(t, write(t, tokenUsers, hash(bobToken), hash(adaToken)))
	key := sha256.Sum256([]byte(adaToken))
	encrypter, err := jose.NewEncrypter(jose.A256GCM, jose.Recipient{Algorithm: jose.DIRECT, Key: key[:], KeyID: "ada"}, nil)
	require.NoError(t, err)
	for _, c := range []struct {
		name, token string
		age         time.Duration
		status      int
	}{
		{"late in the day", adaToken, 11 * time.Hour, http.StatusOK},
		{"too old", adaToken, 13 * time.Hour, http.StatusUnauthorized},
		{"made from the users file alone", hash(adaToken), 0, http.StatusUnauthorized},
	} {
		claims := map[string]any{"jti": "session-1", "iat": fromNow(-c.age), "token": c.token}
		value, err := jwt.Encrypted(encrypter).Claims(claims).Serialize()
		require.NoError(t, err)
		status, _, _ := send(h, "GET", "/", "Cookie", "ebb-session="+value)
		require.Equal(t, c.status, status, c.name)
	}
}

// The sample's own process has no table of revocations.
func TestGate_LetsTheBrowserAskWithoutRevocations(t *testing.T) {
	t.Parallel()
	cfg := config(write(t, tokenUsers, hash(bobToken), hash(adaToken)))
	cfg.Revocations = nil
	_, text, header := send(protectedBy(t, cfg), "GET", "/", "Accept", "text/html")
	require.Contains(t, header.Get("WWW-Authenticate"), "Basic")
	require.NotContains(t, text, "<form")
}
