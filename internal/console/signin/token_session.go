package signin

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
)

// tokenSessionTTL is how long a person stays signed in with a token. It covers a working day.
const tokenSessionTTL = 12 * time.Hour

// maxSignInBytes limits the body of the sign-in form.
const maxSignInBytes = 64 << 10

// tokenSession is the content of the session cookie of a person who has entered a token.
//
// The cookie is encrypted with the token's hash, which every replica has in its users file, so that no
// other key is needed. The cookie does not reveal the token without that file. The file does not
// suffice to make a cookie, because it lacks the token.
type tokenSession struct {
	jwt.Claims
	Token string `json:"token"`
}

// asksForToken reports whether people sign in by entering a token, because there is no other way.
func (u *users) asksForToken() bool { return u.OpenID == nil && u.Proxy == nil }

// signInWithToken handles the sign-in form. It starts a session and redirects to the page that was requested.
func (g *Gate) signInWithToken(w http.ResponseWriter, r *http.Request, u *users) {
	if !g.requireSameOrigin(w, r, "Sign-in failed") {
		return
	}
	r.Body = http.MaxBytesReader(w, r.Body, maxSignInBytes)
	token := strings.TrimSpace(r.PostFormValue("token"))
	to := localPath(r.PostFormValue("to"))
	user, known := u.byToken(token)
	refuse := func(reason, text string) {
		g.logFailure(r, "form", user.Name, reason)
		g.setChallengeHeader(w, r, u)
		respond(w, r, http.StatusUnauthorized, message{Title: "Sign-in failed", Text: text, Link: to, AsksForToken: true})
	}
	switch {
	case len(token) < minSecretLength:
		refuse("token is too short", fmt.Sprintf("A token has at least %d characters. Enter the whole token.", minSecretLength))
		return
	case !known:
		refuse("invalid credentials", "No user has this token. Check it, and enter it again.")
		return
	case user.Role.scoped():
		refuse("token is scoped", "This token is for a program, and cannot open pages. Enter your own.")
		return
	}
	value, err := encryptSession(user.Name, token)
	if err != nil {
		g.Logger.ErrorContext(r.Context(), "failed to start session", "user", user.Name, "error", err)
		respond(w, r, http.StatusInternalServerError, message{Title: "Sign-in failed", Text: "See the console's log for details."})
		return
	}
	setCookie(w, sessionCookie, value, int(tokenSessionTTL.Seconds()), isFromHTTPS(r))
	http.Redirect(w, r, to, http.StatusSeeOther)
}

// isFromHTTPS reports whether a form was on an HTTPS page. A proxy may have passed it on without TLS.
func isFromHTTPS(r *http.Request) bool {
	return r.TLS != nil || strings.HasPrefix(r.Header.Get("Origin"), "https:")
}

// localPath returns the path and query of target, or "/" if it is not a page to return to.
func localPath(target string) string {
	at, err := url.ParseRequestURI(target)
	if err != nil {
		return "/"
	}
	if at.Path == "/signin" || at.Path == "/signout" {
		return "/"
	}
	// Keep a single leading slash, because browsers treat //host as another site.
	return "/" + strings.TrimLeft(at.RequestURI(), `/\`)
}

// encryptSession returns the cookie's value for a new session. Only the user's name is readable.
func encryptSession(name, token string) (string, error) {
	recipient := jose.Recipient{Algorithm: jose.DIRECT, Key: hashToken(token), KeyID: name}
	encrypter, err := jose.NewEncrypter(jose.A256GCM, recipient, nil)
	if err != nil {
		return "", err
	}
	claims := jwt.Claims{ID: rand.Text(), IssuedAt: jwt.NewNumericDate(time.Now())}
	return jwt.Encrypted(encrypter).Claims(tokenSession{Claims: claims, Token: token}).Serialize()
}

// tokenSession returns the user and the ID of a request's session. It is valid only while the users file has its token.
func (u *users) tokenSession(r *http.Request) (user User, id string, ok bool) {
	cookie, err := r.Cookie(sessionCookie)
	if err != nil {
		return User{}, "", false
	}
	encrypted, err := jwt.ParseEncrypted(cookie.Value, []jose.KeyAlgorithm{jose.DIRECT}, []jose.ContentEncryption{jose.A256GCM})
	if err != nil {
		return User{}, "", false
	}
	for _, e := range u.Users {
		if e.Name != encrypted.Headers[0].KeyID {
			continue
		}
		var s tokenSession
		if err := encrypted.Claims(e.token, &s); err != nil {
			continue // the name may have another entry
		}
		user, known := u.byToken(s.Token)
		return user, s.ID, known && len(s.Token) >= minSecretLength && isFresh(s.IssuedAt, tokenSessionTTL)
	}
	return User{}, "", false
}
