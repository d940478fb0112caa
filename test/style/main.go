// Command style reports statements that do more than one thing. It checks every Go file under the
// working directory, and exits with 1 if it finds one. CONTRIBUTING.md explains the rules.
package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Messages for each rule.
const (
	changeInHeader     = "state changes in the header: move the statement above it"
	parallelAssignment = "parallel assignment: assign each value separately"
	combinedError      = "error combined with another condition: handle the error first, and alone"
)

type finding struct {
	pos     token.Pos
	message string
}

func main() {
	found, err := checkTree(".")
	if err != nil {
		fmt.Fprintln(os.Stderr, "style:", err)
		os.Exit(2)
	}
	for _, line := range found {
		fmt.Println(line)
	}
	if len(found) > 0 {
		os.Exit(1)
	}
}

// checkTree returns one line for each finding in the handwritten Go files under root.
func checkTree(root string) ([]string, error) {
	var lines []string
	files := token.NewFileSet()
	err := filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		isForeign := strings.HasPrefix(entry.Name(), ".") || entry.Name() == "bin" // some tests download tools to bin
		if entry.IsDir() && path != root && isForeign {
			return fs.SkipDir
		}
		if filepath.Ext(path) != ".go" {
			return nil
		}
		file, err := parser.ParseFile(files, path, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		if ast.IsGenerated(file) {
			return nil
		}
		for _, f := range checkFile(file) {
			lines = append(lines, fmt.Sprintf("%s: %s", files.Position(f.pos), f.message))
		}
		return nil
	})
	return lines, err
}

func checkFile(file *ast.File) []finding {
	var found []finding
	report := func(node ast.Node, violated bool, message string) {
		if violated {
			found = append(found, finding{node.Pos(), message})
		}
	}
	loopClauses := map[ast.Stmt]bool{} // these have room for only one statement
	for node := range ast.Preorder(file) {
		switch n := node.(type) {
		case *ast.ForStmt:
			loopClauses[n.Init] = true
			loopClauses[n.Post] = true
		case *ast.IfStmt:
			report(n, changesState(n.Init), changeInHeader)
			report(n, combinesError(n.Cond), combinedError)
		case *ast.SwitchStmt:
			report(n, changesState(n.Init), changeInHeader)
		case *ast.AssignStmt:
			report(n, len(n.Rhs) > 1 && !isSwap(n) && !loopClauses[n], parallelAssignment)
		}
	}
	return found
}

// changesState reports whether the statement of a header does anything but declare variables.
func changesState(header ast.Stmt) bool {
	if header == nil {
		return false
	}
	assignment, ok := header.(*ast.AssignStmt)
	return !ok || assignment.Tok != token.DEFINE
}

func isSwap(a *ast.AssignStmt) bool {
	return slices.Equal(sortedText(a.Lhs), sortedText(a.Rhs)) && a.Tok == token.ASSIGN
}

func sortedText(exprs []ast.Expr) []string {
	var text []string
	for _, e := range exprs {
		text = append(text, types.ExprString(e))
	}
	slices.Sort(text)
	return text
}

// combinesError reports whether "err != nil" is one of several alternatives in cond.
func combinesError(cond ast.Expr) bool {
	or, ok := cond.(*ast.BinaryExpr)
	if !ok || or.Op != token.LOR {
		return false
	}
	for _, operand := range []ast.Expr{or.X, or.Y} {
		if types.ExprString(operand) == "err != nil" || combinesError(operand) {
			return true
		}
	}
	return false
}
