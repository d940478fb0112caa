package signin

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"sync"

	"github.com/ebbline/ebb/internal/parse/secretfile"
)

// Config configures a Gate.
type Config struct {
	// UsersFile is the path of the users file, described in docs/guides/security.md#list-your-users. If empty,
	// authentication is disabled and every request has full access.
	UsersFile string
	// AnonymousName is the user name assigned to all requests when there is no users file.
	AnonymousName string
	// Revocations is required for sessions. Without it, they are not accepted, because they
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
		return nil, secretfile.WithoutPath(err)
	}
	g.users, err = readUsers(g.UsersFile)
	if err != nil {
		return nil, err
	}
	g.warnIfEmpty()
	return g, nil
}

func (g *Gate) warnIfEmpty() {
	if len(g.users.Users) == 0 {
		g.Logger.Warn("the users file has no users, so nobody can sign in", "file", g.UsersFile)
	}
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
		changed, err = readUsers(g.UsersFile)
	}
	switch {
	case err == nil:
		g.users = changed
		g.loadedInfo = info
		g.failure = ""
		g.Logger.Info("users file reloaded", "file", g.UsersFile)
		g.warnIfEmpty()
	case err.Error() != g.failure:
		g.failure = err.Error()
		g.Logger.Error("failed to reload users file; keeping previous users", "error", err)
	}
	return g.users
}

// Problems returns a message for `ebb status` if the users file is missing or invalid, so that an earlier version still
// applies. The error is only logged, because it may quote the file.
func (g *Gate) Problems() []string {
	if g.UsersFile == "" {
		return nil
	}
	g.current()
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.failure == "" {
		return nil
	}
	return []string{"the users file is missing or invalid, so the previous users still have access"}
}

// Handler wraps next with authentication and responds with 401 to unauthenticated requests.
// Only the style sheet and icon of its own pages are public. Authorization is left to next.
func (g *Gate) Handler(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if g.UsersFile == "" {
			next.ServeHTTP(w, r.WithContext(WithUser(r.Context(), User{Name: g.AnonymousName, Role: Admin, Anonymous: true})))
			return
		}
		if serveAsset(w, r) {
			return
		}
		u := g.current()
		if g.Revocations == nil {
			withoutSessions := *u
			withoutSessions.OpenID = nil
			u = &withoutSessions
		}
		if g.Revocations != nil && g.serveSession(w, r, u) {
			return
		}
		switch user, err := g.authenticate(r, u); {
		case err == nil:
			next.ServeHTTP(w, r.WithContext(WithUser(r.Context(), user)))
		case errors.Is(err, errShortToken):
			g.setChallengeHeader(w, r, u)
			respond(w, r, http.StatusUnauthorized, message{
				Title: "Sign in to continue",
				Text: fmt.Sprintf("You are not signed in, because a token must have at least %d characters. Generate one with `%s`.",
					minSecretLength, generateSecret),
			})
		case errors.Is(err, errUnauthenticated):
			g.challenge(w, r, u)
		default:
			g.Logger.WarnContext(r.Context(), "failed to authenticate request", "error", err)
			respond(w, r, http.StatusServiceUnavailable, message{
				Title: "Temporarily unavailable", Action: "Try again",
				Text: "Your session could not be verified because the database is unavailable. Try again.",
			})
		}
	})
}

// PollHeader marks the background requests of an open console page. They get no Basic challenge,
// because the browser would hold back the 401 to show a password dialog.
const PollHeader = "Ebb-Poll"

// challenge responds with an authentication challenge. Browser page loads are sent to the identity
// provider, if one is configured.
func (g *Gate) challenge(w http.ResponseWriter, r *http.Request, u *users) {
	g.setChallengeHeader(w, r, u)
	isPageLoad := r.Method == http.MethodGet && strings.Contains(r.Header.Get("Accept"), "text/html")
	if isPageLoad && u.asksForToken() && g.Revocations != nil {
		respond(w, r, http.StatusUnauthorized, message{
			Title: "Sign in to continue", Text: "You are not signed in.", Link: localPath(r.URL.RequestURI()), AsksForToken: true,
		})
		return
	}
	if !isPageLoad || u.OpenID == nil {
		respond(w, r, http.StatusUnauthorized, message{
			Title: "Sign in to continue", Text: "You are not signed in, so nothing was changed. Sign in and try again.",
		})
		return
	}
	provider, err := u.OpenID.start(w, r)
	if err != nil {
		g.Logger.Error("failed to reach identity provider", "error", err)
		respond(w, r, http.StatusServiceUnavailable, message{
			Title: "Temporarily unavailable", Text: "The identity provider is unavailable. Try again.", Action: "Try again",
		})
		return
	}
	// Use Refresh because the console's form-action policy blocks a cross-site redirect after the
	// search form is submitted.
	w.Header().Set("Refresh", "0; url="+provider)
	respond(w, r, http.StatusUnauthorized, message{Title: "Sign in to continue", Text: "You are not signed in.", Link: provider})
}

// setChallengeHeader makes a browser ask for the token only if the gate has no sessions. The browser
// then keeps the token and resends it, so its user cannot sign out.
func (g *Gate) setChallengeHeader(w http.ResponseWriter, r *http.Request, u *users) {
	if g.Revocations == nil && u.asksForToken() && r.Header.Get(PollHeader) == "" {
		w.Header().Set("WWW-Authenticate", `Basic realm="Ebb", charset="UTF-8"`)
	} else {
		w.Header().Set("WWW-Authenticate", `Bearer realm="Ebb"`)
	}
}
