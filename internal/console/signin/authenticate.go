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
	if _, err := r.Cookie(sessionCookie); err == nil && u.OpenID != nil {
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

func (g *Gate) sessionUser(r *http.Request, u *users) (User, error) {
	s, ok := u.OpenID.session(r)
	if !ok {
		g.logFailure(r, "session", "", "invalid or expired session")
		return User{}, errUnauthenticated
	}
	switch revoked, err := g.Revocations.IsRevoked(r.Context(), s.ID); {
	case err != nil:
		return User{}, fmt.Errorf("check session: %w", err)
	case revoked:
		g.logFailure(r, "session", s.Subject, "revoked session")
		return User{}, errUnauthenticated
	}
	user := u.named(s.Subject, s.Groups)
	user.Session = true
	return g.identified(r, "session", user), nil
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

// serveOpenID handles the sign-in callback and sign-out, and reports whether r was one of them.
func (g *Gate) serveOpenID(w http.ResponseWriter, r *http.Request, u *users) bool {
	switch r.Method + r.URL.Path {
	case "GET/signin":
		if err := u.OpenID.finish(w, r, u); err != nil {
			g.logFailure(r, "openid", "", err.Error())
			respond(w, r, http.StatusForbidden, message{Title: "Sign-in failed", Text: "You are not signed in: " + err.Error() + "."})
		}
	case "POST/signout":
		g.signOut(w, r, u.OpenID)
	default:
		return false
	}
	return true
}

func (g *Gate) signOut(w http.ResponseWriter, r *http.Request, o *openID) {
	if err := http.NewCrossOriginProtection().Check(r); err != nil {
		g.Logger.WarnContext(r.Context(), "request denied", "remote", r.RemoteAddr, "path", r.URL.Path, "reason", err)
		respond(w, r, http.StatusForbidden, message{
			Title: "Sign-out failed", Text: "The request came from another site, so it was rejected.", Action: "Back to Ebb",
		})
		return
	}
	if s, ok := o.session(r); ok {
		if err := g.Revocations.Revoke(r.Context(), s.ID); err != nil {
			g.Logger.ErrorContext(r.Context(), "failed to revoke session", "user", s.Subject, "error", err)
			respond(w, r, http.StatusServiceUnavailable, message{
				Title: "Sign-out failed", Text: "The database is unavailable, so you are still signed in. Try again.", Action: "Back to Ebb",
			})
			return
		}
	}
	o.setCookie(w, sessionCookie, "", -1)
	respond(w, r, http.StatusOK, message{Title: "You have signed out", Text: "You may still be signed in at your identity provider."})
}
