package signin

import (
	"cmp"
	_ "embed" // for page.html
	"encoding/json"
	"html/template"
	"mime"
	"net/http"
	"strings"

	"github.com/ebbline/ebb/internal/wording/theme"
)

// assets are the theme's files. The gate serves them itself, because its pages are for users who are
// not signed in.
var assets = theme.Assets{Prefix: "/signin/assets/"}

//go:embed page.html
var pageText string

var page = template.Must(theme.Template("page", assets).Parse(pageText))

// serveAsset responds to a request for one of assets, and reports whether r was one.
func serveAsset(w http.ResponseWriter, r *http.Request) bool {
	name, ok := strings.CutPrefix(r.URL.Path, assets.Prefix)
	if !ok || r.Method != http.MethodGet {
		return false
	}
	theme.SetSecurityHeaders(w.Header())
	return assets.Serve(w, r, name)
}

// message is a response of the gate.
type message struct {
	Title, Text string
	// Action and Link are the text and target of the page's button. They default to "Sign in" and "/".
	Action, Link string
	// AsksForToken replaces the button with the sign-in form, which then leads to Link.
	AsksForToken bool
}

// IsForm reports whether a request has come from the form of a page, and must therefore be answered with a page.
func IsForm(r *http.Request) bool {
	kind, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	return kind == "application/x-www-form-urlencoded" || kind == "multipart/form-data"
}

// respond writes m as RFC 9457 problem details for API clients, and otherwise as a page.
func respond(w http.ResponseWriter, r *http.Request, status int, m message) {
	h := w.Header()
	theme.SetSecurityHeaders(h)
	isAPI := strings.HasPrefix(r.URL.Path, "/api/") && !IsForm(r)
	if isAPI || r.Header.Get(PollHeader) != "" {
		h.Set("Content-Type", "application/problem+json")
		w.WriteHeader(status)
		_ = json.NewEncoder(w).Encode(map[string]any{"type": "about:blank", "title": http.StatusText(status), "status": status, "detail": m.Text})
		return
	}
	m.Action = cmp.Or(m.Action, "Sign in")
	m.Link = cmp.Or(m.Link, "/")
	h.Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(status)
	_ = page.Execute(w, m) // the client may have disconnected
}
