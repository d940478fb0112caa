package console

import (
	"net/http"
	"net/url"
	"strings"

	"github.com/ebbline/ebb/internal/wording/theme"
)

// errorView is an error with a way forward.
type errorView struct {
	Title  string
	Status int
	Detail string // empty if it would add nothing to the title
	Retry  string // the URL to load again, or "" if that cannot help
	Back   string // the page that the user came from, or ""
}

func newErrorView(r *http.Request, p problem) errorView {
	v := errorView{Title: theme.ErrorTitle(p.Status), Status: p.Status, Detail: p.Detail, Back: previousPage(r)}
	if p.Status == http.StatusNotFound || p.Status == http.StatusInternalServerError {
		v.Detail = ""
	}
	if r.Method == http.MethodGet && p.Status >= http.StatusInternalServerError {
		v.Retry = localPath(r.URL)
	}
	return v
}

// previousPage returns the path of the console page that led to r, or "" if there is none.
func previousPage(r *http.Request) string {
	from, err := url.Parse(r.Referer())
	if err != nil {
		return ""
	}
	if from.Host != r.Host || strings.HasPrefix(from.Path, "/api/") || from.RequestURI() == r.URL.RequestURI() {
		return ""
	}
	return localPath(from)
}

// localPath returns the path and query of u with one leading slash, because browsers treat //host as
// another site.
func localPath(u *url.URL) string { return "/" + strings.TrimLeft(u.RequestURI(), `/\`) }
