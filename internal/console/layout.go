package console

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/ebbline/ebb/internal/console/manual"
	"github.com/ebbline/ebb/internal/console/signin"
	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/wording"
)

// layoutData holds the data for the layout template that wraps a view.
type layoutData struct {
	User    signin.User
	Live    bool // the page refreshes automatically
	Reloads bool // it does so even without JavaScript
	View    any
	Path    string // request path without the /api prefix
	Query   url.Values
	Sidebar sidebar
	// StandIn is the page that Back loads in place of this one, if this one answers a POST request.
	StandIn string
}

// Viewer reports whether the user may open pages. Others see only errors, without navigation.
func (f layoutData) Viewer() bool { return f.User.Role >= signin.Viewer }

// Initial returns the first letter of the user's name, in uppercase.
func (f layoutData) Initial() string { return strings.ToUpper(fmt.Sprintf("%.1s", f.User.Name)) }

// Operator reports whether the user may perform operator actions.
func (f layoutData) Operator() bool { return f.User.Role >= signin.Operator }

// All returns the scope of all sources.
func (f layoutData) All() scope { return f.Sidebar.scope }

// link is an entry of the main navigation.
type link struct {
	Path, Text, Icon string
	Current          bool  // the user is on this page or a subpage
	Tallied          bool  // the link shows Tally
	Tally            int64 // the number of items behind the link that need action
}

// Navigation returns the groups of links in the sidebar.
func (f layoutData) Navigation() [][]link {
	work := []link{{Path: "/", Text: "Status", Icon: "pulse", Current: f.Path == "/"}}
	for _, source := range f.Sidebar.types {
		work = append(work, f.listLink(source))
	}
	if len(f.Sidebar.types) == 0 {
		work = append(work, f.listLink(""))
	}
	system := []link{
		{Path: "/destinations", Text: "Destinations", Icon: "target"},
		{Path: "/sources", Text: "Sources", Icon: "database"},
		{Path: "/operations", Text: "Operations", Icon: "layers"},
		{Path: "/deadletters", Text: "Dead letters", Icon: "mail", Tallied: true, Tally: f.Sidebar.DeadLetters},
		{Path: "/audit", Text: "Audit log", Icon: "log"},
		{Path: manual.Path, Text: "Manual", Icon: "book"},
	}
	for i := range system {
		system[i].Current = strings.HasPrefix(f.Path, system[i].Path)
	}
	return [][]link{work, system}
}

// listLink returns the link to the list of a source. It opens the work queue unless that is empty.
func (f layoutData) listLink(source string) link {
	var list listFilter
	list.Source = source
	tally := f.Sidebar.Aggregates[source]
	if tally > 0 {
		list.Status = wording.NeedsAction
	}
	listed := f.Query.Get("source")
	onList := f.Path == "/aggregates" && (listed == source || listed == "" && len(f.Sidebar.types) == 1)
	return link{
		Path: list.path(), Text: wording.Capitalize(explain.Nouns([]string{source})), Icon: "orders", Tallied: true, Tally: tally,
		Current: onList || strings.HasPrefix(f.Path, "/aggregates/"+source+"/"),
	}
}

// sidebar is what the navigation shows of the database.
type sidebar struct {
	scope // of all sources
	inspect.ToDo
	Known bool // false if ToDo could not be read
}

// sidebarTimeout keeps a database that hangs from delaying the page that reports it.
const sidebarTimeout = time.Second

// readSidebar returns as much of the sidebar as it can read.
func (c *Console) readSidebar(r *http.Request) sidebar {
	ctx, cancel := context.WithTimeout(r.Context(), sidebarTimeout)
	defer cancel()
	all, err := c.readScope(ctx)
	if err != nil {
		return sidebar{}
	}
	todo, err := inspect.ReadToDo(ctx, c.StatusConfig)
	if err != nil {
		return sidebar{scope: all}
	}
	return sidebar{scope: all, ToDo: todo, Known: true}
}

// look is how a state is shown: a word, and a tone class and an icon of the theme. The theme itself has the looks
// of wording.Status and wording.Health.
type look struct{ Title, Tone, Icon string }
