package signin

import (
	"encoding/json"
	"errors"
	"html/template"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"sync"
)

// Config configures a Gate.
type Config struct {
	// UsersFile is the path of the users file, described in docs/guides/access-control.md. If empty,
	// authentication is disabled and every request has full access.
	UsersFile string
	// AnonymousName is the user name assigned to all requests when there is no users file.
	AnonymousName string
	// Revocations is required for OpenID Connect: without it, sessions are not accepted, because they
	// may have been signed out. It may be set after NewGate, before the first request.
	Revocations Revocations
	// Logger is required.
	Logger *slog.Logger
}

// Gate authenticates requests and adds the user to the request context. Create it with NewGate.
type Gate struct {
	Config

	mu         sync.Mutex
	users      *users
	loadedInfo os.FileInfo // file info at the last load
	failure    string      // why the latest reload failed, if it did
}

// NewGate loads the users file and returns a Gate. Validation errors name the field and the
// expected value.
func NewGate(cfg Config) (*Gate, error) {
	g := &Gate{Config: cfg}
	if g.UsersFile == "" {
		return g, nil
	}
	var err error
	g.loadedInfo, err = os.Stat(g.UsersFile)
	if err != nil {
		return nil, err
	}
	g.users, err = readUsers(g.UsersFile, false)
	return g, err
}

// current returns the users, reloading the file if it has changed. If the reload fails, the
// previous users remain in effect.
func (g *Gate) current() *users {
	g.mu.Lock()
	defer g.mu.Unlock()
	info, err := os.Stat(g.UsersFile)
	if err == nil && g.failure == "" && os.SameFile(info,
		g.loadedInfo) && info.ModTime().Equal(g.loadedInfo.ModTime()) && info.Size() == g.loadedInfo.Size() {
		return g.users
	}
	var changed *users
	if err == nil {
		changed, err = readUsers(g.UsersFile, true) // removing the last user must revoke their access
	}
	switch {
	case err == nil:
		g.users = changed
		g.loadedInfo = info
		g.failure = ""
		g.Logger.Info("users file reloaded", "file", g.UsersFile)
	case err.Error() != g.failure:
		g.failure = err.Error()
		g.Logger.Error("failed to reload users file; keeping previous users", "error", err)
	}
	return g.users
}

// Stale reports whether the users file is missing or invalid, so that an earlier version still
// applies. The error is only logged, because it may quote the file.
func (g *Gate) Stale() bool {
	if g.UsersFile == "" {
		return false
	}
	g.current()
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.failure != ""
}

// Handler wraps next with authentication and responds with 401 to unauthenticated requests.
// Authorization is left to next.
func (g *Gate) Handler(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if g.UsersFile == "" {
			next.ServeHTTP(w, r.WithContext(WithUser(r.Context(), User{Name: g.AnonymousName, Role: Admin, Anonymous: true})))
			return
		}
		u := g.current()
		if g.Revocations == nil {
			withoutSessions := *u
			withoutSessions.OpenID = nil
			u = &withoutSessions
		}
		if u.OpenID != nil && g.serveOpenID(w, r, u) {
			return
		}
		switch user, err := g.authenticate(r, u); {
		case err == nil:
			next.ServeHTTP(w, r.WithContext(WithUser(r.Context(), user)))
		case errors.Is(err, errUnauthenticated):
			u.challenge(w, r, g.Logger)
		default:
			g.Logger.WarnContext(r.Context(), "failed to authenticate request", "error", err)
			respond(w, r, http.StatusServiceUnavailable, "Your session could not be verified because the database is unavailable. Try again.", "/")
		}
	})
}

// PollHeader marks the background requests of an open console page. They get no Basic challenge,
// because the browser would hold back the 401 to show a password dialog.
const PollHeader = "Ebb-Poll"

// challenge responds with an authentication challenge. Browser page loads are sent to the identity
// provider, if one is configured.
func (u *users) challenge(w http.ResponseWriter, r *http.Request, log *slog.Logger) {
	if u.OpenID == nil && u.Proxy == nil && r.Header.Get(PollHeader) == "" {
		w.Header().Set("WWW-Authenticate", `Basic realm="Ebb", charset="UTF-8"`) // triggers the browser's password prompt
	} else {
		w.Header().Set("WWW-Authenticate", `Bearer realm="Ebb"`)
	}
	if u.OpenID == nil || r.Method != http.MethodGet || !strings.Contains(r.Header.Get("Accept"), "text/html") {
		respond(w, r, http.StatusUnauthorized, "You are not signed in, so nothing was changed. Sign in and try again.", "/")
		return
	}
	provider, err := u.OpenID.start(w, r)
	if err != nil {
		log.Error("failed to reach identity provider", "error", err)
		respond(w, r, http.StatusServiceUnavailable, "The identity provider is unavailable. Try again.", "/")
		return
	}
	// Use Refresh because the console's form-action policy blocks a cross-site redirect after the
	// search form is submitted.
	w.Header().Set("Refresh", "0; url="+provider)
	respond(w, r, http.StatusUnauthorized, "You are not signed in.", provider)
}

var page = template.Must(template.New("page").Parse(`<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>Sign in · Ebb</title>
<main><h1>Ebb</h1><p>{{.Text}}</p><p><a href="{{.Link}}">Sign in</a></p></main>
</html>
`))

// respond writes text as RFC 9457 problem details for API clients, and otherwise as a page with a
// sign-in link.
func respond(w http.ResponseWriter, r *http.Request, status int, text, link string) {
	h := w.Header()
	h.Set("Cache-Control", "no-store")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Content-Security-Policy", "default-src 'none'; frame-ancestors 'none'")
	isAPI := strings.HasPrefix(r.URL.Path, "/api/") && r.Header.Get("Content-Type") != "application/x-www-form-urlencoded"
	if isAPI || r.Header.Get(PollHeader) != "" {
		h.Set("Content-Type", "application/problem+json")
		w.WriteHeader(status)
		_ = json.NewEncoder(w).Encode(map[string]any{"type": "about:blank", "title": http.StatusText(status), "status": status, "detail": text})
		return
	}
	h.Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(status)
	_ = page.Execute(w, struct{ Text, Link string }{text, link})
}
