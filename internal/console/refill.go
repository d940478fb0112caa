package console

import (
	"cmp"
	"html/template"
	"maps"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/net/html"
	"golang.org/x/net/html/atom"
)

// pageForm is a form that has been taken from a rendered page. Working on the page's HTML lets every form be shown again
// after a refusal, without any code of its own.
type pageForm struct {
	node      *html.Node
	pageTitle string
}

// findForm returns the form in a page's content that has submitted values to a path, or nil.
func findForm(page *html.Node, path string, values url.Values) *pageForm {
	for _, content := range elements(page, atom.Main) {
		for _, node := range elements(content, atom.Form) {
			f := &pageForm{node: node}
			if f.submitsTo(path) && f.takesInput() && f.canSubmit(values) {
				f.pageTitle = strings.TrimSuffix(firstText(elements(page, atom.Title)[0]), " · Ebb")
				f.detach(page)
				return f
			}
		}
	}
	return nil
}

func (f *pageForm) submitsTo(path string) bool {
	return slices.ContainsFunc(append(elements(f.node, atom.Button), f.node), func(n *html.Node) bool {
		target, err := url.Parse(cmp.Or(attribute(n, "formaction"), attribute(n, "action")))
		return err == nil && target.Path == path
	})
}

// takesInput reports whether the form has more than hidden fields and rows to select.
func (f *pageForm) takesInput() bool {
	return slices.ContainsFunc(f.controls(), func(n *html.Node) bool { return !isType(n, "hidden") && !isType(n, "checkbox") })
}

// canSubmit reports whether the values agree with those that the form fixes. That tells the forms of an order apart.
// It also keeps a stale form from passing for the current one.
func (f *pageForm) canSubmit(values url.Values) bool {
	fixed := url.Values{}
	for _, n := range f.controls() {
		if isType(n, "hidden") || isType(n, "radio") {
			fixed.Add(attribute(n, "name"), attribute(n, "value"))
		}
	}
	for name, allowed := range fixed {
		if values.Has(name) && !slices.Contains(allowed, values.Get(name)) {
			return false
		}
	}
	return true
}

// detach removes from the form what only works on its page.
func (f *pageForm) detach(page *html.Node) {
	for n := range page.Descendants() {
		if id := attribute(n, "id"); id != "" && id == attribute(f.node, "aria-labelledby") {
			setAttribute(f.node, "aria-label", firstText(n))
		}
	}
	removeAttribute(f.node, "aria-labelledby")
	for _, n := range elements(f.node, atom.H3) { // the heading above it stays behind
		n.DataAtom = atom.H2
		n.Data = atom.H2.String()
	}
	for _, n := range elements(f.node, atom.Details, atom.Button) {
		if n.DataAtom == atom.Details || attribute(n, "popovertarget") != "" {
			n.Parent.RemoveChild(n)
		}
	}
}

// name returns the form's accessible name, or "".
func (f *pageForm) name() string { return attribute(f.node, "aria-label") }

func (f *pageForm) controls() []*html.Node {
	return elements(f.node, atom.Input, atom.Select, atom.Textarea)
}

// fill enters values into the form. It returns those that have no field.
func (f *pageForm) fill(values url.Values) (others url.Values) {
	others = maps.Clone(values)
	for _, n := range elements(f.node, atom.Button) {
		others.Del(attribute(n, "name"))
	}
	filled := map[string]int{} // several fields may have the same name
	for _, n := range f.controls() {
		name := attribute(n, "name")
		others.Del(name)
		removeAttribute(n, "autofocus")
		switch {
		case isType(n, "hidden"), isType(n, "file"):
		case isType(n, "checkbox"), isType(n, "radio"):
			toggleAttribute(n, "checked", slices.Contains(values[name], cmp.Or(attribute(n, "value"), "on")))
		case filled[name] < len(values[name]):
			setValue(n, values[name][filled[name]])
			filled[name]++
		}
	}
	return others
}

