package console

import (
	"bytes"
	"cmp"
	"errors"
	"html/template"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/net/html"

	"github.com/ebbline/ebb/internal/console/signin"
	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/ops/inspect"
)

// refusedView is a form that was refused, with everything that was entered into it. It stands alone on a page that is
// never updated, so that no rows or figures can pass for the form's result.
type refusedView struct {
	Title string
	Page  string // the title of the page that the form is from, unless that is Title
	Back  string
	Form  template.HTML
	// Label names the field that has the message. If it is empty, the message is Message.
	Label   string
	Message template.HTML
	Chips   []chip // the filters that have no field
	HadFile bool   // a page cannot choose a file for the user
	// Latest is set for a conflict about an order.
	Latest *inspect.OperatorAction
}

// newRefusedView returns the form that has submitted r, or nil if it cannot be shown again.
func (c *Console) newRefusedView(r *http.Request, refused refusal) *refusedView {
	values := submitted(r)
	if len(values) == 0 {
		return nil
	}
	v := &refusedView{Back: c.pageOf(r)}
	var form *pageForm
	if !values.Has("plan") { // its preview would make another plan, which the user has not reviewed
		form = findForm(c.loadPage(r, v.Back), r.URL.Path, values)
	}
	if form == nil && refused.field == "reason" {
		form = c.reasonForm(r, values)
		v.Back = c.wayBack(r)
	}
	if form == nil {
		return nil
	}
	v.Title = cmp.Or(form.name(), form.pageTitle)
	if v.Title != form.pageTitle {
		v.Page = form.pageTitle
	}
	others := form.fill(values)
	if r.Method == http.MethodGet {
		others.Del("after")
		others.Del(trailParameter)
		form.addHidden(others)
		fields := slices.DeleteFunc(slices.Collect(maps.Keys(values)), others.Has)
		v.Chips = chipsOf(r.URL, fields...)
	}
	if r.URL.Path == sheetPlanPath {
		v.HadFile = r.MultipartForm != nil && len(r.MultipartForm.File) > 0
		refused.field = sheetField(refused.field, v.HadFile)
	}
	v.Label = form.mark(refused.field, refused.message())
	if v.Label == "" {
		v.Message = withLabel(r, refused).message()
	}
	var err error
	v.Form, err = form.render()
	if err != nil {
		return nil
	}
	return v
}

// sheetField returns the field of the answer sheet's form that supplies a field of a decision.
func sheetField(field string, hadFile bool) string {
	switch {
	case field == "status":
		return "responseStatus"
	case field == "sheet" && hadFile:
		return sheetFileField
	}
	return field
}

// submitted returns the fields of a form or of a query, as text that a page can show.
func submitted(r *http.Request) url.Values {
	fields := r.PostForm
	if r.Method == http.MethodGet {
		fields = r.URL.Query()
	}
	values := url.Values{}
	for name, list := range fields {
		for _, value := range list {
			values.Add(showable(name), showable(value))
		}
	}
	return values
}

func showable(text string) string {
	return strings.ReplaceAll(strings.ToValidUTF8(text, "\uFFFD"), "\x00", "\uFFFD")
}

// withLabel names the filter that a refusal is about, for a page that has no field for it.
func withLabel(r *http.Request, refused refusal) refusal {
	if values := r.URL.Query()[refused.field]; len(values) > 0 {
		label, _ := describeParameter(showable(refused.field), values)
		refused.problem = label + ": " + refused.problem
	}
	return refused
}

// pageOf returns the path of the page that has the form for a request, or that shows what the request acts on.
func (c *Console) pageOf(r *http.Request) string {
	page, isAPI := strings.CutPrefix(r.URL.EscapedPath(), "/api")
	switch {
	case r.PathValue("aggregateId") != "":
		return aggregatePath(keyOf(r).Type, keyOf(r).ID)
	case strings.HasPrefix(page, "/actions"):
		return c.pageOfSaga(r)
	case strings.HasSuffix(page, "/sheet") && r.PathValue("name") == "":
		return "/operations/sheet"
	case strings.HasPrefix(page, "/aggregates."): // an export in any format
		return "/aggregates"
	case page == "/deadletters/retry":
		return pageOfDeadLetters(r.URL.Query()["id"])
	case isAPI && page != "/operations" && r.PathValue("version") == "": // the last element names the action
		parent, _, _ := strings.CutLast(page, "/")
		return cmp.Or(parent, "/")
	}
	return page
}

// pageOfDeadLetters returns the path of one of the dead letters, or else that of their list.
func pageOfDeadLetters(ids []string) string {
	for _, id := range ids {
		if _, err := parseID(id); err == nil {
			return "/deadletters/" + id
		}
	}
	return "/deadletters"
}

// pageOfSaga returns the path of the order whose saga a form names, or else that of the list.
func (c *Console) pageOfSaga(r *http.Request) string {
	key, found := c.orderOf(r)
	if !found {
		return "/aggregates"
	}
	return aggregatePath(key.Type, key.ID)
}

// loadPage returns a page as the user of r would see it. If that fails, the result has no forms.
func (c *Console) loadPage(r *http.Request, path string) *html.Node {
	page := pageBuffer{header: http.Header{}}
	get, err := http.NewRequestWithContext(r.Context(), http.MethodGet, path, nil)
	if err == nil {
		c.handler.ServeHTTP(&page, get)
	}
	return page.parse()
}

// pageBuffer is an [http.ResponseWriter] that keeps the body.
type pageBuffer struct {
	bytes.Buffer
	header http.Header
}

func (b *pageBuffer) Header() http.Header { return b.header }
func (*pageBuffer) WriteHeader(int)       {}

// parse returns the page, or an empty one if it is malformed.
func (b *pageBuffer) parse() *html.Node {
	page, err := html.Parse(b)
	if err != nil {
		return &html.Node{}
	}
	return page
}

// reasonView is a form that submits a request again with another reason.
type reasonView struct {
	Summary string // of the plan, if there is one
	Submit  string
	Fields  url.Values
}

// reasonForm returns a form that submits the same values with another reason. It returns nil if their plan has expired.
func (c *Console) reasonForm(r *http.Request, values url.Values) *pageForm {
	v := reasonView{Submit: r.URL.EscapedPath(), Fields: maps.Clone(values)}
	v.Fields.Del("reason")
	var err error
	if values.Has("plan") {
		v.Summary, err = bulk.SummaryOf(r.Context(), c.Pool, values.Get("plan"))
	}
	if err != nil {
		return nil
	}
	var page pageBuffer
	if err := c.templates["reason"].ExecuteTemplate(&page, "layout", layoutData{View: v}); err != nil {
		return nil
	}
	return findForm(page.parse(), r.URL.Path, values)
}

// isCorrectable reports whether other input into the same form could succeed.
func isCorrectable(status int, err error) bool {
	isDenied := errors.As(err, new(*signin.ForbiddenError)) || errors.Is(err, errCrossOrigin)
	return status < http.StatusInternalServerError && !isDenied && !errors.Is(err, errNotFound)
}
