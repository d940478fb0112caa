package signin

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
)

// errUnauthenticated means that a request has no valid credentials.
var errUnauthenticated = errors.New("not signed in")

// errShortToken means that a request's token is short enough to be guessed. The users file has only
// hashes, so the length is unknown until a token is used.
var errShortToken = fmt.Errorf("%w: the token has fewer than %d characters", errUnauthenticated, minSecretLength)

// authenticate returns the user who sent a request, and logs every credential that it rejects. An
// error other than errUnauthenticated means that the credentials could not be checked.
func (g *Gate) authenticate(r *http.Request, u *users) (User, error) {
	// Check the proxy first, because it may forward the password from its own sign-in.
	if u.Proxy != nil && len(r.Header.Values(u.Proxy.Header)) > 0 {
		if name := u.Proxy.user(r); name != "" {
			return g.identified(r, "proxy", u.named(name, nil)), nil
		}
		g.logFailure(r, "proxy", "", "header is empty, repeated or from an untrusted address")
	}
	if r.Header.Get("Authorization") != "" {
		return g.tokenUser(r, u)
	}
	if _, err := r.Cookie(sessionCookie); err == nil && g.Revocations != nil {
		return g.sessionUser(r, u)
	}
	return User{}, errUnauthenticated
}

func (g *Gate) tokenUser(r *http.Request, u *users) (User, error) {
	method := "basic"
	name, token, basic := r.BasicAuth()
	if !basic {
		method = "bearer"
		token = strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
	}
	if !slices.ContainsFunc(u.Users, func(e entry) bool { return e.Name == name }) {
		name = "" // it may be a token in the wrong field
	}
	if len(token) < minSecretLength {
		g.logFailure(r, method, name, "token is too short")
		return User{}, errShortToken
	}
	if user, ok := u.byToken(token); ok && (!basic || name == user.Name) {
		return user, nil
	}
	g.logFailure(r, method, name, "invalid credentials")
	return User{}, errUnauthenticated
}

// identified returns the authenticated user, logging a failure if the user has no role.
func (g *Gate) identified(r *http.Request, method string, user User) User {
	if user.Role == NoRole {
		g.logFailure(r, method, user.Name, "user has no role")
	}
	return user
}

// logFailure logs a failed sign-in. It omits the URL and the headers, which may contain secrets.
func (g *Gate) logFailure(r *http.Request, method, user, reason string) {
	g.Logger.WarnContext(r.Context(), "sign-in failed", "method", method, "user", user, "remote", r.RemoteAddr, "reason", reason)
}
