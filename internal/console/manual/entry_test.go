package manual

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/docs"
	"github.com/ebbline/ebb/internal/wording"
)

// variable stands for the part of a title that is known only at run time.
const variable = "{}"

func TestTroubleshooting_HasAnEntryForEveryHeadlineAndNoOther(t *testing.T) {
	t.Parallel()
	titles := titlesInSource(t)
	headings := map[string]string{}
	for _, e := range entries() {
		title := placeholder.ReplaceAllString(e.heading, variable)
		assert.NotContains(t, headings, title, "%s has two entries", e.heading)
		if _, ok := titles[title]; !ok {
			t.Errorf("the entry %q is stale: no headline has that title", e.heading)
		}
		headings[title] = e.heading
	}
	for title, position := range titles {
		heading, ok := headings[title]
		if !ok {
			t.Errorf("%s: add the heading \"### %s\" to docs/%s; write a placeholder for any %s", position, title, troubleshootingPage, variable)
			continue
		}
		assert.Equal(t, heading, headingFor(strings.ReplaceAll(title, variable, "Sample")), "%s links to another entry", title)
	}
}

// A link leads straight to an entry, so each needs a sentence before the next heading.
func TestTroubleshooting_EveryEntrySaysSomething(t *testing.T) {
	t.Parallel()
	source, err := docs.Pages.ReadFile(troubleshootingPage)
	require.NoError(t, err)
	sections := strings.Split(string(source), "\n### ")[1:]
	require.NotEmpty(t, sections)
	for _, section := range sections {
		section, _, _ = strings.Cut(section, "\n#")
		heading, text, _ := strings.Cut(section, "\n")
		assert.Regexp(t, `(?s)\w+ \w+.*\.`, text, "the entry %q has no sentence", heading)
	}
}

// titlesInSource returns the title of every wording.Headline that the module's code can make, with a place that makes
// it. It reads the source, because no set of fixtures could promise to reach them all.
func titlesInSource(t *testing.T) map[string]token.Position {
	t.Helper()
	s := titleScanner{t: t, positions: token.NewFileSet(), titles: map[string]token.Position{}}
	for _, files := range s.parsePackages() {
		s.scanPackage(files)
	}
	return s.titles
}

// statusTitles holds the values of the expressions that use a status as a title.
var statusTitles = map[string]string{
	"wording.InProgress.Title()":      wording.InProgress.Title(),
	"wording.Completed.Title()":       wording.Completed.Title(),
	"wording.Undone.Title()":          wording.Undone.Title(),
	"wording.PartlyUndone.Title()":    wording.PartlyUndone.Title(),
	"wording.PartlyCompleted.Title()": wording.PartlyCompleted.Title(),
	"wording.ChangeUndone.Title()":    wording.ChangeUndone.Title(),
}

// titleScanner finds the expressions that become titles. They are the Title of a Headline literal, an assignment to
// the Title of a headline or to a variable named title, and an argument for a parameter named title.
type titleScanner struct {
	t         *testing.T
	positions *token.FileSet
	titles    map[string]token.Position

	// These describe the current package.
	constants  map[string]ast.Expr
	takesTitle map[string]bool // functions whose first parameter is a title
}

// parsePackages returns the files that mention headlines, by directory.
func (s *titleScanner) parsePackages() map[string][]*ast.File {
	const summary = "internal/ops/health/summary.go" // its titles count problems, or repeat their headlines
	root := os.DirFS("../../..")
	packages := map[string][]*ast.File{}
	for _, dir := range []string{"cmd", "internal"} {
		err := fs.WalkDir(root, dir, func(name string, _ fs.DirEntry, err error) error {
			if path.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") || name == summary {
				return err
			}
			source, err := fs.ReadFile(root, name)
			if !strings.Contains(string(source), "Headline") {
				return err
			}
			file, err := parser.ParseFile(s.positions, name, source, 0)
			packages[path.Dir(name)] = append(packages[path.Dir(name)], file)
			return err
		})
		require.NoError(s.t, err)
	}
	return packages
}

func (s *titleScanner) scanPackage(files []*ast.File) {
	s.constants = map[string]ast.Expr{}
	s.takesTitle = map[string]bool{}
	var declarations []ast.Decl
	for _, file := range files {
		declarations = append(declarations, file.Decls...)
	}
	for _, d := range declarations {
		s.noteConstants(d)
	}
	declarations = slices.DeleteFunc(declarations, func(d ast.Decl) bool { return !mentionsHeadline(d) })
	for _, d := range declarations {
		s.noteFunctions(d)
	}
	for _, d := range declarations {
		for node := range ast.Preorder(d) {
			s.scan(node)
		}
	}
}

