package manual

import (
	"bytes"
	"fmt"
	"html/template"
	"io/fs"
	"path"
	"regexp"
	"strconv"
	"strings"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	"github.com/yuin/goldmark/parser"
	"github.com/yuin/goldmark/text"

	"github.com/ebbline/ebb/docs"
)

// page is the data of the template "page".
type page struct {
	Title string
	Body  template.HTML
}

// markdown omits raw HTML. Its tables have no inline styles, which the content security policy forbids.
var markdown = goldmark.New(
	goldmark.WithExtensions(extension.NewTable(extension.WithTableCellAlignMethod(extension.TableCellAlignNone))),
	goldmark.WithParserOptions(parser.WithAutoHeadingID()),
)

// render converts the page with a name such as "guides/troubleshoot.md". It returns [fs.ErrNotExist] if there is none.
func render(name string) (page, error) {
	if !isPage(name) {
		return page{}, fs.ErrNotExist
	}
	source, err := docs.Pages.ReadFile(name)
	if err != nil {
		return page{}, err
	}
	ids := parser.NewContext(parser.WithIDs(headingIDs{}))
	document := markdown.Parser().Parse(text.NewReader(source), parser.WithContext(ids))
	dropMissingTargets(document, path.Dir(name))

	var body bytes.Buffer
	if err := markdown.Renderer().Render(&body, source, document); err != nil {
		return page{}, fmt.Errorf("render %s: %w", name, err)
	}
	firstLine, _, _ := strings.Cut(string(source), "\n")
	return page{Title: strings.TrimLeft(firstLine, "# "), Body: template.HTML(body.String())}, nil // goldmark escapes the text
}

func isPage(name string) bool {
	_, err := fs.Stat(docs.Pages, name)
	return err == nil && path.Ext(name) == ".md"
}

// dropMissingTargets removes the images of a page in dir, and replaces each link to a file that
// is not embedded with its text and the file's path.
func dropMissingTargets(parent ast.Node, dir string) {
	var next ast.Node
	for node := parent.FirstChild(); node != nil; node = next {
		next = node.NextSibling()
		dropMissingTargets(node, dir)
		switch node := node.(type) {
		case *ast.Image:
			parent.RemoveChild(parent, node)
		case *ast.Link:
			if !isServed(dir, string(node.Destination)) {
				replaceWithPath(node, dir)
			}
		}
	}
}

// isServed reports whether a link in a page of dir leads somewhere.
func isServed(dir, destination string) bool {
	file, _, _ := strings.Cut(destination, "#")
	return file == "" || strings.Contains(file, "://") || isPage(path.Join(dir, file))
}

// replaceWithPath replaces a link in a page of dir with text such as "the checkout (examples/checkout/README.md)".
// The path is the same in the repository and in the release archive.
func replaceWithPath(link *ast.Link, dir string) {
	file, _, _ := strings.Cut(string(link.Destination), "#")
	location := ast.NewString([]byte(" (" + path.Join("docs", dir, file) + ")"))
	parent := link.Parent()
	for link.HasChildren() {
		parent.InsertBefore(parent, link, link.FirstChild())
	}
	parent.ReplaceChild(parent, link, location)
}

var notInAnchor = regexp.MustCompile(`[^\pL\pN _-]`)

// Anchor returns the fragment identifier that GitHub gives a heading. The links between pages rely on it.
func Anchor(heading string) string {
	return strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(heading), ""), " ", "-")
}

// headingIDs implements [parser.IDs]. It counts the uses of each anchor, because GitHub numbers repeated ones.
type headingIDs map[string]int

func (uses headingIDs) Generate(heading []byte, _ ast.NodeKind) []byte {
	id := Anchor(string(heading))
	earlier := uses[id]
	uses[id]++
	if earlier > 0 {
		id += "-" + strconv.Itoa(earlier)
	}
	return []byte(id)
}

func (uses headingIDs) Put(id []byte) { uses[string(id)]++ }
