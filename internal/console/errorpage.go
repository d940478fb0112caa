package console

import (
	"cmp"
	"errors"
	"html/template"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/wording/theme"
)

// errorView is an error with a way forward.
type errorView struct {
	Title   string
	Status  int
	Message template.HTML // empty if it would add nothing to the title
	Retry   string        // the URL to load again, or "" if that cannot help
	Back    string        // the page to return to, or ""
	Chips   []chip        // the filters, if they are the cause
	Typed   []typedText
	Latest  *inspect.OperatorAction // set for a conflict about an order
}

// typedText is what a user has typed into a form that cannot be shown again.
type typedText struct{ Label, Text string }

// typedFields has the labels of the fields whose text takes work to enter.
var typedFields = map[string]string{"reason": "Reason", "reference": "Reference", "response": "Response", "sheet": "Answer sheet"}

// renderError responds with the form that was refused, or else with a page about the error.
func (c *Console) renderError(w http.ResponseWriter, r *http.Request, status int, err error, refused refusal) error {
	isGone := status == http.StatusNotFound && r.Method == http.MethodPost && !errors.Is(err, errNotFound)
	var latest *inspect.OperatorAction
	if status == http.StatusConflict || isGone {
		latest = c.latestAction(r)
	}
	if isCorrectable(status, err) {
		if form := c.newRefusedView(r, refused); form != nil {
			form.Latest = latest
			return c.render(w, r, status, "refused", layoutData{View: form})
		}
	}
	v := errorView{
		Title: theme.ErrorTitle(status), Status: status, Message: withLabel(r, refused).message(), Back: c.wayBack(r), Latest: latest,
	}
	switch {
	case isGone:
		v.Status = http.StatusConflict // the page exists, but its plan or its subject no longer does
		v.Title = theme.ErrorTitle(v.Status)
	case status == http.StatusNotFound, status == http.StatusInternalServerError:
		v.Message = ""
	case status == http.StatusBadRequest && r.URL.Path != "/find":
		v.Chips = chipsOf(r.URL)
	}
	if r.Method == http.MethodGet && status >= http.StatusInternalServerError {
		v.Retry = localPath(r.URL)
	}
	if r.Method == http.MethodPost {
		values := submitted(r)
		for _, name := range slices.Sorted(maps.Keys(typedFields)) {
			if values.Get(name) != "" {
				v.Typed = append(v.Typed, typedText{typedFields[name], values.Get(name)})
			}
		}
	}
	return c.render(w, r, status, "error", layoutData{View: v})
}

// Searched returns the value to show in the search field.
func (f layoutData) Searched() string {
	if f.Path != "/find" {
		return ""
	}
	return showable(f.Query.Get("id"))
}

// SearchRefused reports whether the page's message is about the search field.
func (f layoutData) SearchRefused() bool {
	v, isError := f.View.(errorView)
	return isError && f.Path == "/find" && v.Status == http.StatusBadRequest
}

// wayBack returns the page to return to after r has failed, or "" if none is known. After an action on an order, that is
// the order, because its preview may no longer load.
func (c *Console) wayBack(r *http.Request) string {
	page := c.pageOf(r)
	isOtherPage := localPath(r.URL) != page && r.URL.Path != "/find"
	if r.Pattern == "" || r.Pattern == "/" || !isOtherPage { // no route has matched, or it has no other page
		return previousPage(r)
	}
	if strings.HasPrefix(page, "/aggregates/") {
		return page
	}
	return cmp.Or(previousPage(r), page)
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
