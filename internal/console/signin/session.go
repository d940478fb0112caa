package signin

import (
	"fmt"
	"net/http"
	"time"

	"github.com/go-jose/go-jose/v4/jwt"
)

// sessionCookie names the cookie of a person who has signed in, with OpenID Connect or with a token.
const sessionCookie = "ebb-session"

// maxClockSkew is how far the clock of the replica that issued a cookie may be ahead of this one's.
const maxClockSkew = time.Minute

// session returns the user and the ID of a request's session, which may have been revoked.
func (u *users) session(r *http.Request) (user User, id string, ok bool) {
	if u.asksForToken() {
		return u.tokenSession(r)
	}
	if u.OpenID == nil {
		return User{}, "", false
	}
	s, ok := u.OpenID.session(r)
	return u.named(s.Subject, s.Groups), s.ID, ok
}

func (g *Gate) sessionUser(r *http.Request, u *users) (User, error) {
	user, id, ok := u.session(r)
	if !ok {
		g.logFailure(r, "session", "", "invalid or expired session")
		return User{}, errUnauthenticated
	}
	switch revoked, err := g.Revocations.IsRevoked(r.Context(), id); {
	case err != nil:
		return User{}, fmt.Errorf("check session: %w", err)
	case revoked:
		g.logFailure(r, "session", user.Name, "revoked session")
		return User{}, errUnauthenticated
	}
	user.Session = true
	return g.identified(r, "session", user), nil
}

// serveSession handles the requests that start and end a session, and reports whether r was one of them.
func (g *Gate) serveSession(w http.ResponseWriter, r *http.Request, u *users) bool {
	switch route := r.Method + r.URL.Path; {
	case route == "GET/signin" && u.OpenID != nil:
		if err := u.OpenID.finish(w, r, u); err != nil {
			g.logFailure(r, "openid", "", err.Error())
			respond(w, r, http.StatusForbidden, message{Title: "Sign-in failed", Text: "You are not signed in: " + err.Error() + "."})
		}
	case route == "POST/signin" && u.asksForToken():
		g.signInWithToken(w, r, u)
	case route == "POST/signout" && (u.OpenID != nil || u.asksForToken()):
		g.signOut(w, r, u)
	default:
		return false
	}
	return true
}

func (g *Gate) signOut(w http.ResponseWriter, r *http.Request, u *users) {
	if !g.requireSameOrigin(w, r, "Sign-out failed") {
		return
	}
	if user, id, ok := u.session(r); ok {
		if err := g.Revocations.Revoke(r.Context(), id); err != nil {
			g.Logger.ErrorContext(r.Context(), "failed to revoke session", "user", user.Name, "error", err)
			respond(w, r, http.StatusServiceUnavailable, message{
				Title: "Sign-out failed", Text: "The database is unavailable, so you are still signed in. Try again.", Action: "Back to Ebb",
			})
			return
		}
	}
	setCookie(w, sessionCookie, "", -1, isFromHTTPS(r))
	w.Header().Set("Clear-Site-Data", `"cache"`) // despite no-store, a browser keeps pages in memory for Back
	text := "To sign in again, you need your token."
	if u.OpenID != nil {
		text = "You may still be signed in at your identity provider."
	}
	respond(w, r, http.StatusOK, message{Title: "You have signed out", Text: text})
}

// requireSameOrigin reports whether a form has come from one of Ebb's pages. If not, it responds with the title.
func (g *Gate) requireSameOrigin(w http.ResponseWriter, r *http.Request, title string) bool {
	err := http.NewCrossOriginProtection().Check(r)
	if err == nil {
		return true
	}
	g.Logger.WarnContext(r.Context(), "request denied", "remote", r.RemoteAddr, "path", r.URL.Path, "reason", err)
	respond(w, r, http.StatusForbidden, message{
		Title: title, Text: "The request came from another site, so it was rejected.", Action: "Back to Ebb",
	})
	return false
}

// isFresh reports whether a cookie is no older than ttl. A cookie states only when it was issued, so
// it cannot extend its own life.
func isFresh(issued *jwt.NumericDate, ttl time.Duration) bool {
	if issued == nil {
		return false
	}
	age := time.Since(issued.Time())
	return -maxClockSkew <= age && age <= ttl
}

func setCookie(w http.ResponseWriter, name, value string, seconds int, secure bool) {
	http.SetCookie(w, &http.Cookie{
		Name: name, Value: value, MaxAge: seconds, Path: "/",
		HttpOnly: true, SameSite: http.SameSiteLaxMode, Secure: secure,
	})
}