func (s *titleScanner) noteConstants(d ast.Decl) {
	group, ok := d.(*ast.GenDecl)
	if !ok || group.Tok != token.CONST {
		return
	}
	for _, spec := range group.Specs {
		constant := spec.(*ast.ValueSpec)
		for i, value := range constant.Values {
			s.constants[constant.Names[i].Name] = value
		}
	}
}

// noteFunctions records the functions and closures of a declaration that take a title.
func (s *titleScanner) noteFunctions(d ast.Decl) {
	note := func(name string, signature *ast.FuncType) {
		for i, parameters := range signature.Params.List {
			at := slices.IndexFunc(parameters.Names, func(n *ast.Ident) bool { return n.Name == "title" })
			if at >= 0 {
				require.Zero(s.t, i+at, "this test needs the title to be the first parameter of %s", name)
				s.takesTitle[name] = true
			}
		}
	}
	for node := range ast.Preorder(d) {
		switch node := node.(type) {
		case *ast.FuncDecl:
			note(node.Name.Name, node.Type)
		case *ast.AssignStmt:
			if closure, ok := node.Rhs[0].(*ast.FuncLit); ok {
				note(lastName(node.Lhs[0]), closure.Type)
			}
		}
	}
}

func mentionsHeadline(d ast.Decl) bool {
	for node := range ast.Preorder(d) {
		if name, ok := node.(*ast.Ident); ok && strings.HasSuffix(name.Name, "Headline") {
			return true
		}
	}
	return false
}

func (s *titleScanner) scan(node ast.Node) {
	switch node := node.(type) {
	case *ast.CompositeLit:
		s.scanLiteral(node, node.Type)
	case *ast.AssignStmt:
		if lastName(node.Lhs[0]) != "title" && lastName(node.Lhs[0]) != "Title" {
			return
		}
		if node.Tok == token.ADD_ASSIGN {
			s.titles[variable+s.evaluate(node.Rhs[0])] = s.positions.Position(node.Pos())
			return
		}
		s.add(node.Rhs[0])
	case *ast.CallExpr:
		if s.takesTitle[lastName(node.Fun)] {
			s.add(node.Args[0])
		}
	}
}

// scanLiteral scans a literal of the given type, and those elements of a map or a list that omit their type.
func (s *titleScanner) scanLiteral(literal *ast.CompositeLit, of ast.Expr) {
	if of == nil || !strings.HasSuffix(types.ExprString(of), "wording.Headline") {
		return
	}
	for _, element := range literal.Elts {
		field, isField := element.(*ast.KeyValueExpr)
		if isField {
			element = field.Value
		}
		if inner, ok := element.(*ast.CompositeLit); ok {
			s.scanLiteral(inner, of)
		} else if isField && lastName(field.Key) == "Title" {
			s.add(element)
		}
	}
}

// add records a title, unless the expression only passes on one that is recorded where it is made.
func (s *titleScanner) add(e ast.Expr) {
	if name := lastName(e); name == "title" || name == "Title" {
		return
	}
	title := s.evaluate(e)
	if title == "" { // the caller wants only the detail
		return
	}
	require.NotEqual(s.t, variable, title, "%s: this test cannot tell which title that is", s.positions.Position(e.Pos()))
	s.titles[title] = s.positions.Position(e.Pos())
}

// evaluate returns the text of an expression, with variable for each part that it cannot know.
func (s *titleScanner) evaluate(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.BasicLit:
		text, _ := strconv.Unquote(e.Value)
		return text
	case *ast.Ident:
		if value, ok := s.constants[e.Name]; ok {
			return s.evaluate(value)
		}
	case *ast.BinaryExpr:
		return s.evaluate(e.X) + s.evaluate(e.Y)
	case *ast.CallExpr:
		if lastName(e.Fun) == "title" { // stepFacts.title
			return variable + " " + s.evaluate(e.Args[0])
		}
		if title, ok := statusTitles[types.ExprString(e)]; ok {
			return title
		}
	}
	return variable
}

// lastName returns "b" for the expressions b and a.b, and "" for any other kind.
func lastName(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	}
	return ""
}
