package signin_test

import (
	"crypto/hkdf"
	"crypto/sha256"
	"net/http"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/console/signin"
)

const (
	sessionKey   = "5d1c8e0b7a3f49c2b6e4d09f71a8c35e"
	clientSecret = "client-secret-of-the-identity-provider"
)

// usersWithSessionKey writes a users file in which ada is an admin.
func usersWithSessionKey(t *testing.T, key string) string {
	t.Helper()
	return write(t, `users: [{ name: ada, role: admin }]
openid: { issuer: "https://login.example", client: ebb, secret_file: %s, session_key_file: %s, url: "https://ebb.example" }`,
		write(t, clientSecret), write(t, "%s", key))
}

// sessionCookie signs a session for ada. claims add to or replace those that identify the session.
func sessionCookie(t *testing.T, key []byte, claims jwt.Claims) string {
	t.Helper()
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.HS256, Key: key}, nil)
	require.NoError(t, err)
	identity := jwt.Claims{ID: "session-1", Subject: "ada", Audience: jwt.Audience{"ebb-session"}}
	text, err := jwt.Signed(signer).Claims(identity).Claims(claims).Serialize()
	require.NoError(t, err)
	return "ebb-session=" + text
}

func fromNow(d time.Duration) *jwt.NumericDate { return jwt.NewNumericDate(time.Now().Add(d)) }

func TestSession_OnlySessionKeySigns(t *testing.T) {
	t.Parallel()
	h := protected(t, usersWithSessionKey(t, sessionKey))
	derived, err := hkdf.Key(sha256.New, []byte(clientSecret), nil, "ebb cookies", sha256.Size)
	require.NoError(t, err)
	for _, c := range []struct {
		name   string
		key    []byte
		status int
	}{
		{"session key", []byte(sessionKey), http.StatusOK},
		{"client secret", []byte(clientSecret), http.StatusUnauthorized},
		{"derived from the client secret", derived, http.StatusUnauthorized},
	} {
		cookie := sessionCookie(t, c.key, jwt.Claims{IssuedAt: fromNow(0), Expiry: fromNow(time.Hour)})
		status, _, _ := send(h, "GET", "/", "Cookie", cookie)
		require.Equal(t, c.status, status, c.name)
	}
}

func TestSession_ServerEnforcesMaximumAge(t *testing.T) {
	t.Parallel()
	const years = 3 * 365 * 24 * time.Hour
	h := protected(t, usersWithSessionKey(t, sessionKey))
	for _, c := range []struct {
		name   string
		claims jwt.Claims
		status int
	}{
		{"half an hour old", jwt.Claims{IssuedAt: fromNow(-30 * time.Minute)}, http.StatusOK},
		{"from a replica whose clock is ahead", jwt.Claims{IssuedAt: fromNow(30 * time.Second)}, http.StatusOK},
		{"too old, whatever its expiry", jwt.Claims{IssuedAt: fromNow(-61 * time.Minute), Expiry: fromNow(years)}, http.StatusUnauthorized},
		{"issued in the future", jwt.Claims{IssuedAt: fromNow(years)}, http.StatusUnauthorized},
		{"of unknown age", jwt.Claims{Expiry: fromNow(years)}, http.StatusUnauthorized},
		{"another kind of cookie", jwt.Claims{IssuedAt: fromNow(0), Audience: jwt.Audience{"ebb-signin-1"}}, http.StatusUnauthorized},
	} {
		status, _, _ := send(h, "GET", "/", "Cookie", sessionCookie(t, []byte(sessionKey), c.claims))
		require.Equal(t, c.status, status, c.name)
	}
}

func TestNewGate_RejectsWeakSessionKey(t *testing.T) {
	t.Parallel()
	for key, want := range map[string]string{
		"\n":               "file is empty",
		sessionKey[1:]:     "the key has fewer than 32 characters",
		clientSecret:       "the key repeats the client secret",
		clientSecret + "2": "the key repeats the client secret",
		clientSecret[:32]:  "the key repeats the client secret",
	} {
		_, err := signin.NewGate(config(usersWithSessionKey(t, key)))
		require.ErrorContains(t, err, "openid.session_key_file: "+want)
	}
}
