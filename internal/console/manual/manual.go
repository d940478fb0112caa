// Package manual serves Ebb's documentation as web pages, and finds the troubleshooting entry of a headline.
//
// The pages need neither the database nor a sign-in. They hold nothing about the installation, and
// operators need them most while the database is unusable.
//
// They are embedded, because a website could be unreachable, or describe another release.
package manual

import (
	"bytes"
	"embed"
	"errors"
	"html/template"
	"io/fs"
	"net/http"
	"strings"
	"sync"

	"github.com/ebbline/ebb/internal/wording/theme"
)

// Path is the URL path under which the pages are served. It equals their directory in the repository,
// so a link also tells a reader of the source where to look.
const Path = "/docs/"

const indexPage = "README.md"

//go:embed page.html assets
var files embed.FS

var assets = theme.Assets{Prefix: Path + "assets/", Files: files}

var layout = sync.OnceValue(func() *template.Template {
	return template.Must(theme.Template("manual", assets).ParseFS(files, "page.html"))
})

// Handler returns the handler of all paths under [Path].
func Handler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET "+Path+"{$}", http.RedirectHandler(Path+indexPage, http.StatusFound))
	mux.HandleFunc("GET "+assets.Prefix+"{name}", serveAsset)
	mux.HandleFunc("GET "+Path, servePage)
	return mux
}

func serveAsset(w http.ResponseWriter, r *http.Request) {
	theme.SetSecurityHeaders(w.Header())
	if !assets.Serve(w, r, r.PathValue("name")) {
		http.NotFound(w, r)
	}
}

func servePage(w http.ResponseWriter, r *http.Request) {
	theme.SetSecurityHeaders(w.Header())
	p, err := render(strings.TrimPrefix(r.URL.Path, Path))
	if errors.Is(err, fs.ErrNotExist) {
		http.NotFound(w, r)
		return
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	var b bytes.Buffer
	if err := layout().ExecuteTemplate(&b, "page", p); err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	_, _ = w.Write(b.Bytes()) // the client may have disconnected
}