func setValue(control *html.Node, value string) {
	switch control.DataAtom {
	case atom.Textarea:
		for control.FirstChild != nil {
			control.RemoveChild(control.FirstChild)
		}
		control.AppendChild(textNode(value))
	case atom.Select:
		selectOption(control, value)
	default:
		setAttribute(control, "value", value)
	}
}

// selectOption adds the option if the list lacks it. Otherwise the form would silently submit another value.
func selectOption(list *html.Node, value string) {
	found := false
	for _, option := range elements(list, atom.Option) {
		matches := optionValue(option) == value
		toggleAttribute(option, "selected", matches)
		found = found || matches
	}
	if !found {
		option := newElement(atom.Option, "value", value, "selected", "")
		option.AppendChild(textNode(value))
		list.AppendChild(option)
	}
}

func optionValue(option *html.Node) string {
	if slices.ContainsFunc(option.Attr, func(a html.Attribute) bool { return a.Key == "value" }) {
		return attribute(option, "value")
	}
	return firstText(option)
}

// addHidden makes the form submit values that have no field.
func (f *pageForm) addHidden(values url.Values) {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		for _, value := range values[name] {
			f.node.AppendChild(newElement(atom.Input, "type", "hidden", "name", name, "value", value))
		}
	}
}

// mark puts a message beside a field, and returns the field's label. It returns "" if the form does not show that field.
func (f *pageForm) mark(field string, message template.HTML) (label string) {
	controls := slices.DeleteFunc(f.controls(), func(n *html.Node) bool { return attribute(n, "name") != field || isType(n, "hidden") })
	if len(controls) == 0 {
		return ""
	}
	for _, n := range controls {
		setAttribute(n, "aria-invalid", "true")
		setAttribute(n, "aria-describedby", "problem")
	}
	setAttribute(controls[0], "autofocus", "")
	labeled := controls[0].Parent
	label = firstText(labeled)
	if isType(controls[0], "radio") { // the message is about all choices
		labeled = labeled.Parent
		label = f.name()
	}
	group := newElement(atom.Div, "class", "refused-field")
	labeled.Parent.InsertBefore(group, labeled)
	labeled.Parent.RemoveChild(labeled)
	group.AppendChild(labeled)
	group.AppendChild(&html.Node{Type: html.RawNode, Data: string(message)})
	return label
}

func (f *pageForm) render() (template.HTML, error) {
	var b strings.Builder
	err := html.Render(&b, f.node)
	return template.HTML(b.String()), err // escaped by Render
}

// elements returns the descendants of a node that have one of the tags, in document order.
func elements(within *html.Node, tags ...atom.Atom) (found []*html.Node) {
	for n := range within.Descendants() {
		if slices.Contains(tags, n.DataAtom) {
			found = append(found, n)
		}
	}
	return found
}

// firstText returns the first text within a node that is not blank.
func firstText(within *html.Node) string {
	for n := range within.Descendants() {
		if text := strings.TrimSpace(n.Data); n.Type == html.TextNode && text != "" {
			return text
		}
	}
	return ""
}

func isType(n *html.Node, inputType string) bool { return attribute(n, "type") == inputType }

func textNode(text string) *html.Node { return &html.Node{Type: html.TextNode, Data: text} }

// newElement returns an element with attributes, which alternate between key and value.
func newElement(tag atom.Atom, attributes ...string) *html.Node {
	n := &html.Node{Type: html.ElementNode, DataAtom: tag, Data: tag.String()}
	for pair := range slices.Chunk(attributes, 2) {
		setAttribute(n, pair[0], pair[1])
	}
	return n
}

func attribute(n *html.Node, key string) string {
	for _, a := range n.Attr {
		if a.Key == key {
			return a.Val
		}
	}
	return ""
}

func setAttribute(n *html.Node, key, value string) {
	removeAttribute(n, key)
	n.Attr = append(n.Attr, html.Attribute{Key: key, Val: value})
}

func removeAttribute(n *html.Node, key string) {
	n.Attr = slices.DeleteFunc(n.Attr, func(a html.Attribute) bool { return a.Key == key })
}

func toggleAttribute(n *html.Node, key string, present bool) {
	removeAttribute(n, key)
	if present {
		setAttribute(n, key, "")
	}
}
