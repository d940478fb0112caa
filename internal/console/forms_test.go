package console_test

import (
	"cmp"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/html"
)

// browserAccepts is the Accept header of a browser that loads a page.
const browserAccepts = "text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8"

// htmlForm is a form on a page, which a test submits as a browser without JavaScript would.
type htmlForm struct {
	method, action string
	values         url.Values
	fields         []*html.Node // those that are not hidden
}

func attr(n *html.Node, key string) (value string, present bool) {
	i := slices.IndexFunc(n.Attr, func(a html.Attribute) bool { return a.Key == key })
	if i < 0 {
		return "", false
	}
	return n.Attr[i].Val, true
}

func attrOf(n *html.Node, key string) string {
	value, _ := attr(n, key)
	return value
}

func tagged(within *html.Node, tags ...string) (found []*html.Node) {
	for n := range within.Descendants() {
		if n.Type == html.ElementNode && slices.Contains(tags, n.Data) {
			found = append(found, n)
		}
	}
	return found
}

func innerText(within *html.Node) string {
	var b strings.Builder
	for n := range within.Descendants() {
		if n.Type == html.TextNode {
			b.WriteString(n.Data)
		}
	}
	return b.String()
}

// content returns the page without its navigation.
func (a response) content(t *testing.T) *html.Node {
	t.Helper()
	page, err := html.Parse(strings.NewReader(a.text))
	require.NoError(t, err)
	found := tagged(page, "main")
	require.Len(t, found, 1, a.text)
	return found[0]
}

// forms returns the forms of a page's content, once for each address that their buttons submit to.
func (a response) forms(t *testing.T) (forms []htmlForm) {
	t.Helper()
	for _, node := range tagged(a.content(t), "form") {
		forms = append(forms, readForm(node))
		for _, button := range tagged(node, "button") {
			if attrOf(button, "formaction")+attrOf(button, "name") == "" {
				continue
			}
			f := readForm(node)
			f.action = cmp.Or(attrOf(button, "formaction"), f.action)
			if name := attrOf(button, "name"); name != "" {
				f.values.Set(name, attrOf(button, "value"))
			}
			forms = append(forms, f)
		}
	}
	return forms
}

func readForm(node *html.Node) htmlForm {
	f := htmlForm{method: strings.ToUpper(cmp.Or(attrOf(node, "method"), "get")), action: attrOf(node, "action"), values: url.Values{}}
	for _, n := range tagged(node, "input", "select", "textarea") {
		name := attrOf(n, "name")
		kind := attrOf(n, "type")
		if name == "" || kind == "file" {
			continue
		}
		if kind != "hidden" {
			f.fields = append(f.fields, n)
		}
		_, isChecked := attr(n, "checked")
		switch {
		case n.Data == "textarea":
			f.values.Add(name, innerText(n))
		case n.Data == "select":
			f.values.Add(name, selectedValue(n))
		case kind != "checkbox" && kind != "radio":
			f.values.Add(name, attrOf(n, "value"))
		case isChecked:
			f.values.Add(name, cmp.Or(attrOf(n, "value"), "on"))
		}
	}
	return f
}

func selectedValue(list *html.Node) string {
	options := tagged(list, "option")
	chosen := options[0]
	for _, option := range options {
		if _, isSelected := attr(option, "selected"); isSelected {
			chosen = option
		}
	}
	if value, hasValue := attr(chosen, "value"); hasValue {
		return value
	}
	return innerText(chosen)
}

// with returns the form with other values, which alternate between name and value. Of several fields with the same
// name, it changes the first.
func (f htmlForm) with(fields ...string) htmlForm {
	f.values = f.values.Clone()
	for pair := range slices.Chunk(fields, 2) {
		others := f.values[pair[0]]
		f.values[pair[0]] = append([]string{pair[1]}, others[min(len(others), 1):]...)
	}
	return f
}

func (b fixture) submit(f htmlForm) response {
	b.Helper()
	if f.method == "GET" {
		return call(b.T, b.console, "GET", f.action+"?"+f.values.Encode(), nil, "Accept", browserAccepts)
	}
	return call(b.T, b.console, "POST", f.action, f.values, "Accept", browserAccepts)
}

// formWith returns the first form of a page that shows a field.
func (a response) formWith(t *testing.T, field string) htmlForm {
	t.Helper()
	for _, f := range a.forms(t) {
		if slices.ContainsFunc(f.fields, func(n *html.Node) bool { return attrOf(n, "name") == field }) {
			return f
		}
	}
	require.FailNow(t, "no form has the field "+field, innerText(a.content(t)))
	return htmlForm{}
}

// programWords matches the words of a program: a name in camel case, a flag, a quoted field, a prefix, or a library's text.
var programWords = regexp.MustCompile(`\b[a-z]+[A-Z]\w+|--\w|"(for|use|before)"|(?i:\b(operate|bulk|resolve|plan|http|strconv):` +
	`|namespace|invalid (request|filter|syntax|integer|boolean))`)

// problem returns the message of a page that refuses a request.
func (a response) problem(t *testing.T) string {
	t.Helper()
	for _, n := range tagged(a.content(t), "div") {
		if attrOf(n, "id") == "problem" {
			require.NotRegexp(t, programWords, innerText(n))
			return innerText(n)
		}
	}
	require.FailNow(t, "the page has no message", innerText(a.content(t)))
	return ""
}

// requireMarked checks that a page shows a message beside a field, and returns the field's form.
func (a response) requireMarked(t *testing.T, field string) htmlForm {
	t.Helper()
	problem := a.problem(t)
	f := a.formWith(t, field)
	for _, n := range f.fields {
		isMarked := attrOf(n, "aria-invalid") == "true" && attrOf(n, "aria-describedby") == "problem"
		require.Equal(t, attrOf(n, "name") == field, isMarked, "field %s, message %q", attrOf(n, "name"), problem)
	}
	require.Contains(t, a.text, `id="back"`)
	require.NotContains(t, a.text, `id="live"`, "an update would discard the form")
	require.NotContains(t, a.text, `http-equiv="refresh"`)
	return f
}
