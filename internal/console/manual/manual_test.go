package manual

import (
	"io/fs"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/docs"
	"github.com/ebbline/ebb/internal/wording"
)

func get(t *testing.T, target string) *httptest.ResponseRecorder {
	t.Helper()
	w := httptest.NewRecorder()
	Handler().ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, target, nil))
	return w
}

var reference = regexp.MustCompile(`<\w+ [^>]*(?:href|src)="([^"]+)"`)

func TestHandler_ServesEveryPageAndWhatItLinksTo(t *testing.T) {
	t.Parallel()
	served := map[string]string{}
	read := func(from, target string) string {
		if served[target] == "" {
			w := get(t, target)
			require.Equal(t, http.StatusOK, w.Code, "%s refers to %s", from, target)
			served[target] = w.Body.String()
		}
		return served[target]
	}
	err := fs.WalkDir(os.DirFS("../../../docs"), ".", func(name string, _ fs.DirEntry, err error) error {
		if path.Ext(name) != ".md" {
			return err
		}
		base := url.URL{Path: Path + name}
		for _, match := range reference.FindAllStringSubmatch(read("the repository", base.Path), -1) {
			target, err := base.Parse(match[1])
			require.NoError(t, err)
			if target.Host != "" || target.Path == "/" {
				continue
			}
			body := read(name, target.Path)
			hasAnchor := target.Fragment == "" || strings.Contains(body, ` id="`+target.Fragment+`"`)
			assert.True(t, hasAnchor, "%s links to %s, which has no such heading", name, target)
		}
		return nil
	})
	require.NoError(t, err)
	require.Contains(t, served, Path+troubleshootingPage)
}

func TestHandler_NamesTheFileOfALinkThatItCannotServe(t *testing.T) {
	t.Parallel()
	source, err := docs.Pages.ReadFile(indexPage)
	require.NoError(t, err)
	require.Contains(t, string(source), "The [examples](../examples/README.md) are")

	require.Contains(t, get(t, Path+indexPage).Body.String(), "The examples (examples/README.md) are")
}

func TestHandler_ServesOnlyPages(t *testing.T) {
	t.Parallel()
	require.Equal(t, Path+indexPage, get(t, Path).Header().Get("Location"))
	for _, name := range []string{"guides", "guides/", "docs.go", "missing.md", "..%2FREADME.md", "assets/missing.css", "%00.md"} {
		require.Equal(t, http.StatusNotFound, get(t, Path+name).Code, name)
	}
}

func TestEntryPath(t *testing.T) {
	t.Parallel()
	for title, fragment := range map[string]string{
		"Undo on hold":                    "#undo-on-hold",
		"Canceled, but not undone":        "#canceled-but-not-undone",
		"Refund blocked":                  "#call-blocked",
		"Stock release blocked":           "#call-blocked",
		"Capture rejected and still open": "#call-rejected-and-still-open",
		"Credentials rejected":            "#credentials-rejected",
		"Paused for less than a minute":   "#paused-for-duration",
		"Service lost 1 event":            "#service-lost-n-events",
		"Events missing again":            "#headline-again",
		"From another release":            "",
	} {
		assert.Equal(t, "/docs/guides/troubleshoot.md"+fragment, EntryPath(wording.Headline{Title: title}), title)
	}
}
