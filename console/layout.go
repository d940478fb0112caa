package console

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/ebbline/ebb/console/signin"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/ops/inspect"
)

// layoutData holds the data for the layout template that wraps a view.
type layoutData struct {
	User    signin.User
	Live    bool // the page refreshes automatically
	View    any
	Path    string // request path without the /api prefix
	Query   url.Values
	Sources []string
}

// Viewer reports whether the user may open pages. Others see only errors, without navigation.
func (f layoutData) Viewer() bool { return f.User.Role >= signin.Viewer }

// Initial returns the first letter of the user's name, in uppercase.
func (f layoutData) Initial() string { return strings.ToUpper(fmt.Sprintf("%.1s", f.User.Name)) }

// Operator reports whether the user may perform operator actions.
func (f layoutData) Operator() bool { return f.User.Role >= signin.Operator }

// link is an entry of the main navigation.
type link struct {
	Path, Text, Icon string
	Current          bool // the user is on this page or a subpage
}

// Navigation returns the groups of links in the sidebar.
func (f layoutData) Navigation() [][]link {
	work := []link{{Path: "/", Text: "Status", Icon: "pulse", Current: f.Path == "/"}}
	for _, source := range f.Sources {
		onList := f.Path == "/aggregates" && f.Query.Get("source") == source
		work = append(work, link{
			Path: listPath(source, ""), Text: wording.Capitalize(inspect.Nouns([]string{source})), Icon: "orders",
			Current: onList || strings.HasPrefix(f.Path, "/aggregates/"+source+"/"),
		})
	}
	system := []link{
		{Path: "/destinations", Text: "Destinations", Icon: "target"},
		{Path: "/sources", Text: "Sources", Icon: "database"},
		{Path: "/operations", Text: "Operations", Icon: "layers"},
		{Path: "/deadletters", Text: "Dead letters", Icon: "mail"},
		{Path: "/audit", Text: "Audit log", Icon: "log"},
	}
	for i := range system {
		system[i].Current = strings.HasPrefix(f.Path, system[i].Path)
	}
	return [][]link{work, system}
}

// navigationTimeout keeps a database that hangs from delaying the page that reports it.
const navigationTimeout = time.Second

// navigationSources returns the sources to link to, or none if they cannot be read.
func (c *Console) navigationSources(r *http.Request) []string {
	ctx, cancel := context.WithTimeout(r.Context(), navigationTimeout)
	defer cancel()
	sources, err := inspect.AggregateTypes(ctx, c.Store)
	if err != nil {
		return nil
	}
	return sources
}
